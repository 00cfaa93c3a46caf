package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func newMaintenanceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "maintenance",
		Short: "put a node into maintenance, so that it can be stopped",
		Long: `A node in maintenance is never the leader, so it can be stopped. If it is the leader, a planned
failover to the standby comes first, in which nothing is lost. The page /maintenance of each node does the same in a
browser. It is refused if stopping the node would stop delivery. NODE is a node's name or its host.`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:     "show",
			Aliases: []string{"list"},
			Short:   "show the leader and the nodes in maintenance",
		}, showMaintenance),
		newMaintenanceEnterCommand(),
		newMaintenanceLeaveCommand(),
	)
	return withDefaultSubcommand(cmd, "show")
}

func newMaintenanceEnterCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "enter [NODE]",
		Aliases: []string{"start"},
		Short:   "put a node into maintenance",
		Long: `Puts NODE into maintenance; without NODE, the node that you connect to. Maintenance ends when the node
restarts after a clean stop, or has been healthy for 5 minutes after a crash.

--force does not help if there is no leader, or if the standby is down, catching up or in maintenance. If you repeat
enter, repeat --sticky too. A node that was restored from a snapshot stays in maintenance until you end it.

Exit code: 0 once another node is the leader and the cluster has recorded it; 1 if it was refused.`,
		Example: `  scomconnector maintenance enter primary --url https://scomc1:8085 --ca cluster-ca.crt --token-file operator-token`,
	}
	flags := cmd.Flags()
	request := v1.MaintenanceOrder{Action: "enter"}
	flags.BoolVar(&request.Force, "force", false,
		"even if delivery will stop, because the standby is not ready or the other nodes would have no majority")
	flags.BoolVar(&request.Sticky, "sticky", false, "stay in maintenance after a restart")
	return changeMaintenance(cmd, &request)
}

func newMaintenanceLeaveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "leave [NODE]",
		Aliases: []string{"end"},
		Short:   "end a node's maintenance",
		Example: `  scomconnector maintenance leave primary`,
	}
	return changeMaintenance(cmd, &v1.MaintenanceOrder{Action: "leave"})
}

func showMaintenance(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	status, err := n.Status(ctx)
	if err != nil {
		return err
	}

	if n.json {
		return printJSON(t, v1.Leadership{Leader: status.Leader, Maintenance: status.Maintenance})
	}

	fmt.Fprintln(t.out, leaderSentence(status.Leader), maintenanceSentence(status.Maintenance))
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

func changeMaintenance(cmd *cobra.Command, request *v1.MaintenanceOrder) *cobra.Command {
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, target string) error {
		status, err := n.Status(ctx)
		if err != nil {
			return err
		}

		member, err := v1.FindMember(status.Members, cmp.Or(target, status.Node))
		request.Node = member.Node
		if err != nil {
			request.Node = cmp.Or(target, status.Node) // send the unknown name, so that the node rejects and audits it
		}

		n.announcePlan(ctx, t, "maintenance",
			url.Values{"node": {request.Node}, "action": {request.Action}, "force": {strconv.FormatBool(request.Force)}})
		leadership, err := n.Maintain(ctx, *request)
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
