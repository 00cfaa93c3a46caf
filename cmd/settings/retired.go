package settings

import (
	"fmt"
	"strings"

	"scomconnector/cluster/peer"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/human"
)

// RetirementNotice explains that a machine has been retired, and what to do with it. Text and
// Remedy are clauses, not whole sentences.
type RetirementNotice struct{ Text, Remedy string }

// String formats the notice as sentences.
func (r RetirementNotice) String() string {
	return human.Sentence(strings.ToUpper(r.Text[:1])+r.Text[1:]) + " Action: " + human.Sentence(r.Remedy)
}

// RetirementNotice returns the notice for this node, whose machine is retired. The remedy does not
// remove the program, which other connectors may share.
func (n *Node) RetirementNotice(self peer.Machine) RetirementNotice {
	connector := service.ConnectorIn(n.Dir)
	uninstall := "run `scomconnector service uninstall" + service.NameFlag(service.NameOf(connector)) + "`"
	if !strings.EqualFold(n.Dir, service.HomeOf(connector)) { // that service may be another connector's
		uninstall = "stop this node, uninstall its service if it has one"
	}
	return RetirementNotice{
		Text: fmt.Sprintf("this machine is retired, and delivers nothing: its node %s was %s on %s",
			n.NodeID, self.Retired, human.UTC(self.RetiredAt)),
		Remedy: uninstall + ", and delete this node's folder and its DataDir. " +
			"To use the machine again after that, run `scomconnector members add` on the cluster's Primary or Secondary. " +
			"If no other node is left, keep the folder: docs/high-availability.md says how to undo a retirement",
	}
}

// Retired reports whether DataDir records this machine as retired, and returns the notice to show.
func (n *Node) Retired() (RetirementNotice, bool) {
	machines, err := peer.LoadMachines(n.DataDir, n.NodeID)
	if err != nil {
		return RetirementNotice{}, false // the check command reports this error
	}
	self, retired := machines.FindRetired(machines.ID())
	return n.RetirementNotice(self), retired
}
