package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/kit/human"
)

var statusCommand = command{
	group: operateGroup, name: "status", short: "show the state of delivery, SCOM, the destinations and the nodes",
	about: `Prints the status of a running node. The first line is OK, DEGRADED or STOPPED (not delivering) with a headline; the
cause and the action follow. The tables show the destinations, the SCOM servers, the nodes and the pipelines.
Times are in UTC.`,
	notes: `example: scomconnector status --url http://scomc1:8085
exit code: 0 also if something is wrong; 1 if the node is unreachable`,
	flags: plainReadCommand(func(t terminal, n *nodeClient, _ string) error {
		s, err := evaluatedStatus(n)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, s)
		}
		return printStatus(t, &s)
	}),
}

func printStatus(t terminal, s *v1.Status) error {
	printVerdict(t, s)
	for _, n := range s.NextTries {
		now := "To retry now: scomconnector try " + n.What
		onlyLAM := len(s.Destinations) <= 1 && page.HasLAM(*s)
		if name := (v1.Pipeline{Name: n.Pipeline}).Destination(); n.What == v1.TryLAM && !onlyLAM && name != "" && name != v1.TrySCOM {
			now = "To retry now: scomconnector try " + name
		}
		if n.Account != "" {
			now = "Once the account is unlocked: scomconnector try " + n.What + " --unlocked"
		}
		fmt.Fprintf(t.out, "%s %s\n", v1.OneLine(page.NextTryText(n, s.Time)), v1.OneLine(now))
	}
	printActiveMutes(t, s)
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
		v1.OneLine(s.Node), v1.OneLine(s.Role), node, s.Config.Version, total, s.Totals.Processed, events, s.Parked.Count+s.Refused.Count)
	w := destinationTable(t, s.Destinations)
	printServers(w, s)
	if !page.IsSingleNode(*s) {
		fmt.Fprintln(w)
		printMembers(w, s)
	}
	fmt.Fprintln(w, "\nPIPELINE\tCURSOR\tLAG\tSENT\tPHASE\tLAST ERROR")
	for _, p := range s.Pipelines {
		row(w, p.Name, stamp(p.Cursor), behind(p), fmt.Sprint(p.Sent), p.Phase+" "+p.Progress, p.LastError)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printFilter(t, s)
	printEtcd(t, s.Etcd)
	if len(s.Maintenance) > 0 {
		fmt.Fprintf(t.out, "\nin maintenance: %s\n", v1.OneLine(strings.Join(s.Maintenance, ", ")))
	}
	printOpen(t, s)
	printTakeoverPreview(t, s)
	if len(s.Notes)+len(s.Archives)+len(s.Warnings) > 0 {
		fmt.Fprintln(t.out)
	}
	for _, n := range s.Notes {
		fmt.Fprintf(t.out, "note: %s, %s: %s\n", stamp(n.At), v1.OneLine(n.Node), v1.OneLine(n.Text))
	}
	for _, a := range s.Archives {
		fmt.Fprintf(t.out, "archived state: %s, %s, epoch %d\n", stamp(a.At), v1.OneLine(a.Name), a.Epoch)
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(t.out, "warning: %s\n", v1.OneLine(warning))
	}
	return nil
}

// printVerdict prints the headline, the cause and the action, a line each. Scripts may read the level at the start.
func printVerdict(t terminal, s *v1.Status) {
	v := s.Verdict
	headline := cmp.Or(v.Headline, v.Text) // an earlier release has only the sentence
	if v.Headline != "" && v.Level != v1.OK && !v.Since.IsZero() {
		state := ""
		if v.Level == v1.Stopped { // the node itself runs
			state = "not delivering "
		}
		headline += fmt.Sprintf(" (%sfor %s, since %s)", state, human.Duration(s.Time.Sub(v.Since)), stamp(v.Since))
	}
	fmt.Fprintf(t.out, "%s: %s\n", strings.ToUpper(v1.OneLine(string(v.Level))), v1.OneLine(headline))
	if v.Explanation != "" {
		fmt.Fprintln(t.out, v1.OneLine(v.Explanation))
	}
	if v.Do != "" {
		fmt.Fprintf(t.out, "Action: %s\n", v1.OneLine(v.Do))
	}
}

// printServers prints the tables of the destinations' servers and of the SCOM servers.
func printServers(w io.Writer, s *v1.Status) {
	what := "MOOG SERVER"
	if slices.ContainsFunc(s.LAMs, func(l v1.LAM) bool { return !l.IsLAM() }) {
		what = "DESTINATION SERVER"
	}
	if page.HasLAM(*s) { // any other destination has one server, and is in the first table
		fmt.Fprintln(w, "\n"+what+"\tSTATE\tIN USE\tLAST SUCCESS\tLAST ERROR")
		for _, l := range s.LAMs {
			row(w, l.Name, page.EndpointState(s, l), yes(l.InUse), formatLastResponse(l.LastOK), lastError(l.LastError, l.LastFailed))
		}
	}
	fmt.Fprintln(w, "\nSCOM SERVER\tSTATE\tIN USE\tLAST SUCCESS\tLAST ERROR")
	for _, c := range s.SCOM {
		row(w, c.Name, page.SCOMState(s, c), yes(c.InUse), formatLastResponse(c.LastOK), lastError(c.LastError, c.LastFailed)+lastTry(c))
	}
}

// newTable aligns the rows that are written to it, once it is flushed. The headings are separated by tabs; empty: there are none.
func newTable(out io.Writer, headings string) *tabwriter.Writer {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if headings != "" {
		fmt.Fprintln(w, headings)
	}
	return w
}

