package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/kit/human"
)

func newStatusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "show the state of delivery, SCOM, the destinations and the nodes",
		Long: `Prints the status of a running node. The first line is OK, DEGRADED or STOPPED (not delivering) with a
headline; the cause and the action follow. The tables show the destinations, the SCOM servers, the nodes and the
pipelines. Times are in UTC.

Exit code: 0 also if something is wrong; 1 if the node is unreachable.`,
		Example: `  scomconnector status --url https://scomc1:8085 --ca cluster-ca.crt --token-file read-token`,
	}
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, s)
		}
		return printStatus(t, &s)
	})
}

func printStatus(t terminal, s *v1.Status) error {
	printVerdict(t, s)
	printNextRetries(t, s)
	printActiveMutes(t, s)
	printNodeSummary(t, s)

	w := destinationTable(t, s.Destinations)
	printServers(w, s)
	if !page.IsSingleNode(*s) {
		fmt.Fprintln(w)
		printMembers(w, s)
	}
	fmt.Fprintln(w, "\nPIPELINE\tCURSOR\tLAG\tSENT\tPHASE\tLAST ERROR")
	for _, p := range s.Pipelines {
		printRow(w, p.Name, formatTime(p.Cursor), formatLag(p), fmt.Sprint(p.Sent), p.Phase+" "+p.Progress, p.LastError)
	}
	if err := w.Flush(); err != nil {
		return err
	}

	printFilterCounts(t, s)
	printEtcd(t, s.Etcd)
	if len(s.Maintenance) > 0 {
		fmt.Fprintf(t.out, "\nin maintenance: %s\n", v1.OneLine(strings.Join(s.Maintenance, ", ")))
	}
	printWaitingAndParked(t, s)
	printTakeoverPreview(t, s)
	printNotesAndWarnings(t, s)
	return nil
}

// printNextRetries prints when each failed server is retried, and the command that retries it at once.
func printNextRetries(t terminal, s *v1.Status) {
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
		fmt.Fprintf(t.out, "%s %s\n", v1.OneLine(page.NextTryText(next, s.Time)), v1.OneLine(retryHint))
	}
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
	fmt.Fprintf(t.out, "\nnode %s (%s), %s, settings version %d\n%s: %d%s, parked: %d\n\n",
		v1.OneLine(s.Node), v1.OneLine(s.Role), node, s.Config.Version, total, s.Totals.Processed, events,
		s.Parked.Count+s.Refused.Count)
}

func printNotesAndWarnings(t terminal, s *v1.Status) {
	if len(s.Notes)+len(s.Archives)+len(s.Warnings) > 0 {
		fmt.Fprintln(t.out)
	}
	for _, n := range s.Notes {
		fmt.Fprintf(t.out, "note: %s, %s: %s\n", formatTime(n.At), v1.OneLine(n.Node), v1.OneLine(n.Text))
	}
	for _, a := range s.Archives {
		fmt.Fprintf(t.out, "archived state: %s, %s, epoch %d\n", formatTime(a.At), v1.OneLine(a.Name), a.Epoch)
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(t.out, "warning: %s\n", v1.OneLine(warning))
	}
}

// printVerdict prints the headline, the cause and the action on separate lines. Scripts may rely on
// the first line beginning with OK, DEGRADED or STOPPED.
func printVerdict(t terminal, s *v1.Status) {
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
	fmt.Fprintf(t.out, "%s: %s\n", strings.ToUpper(v1.OneLine(string(verdict.Level))), v1.OneLine(headline))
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

// printFilterCounts prints how much each pipeline's filter has filtered out, with a few examples.
func printFilterCounts(t terminal, s *v1.Status) {
	filters := 0
	anyFilteredOut := false
	for _, p := range s.Pipelines {
		if f := p.Filter; !f.Since.IsZero() {
			filters++
			anyFilteredOut = anyFilteredOut || f.Held > 0
			setting := "Filter"
			noun := "alerts"
			if p.OfEvents() {
				setting = "EventFilter"
				noun = "events"
			}
			fmt.Fprintf(t.out, "\n%s of %s since %s: %d %s filtered out, %d passed\n",
				setting, v1.OneLine(p.Name), formatTime(f.Since), f.Held, noun, f.Passed)
		}
	}
	if !anyFilteredOut { // the examples may include older alerts, which the counts leave out
		return
	}
	if filters > 1 && len(s.HeldBack) > 0 {
		fmt.Fprintln(t.out, "\nFiltered out for at least one destination:")
	}
	for _, h := range s.HeldBack[:min(len(s.HeldBack), 3)] {
		fmt.Fprintf(t.out, "  such as %s, %s\n", h.Title(), v1.OneLine(h.Severity))
	}
}

func formatLag(p v1.Pipeline) string {
	switch {
	case p.Phase == "": // no node polls SCOM, or this node does not know the pipeline's state
		return "–"
	case !p.LagKnown:
		return "unknown until a poll completes"
	}
	return fmt.Sprintf("%.1f s", p.LagSeconds)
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

// printWaitingAndParked prints the counts of waiting and rejected close requests and of parked
// entries, and the alerts that are being retried.
func printWaitingAndParked(t terminal, s *v1.Status) {
	if s.Outbox.Pending > 0 {
		fmt.Fprintf(t.out, "\nclose requests waiting: %d, the oldest since %s: scomconnector outbox\n",
			s.Outbox.Pending, formatTime(s.Outbox.Oldest))
	}
	for _, from := range s.RefusedSenders {
		fmt.Fprintf(t.out, "close requests refused: %d from %s, the last at %s: %s\n",
			from.Count, v1.OneLine(from.Address), formatTime(from.Last), v1.OneLine(from.Cause.Words()))
	}
	printRetrying(t, s.SetAside)
	if s.Refused.Count > 0 || s.Parked.Count > 0 {
		fmt.Fprintf(t.out, "\nparked: %d close requests, %d alerts: scomconnector parked list\n",
			s.Refused.Count, s.Parked.Count)
		printParkedEvents(t, s.Parked.Newest[:min(len(s.Parked.Newest), 3)])
	}
}

// formatLastResponse formats the time of a server's last successful response. A node has that time
// only for responses since it started.
func formatLastResponse(t time.Time) string {
	if t.IsZero() {
		return "none known yet"
	}
	return formatTime(t)
}
