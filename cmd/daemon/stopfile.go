package daemon

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
)

// stopFile saves the stop alarms that may be open, for the next process.
type stopFile struct {
	path alarmFile
	log  hclog.Logger

	writeLock chan struct{} // held during a write; guards the fields below
	saved     []stopAlarm
	warned    bool // a failed write was logged, and none has succeeded since
}

func openStopFile(opts Options) *stopFile {
	f := &stopFile{path: newAlarmFile(opts, stopFileName), log: opts.Log, writeLock: make(chan struct{}, 1)}
	if err := f.path.read(&f.saved); err != nil {
		f.log.Warn("it is not known whether an alarm about a stopped node is open; if so, close it by hand", "error", err)
	}
	return f
}

// save writes the alarms if they have changed, and reports whether they are on disk. It waits only
// briefly, so that a disk that hangs cannot keep the process from ending.
func (f *stopFile) save(alarms []stopAlarm) bool {
	select {
	case f.writeLock <- struct{}{}:
	default:
		return false
	}

	slices.SortFunc(alarms, func(a, b stopAlarm) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Cluster, b.Cluster))
	})
	alarms = slices.Compact(alarms)
	if f.path == "" || slices.Equal(alarms, f.saved) {
		<-f.writeLock
		return true
	}

	done := make(chan bool, 1)
	go func() {
		err := f.path.write(alarms, len(alarms))
		if err == nil {
			f.saved = alarms
			f.warned = false
		} else if !f.warned {
			f.warned = true
			f.log.Warn("alarms about stopped nodes cannot be saved; after a restart they may not be cleared", "error", err)
		}
		<-f.writeLock
		done <- err == nil
	}()
	select {
	case saved := <-done:
		return saved
	case <-time.After(time.Second):
		return false
	}
}
