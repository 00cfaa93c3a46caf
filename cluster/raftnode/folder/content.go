package folder

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// Content is the state that results from everything in the store, whether or not the node has
// applied it.
type Content struct {
	State *state.State
	Index uint64 // the index of the last entry; 0 if the store is empty
	Term  uint64 // the Raft term of that entry
}

// Read replays the newest snapshot and the whole log. The node may have applied far less, because
// after a start it applies nothing until there is a leader. Uncommitted entries are included: an
// extra entry only needs an operator's attention, but a missing one is lost.
func (f *Folder) Read() (c Content, err error) {
	err = f.RunGuarded(func() (err error) {
		c, err = f.read()
		return err
	})
	return c, err
}

func (f *Folder) read() (Content, error) {
	c := Content{State: state.New()}
	list, err := f.snapshots.List()
	if err != nil {
		return c, err
	}
	if len(list) > 0 {
		meta, r, err := f.snapshots.Open(list[0].ID)
		if err == nil {
			err = errors.Join(c.State.Restore(r), r.Close())
		}
		if err != nil {
			return c, fmt.Errorf("read the newest snapshot: %w", err)
		}
		c.Index = meta.Index
		c.Term = meta.Term
	}
	err = c.replay(f.Store)
	return c, err
}

// replay applies the log entries after c.Index.
func (c *Content) replay(s *Store) error {
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	for i := c.Index + 1; i <= last; i++ {
		var entry raft.Log
		if err := s.GetLog(i, &entry); err != nil {
			return err
		}
		if entry.Type == raft.LogCommand {
			if _, _, err := c.State.Apply(entry.Term, entry.Index, entry.Data); err != nil {
				return err
			}
		}
		c.Index = entry.Index
		c.Term = entry.Term
	}
	return nil
}

// AlertsIn returns the alerts whose delivery is recorded in the entries from first to last. It
// fails if the log lacks one of those entries. alone reports whether the entries include a new Raft
// term or a change of the configuration, which suggests that this node continued alone.
func (f *Folder) AlertsIn(first, last uint64) (ids map[alert.ID]bool, alone bool, err error) {
	ids = map[alert.ID]bool{}
	err = f.RunGuarded(func() error {
		for i := first; i <= last; i++ {
			var entry raft.Log
			if err := f.Store.GetLog(i, &entry); err != nil {
				return fmt.Errorf("entry %d: %w", i, err)
			}
			if entry.Type != raft.LogCommand {
				alone = alone || entry.Type == raft.LogConfiguration || entry.Type == raft.LogNoop
				continue
			}
			command, err := state.Decode(entry.Data)
			if err != nil {
				return fmt.Errorf("entry %d: %w", i, err)
			}
			if c, ok := command.Op.(state.Commit); ok {
				for _, v := range slices.Concat(c.Sent, c.Handled) {
					ids[v.ID] = true
				}
			}
		}
		return nil
	})
	return ids, alone, err
}
