package simulated

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// slowly keeps a day short: SCOM is asked once a minute.
const slowly = `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20, "AlertPollCycleTime": 60, "MinPollCycleTime": 60,`

// hook is a webhook that gets what a LAM gets, so that the simulated LAM understands it.
const hook = `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/events/scom", "Body": "wrapped"}],`

// A destination with Groups gets the alerts of their members, and the last state of what it has.
func TestADestinationGetsOnlyItsGroups(t *testing.T) {
	const sql, web, other = "11111111-0000-0000-0000-000000000001", "11111111-0000-0000-0000-000000000002", "11111111-0000-0000-0000-000000000003"
	groups := map[string][]string{"Contoso.SQL": {sql, web}, "Contoso.Web": {web}}
	settings := strings.Replace(hook, `"Type"`, `"Groups": ["Contoso.SQL", "Contoso.Web"], "Type"`, 1) + quick
	inWorld(t, site{settings: settings, scom: scomtest.Options{Groups: groups}}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		var ids []string
		for _, object := range []string{sql, web, other} {
			ids = append(ids, w.group.Raise(scomtest.Alert{Name: "x", Severity: scomtest.Error, ObjectID: object}))
		}
		w.awaitDelivered(time.Minute)
		w.await("the webhook has those of its groups", time.Minute, func() bool { return l.IDCount() == 2 })
		w.group.SetState(ids[0], 255, "System")
		w.awaitDelivered(time.Minute)
		w.await("the webhook has the close", time.Minute, func() bool { e, _ := l.Latest(ids[0]); return e.ResolutionState == 255 })
		if _, came := l.Latest(ids[2]); came {
			t.Error("the webhook got an alert of no group of its own")
		}
	})
}

// openHook lets the webhook be there.
func (w *world) openHook() *publishertest.Receiver {
	w.t.Helper()
	l := publishertest.New(publishertest.Options{})
	ln, err := w.net.Listen("hook:80")
	if err != nil {
		w.t.Fatal(err)
	}
	l.Serve(ln)
	return l
}

func TestADestinationAwayForADayHoldsUpNoOther_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	hours := testmain.Size(2, 24)
	inWorld(t, site{settings: slowly + hook}, func(w *world) {
		var raised []string
		for hour := range hours {
			raised = append(raised, w.raise(10)...)
			w.awaitDelivered(2 * time.Minute)
			want := deliveringBut("destination hook " + anyText)
			if s := w.status("primary"); s.Verdict.Level != v1.Degraded || !contains(s.Verdict.Text, want) {
				t.Fatalf("after %d hours: %s: %s", hour, s.Verdict.Level, s.Verdict.Text)
			}
			w.pass(time.Hour)
		}
		l := w.openHook()
		defer l.Close()
		w.await("the webhook has all", 10*time.Minute, func() bool {
			return !slices.ContainsFunc(raised, func(id string) bool { _, came := l.Latest(id); return !came })
		})
		w.await("all is well", 2*time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.OK })
		if n := w.duplicates() + l.Counts().Duplicates; n != 0 {
			t.Errorf("%d events arrived twice, want none", n)
		}
		w.await("the LAM has the clear of the outage", time.Minute, func() bool { return slices.Contains(w.own("destination-outage-hook"), 0) })
		before := w.lams[0].Counts().Events
		if _, err := w.operator("primary").Rewind(context.Background(), v1.RewindOrder{Pipeline: "alerts/hook", To: time.Now().Add(-90 * time.Minute)}); err != nil {
			t.Fatal(err)
		}
		w.await("the webhook gets the last alerts again", 10*time.Minute, func() bool { return l.Counts().Duplicates == 10 })
		if n := w.lams[0].Counts().Events - before; n != 0 {
			t.Errorf("the LAM got %d events again", n)
		}
	})
}

// What is taken out is kept for a week, and then gone, without a new term or a change of the settings.
func TestARemovedDestinationLeavesNoTrace_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: slowly}, func(w *world) {
		w.raise(3)
		w.awaitDelivered(2 * time.Minute)
		l := w.openHook()
		defer l.Close()
		w.change("primary", slowly[:20], hook+slowly[:20])
		w.await("the webhook has all", 2*time.Minute, func() bool { return l.IDCount() == 3 })
		w.change("primary", hook, "")
		w.pass(time.Minute)
		w.stop("primary")
		w.pass(7*24*time.Hour - 30*time.Minute)
		w.start("primary")
		w.await("it leads again", time.Minute, func() bool { return w.leader() == "primary" })
		w.pass(10 * time.Minute)
		kept := func() bool {
			text := strings.Replace(w.clusterText(), slowly[:20], hook+slowly[:20], 1)
			preview, err := w.operator("primary").PreviewSettings(w.t.Context(), []byte(text), 0)
			return err != nil || strings.Contains(preview.Notes[0], "continues")
		}
		if !kept() {
			t.Error("its position is gone after less than a week")
		}
		w.pass(40 * time.Minute)
		if kept() {
			t.Error("it is not forgotten after a week")
		}
	})
}
