package folder

import (
	"errors"
	"fmt"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// This file moves the state of a stopped cluster to or from another backend.

// Export reads the state. It changes nothing.
func (f *Folder) Export() (cluster.ExportedState, error) {
	content, err := f.Read()
	id := f.Identity()
	switch {
	case err != nil:
		return cluster.ExportedState{}, fmt.Errorf("read the data folder %s: %w", f.opts.Dir, err)
	case content.Index == 0:
		return cluster.ExportedState{}, fmt.Errorf("the data folder %s holds no state: this node never belonged to a cluster",
			f.opts.Dir)
	case id.CatchUpIndex > 0:
		return cluster.ExportedState{}, fmt.Errorf(
			"the data folder %s holds only the beginning of what the cluster has: use another node's", f.opts.Dir)
	case id.Forced.Pending():
		return cluster.ExportedState{}, errors.New(
			"this node was stopped during a takeover: start it, wait until it is the leader, and stop it again")
	case content.State.ClusterID() == "":
		return cluster.ExportedState{}, fmt.Errorf("the data folder %s holds no state: the cluster has never had a leader",
			f.opts.Dir)
	}

	out := cluster.ExportedState{State: content.State, Epoch: f.Epoch(content)}
	if f.opts.MemberCount == 1 {
		return out, nil
	}
	if leader := content.State.Leader(); leader != f.opts.NodeID {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("as far as this node knows, %s was the last leader and not %s: %s may have what is missing here",
				leader, f.opts.NodeID, leader))
	}
	if !id.CleanStop {
		out.Warnings = append(out.Warnings,
			f.opts.NodeID+" was not shut down cleanly: another node may have been the leader after it")
	}
	return out, nil
}

// Import writes st into the empty folder, as a cluster of this node alone. The node begins the
// given epoch at its first start.
func (f *Folder) Import(st *state.State, epoch state.Epoch) error {
	id := f.Identity()
	if last, err := f.LastIndex(); err != nil {
		return err
	} else if last > 0 || id.ClusterID != "" {
		return fmt.Errorf(
			"the data folder %s holds the state of a cluster already, and nothing is written over it: move its identity.json and its folder raft away",
			f.opts.Dir)
	}

	id.Wiping = true // after an interruption, the next start empties the folder
	if err := f.saveIdentity(id); err != nil {
		return err
	}
	err := f.RunGuarded(func() error {
		if err := f.Store.SetUint64([]byte("CurrentTerm"), 1); err != nil {
			return err
		}
		return f.writeSnapshot(Content{State: st, Index: 1, Term: 1})
	})
	if err != nil {
		return fmt.Errorf("write the state into %s: %w", f.opts.Dir, err)
	}

	id.Wiping = false
	id.ClusterID = st.ClusterID()
	id.Epoch = st.Token().Epoch
	id.CleanStop = true
	id.Forced = ForcedEpoch{
		Epoch:  epoch,
		Reason: cluster.Reason{Cause: cluster.CauseFormed, Text: "the state was brought from an etcd"},
	}
	return f.saveIdentity(id)
}

// HasState reports whether the folder was ever used by a node of this backend. It changes nothing.
func HasState(dir string) (bool, error) { return exists((&disk{dir: dir}).identityPath()) }

// Owner returns whose data the folder holds. It changes nothing and takes no lock, so the node may
// be running.
func Owner(dir string) (datadir.Owner, error) {
	id, _, err := (&disk{dir: dir}).Load()
	return datadir.Owner{NodeID: id.NodeID, ClusterID: id.ClusterID}, err
}
