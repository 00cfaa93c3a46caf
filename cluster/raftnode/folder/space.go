package folder

import (
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"
)

const (
	// minFreeBytes must be free on the disk of DataDir. The log's file may still grow by tens of
	// megabytes, and a snapshot is written before the previous one is removed. On a small disk, its
	// size divided by minFreeDivisor is enough.
	minFreeBytes   = 64 << 20
	minFreeDivisor = 16
)

// Space is the free and the total size of a disk, in bytes.
type Space struct{ Free, Total uint64 }

// isLow reports whether the disk is nearly full. If it was, the limit is a quarter higher, so that
// the result does not flap with each file that is written and deleted.
func (s Space) isLow(wasLow bool) bool {
	limit := min(minFreeBytes, s.Total/minFreeDivisor)
	if wasLow {
		limit += limit / 4
	}
	return s.Free < limit
}

// SpaceWatch detects a nearly full disk while there is still room for a handover. On a full disk,
// the leader of a pair can commit nothing, not even its successor's election. It is safe for
// concurrent use.
type SpaceWatch struct {
	Space func() (Space, error)
	Log   hclog.Logger

	mu      sync.Mutex // guards warning
	warning string     // empty while there is enough space
}

// Check measures the free space, updates Warning, and logs a change.
func (w *SpaceWatch) Check() {
	space, err := w.Space()
	if err != nil { // a broken disk is reported when a write fails
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	wasLow := w.warning != ""
	switch isLow := space.isLow(wasLow); {
	case isLow:
		w.warning = fmt.Sprintf("the disk that holds DataDir has only %d MB left", space.Free>>20)
		if !wasLow {
			w.Log.Error("the disk is nearly full: this node stops when it is full",
				"free_mb", space.Free>>20, "do", "free space on the disk that holds DataDir")
		}
	case wasLow:
		w.warning = ""
		w.Log.Info("the disk has enough free space again", "free_mb", space.Free>>20)
	}
}

// Warning returns a text for the operator if the disk is nearly full, and otherwise "".
func (w *SpaceWatch) Warning() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.warning
}

// SpaceOf returns the space on the disk that holds dir. If m is not nil, the folder is in memory
// and is never full.
func SpaceOf(dir string, m Medium) (Space, error) {
	if m != nil {
		return Space{Free: minFreeBytes, Total: minFreeBytes}, nil
	}
	return spaceOf(dir)
}
