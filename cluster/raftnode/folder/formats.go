package folder

import (
	"errors"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/state"
)

// Formats returns the format of the newest snapshot, and the highest kind of command in the log.
// Raft may be running.
func (f *Folder) Formats() (found state.Formats, err error) {
	err = f.RunGuarded(func() error {
		if err := f.eachCommand(func(_ uint64, kind byte) { found.Command = max(found.Command, kind) }); err != nil {
			return err
		}
		list, err := f.snapshots.List()
		if err != nil || len(list) == 0 {
			return err
		}
		_, r, err := f.snapshots.Open(list[0].ID)
		if err != nil {
			return err
		}
		defer r.Close()
		found.Snapshot, err = state.SnapshotFormat(r)
		return err
	})
	return found, err
}

// DropNewerCommands drops the log up to the last command whose kind is above maxKind, as far as the
// newest snapshot covers it. Raft may be running.
func (f *Folder) DropNewerCommands(maxKind byte) error {
	return f.RunGuarded(func() error {
		list, err := f.snapshots.List()
		if err != nil || len(list) == 0 {
			return err
		}

		var last uint64
		err = f.eachCommand(func(index uint64, kind byte) {
			if kind > maxKind && index <= list[0].Index {
				last = index
			}
		})
		if err != nil {
			return err
		}

		first, err := f.Store.FirstIndex()
		if err != nil || first == 0 || first > last {
			return err
		}
		return f.Store.DeleteRange(first, last)
	})
}

func (f *Folder) eachCommand(do func(index uint64, kind byte)) error {
	first, err := f.Store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := f.Store.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i <= last; i++ {
		var entry raft.Log
		switch err := f.Store.GetLog(i, &entry); {
		case errors.Is(err, raft.ErrLogNotFound): // a snapshot has replaced it
		case err != nil:
			return err
		case entry.Type == raft.LogCommand:
			do(i, state.KindOfEncoded(entry.Data))
		}
	}
	return nil
}
