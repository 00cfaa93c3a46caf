package page

import (
	"errors"
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/test/templatetest"
)

// The fixtures go through the methods of Pages, so each template gets the value that a node would
// give it. If a new branch compares a field with a constant, add that constant to a generator below.
func TestEveryTemplateBranchIsRendered(t *testing.T) {
	const maxFixtures = 5000 // far more than are needed, because a new field changes all random draws

	var coverage templatetest.Coverage
	p := new(Pages)
	p.templates = template.Must(template.New("").Funcs(templateFuncs(&p.clock)).ParseFS(files, "*.html"))
	coverage.InstrumentHTML(p.templates)

	if err := renderFixedPages(p); err != nil {
		t.Fatal(err)
	}
	g := templatetest.NewGenerator(1)
	for i := 0; i < maxFixtures && !coverage.Complete(); i++ {
		if err := renderGeneratedPages(p, g); err != nil {
			t.Fatal(err)
		}
	}
	coverage.Check(t)
}

func errorOf(_ string, err error) error { return err }

// renderFixedPages renders the pages whose content hardly depends on the status.
func renderFixedPages(p *Pages) error {
	f := Frame{Zone: time.UTC}
	f.LAMs = []v1.LAM{{Name: "lam", Type: "lam"}}
	f.Mutes = []v1.Mute{{Hosts: hostname.NewList("web01", "web02")}} // the generator cannot fill a List
	return errors.Join(
		errorOf(p.Mutes(f)),
		errorOf(p.Help(f)),
		errorOf(p.NotFound(f)),
		errorOf(p.StateLine(f)),
		// Retired parses templates of its own, so only the second call counts as coverage.
		errorOf(Retired("text", "action")),
		errorOf(p.execute(f, "retired", struct{ Text, Do string }{})),
	)
}

func renderGeneratedPages(p *Pages, g *templatetest.Generator) error {
	f := generateFrame(g)
	history := generateHistory(g)

	form := templatetest.Generate[Form](g)
	form.Frame = f
	settings := templatetest.Generate[Settings](g)
	settings.Frame = f
	maintenance := templatetest.Generate[Maintenance](g)
	maintenance.Frame = f
	maintenance.Action = templatetest.Pick(g, "", "enter", "leave")
	search := templatetest.Generate[Search](g)
	search.Frame = f
	search.Trace = generateTrace(g)
	open := templatetest.Generate[OpenAlerts](g)
	open.Frame = f
	open.List = generateList(g)
	open.Filter = templatetest.Pick(g, open.Filter, v1.AlertQuery{}, v1.AlertQuery{Severity: "Error"})
	selection := templatetest.Pick(g, nil, []Setting{{Key: "Filter"}}, []Setting{{Key: "Filter", Text: "Severity = 2"}, {Key: "Groups", Text: "SQL"}})

	return errors.Join(
		errorOf(p.Overview(f, history, generateList(g))),
		errorOf(p.Search(search)),
		errorOf(p.OpenAlerts(open)),
		errorOf(p.Alert(generateAlert(g, f))),
		errorOf(p.Logon(templatetest.Generate[Logon](g))),
		errorOf(p.Mutes(f)),
		errorOf(p.History(generateReport(g, f), history)),
		errorOf(p.Journal(generateJournal(g, f))),
		errorOf(p.HistoryFragment(f, history)),
		errorOf(p.Destinations(f, selection)),
		errorOf(p.System(f)),
		errorOf(p.Settings(settings)),
		errorOf(p.Maintenance(maintenance)),
		errorOf(p.Form(form)),
	)
}

func generateFrame(g *templatetest.Generator) Frame {
	f := templatetest.Generate[Frame](g)
	f.Zone = time.UTC
	f.Query = templatetest.Pick(g, url.Values{}, url.Values{"refresh": {"off"}})
	f.Time = g.Now
	f.Role = templatetest.Pick(g, "Primary", "Witness")
	f.Verdict.Level = templatetest.Pick(g, v1.OK, v1.Degraded, v1.Stopped)
	for i := range f.SCOM {
		f.SCOM[i].State = pickServerState(g)
	}
	for i := range f.NextTries {
		f.NextTries[i].What = templatetest.Pick(g, v1.TryLAM, "scom")
		f.NextTries[i].Pipeline = "alerts/default"
	}

	// The Overview folds away the mutes and the destinations that do not fit.
	for range templatetest.Pick(g, 0, 0, 0, maxOverviewMutes+1) {
		f.Mutes = append(f.Mutes, v1.Mute{Active: true})
	}
	f.Destinations, f.Pipelines, f.LAMs, f.SyncBacks = nil, nil, nil, nil
	for i := range templatetest.Pick(g, 0, 1, 2, 2*maxCardRows) {
		name := "default" // the only destination that is labelled with its product
		if i > 0 {
			name = fmt.Sprint("d", i)
		}
		addDestination(g, &f.Status, name)
	}
	return f
}

func pickServerState(g *templatetest.Generator) string {
	return templatetest.Pick(g, "ok", "failing", "reachable")
}

