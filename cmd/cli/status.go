package cli

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

func newStatusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "show the state of delivery, SCOM, the destinations and the nodes",
		Long: `Prints the status of a running node: the destinations, whatever is wrong, and last the verdict with its cause and
action. The first line begins with OK, DEGRADED or STOPPED (not delivering). Times are in UTC.

Exit code: 0 also if something is wrong; 1 if the node is unreachable.`,
		Example: `  scomconnector status --url https://scomc1:8085 --ca cluster-ca.crt --token-file read-token`,
	}
	all := cmd.Flags().Bool("all", false, "also print the servers and nodes that work, and every mute and warning")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, s)
		}
		return printStatus(t, &s, *all)
	})
}

// maxBriefLines limits each list in the status without --all, so that it fits a terminal of 30 rows.
const maxBriefLines = 2

func printStatus(t terminal, s *v1.Status, all bool) error {
	fmt.Fprintf(t.out, "%s\n\n", verdictLine(s))
	maxLines := maxBriefLines
	printTables := printBriefTables
	if all {
		maxLines = math.MaxInt
		printTables = printAllTables
	}
	if err := printTables(t, s); err != nil {
		return err
	}

	printActiveMutes(t, s, maxLines)
	if len(s.Maintenance) > 0 {
		fmt.Fprintf(t.out, "in maintenance: %s\n", v1.OneLine(strings.Join(s.Maintenance, ", ")))
	}
	printWaitingAndParked(t, s, all)
	printTakeoverPreview(t, s)
	printFirst(t, lists.Map(s.Warnings, func(w string) string { return "warning: " + w }), maxLines)
	printNextRetries(t, s, maxLines)

	fmt.Fprintln(t.out)
	printVerdict(t, s)
	return nil
}

// printFirst prints up to limit lines, and counts the others.
func printFirst(t terminal, lines []string, limit int) {
	for _, line := range lines[:min(len(lines), limit)] {
		fmt.Fprintln(t.out, v1.OneLine(line))
	}
	if len(lines) > limit {
		fmt.Fprintf(t.out, "and %d more: scomconnector status --all\n", len(lines)-limit)
	}
}

// printBriefTables prints a row for each destination, and one line each for SCOM and the nodes.
func printBriefTables(t terminal, s *v1.Status) error {
	const maxDetail = 70
	destinations := lists.Map(s.Destinations, func(d v1.Destination) v1.Destination {
		d.Detail = human.Clip(d.Detail, maxDetail)
		return d
	})
	if err := destinationTable(t, destinations).Flush(); err != nil {
		return err
	}
	consoles := lists.Map(s.SCOM, func(c v1.Console) string { return c.Name + " (" + page.SCOMState(s, c) + ")" })
	fmt.Fprintf(t.out, "\nSCOM: %s\n", v1.OneLine(orNone(strings.Join(consoles, ", "))))
	if !page.IsSingleNode(*s) {
		nodes := lists.Map(s.Members, func(m v1.Member) string { return m.Node + " (" + page.NodeState(s, m) + ")" })
		fmt.Fprintf(t.out, "nodes: %s\n", v1.OneLine(strings.Join(nodes, ", ")))
	}
	return nil
}

