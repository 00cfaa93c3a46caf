package raftnode

import (
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
)

// Export passes the state of a stopped node to use, and leaves that state unchanged. The folder
// stays locked meanwhile, so that the node cannot start.
func Export(cfg Config, log hclog.Logger, use func(cluster.ExportedState) error) error {
	return withLockedFolder(cfg, log, func(f *folder.Folder) error {
		exported, err := f.Export()
		if err != nil {
			return err
		}
		return use(exported)
	})
}

// Import writes st into the empty folder of the bootstrap node, as a cluster of that node alone.
// From its first start the node leads in the given epoch, and adds the others. After an interrupted
// import, the next start empties the folder.
func Import(cfg Config, log hclog.Logger, st *state.State, epoch state.Epoch) error {
	if bootstrapNode := cluster.BootstrapNode(cfg.Members); cfg.NodeID != bootstrapNode {
		return fmt.Errorf("%s is not the Primary: only %s forms the cluster and adds the others", cfg.NodeID, bootstrapNode)
	}
	return withLockedFolder(cfg, log, func(f *folder.Folder) error { return f.Import(st, epoch) })
}

// withLockedFolder opens and locks the folder of a stopped node, and calls do with it.
func withLockedFolder(cfg Config, log hclog.Logger, do func(*folder.Folder) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	opts := cfg.folderOptions(log)
	opts.OnFault = func(error) {} // the failing operation returns the same error
	f, err := folder.Open(opts)
	if err != nil {
		return err
	}
	if err = f.OpenStore(); err == nil {
		err = do(f)
	}
	return errors.Join(err, f.Close(shutdownTimeout))
}
