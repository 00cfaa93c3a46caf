package folder

import (
	"errors"
	"fmt"
	"runtime/debug"

	"scomconnector/cluster/state"
)

// Peek reads the state in the folder of a stopped node. Unlike Open, it neither writes nor repairs
// anything.
func Peek(dir string) (_ *state.State, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // see readLog
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("read the data folder %s: %v", dir, p)
		}
	}()

	d := &disk{dir: dir}
	snaps, err := d.verifySnapshots()
	if err != nil {
		return nil, err
	}
	if _, err := d.verifyLog(snaps); err != nil {
		return nil, err
	}

	c := Content{State: state.New(), Index: snaps.newestIndex}
	if snaps.newestIndex > 0 {
		if err := restoreSnapshot(c.State, snaps.newestPath); err != nil {
			return nil, err
		}
	}
	store, err := openBolt(d.boltPath(), true)
	if err != nil {
		return nil, err
	}
	err = c.replay(&Store{logs: store, stable: store, onFault: func(error) {}})
	return c.State, errors.Join(err, store.Close())
}

// CatchingUp reports whether the node has joined but has not yet received all of its cluster's log.
func CatchingUp(dir string) bool {
	id, _, _ := (&disk{dir: dir}).Load() // zero without an identity
	return id.CatchUpIndex > 0
}