func printAllTables(t terminal, s *v1.Status) error {
	printNodeSummary(t, s)
	w := destinationTable(t, s.Destinations)
	printServers(w, s)
	if !page.IsSingleNode(*s) {
		fmt.Fprintln(w)
		printMembers(w, s)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printEtcd(t, s.Etcd)
	fmt.Fprintln(t.out)
	for _, n := range s.Notes {
		fmt.Fprintf(t.out, "note: %s, %s: %s\n", formatTime(n.At), v1.OneLine(n.Node), v1.OneLine(n.Text))
	}
	for _, a := range s.Archives {
		fmt.Fprintf(t.out, "archived state: %s, %s, epoch %d\n", formatTime(a.At), v1.OneLine(a.Name), a.Epoch)
	}
	return nil
}

// printNextRetries prints when each failed server is retried, and the command that retries it at once.
func printNextRetries(t terminal, s *v1.Status, limit int) {
	var lines []string
	for _, next := range s.NextTries {
		target := next.What
		onlyLAM := len(s.Destinations) <= 1 && page.HasLAM(*s)
		name := (v1.Pipeline{Name: next.Pipeline}).Destination()
		if next.What == v1.TryLAM && !onlyLAM && name != "" && name != v1.TrySCOM {
			target = name
		}
		retryHint := "To retry now: scomconnector try " + target
		if next.IsLogonPaused() {
			retryHint = "Once the account is unlocked: scomconnector try " + target + " --unlocked"
		}
		lines = append(lines, page.NextTryText(next, s.Time)+" "+retryHint)
	}
	printFirst(t, lines, limit)
}

// printNodeSummary prints the node's name and role, and the totals of delivered and parked entries.
func printNodeSummary(t terminal, s *v1.Status) {
	events := ""
	if s.Totals.Events > 0 {
		events = fmt.Sprintf(" (%d of them events)", s.Totals.Events)
	}
	node := fmt.Sprintf("leader %s, term %s", orNone(s.Leader), orNone(s.Token))
	total := "delivered in total"
	if page.IsSingleNode(*s) {
		node = "version " + orNone(s.Version)
	}
	if page.HasLAM(*s) {
		total = "total alerts processed"
	}
	fmt.Fprintf(t.out, "node %s (%s), %s, settings version %d\n%s: %d%s, parked: %d\n\n",
		v1.OneLine(s.Node), v1.OneLine(s.Role), node, s.Config.Version, total, s.Totals.Processed, events,
		s.Parked.Count+s.Refused.Count)
}

// verdictLine returns the level and the headline. Scripts may rely on the status beginning with OK,
// DEGRADED or STOPPED.
func verdictLine(s *v1.Status) string {
	verdict := s.Verdict
	headline := verdict.Headline
	if verdict.Level != v1.OK && !verdict.Since.IsZero() {
		state := ""
		if verdict.Level == v1.Stopped { // make clear that the node itself is still running
			state = "not delivering "
		}
		headline += fmt.Sprintf(" (%sfor %s, since %s)", state, human.Duration(s.Time.Sub(verdict.Since)),
			formatTime(verdict.Since))
	}
	return v1.OneLine(strings.ToUpper(string(verdict.Level)) + ": " + headline)
}

// printVerdict prints the headline, the cause and the action on separate lines.
func printVerdict(t terminal, s *v1.Status) {
	verdict := s.Verdict
	fmt.Fprintln(t.out, verdictLine(s))
	if verdict.Explanation != "" {
		fmt.Fprintln(t.out, v1.OneLine(verdict.Explanation))
	}
	if verdict.Do != "" {
		fmt.Fprintf(t.out, "Action: %s\n", v1.OneLine(verdict.Do))
	}
}

// printServers prints the tables of the destinations' servers and of the SCOM servers.
func printServers(w io.Writer, s *v1.Status) {
	heading := "MOOG SERVER"
	if slices.ContainsFunc(s.LAMs, func(l v1.LAM) bool { return !l.IsLAM() }) {
		heading = "DESTINATION SERVER"
	}
	if page.HasLAM(*s) { // other destinations have one server each, which the first table shows
		fmt.Fprintln(w, "\n"+heading+"\tSTATE\tIN USE\tLAST SUCCESS\tLAST ERROR")
		for _, l := range s.LAMs {
			printRow(w, l.Name, page.EndpointState(s, l), yesOrDash(l.InUse), formatLastResponse(l.LastOK),
				formatLastError(l.LastError, l.LastFailed))
		}
	}
	fmt.Fprintln(w, "\nSCOM SERVER\tSTATE\tIN USE\tLAST SUCCESS\tLAST ERROR")
	for _, c := range s.SCOM {
		printRow(w, c.Name, page.SCOMState(s, c), yesOrDash(c.InUse), formatLastResponse(c.LastOK),
			formatLastError(c.LastError, c.LastFailed)+formatLastRetry(c))
	}
}

// formatLastError prefixes a server's last error with its time, because the error is still shown
// after the server has recovered.
func formatLastError(text string, at time.Time) string {
	if text == "" || at.IsZero() {
		return text
	}
	return formatTime(at) + ": " + text
}

// formatLastRetry returns a suffix with the time at which a failing console was last retried, or
// "".
func formatLastRetry(c v1.Console) string {
	if c.State != "failing" || !c.LastTry.After(c.LastFailed) {
		return ""
	}
	return " (last retry at " + formatTime(c.LastTry) + ")"
}

// printEtcd prints the state of etcd, if the cluster uses it.
func printEtcd(t terminal, etcd *v1.Etcd) {
	if etcd == nil {
		return
	}
	fmt.Fprintf(t.out, "\netcd: keys below %s, lease %.0f s", v1.OneLine(etcd.Prefix), etcd.LeaseSeconds)
	if etcd.LeaseLeftSeconds > 0 {
		fmt.Fprintf(t.out, ", %.1f s left unless renewed", etcd.LeaseLeftSeconds)
	}
	fmt.Fprintln(t.out)
	for _, endpoint := range etcd.Endpoints {
		switch {
		case endpoint.Fault != "":
			fmt.Fprintf(t.out, "etcd: %s: %s\n", v1.OneLine(endpoint.URL), v1.OneLine(endpoint.Fault))
		case endpoint.Alarm != "":
			fmt.Fprintf(t.out, "etcd: %s: alarm: %s\n", v1.OneLine(endpoint.URL), v1.OneLine(endpoint.Alarm))
		default:
			fmt.Fprintf(t.out, "etcd: %s: ok, version %s, responds in %.1f ms, database %s\n",
				v1.OneLine(endpoint.URL), v1.OneLine(endpoint.Version), endpoint.LatencyMS, human.Size(endpoint.SizeBytes))
		}
	}
}

// printTakeoverPreview explains how this node can take over, if there is no leader and a takeover
// is possible.
func printTakeoverPreview(t terminal, s *v1.Status) {
	if s.Leader != "" || !s.Takeover.Possible || s.Verdict.Impasse == string(cluster.ImpasseCertificate) {
		return
	}
	how := "scomconnector takeover"
	if !s.Takeover.At.IsZero() {
		how = "automatically at " + formatTime(s.Takeover.At) + " if nothing changes, or " + how
	}
	fmt.Fprintf(t.out, "\ntakeover: %s can become the leader without a majority: %s\n", v1.OneLine(s.Node), how)
	fmt.Fprintf(t.out, "takeover: last contact with a leader: %s\n", formatTime(s.Takeover.LastHeard))
	for _, w := range s.Takeover.Warnings {
		fmt.Fprintf(t.out, "takeover: warning: %s\n", v1.OneLine(w))
	}
}

// printWaitingAndParked counts the waiting close requests and the parked entries. With all, it also prints
// examples, the refused senders, and the alerts that are being retried.
func printWaitingAndParked(t terminal, s *v1.Status, all bool) {
	if s.Outbox.Pending > 0 {
		fmt.Fprintf(t.out, "close requests waiting: %d, the oldest since %s: scomconnector outbox\n",
			s.Outbox.Pending, formatTime(s.Outbox.Oldest))
	}
	if s.Refused.Count > 0 || s.Parked.Count > 0 {
		fmt.Fprintf(t.out, "parked: %d close requests, %d alerts: scomconnector parked list\n", s.Refused.Count, s.Parked.Count)
	}
	if !all {
		return
	}
	printParkedEvents(t, s.Parked.Newest[:min(len(s.Parked.Newest), 3)])
	for _, from := range s.RefusedSenders {
		fmt.Fprintf(t.out, "close requests refused: %d from %s, the last at %s: %s\n",
			from.Count, v1.OneLine(from.Address), formatTime(from.Last), v1.OneLine(from.Cause.Words()))
	}
	printRetrying(t, s.SetAside)
}

// formatLastResponse formats the time of a server's last successful response. A node has that time
// only for responses since it started.
func formatLastResponse(t time.Time) string {
	if t.IsZero() {
		return "none known yet"
	}
	return formatTime(t)
}
