package main

import (
	"context"
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/system/service"
)

var membersRemoveCommand = command{
	name: "remove", arg: "ID", about: "asks for confirmation, removes a member, retires its machine, and takes it out of this node.json. " +
		"The member may be running or gone. Run it on each node that stays, the witness last, and then restart those nodes one at a time",
	flags: changing(removeMember),
}

func removeMember(t terminal, n *node, name string) error {
	m, err := n.Members(context.Background())
	if err != nil {
		return err
	}
	one, err := v1.FindMember(m.Members, name)
	if err != nil {
		if n.own == nil || !members.HasSeen(n.own, name) {
			return err
		}
		one = v1.Member{Node: name} // it was taken out of Members by hand
	}
	var nodeFile []byte // is checked before anything changes
	next := "With --url no node.json is changed: run this without it on each node that still lists the member."
	if n.own != nil {
		if nodeFile, err = members.Without(n.own, one.Node); err != nil {
			return err
		}
		connector := service.ConnectorIn(n.own.Dir)
		next = members.StepsAfterRemoval(n.own, one.Node, connector, commandsFor(n.own.Path, hasService(n.own, connector)))
	}
	if err := n.agreed(t, "Remove "+one.Label()+" from the cluster? Its machine stops working, and can only return as a new installation."); err != nil {
		return err
	}
	if err := n.RemoveMember(context.Background(), one.Node); err != nil {
		return err
	}
	if nodeFile != nil {
		if err := pki.Replace(n.own.Path, nodeFile); err != nil {
			return hinted{fmt.Errorf("%s is removed, but node.json still lists it: %w", one.Node, err), "run this again as root or administrator"}
		}
	}
	if n.json {
		return printJSON(t, map[string]string{"removed": one.Node})
	}
	_, err = fmt.Fprintf(t.out, "Removed %s.\n%s\n", v1.OneLine(one.Node), next)
	return err
}
