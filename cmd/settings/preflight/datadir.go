package preflight

import (
	"errors"
	"io/fs"

	"scomconnector/cmd/settings"

	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
)

// checkDataDir checks that the node could start with its DataDir.
func (c checker) checkDataDir(n *settings.Node) {
	c.checkFolder("DataDir", n.DataDir)
	_, err := peer.LoadMachines(n.DataDir, n.NodeID)
	if _, isPathErr := errors.AsType[*fs.PathError](err); err != nil && !isPathErr { // access is checked above
		c.AddFault("DataDir", "%v", err)
	}

	if notice, retired := n.Retired(); retired {
		c.Warn("DataDir", "%s", notice.Text)
	}

	owner, _ := dataOwner(n)
	isUnused := func() bool { return owner.NodeID == "" && !hasState(n) }
	if n.Coordination == "etcd" || isUnused() {
		return
	}
	// If this node is running, skip the check for damage, which would wait for the node's locks.
	if s, _ := localStatus(n); s.Node == n.NodeID && mayBelongTo(n, s.ClusterID) {
		return
	}
	if err := folder.CheckDamage(n.DataDir, len(n.Members)); err != nil {
		c.AddFault("DataDir", "%v", err)
	}
}
