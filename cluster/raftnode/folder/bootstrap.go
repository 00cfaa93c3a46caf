package folder

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// errNotEmpty means that Bootstrap found data in the store.
var errNotEmpty = errors.New("the data folder holds the rest of another cluster; move it away and start again")

// Bootstrap initializes the empty folder as a new cluster of this node alone. It writes the cluster
// ID first, and deletes the bootstrap mark (see HasBootstrapMark) last. After a crash in between,
// the next start either bootstraps again or finds the cluster formed.
func (f *Folder) Bootstrap() error {
	if last, err := f.LastIndex(); err != nil || last > 0 {
		return errors.Join(err, errNotEmpty)
	}
	if err := f.UpdateIdentity(func(id *Identity) {
		id.ClusterID = datadir.RandomID()
		id.Epoch = state.Epoch{}
	}); err != nil {
		return err
	}

	cfg := raft.DefaultConfig()
	cfg.LocalID = raft.ServerID(f.opts.NodeID)
	err := f.RunGuarded(func() error {
		return raft.BootstrapCluster(cfg, f.Store, f.Store, f.snapshots, f.encodingTransport(), f.soloConfiguration())
	})
	if errors.Is(err, raft.ErrCantBootstrap) {
		return errNotEmpty
	}
	if err != nil {
		return err
	}
	return f.RemoveBootstrapMark()
}

// Recover makes this node the only voter. Everything in its log then counts as committed. Raft must
// not be running.
func (f *Folder) Recover() error {
	err := f.RunGuarded(func() error {
		content, err := f.read()
		if err != nil {
			return err
		}
		last, err := f.Store.LastIndex()
		if err != nil {
			return err
		}
		first, err := f.Store.FirstIndex()
		if err != nil {
			return err
		}

		if err := f.writeSnapshot(content); err != nil {
			return err
		}
		return f.Store.DeleteRange(first, last) // the log's configurations list other members
	})
	if err != nil {
		return fmt.Errorf("make this node the only voter: %w", err)
	}
	return nil
}

// writeSnapshot writes c as a snapshot in which this node is the only member.
func (f *Folder) writeSnapshot(c Content) error {
	sink, err := f.snapshots.Create(raft.SnapshotVersionMax, c.Index, c.Term, f.soloConfiguration(),
		1, f.encodingTransport())
	if err != nil {
		return err
	}
	return Persist(c.State.Snapshot(), sink)
}

// soloConfiguration returns a Raft configuration with this node as the only member.
func (f *Folder) soloConfiguration() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{
		ID:      raft.ServerID(f.opts.NodeID),
		Address: raft.ServerAddress(f.opts.Address),
	}}}
}

// encodingTransport returns a transport that Raft needs only to encode addresses.
func (f *Folder) encodingTransport() raft.Transport {
	_, t := raft.NewInmemTransport(raft.ServerAddress(f.opts.Address))
	return t
}
