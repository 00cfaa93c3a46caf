package settings

import "scomconnector/cluster/raftnode/folder"

// dataFolder checks that the node could start with its DataDir.
func (c *checker) dataFolder(n *Node) {
	c.folder("DataDir", n.DataDir)
	if owner, _ := n.dataOwner(); n.Coordination == "etcd" || owner.NodeID == "" && !n.hasState() {
		return
	}
	if s, _ := n.answering(); s.Node == n.NodeID && n.mayBelongTo(s.ClusterID) { // saves the wait for the running node's locks
		return
	}
	if err := folder.Damage(n.DataDir, len(n.Members)); err != nil {
		c.fault("DataDir", "%v", err)
	}
}
