package members

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// NodeFileWithout returns the text of n's node.json without the member nodeID. It returns nil if
// that is n itself or is not listed.
func NodeFileWithout(n *settings.Node, nodeID string) ([]byte, error) {
	i := slices.IndexFunc(n.Members, func(m cluster.Member) bool { return m.NodeID == nodeID })
	if i < 0 || nodeID == n.NodeID {
		return nil, nil
	}
	f, err := readNodeFile(n)
	if err != nil {
		return nil, err
	}
	list := f.root.Find("/Members").Value.(*hujson.Array) // the file was loaded without faults
	settings.RemoveElement(list, i)
	return f.text(), f.check(n)
}

// HasSeen reports whether the node has recorded a machine that joined under this name.
func HasSeen(n *settings.Node, nodeID string) bool {
	machines, err := peer.LoadMachines(n.DataDir, n.NodeID)
	if err != nil {
		return false
	}
	_, seen := machines.LastSeen(nodeID)
	return seen
}

// wasRetired reports whether the node has recorded a retired machine at the member's address.
func wasRetired(n *settings.Node, m cluster.Member) bool {
	machines, err := peer.LoadMachines(n.DataDir, n.NodeID)
	if err != nil {
		return false
	}
	retired, _ := machines.Retired()
	return slices.ContainsFunc(retired, func(r peer.Machine) bool {
		return strings.EqualFold(r.ClusterAddress, m.ClusterAddress)
	})
}

// StepsAfterRemoval returns the operator's remaining steps after n has removed the member nodeID.
// connector is the connector's name.
func StepsAfterRemoval(n *settings.Node, nodeID, connector string, style CommandStyle) string {
	var steps []Step
	for _, m := range n.Members {
		if m.NodeID != n.NodeID && m.NodeID != nodeID {
			steps = append(steps,
				Step{Text: "Run the same command on " + m.Label() +
					" too, if you have not yet. Restart that node before or after this one."})
		}
	}
	uninstall := Step{Text: "On the removed machine, if it still exists, stop the node for good. Then delete its folder and its DataDir."}
	if !style.NoService {
		uninstall.Command = style.Program + " service uninstall" + service.NameFlag(service.NameOf(connector))
	}
	steps = append(steps, style.restartStep(connector, hostOf(n.ClusterAddress)), uninstall,
		Step{Text: "Take its address out of Prometheus, and out of everything that sends close requests."},
		Step{Text: "Run scomconnector backup on each node: the earlier backups have the old Members."})

	w := new(strings.Builder)
	fmt.Fprintf(w, "%s no longer lists it.\n", n.Path)
	printSteps(w, steps)
	return strings.TrimSpace(w.String())
}
