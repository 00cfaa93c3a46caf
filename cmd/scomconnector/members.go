package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
)

var membersCommand = command{
	group: operateGroup, name: "members", short: "the nodes of the cluster; add, replace or remove one",
	about: `Shows the nodes of the cluster as the node that is asked sees them: who leads, who has a vote, who is in maintenance,
how far each is behind, and why one is out of contact.`,
	flags: asking(showMembers),
	subs: []command{membersAddCommand, {
		name: "remove", arg: "ID", about: "asks, and removes a member that is no longer in any node.json. To remove a node permanently: stop it, remove it " +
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
	printMembers(w, m.Members)
	if err := w.Flush(); err != nil {
		return err
	}
	if m.Leader == "" {
		fmt.Fprintln(t.out, "No leader is known.")
	}
	return nil
}

// printMembers prints the table for this command and for status.
func printMembers(w io.Writer, all []v1.Member) {
	fmt.Fprintln(w, "MEMBER\tROLE\tPART\tMAINTENANCE\tBEHIND\tLAST CONTACT\tVERSION\tFAULT")
	for _, m := range all {
		row(w, m.Node, m.Role, part(m), inMaintenance(m), count(m.Behind), stamp(m.LastContact), m.Version, trouble(m))
	}
}

// trouble is what is wrong with a member.
func trouble(m v1.Member) string {
	if m.Fault == "" && m.NotReady != "" {
		return "not ready to take over: " + m.NotReady
	}
	if m.Fault == "" && m.Slow != "" {
		return "its machine " + m.Slow
	}
	return m.Fault
}

func part(m v1.Member) string {
	switch {
	case m.Leader:
		return "leader"
	case m.Part != "":
		return m.Part
	case m.Voter:
		return "voter"
	}
	return "no voter"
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
	if err := n.agreed(t, "Remove "+id+" from the cluster? It can only return with an empty DataDir, and named in every node.json."); err != nil {
		return err
	}
	if err := n.RemoveMember(context.Background(), id); err != nil {
		return err
	}
	return n.say(t, map[string]string{"removed": id}, fmt.Sprintf("Removed %s.", id))
}
