package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"scomconnector/api/page"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func newMembersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "members",
		Short: "list, add, replace or remove the cluster's nodes",
		Long: `Lists the cluster's nodes as one node sees them: the host and state of each, how many log entries it is
behind, and what is wrong with it. SAFE TO STOP says whether delivery would go on without that node.`,
		Example: `  scomconnector members --url https://scomc1:8085 --ca cluster-ca.crt --token-file read-token`,
	}
	list := readCommand(&cobra.Command{Use: "list", Short: "list the nodes"}, showMembers)
	cmd.AddCommand(list, newMembersAddCommand(), newMembersRemoveCommand())
	return withDefaultSubcommand(cmd, "list")
}

func showMembers(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	status, err := n.Status(ctx)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, v1.Members{Leader: status.Leader, Members: status.Members})
	}

	w := newTable(t.out, "")
	printMembers(w, &status)
	if err := w.Flush(); err != nil {
		return err
	}

	for _, member := range status.Members {
		if member.Retired != "" {
			fmt.Fprintf(t.out, "%s is retired: %s.\n", v1.OneLine(member.Label()), v1.OneLine(safety.RetiredRemedy(member)))
		}
	}
	if status.Leader == "" {
		fmt.Fprintln(t.out, "No leader is known.")
		return nil
	}
	printUnsafeToStop(t.out, status.Members)
	return nil
}

func printUnsafeToStop(w io.Writer, members []v1.Member) {
	for _, m := range members {
		if m.WhyUnsafe != "" {
			fmt.Fprintf(w, "It is not safe to stop %s: %s\n", v1.OneLine(m.Label()), human.Sentence(v1.OneLine(m.WhyUnsafe)))
		}
	}
}

// printMembers prints the table of members, for the commands members and status.
func printMembers(w io.Writer, s *v1.Status) {
	fmt.Fprintln(w, "MEMBER\tROLE\tSTATE\tVOTE\tMAINTENANCE\tBEHIND\tLAST CONTACT\tVERSION\tHOST\tSAFE TO STOP\tPROBLEM")
	for _, m := range s.Members {
		safe := "yes"
		if m.WhyUnsafe != "" {
			safe = "no"
		}
		printRow(w, m.Node, m.Role, page.NodeState(s, m), yesOrDash(m.Voter), maintenanceCell(m), numberOrDash(m.Behind),
			formatTime(m.LastContact), m.Version,
			m.Machine(), safe, memberProblem(m))
	}
}

// memberProblem returns the member's most serious problem, or "" if it has none.
func memberProblem(m v1.Member) string {
	if m.Fault == "" && m.NotReady != "" {
		return "not ready for failover: " + m.NotReady
	}
	if m.Fault == "" && m.Slow != "" {
		return "its machine " + m.Slow
	}
	return m.Fault
}

func maintenanceCell(m v1.Member) string {
	if m.Maintenance && m.Sticky {
		return "sticky"
	}
	return yesOrDash(m.Maintenance)
}

func numberOrDash[N int | uint64](n N) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}
