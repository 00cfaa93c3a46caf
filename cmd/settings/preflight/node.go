package preflight

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"scomconnector/cmd/settings"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/raftnode/claims"
)

// checkMachine checks the ports and folders that node.json names.
func (c checker) checkMachine(n *settings.Node) {
	owner := c.checkDataOwner(n)
	if n.Dial == nil { // the ports of another network are not this machine's
		c.checkPorts(n, owner)
	}
	c.checkDataDir(n)

	if n.PairTakeover == "claim" && n.IsPairWithoutWitness() {
		c.checkClaimDir(n)
	}

	if info, err := os.Stat(n.Log.File); err == nil && info.IsDir() {
		c.AddFault("Log.File", "%s is a folder: name a file in it", n.Log.File)
	} else if n.Log.File != "" {
		c.checkFolder("Log.File", filepath.Dir(n.Log.File))
	}
}

// checkDataOwner checks that DataDir does not belong to another node. It returns the folder's
// owner, or nil if that is unknown.
func (c checker) checkDataOwner(n *settings.Node) *datadir.Owner {
	owner, err := dataOwner(n)
	switch {
	case errors.Is(err, fs.ErrPermission):
		c.Warn("DataDir",
			"this account may not read it, so it is not known which node it belongs to: run check with the account that runs the node, or with sudo")
		return nil
	case errors.Is(err, syscall.ENOTDIR):
		return nil // checkFolder reports this error
	case err != nil:
		c.AddFault("DataDir", "cannot find out which node it belongs to: %v; the node would not start", err)
		return nil
	case owner.NodeID != "" && owner.NodeID != n.NodeID:
		c.AddFault("DataDir", "%v; a node cannot use another node's data: name an empty folder, which the other nodes fill",
			&datadir.ForeignError{Dir: n.DataDir, Owner: owner.NodeID, NodeID: n.NodeID})
	}
	return &owner
}

// IsPortInUse reports whether listening failed because another program has the port. Windows
// returns "access denied" for a port that is held exclusively, as http.sys does for a .NET program.
func IsPortInUse(err error) bool {
	const wsaAccess, wsaAddrInUse = syscall.Errno(10013), syscall.Errno(10048)
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, wsaAddrInUse) || errors.Is(err, wsaAccess)
}

// checkPorts checks whether the node can listen on its addresses. A port that is in use is not a
// fault, because this node may be running.
func (c checker) checkPorts(n *settings.Node, owner *datadir.Owner) {
	bind := n.ClusterBindAddress()
	apiInUse := c.addressInUse("ListenAddress", n.ListenAddress)
	clusterInUse := c.addressInUse("ClusterAddress", bind)
	if apiInUse {
		status, responds := localStatus(n)
		other := ""
		switch {
		case responds && status.Node != n.NodeID:
			other = "the node " + status.Node
		case responds && owner != nil && status.ClusterID != "" && status.ClusterID != owner.ClusterID:
			other = "a node of another cluster, which is also called " + status.Node + ","
		case responds:
			c.AddNote("%s is running at %s", n.NodeID, n.LocalURL())
			return // the cluster port is then in use by this node too
		}
		if other != "" {
			c.Warn("ListenAddress",
				"%s is running at %s, so this node cannot start: stop the other one, or use another port", other, n.LocalURL())
			apiInUse = false
		}
	}

	const portInUseWarning = "something already listens on %s: fine if it is this node or the connector that it replaces, else use another port"
	if apiInUse {
		c.Warn("ListenAddress", portInUseWarning, n.ListenAddress)
	}
	if clusterInUse {
		c.Warn("ClusterAddress", portInUseWarning, bind)
	}
}

// addressInUse reports whether another listener has the address. Any other failure to listen is
// added as a fault.
func (c checker) addressInUse(key, address string) bool {
	l, err := net.Listen("tcp", address) //nolint:noctx // returns at once
	switch {
	case err == nil:
		l.Close()
	case IsPortInUse(err):
		return true
	default:
		c.AddFault(key, "cannot listen on %s: %v", address, errors.Unwrap(err))
	}
	return false
}

// shareTimeout is how long the network share that holds ClaimDir may take to respond.
const shareTimeout = 10 * time.Second

// checkClaimDir checks the shared folder in which a node of a pair claims the right to lead alone.
// Unlike other folders, ClaimDir is not created when the node starts.
func (c checker) checkClaimDir(n *settings.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), shareTimeout)
	defer cancel()
	if err := claims.Check(ctx, n.ClaimDir); err != nil {
		c.AddFault("ClaimDir", "%v", err)
	} else if !n.IsOnOneMachine() && onLocalDisk(n.ClaimDir) {
		c.AddFault("ClaimDir",
			"%s is on a disk of this machine, so the other node could not see a claim there, and both would become leaders: "+
				"name a folder on a share that both reach", n.ClaimDir)
	}
}

// checkFolder checks whether a folder can be written to, or created if it does not exist.
func (c checker) checkFolder(key, path string) {
	dir := path
	for {
		info, err := os.Stat(dir)
		if err == nil && !info.IsDir() {
			c.AddFault(key, "%s is a file, not a folder", dir)
			return
		}
		if err == nil {
			break
		}
		parent := filepath.Dir(dir)
		if !errors.Is(err, os.ErrNotExist) || parent == dir {
			c.AddFault(key, "cannot reach %s: %v", dir, err)
			return
		}
		dir = parent
	}

	probe, err := os.MkdirTemp(dir, ".scomconnector-check-")
	if err != nil {
		c.AddFault(key, "this account may not write in %s", dir)
		return
	}
	os.Remove(probe)
}
