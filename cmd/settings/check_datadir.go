package settings

import (
	"errors"
	"io/fs"

	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
)

// checkDataDir checks that the node could start with its DataDir.
func (c *checker) checkDataDir(n *Node) {
	c.checkFolder("DataDir", n.DataDir)
	_, err := peer.LoadMachines(n.DataDir, n.NodeID)
	if _, isPathErr := errors.AsType[*fs.PathError](err); err != nil && !isPathErr { // access is checked above
		c.addFault("DataDir", "%v", err)
	}

	if notice, retired := n.Retired(); retired {
		c.warn("DataDir", "%s", notice.Text)
	}

	owner, _ := n.dataOwner()
	isUnused := func() bool { return owner.NodeID == "" && !n.hasState() }
	if n.Coordination == "etcd" || isUnused() {
		return
	}
	// If this node is running, skip the check for damage, which would wait for the node's locks.
	if s, _ := n.localStatus(); s.Node == n.NodeID && n.mayBelongTo(s.ClusterID) {
		return
	}
	if err := folder.CheckDamage(n.DataDir, len(n.Members)); err != nil {
		c.addFault("DataDir", "%v", err)
	}
}
