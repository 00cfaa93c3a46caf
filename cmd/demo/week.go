package demo

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/demo/site"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
)

// pastWeek invents the week before the demo, so that the journal and the report have something to show.
type pastWeek struct {
	random  *rand.Rand
	entries []journal.Entry
}

// writePastWeek gives a node that has not started yet the journal of the seven days before now.
func writePastWeek(ctx context.Context, n *node, now time.Time) {
	week := pastWeek{random: rand.New(rand.NewPCG(1, 1))} //nolint:gosec // the same week in each demo
	year, month, day := now.Date()
	at := func(daysAgo, hour, minute int) time.Time {
		return time.Date(year, month, day-daysAgo, hour, minute, week.random.IntN(60), 0, now.Location())
	}
	week.entries = append(week.entries, journal.TermEntry(state.LeaderChange{At: at(7, 0, 0), Node: n.id}, true, time.Time{}))
	titles := site.Titles()
	for daysAgo := 7; daysAgo >= 0; daysAgo-- {
		for range 3 + week.random.IntN(8) {
			hour := 6 + week.random.IntN(12) + week.random.IntN(7)
			week.addAlert(at(daysAgo, hour, week.random.IntN(60)), titles[week.random.IntN(1+week.random.IntN(len(titles)))])
		}
	}
	week.addPatchNight(at(5, 22, 0))
	week.addOutage(at(3, 13, 40))
	week.addStorm(at(1, 2, 10))

	written := journal.Open(record.Config{Dir: filepath.Join(n.dir, "data", "record"), Node: n.id, Log: hclog.NewNullLogger()})
	slices.SortStableFunc(week.entries, func(a, b journal.Entry) int { return cmp.Compare(a.At, b.At) })
	for _, e := range week.entries {
		if e.At < alert.MillisOf(now) {
			written.Add(e)
		}
	}
	written.EndTerm(n.id, now)
	stopped, stop := context.WithCancel(ctx)
	stop()
	for _, shelf := range written.Shelves() {
		shelf.Run(stopped) // writes its entries, and returns
	}
}

// newAlert returns the part of an entry that names a new alert.
func (w *pastWeek) newAlert(title alert.Facts) journal.Entry {
	e := journal.Entry{Name: title.Name, Host: title.Host, Object: title.Object, Severity: title.Severity}
	for i := range e.Alert {
		e.Alert[i] = byte(w.random.UintN(256)) //nolint:gosec // it fits
	}
	return e
}

// add adds an entry about the alert.
func (w *pastWeek) add(e journal.Entry, at time.Time, kind v1.JournalKind, why alert.Purpose, destination string) {
	e.At = alert.MillisOf(at)
	e.From = e.At
	e.Kind = kind
	e.Why = string(why)
	e.Destination = destination
	w.entries = append(w.entries, e)
}

// tell adds a message to the chat, and for a Critical alert also to the pager.
func (w *pastWeek) tell(e journal.Entry, at time.Time, why alert.Purpose) {
	if e.Severity == alert.Error {
		w.add(e, at, v1.KindPage, why, "pagerduty")
	}
	w.add(e, at, v1.KindMessage, why, "slack")
}

// addAlert adds an alert that is told, acknowledged if it has paged, and closed.
func (w *pastWeek) addAlert(raised time.Time, title alert.Facts) {
	e := w.newAlert(title)
	w.tell(e, raised, alert.PurposeNew)
	acknowledged := raised.Add(time.Duration(60+w.random.IntN(600)) * time.Second)
	if e.Severity == alert.Error {
		request := e
		request.State = alert.StateAcknowledged
		request.By = "the person on call"
		request.Lines = "pagerduty\nslack"
		w.add(request, acknowledged, v1.KindAcknowledge, "", "")
		request.Text = "Acknowledged in SCOM"
		w.add(request, acknowledged, v1.KindSeen, "", "pagerduty")
	}
	e.State = alert.StateClosed
	w.tell(e, acknowledged.Add(time.Duration(5+w.random.IntN(40))*time.Minute), alert.PurposeEnd)
}

func deadServer(host string) alert.Facts {
	return alert.Facts{Name: "Health Service Heartbeat Failure", Host: host + ".contoso.com", Severity: alert.Error}
}

func (w *pastWeek) addPatchNight(began time.Time) {
	hosts := []string{"app12", "app14", "file02", "print01", "web03"}
	mute := v1.Mute{ID: "5f3a9c1e", From: began, Until: began.Add(3 * time.Hour), Comment: "Patch night"}
	mute.Hosts = hostname.NewList(hosts...)
	w.entries = append(w.entries, journal.MuteEntry(mute, v1.WhySet, "the patch team", began))
	for i, host := range hosts {
		e := w.newAlert(deadServer(host))
		e.Text = "by mute " + mute.ID
		w.add(e, began.Add(time.Duration(i+1)*20*time.Minute), v1.KindHeld, v1.WhyMute, "pagerduty")
	}
}

func (w *pastWeek) addOutage(began time.Time) {
	fault := journal.Entry{
		At: alert.MillisOf(began), From: alert.MillisOf(began), Kind: v1.KindFault, Why: v1.WhyBegan,
		Result: v1.ResultOutage, Destination: "slack", Subject: "demo", Text: "Slack returns HTTP 503.",
	}
	end := fault
	end.Why = v1.WhyEnded
	end.At = fault.At.Add(12 * time.Minute)
	end.Until = end.At
	w.entries = append(w.entries, fault, end)
}

// addStorm adds a branch office whose switch has failed: ten alerts page, and a summary has the others.
func (w *pastWeek) addStorm(began time.Time) {
	const paged, held = 10, 15
	summary := w.newAlert(deadServer(""))
	summary.Alert = alert.SummaryNumber(w.random.Uint32()).ID()
	summary.Host = fmt.Sprint(held, " objects")
	for i := range paged + held {
		at := began.Add(time.Duration(i) * time.Second)
		title := deadServer(fmt.Sprintf("branch%02d", i+1))
		if i < paged {
			w.addAlert(at, title)
			continue
		}
		e := w.newAlert(title)
		e.Text = "by summary " + summary.Alert.String()
		w.add(e, at, v1.KindHeld, alert.PurposeSummary, "pagerduty")
	}
	w.tell(summary, began.Add(time.Minute), alert.PurposeSummary)
	summary.State = alert.StateClosed
	w.tell(summary, began.Add(45*time.Minute), alert.PurposeEnd)
}
