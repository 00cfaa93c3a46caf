package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

var membersCommand = command{
	group: operateGroup, name: "members", short: "list, add, replace or remove the cluster's nodes",
	about: `Lists the cluster's nodes as one node sees them: the state of each, whether it has a vote or is in maintenance, how many
log entries it is behind, and why it is unreachable.`,
	flags: asking(showMembers),
	subs: []command{membersAddCommand, {
		name: "remove", arg: "ID", about: "asks for confirmation, and removes a member that is no longer in any node.json. " +
			"To remove a node permanently: stop it, remove it " +
			"from Members in every other node.json, restart those nodes one at a time, the leader last, then run this",
		flags: changing(removeMember),
	}},
	notes: `example: scomconnector members --url http://scomc1:8085
         scomconnector members add scomc2.contoso.com --role secondary
         scomconnector members remove witness --token-file operator-token`,
}

func showMembers(t terminal, n *node, _ string) error {
	m, err := n.Members(context.Background())
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, m)
	}
	w := newTable(t.out, "")
	printMembers(w, &v1.Status{Leader: m.Leader, Members: m.Members})
	if err := w.Flush(); err != nil {
		return err
	}
	if m.Leader == "" {
		fmt.Fprintln(t.out, "No leader is known.")
	}
	return nil
}

// printMembers prints the table for this command and for status.
func printMembers(w io.Writer, s *v1.Status) {
	fmt.Fprintln(w, "MEMBER\tROLE\tSTATE\tVOTE\tMAINTENANCE\tBEHIND\tLAST CONTACT\tVERSION\tPROBLEM")
	for _, m := range s.Members {
		row(w, m.Node, m.Role, page.NodeState(s, m), yes(m.Voter), inMaintenance(m), count(m.Behind), stamp(m.LastContact), m.Version, trouble(m))
	}
}

// trouble is what is wrong with a member.
func trouble(m v1.Member) string {
	if m.Fault == "" && m.NotReady != "" {
		return "not ready for failover: " + m.NotReady
	}
	if m.Fault == "" && m.Slow != "" {
		return "its machine " + m.Slow
	}
	return m.Fault
}

func inMaintenance(m v1.Member) string {
	if m.Maintenance && m.Sticky {
		return "sticky"
	}
	return yes(m.Maintenance)
}

func count(n uint64) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func removeMember(t terminal, n *node, id string) error {
	m, err := n.Members(context.Background())
	if err != nil {
		return err
	}
	var names []string
	for _, one := range m.Members {
		names = append(names, one.Node)
	}
	if !slices.Contains(names, id) {
		return hinted{fmt.Errorf("no member is called %q", clip(id, 100)), "there are " + strings.Join(names, ", ")}
	}
	if err := n.agreed(t, "Remove "+id+" from the cluster? To rejoin, it needs an empty DataDir and an entry in every node.json."); err != nil {
		return err
	}
	if err := n.RemoveMember(context.Background(), id); err != nil {
		return err
	}
	return n.say(t, map[string]string{"removed": id}, fmt.Sprintf("Removed %s.", id))
}