// row prints one row of a table; its cells may be text from outside.
func row(w io.Writer, cells ...string) {
	for i := range cells {
		cells[i] = v1.OneLine(cells[i])
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

// lastError includes its time, since it remains when the server works again.
func lastError(text string, at time.Time) string {
	if text == "" || at.IsZero() {
		return text
	}
	return stamp(at) + ": " + text
}

// lastTry is when a failed console was last tried again in vain.
func lastTry(c v1.Console) string {
	if c.State != "failing" || !c.LastTry.After(c.LastFailed) {
		return ""
	}
	return " (last retry at " + stamp(c.LastTry) + ")"
}

// printFilter says how many alerts are filtered out, if there is one.
func printFilter(t terminal, s *v1.Status) {
	filters := 0
	counted := false
	for _, p := range s.Pipelines {
		if f := p.Filter; !f.Since.IsZero() {
			filters++
			counted = counted || f.Held > 0
			by := "Filter"
			what := "alerts"
			if p.OfEvents() {
				by = "EventFilter"
				what = "events"
			}
			fmt.Fprintf(t.out, "\n%s of %s since %s: %d %s filtered out, %d passed\n", by, v1.OneLine(p.Name), stamp(f.Since), f.Held, what, f.Passed)
		}
	}
	if !counted { // the examples may include older alerts, which the counts leave out
		return
	}
	if filters > 1 && len(s.HeldBack) > 0 {
		fmt.Fprintln(t.out, "\nFiltered out for at least one destination:")
	}
	for _, h := range s.HeldBack[:min(len(s.HeldBack), 3)] {
		fmt.Fprintf(t.out, "  such as %s, %s\n", h.Title(), v1.OneLine(h.Severity))
	}
}

func behind(p v1.Pipeline) string {
	switch {
	case p.Phase == "": // nobody reads SCOM, or this node does not know how that goes
		return "–"
	case !p.LagKnown:
		return "unknown until a poll completes"
	}
	return fmt.Sprintf("%.1f s", p.LagSeconds)
}

// printEtcd prints what the node knows of the etcd, if there is one.
func printEtcd(t terminal, e *v1.Etcd) {
	if e == nil {
		return
	}
	fmt.Fprintf(t.out, "\netcd: keys below %s, lease %.0f s", v1.OneLine(e.Prefix), e.LeaseSeconds)
	if e.LeaseLeftSeconds > 0 {
		fmt.Fprintf(t.out, ", %.1f s left unless renewed", e.LeaseLeftSeconds)
	}
	fmt.Fprintln(t.out)
	for _, p := range e.Endpoints {
		switch {
		case p.Fault != "":
			fmt.Fprintf(t.out, "etcd: %s: %s\n", v1.OneLine(p.URL), v1.OneLine(p.Fault))
		case p.Alarm != "":
			fmt.Fprintf(t.out, "etcd: %s: alarm: %s\n", v1.OneLine(p.URL), v1.OneLine(p.Alarm))
		default:
			fmt.Fprintf(t.out, "etcd: %s: ok, version %s, responds in %.1f ms, database %s\n",
				v1.OneLine(p.URL), v1.OneLine(p.Version), p.LatencyMS, human.Size(p.SizeBytes))
		}
	}
}

// printTakeoverPreview shows, where there is no leader, whether this node can take over.
func printTakeoverPreview(t terminal, s *v1.Status) {
	if s.Leader != "" || !s.Takeover.Possible || s.Verdict.Impasse == string(cluster.ImpasseCertificate) {
		return
	}
	by := "scomconnector takeover"
	if !s.Takeover.At.IsZero() {
		by = "automatically at " + stamp(s.Takeover.At) + " if nothing changes, or " + by
	}
	fmt.Fprintf(t.out, "\ntakeover: %s can become the leader without a majority: %s\n", v1.OneLine(s.Node), by)
	fmt.Fprintf(t.out, "takeover: last contact with a leader: %s\n", stamp(s.Takeover.LastHeard))
	for _, w := range s.Takeover.Warnings {
		fmt.Fprintf(t.out, "takeover: warning: %s\n", v1.OneLine(w))
	}
}

// printOpen counts what waits for SCOM and what waits
// for an operator, and names the command that shows it.
func printOpen(t terminal, s *v1.Status) {
	if s.Outbox.Pending > 0 {
		fmt.Fprintf(t.out, "\nclose requests waiting: %d, the oldest since %s: scomconnector outbox\n", s.Outbox.Pending, stamp(s.Outbox.Oldest))
	}
	for _, from := range s.RefusedSenders {
		fmt.Fprintf(t.out, "close requests refused: %d from %s, the last at %s: %s\n",
			from.Count, v1.OneLine(from.Address), stamp(from.Last), v1.OneLine(from.Cause.Words()))
	}
	printRetrying(t, s.SetAside)
	if s.Refused.Count > 0 || s.Parked.Count > 0 {
		fmt.Fprintf(t.out, "\nparked: %d close requests, %d alerts: scomconnector parked list\n", s.Refused.Count, s.Parked.Count)
		printParkedEvents(t, s.Parked.Newest[:min(len(s.Parked.Newest), 3)])
	}
}

func orNone(s string) string { return cmp.Or(v1.OneLine(s), "none") }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "-"
}

// formatLastResponse is when a server last answered well. A node only knows the answers since it started.
func formatLastResponse(t time.Time) string {
	if t.IsZero() {
		return "none known yet"
	}
	return stamp(t)
}

func stamp(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}