// addDestination adds a destination with the pipelines, servers and SyncBack that refer to it.
func addDestination(g *templatetest.Generator, s *v1.Status, name string) {
	destination := templatetest.Generate[v1.Destination](g)
	destination.Name = name
	destination.State = templatetest.Pick(g, "Idle", "Down")
	s.Destinations = append(s.Destinations, destination)

	for _, stream := range []string{"alerts/", "events/"}[:g.IntN(3)] {
		pipeline := templatetest.Generate[v1.Pipeline](g)
		pipeline.Name = stream + name
		s.Pipelines = append(s.Pipelines, pipeline)
	}
	for range g.IntN(3) {
		server := templatetest.Generate[v1.LAM](g)
		server.Destination = name
		server.Type = templatetest.Pick(g, "lam", "webhook")
		server.State = pickServerState(g)
		s.LAMs = append(s.LAMs, server)
	}
	if g.IntN(2) == 0 {
		syncBack := templatetest.Generate[v1.SyncBack](g)
		syncBack.Destination = name
		s.SyncBacks = append(s.SyncBacks, syncBack)
	}
}

func generateTrace(g *templatetest.Generator) v1.Trace {
	trace := templatetest.Generate[v1.Trace](g)
	for i := range trace.Alerts {
		line := &trace.Alerts[i]
		line.Pipeline = templatetest.Pick(g, "", "alerts/default", "alerts/d1", "events/default")
		line.Fate = templatetest.Pick(g, v1.TracedDelivered, v1.TracedHeld, v1.TracedParked)
		line.Latest.State = templatetest.Pick(g, alert.StateNew, alert.StateClosed)
	}
	return trace
}

func generateList(g *templatetest.Generator) v1.AlertList {
	list := templatetest.Generate[v1.AlertList](g)
	list.Page = 1 + g.IntN(3)
	list.Pages = 1 + g.IntN(3)
	urgent := g.IntN(3)
	for i := range list.Rows {
		list.Rows[i].Standing = templatetest.Pick(g, v1.StandingUntold, v1.StandingPaged)
		if i >= urgent {
			list.Rows[i].Standing = v1.StandingOther
		}
	}
	return list
}

func generateAlert(g *templatetest.Generator, f Frame) Alert {
	a := templatetest.Generate[Alert](g)
	a.Frame = f
	a.Trace = generateTrace(g)
	a.Members = generateList(g)
	a.Outbox.Entries = append(a.Outbox.Entries, v1.OutboxEntry{Alert: a.ID})
	a.Outbox.Settled = append(a.Outbox.Settled, v1.SettledEntry{Alert: a.ID, Status: templatetest.Pick(g, "done", "refused")})
	if a.Detail != nil {
		a.Detail.State = templatetest.Pick(g, alert.StateNew, alert.StateAcknowledged, alert.StateClosed)
	}
	return a
}

func generateJournal(g *templatetest.Generator, f Frame) Journal {
	j := templatetest.Generate[Journal](g)
	j.Frame = f
	for i := range j.Journal.Entries {
		e := &j.Journal.Entries[i]
		e.Kind = templatetest.Pick(g, v1.KindPage, v1.KindSettings)
		e.Why = templatetest.Pick(g, "new", "end")
		e.Details = slices.Repeat(e.Details, templatetest.Pick(g, 1, maxUnfoldedDetails+1))
	}
	return j
}

func generateReport(g *templatetest.Generator, f Frame) Report {
	r := templatetest.Generate[Report](g)
	r.Frame = f
	r.Report.Days = strings.Fields("2026-01-01 2026-01-02 2026-01-03 2026-01-04 2026-01-05 2026-01-06 2026-01-07")
	r.Report.Total.PagesByDay = []int{0, 1, 2, 3, 4, 5, 6}
	r.Report.Total.Kind = templatetest.Pick(g, v1.KindPage, v1.KindMessage)
	r.Report.Total.Pages = templatetest.Pick(g, 0, 1, 21)
	for i := range r.Report.ByTeam {
		r.Report.ByTeam[i].Kind = templatetest.Pick(g, v1.KindPage, v1.KindMessage)
		r.Report.ByTeam[i].Pages = templatetest.Pick(g, 0, 1, 21)
	}
	return r
}

// generateHistory returns up to three days of history, with bars for the last hour.
func generateHistory(g *templatetest.Generator) v1.History {
	h := v1.History{
		Time:  g.Now,
		Since: g.Now.Add(-templatetest.Pick(g, time.Hour, 72*time.Hour)),
	}
	h.Spans = []v1.HistorySpan{{From: h.Since, To: g.Now, Level: v1.OK}}
	for age := templatetest.Pick(g, 0, time.Hour); age > 0; age -= 15 * time.Minute {
		slot := templatetest.Generate[v1.HistorySlot](g)
		slot.From = g.Now.Add(-age)
		h.Slots = append(h.Slots, slot)
	}

	level := templatetest.Pick(g, v1.Degraded, v1.Stopped)
	for range templatetest.Pick(g, 0, 1, 2, maxListedFaults+1) {
		fault := templatetest.Generate[v1.HistoryFault](g)
		fault.From = g.Now.Add(-time.Hour)
		fault.To = g.Now
		fault.Level = level
		h.Faults = append(h.Faults, fault)
	}
	return h
}
