package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/human"
)

var statusCommand = command{
	group: operateGroup, name: "status", short: "the state of a running node and of its cluster",
	about: `Asks a running node for its status and prints it.`,
	notes: `example: scomconnector status --url http://scomc1:8085
exit code: 0 also if something is wrong; 1 if the node does not answer`,
	flags: asking(func(t terminal, n *node, _ string) error {
		s, err := n.Status(context.Background())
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
	fmt.Fprintf(t.out, "%s: %s\n", strings.ToUpper(v1.OneLine(string(s.Verdict.Level))), v1.OneLine(s.Verdict.Sentence()))
	for _, n := range s.NextTries {
		now := "Now: scomconnector try " + n.What
		if n.Account != "" {
			now = "Once it is unlocked: scomconnector try " + n.What + " --unlocked"
		}
		fmt.Fprintf(t.out, "%s %s\n", v1.OneLine(page.NextTry(n, s.Time)), v1.OneLine(now))
	}
	events := ""
	if s.Totals.Events > 0 {
		events = fmt.Sprintf(" (%d of them events)", s.Totals.Events)
	}
	fmt.Fprintf(t.out, "\nnode %s (%s), leader %s, term %s, settings version %d\ntotal alerts processed: %d%s, parked: %d\n\n",
		v1.OneLine(s.Node), v1.OneLine(s.Role), orNone(s.Leader), orNone(s.Token), s.Config.Version, s.Totals.Processed, events, s.Parked.Count)
	w := newTable(t.out, "PIPELINE\tCURSOR\tLAG\tSENT\tPHASE\tLAST ERROR")
	for _, p := range s.Pipelines {
		row(w, p.Name, stamp(p.Cursor), behind(p), fmt.Sprint(p.Sent), p.Phase+" "+p.Progress, p.LastError)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printFilter(t, s)
	fmt.Fprintln(w, "\nSCOM SERVER\tSTATE\tIN USE\tLAST ANSWER\tLAST ERROR")
	for _, c := range s.SCOM {
		row(w, c.Name, tried(c.State), yes(c.InUse), answered(c.LastOK), lastError(c.LastError, c.LastFailed)+lastTry(c))
	}
	what := "MOOG SERVER"
	if slices.ContainsFunc(s.LAMs, isOther) {
		what = "DESTINATION"
	}
	fmt.Fprintln(w, "\n"+what+"\tSTATE\tIN USE\tLAST ANSWER\tLAST ERROR")
	for _, l := range s.LAMs {
		name := l.Name
		if isOther(l) {
			name += " (" + l.Type + ")"
		}
		row(w, name, tried(l.State), yes(l.InUse), answered(l.LastOK), lastError(l.LastError, l.LastFailed))
	}
	fmt.Fprintln(w)
	printMembers(w, s.Members)
	if err := w.Flush(); err != nil {
		return err
	}
	printEtcd(t, s.Etcd)
	if len(s.Maintenance) > 0 {
		fmt.Fprintf(t.out, "\nin maintenance: %s\n", v1.OneLine(strings.Join(s.Maintenance, ", ")))
	}
	printOpen(t, s)
	printOutlook(t, s)
	for _, n := range s.Notes {
		fmt.Fprintf(t.out, "note: %s, %s: %s\n", stamp(n.At), v1.OneLine(n.Node), v1.OneLine(n.Text))
	}
	for _, a := range s.Archives {
		fmt.Fprintf(t.out, "put aside: %s, %s, epoch %d\n", stamp(a.At), v1.OneLine(a.Name), a.Epoch)
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(t.out, "warning: %s\n", v1.OneLine(warning))
	}
	return nil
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

// isOther reports whether it is no LAM. An older leader names no type.
func isOther(l v1.LAM) bool { return l.Type != "" && l.Type != settings.TypeLAM }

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
	return " (last tried at " + stamp(c.LastTry) + ")"
}

// printFilter says how many alerts the Filter holds back, if there is one.
func printFilter(t terminal, s *v1.Status) {
	for _, p := range s.Pipelines {
		if f := p.Filter; !f.Since.IsZero() {
			by, what := "Filter", "alerts"
			if p.OfEvents() {
				by, what = "EventFilter", "events"
			}
			fmt.Fprintf(t.out, "\nthe %s holds back %d %s of %s, and has let %d through, since %s\n", by, f.Held, what, v1.OneLine(p.Name), f.Passed, stamp(f.Since))
		}
	}
	for _, h := range s.HeldBack[:min(len(s.HeldBack), 3)] {
		fmt.Fprintf(t.out, "  such as %s, %s\n", v1.AlertTitle(h.Name, h.Host, h.Alert), v1.OneLine(h.Severity))
	}
}

func behind(p v1.Pipeline) string {
	switch {
	case p.Phase == "": // nobody reads SCOM, or this node does not know how that goes
		return "–"
	case !p.LagKnown:
		return "unknown: SCOM not read to its end yet"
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
			fmt.Fprintf(t.out, "etcd: %s complains: %s\n", v1.OneLine(p.URL), v1.OneLine(p.Alarm))
		default:
			fmt.Fprintf(t.out, "etcd: %s: ok, version %s, answers in %.1f ms, database %s\n",
				v1.OneLine(p.URL), v1.OneLine(p.Version), p.LatencyMS, human.Size(p.SizeBytes))
		}
	}
}

// printOutlook shows, where there is no leader, whether this node can take over.
func printOutlook(t terminal, s *v1.Status) {
	if s.Leader != "" || !s.Takeover.Possible {
		return
	}
	by := "scomconnector takeover"
	if !s.Takeover.At.IsZero() {
		by = "by itself at " + stamp(s.Takeover.At) + " if nothing changes, or " + by
	}
	fmt.Fprintf(t.out, "\ntakeover: %s can lead alone: %s\n", v1.OneLine(s.Node), by)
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
	printSetAside(t, s.SetAside)
	if s.Refused.Count > 0 || s.Parked.Count > 0 {
		fmt.Fprintf(t.out, "\nparked: %d close requests, %d alerts: scomconnector parked list\n", s.Refused.Count, s.Parked.Count)
		printParkedEvents(t, s.Parked.Newest[:min(len(s.Parked.Newest), 3)])
	}
}

// tried is the state of a server in words.
func tried(state string) string {
	if state == "unknown" {
		return "not known yet"
	}
	return state
}

func orNone(s string) string { return cmp.Or(v1.OneLine(s), "none") }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "-"
}

// answered is when a server last answered well. A node only knows the answers since it started.
func answered(t time.Time) string {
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
