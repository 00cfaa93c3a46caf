package main

import (
	"context"
	"flag"
	"fmt"
	"strings"

	v1 "scomconnector/api/v1"
)

var maintenanceCommand = command{
	group: operateGroup, name: "maintenance", short: "put a node into maintenance, so that it can be stopped",
	about: `A node in maintenance is never the leader, so it can be stopped. If it is the leader, a planned failover to the standby
comes first, in which nothing is lost or sent twice. The page /maintenance of each node does the same in a browser.`,
	flags: asking(showMaintenance),
	subs: []command{
		{name: "show", about: "shows the leader and the nodes in maintenance; this is the default", flags: asking(showMaintenance)},
		{
			name: "enter", arg: "[NODE]", about: "puts NODE into maintenance; without NODE, the node that you connect to. " +
				"Maintenance ends when the node restarts after a clean stop, or has been healthy for 5 minutes after a crash",
			flags: func(fs *flag.FlagSet) action {
				o := v1.MaintenanceOrder{Action: "enter"}
				fs.BoolVar(&o.Force, "force", false,
					"even if the standby cannot reach SCOM or a destination, or has a different password; all other checks still apply")
				fs.BoolVar(&o.Sticky, "sticky", false, "stay in maintenance after a restart")
				return changeMaintenance(fs, &o)
			},
		},
		{name: "leave", arg: "[NODE]", about: "ends the maintenance", flags: func(fs *flag.FlagSet) action {
			return changeMaintenance(fs, &v1.MaintenanceOrder{Action: "leave"})
		}},
	},
	notes: `example: scomconnector maintenance enter primary --url http://scomc1:8085 --token-file operator-token
         scomconnector maintenance leave primary
exit code: 0 once another node is the leader and the cluster has recorded it; 1 if it was refused`,
}

func showMaintenance(t terminal, n *node, _ string) error {
	m, err := n.Members(context.Background())
	if err != nil {
		return err
	}
	out := []string{}
	for _, one := range m.Members {
		if one.Maintenance {
			out = append(out, one.Node)
		}
	}
	if n.json {
		return printJSON(t, v1.Leadership{Leader: m.Leader, Maintenance: out})
	}
	fmt.Fprintln(t.out, leads(m.Leader), maintained(out))
	for _, one := range m.Members {
		if one.Maintenance && one.Sticky {
			fmt.Fprintf(t.out, "%s stays in maintenance after a restart.\n", v1.OneLine(one.Node))
		}
	}
	return nil
}

// maintained is a sentence that names the nodes in maintenance.
func maintained(nodes []string) string {
	if len(nodes) == 0 {
		return "No node is in maintenance."
	}
	return "In maintenance: " + v1.OneLine(strings.Join(nodes, ", ")) + "."
}

func changeMaintenance(fs *flag.FlagSet, o *v1.MaintenanceOrder) action {
	return changes(fs, func(t terminal, n *node, who string) error {
		if o.Node = who; who == "" { // asked for, so that the answer can name it
			s, err := n.Status(context.Background())
			if err != nil {
				return err
			}
			o.Node = s.Node
		}
		l, err := n.Maintain(context.Background(), *o)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, l)
		}
		fmt.Fprintln(t.out, leads(l.Leader), maintained(l.Maintenance))
		if o.Action == "enter" && l.Leader != "" && l.Leader != o.Node {
			fmt.Fprintf(t.out, "%s may be stopped now.\n", v1.OneLine(o.Node))
		}
		return nil
	})
}
