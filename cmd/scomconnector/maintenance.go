package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

var maintenanceCommand = command{
	group: operateGroup,
	name:  "maintenance",
	short: "put a node into maintenance, so that it can be stopped",
	about: `A node in maintenance is never the leader, so it can be stopped. If it is the leader, a planned failover to the standby
comes first, in which nothing is lost. The page /maintenance of each node does the same in a browser.
It is refused if stopping the node would stop delivery. NODE is a node's name or its host.`,
	flags: plainReadCommand(showMaintenance),
	subcommands: []command{
		{
			name:  "show",
			about: "shows the leader and the nodes in maintenance; this is the default",
			flags: plainReadCommand(showMaintenance),
		},
		{
			name: "enter", arg: "[NODE]", about: "puts NODE into maintenance; without NODE, the node that you connect to. " +
				"Maintenance ends when the node restarts after a clean stop, or has been healthy for 5 minutes after a crash",
			flags: func(fs *flag.FlagSet) action {
				request := v1.MaintenanceOrder{Action: "enter"}
				fs.BoolVar(&request.Force, "force", false,
					"even if delivery will stop, because the standby is not ready or the other nodes would have no majority")
				fs.BoolVar(&request.Sticky, "sticky", false, "stay in maintenance after a restart")
				return changeMaintenance(fs, &request)
			},
		},
		{name: "leave", arg: "[NODE]", about: "ends the maintenance", flags: func(fs *flag.FlagSet) action {
			return changeMaintenance(fs, &v1.MaintenanceOrder{Action: "leave"})
		}},
	},
	notes: `--force does not help if there is no leader, or if the standby is down, catching up or in maintenance. If you repeat enter,
repeat --sticky too. A node that was restored from a snapshot stays in maintenance until you end it.

example: scomconnector maintenance enter primary --url http://scomc1:8085 --token-file operator-token
         scomconnector maintenance leave primary
exit code: 0 once another node is the leader and the cluster has recorded it; 1 if it was refused`,
}

func showMaintenance(t terminal, n *nodeClient, _ string) error {
	status, err := n.Status(context.Background())
	if err != nil {
		return err
	}

	inMaintenance := []string{}
	for _, member := range status.Members {
		if member.Maintenance {
			inMaintenance = append(inMaintenance, member.Node)
		}
	}
	if n.json {
		return printJSON(t, v1.Leadership{Leader: status.Leader, Maintenance: inMaintenance})
	}

	fmt.Fprintln(t.out, leaderSentence(status.Leader), maintenanceSentence(inMaintenance))
	for _, member := range status.Members {
		if member.Maintenance && member.Sticky {
			fmt.Fprintf(t.out, "%s stays in maintenance after a restart.\n", v1.OneLine(member.Node))
		}
	}
	printUnsafeToStop(t.out, status.Members)
	return nil
}

// maintenanceSentence returns a sentence that names the nodes in maintenance.
func maintenanceSentence(nodes []string) string {
	if len(nodes) == 0 {
		return "No node is in maintenance."
	}
	return "In maintenance: " + v1.OneLine(strings.Join(nodes, ", ")) + "."
}

func changeMaintenance(fs *flag.FlagSet, request *v1.MaintenanceOrder) action {
	return changeCommand(fs, func(t terminal, n *nodeClient, target string) error {
		status, err := n.Status(context.Background())
		if err != nil {
			return err
		}

		member, err := v1.FindMember(status.Members, cmp.Or(target, status.Node))
		request.Node = member.Node
		if err != nil {
			request.Node = cmp.Or(target, status.Node) // send the unknown name, so that the node rejects and audits it
		}

		leadership, err := n.Maintain(context.Background(), *request)
		if err != nil {
			return err
		}
		defer printStopWarning(t, leadership)

		if n.json {
			return printJSON(t, leadership)
		}
		fmt.Fprintln(t.out, leaderSentence(leadership.Leader), maintenanceSentence(leadership.Maintenance))
		if request.Action == "enter" && leadership.Warning == "" && leadership.Leader != "" &&
			leadership.Leader != request.Node {
			fmt.Fprintf(t.out, "%s may be stopped now.\n", v1.OneLine(request.Node))
		}
		return nil
	})
}

func printStopWarning(t terminal, l v1.Leadership) {
	if l.Warning != "" {
		fmt.Fprintln(t.err, "warning:", human.Sentence(v1.OneLine(l.Warning)))
	}
}
