package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/deploy/service"
)

// lossFileName is the file in DataDir that exists from a loss of data until an operator confirms
// the loss. It is in DataDir so that the report also ends when the real data is mounted again.
const lossFileName = "data-lost"

// dataLoss lets a single node tell a loss of its data from its first start, by a marker file next
// to node.json. A node with other members gets the data from them, or waits. It is safe for
// concurrent use.
type dataLoss struct {
	markerPath, lossPath string // empty unless this is a single node with a DataDir
	hadRun               bool   // the marker existed before this process was ready
	markFailed           atomic.Bool
	foundAt              atomic.Pointer[time.Time] // nil unless a loss waits for confirmation
}

func newDataLoss(opts Options) *dataLoss {
	d := &dataLoss{}
	if len(opts.Node.Members) > 1 || opts.Memory != nil || opts.Node.DataDir == "" {
		return d
	}
	d.markerPath = filepath.Join(opts.Node.Dir, service.HasRunFileName)
	d.lossPath = filepath.Join(opts.Node.DataDir, lossFileName)
	_, err := os.Stat(d.markerPath)
	d.hadRun = err == nil
	if info, err := os.Stat(d.lossPath); err == nil {
		d.foundAt.Store(new(info.ModTime()))
	}
	return d
}

// markHasRun writes the marker. Call it once the cluster has settings. Under systemd the folder is
// read-only for the node, and the unit writes the marker.
func (d *dataLoss) markHasRun() {
	if d.markerPath != "" && !d.hadRun {
		d.markFailed.Store(datadir.Replace(d.markerPath, nil) != nil)
	}
}

// warning returns a warning if a loss would go unnoticed, and otherwise "".
func (d *dataLoss) warning() string {
	if !d.markFailed.Load() {
		return ""
	}
	if _, err := os.Stat(d.markerPath); err == nil {
		return ""
	}
	return fmt.Sprintf("this node cannot write %s, which lets it notice a loss of its data: create that file, empty", d.markerPath)
}

// recordIfLost records a loss if the node has run before. Call it before the cluster gets its first
// settings, because the next start could not detect the loss.
func (d *dataLoss) recordIfLost() error {
	if !d.hadRun || d.foundAt.Load() != nil {
		return nil
	}
	d.foundAt.Store(new(time.Now()))
	return datadir.Replace(d.lossPath, nil)
}

// lostAt returns when a loss was found, or the zero time if none waits for confirmation.
func (d *dataLoss) lostAt() time.Time {
	return *cmp.Or(d.foundAt.Load(), &time.Time{})
}

// confirm ends the report of a loss, and reports whether there was one.
func (d *dataLoss) confirm() (bool, error) {
	if d.foundAt.Load() == nil {
		return false, nil
	}
	if err := os.Remove(d.lossPath); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	d.foundAt.Store(nil)
	return true, nil
}
