package simulated

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func offline(database string) scomtest.Alert {
	return scomtest.Alert{Name: "Database is offline", Severity: scomtest.Error, Priority: 1, PrincipalName: "sql07.example.net", ObjectDisplayName: database}
}

var alertRows = regexp.MustCompile(`<a class="title" href="[^"]*">(.*?)</a>`)

// rowsOf returns the titles on a page of alerts, in their order.
func (w *world) rowsOf(node, path string) (all []string) {
	w.t.Helper()
	for _, m := range alertRows.FindAllStringSubmatch(w.get(node, path), -1) {
		all = append(all, pageTag.ReplaceAllString(m[1], ""))
	}
	return all
}

func TestAlertsAreToldApartAndFoundByTheirObjects(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: noLow}, func(w *world) {
		w.await("the Primary leads", time.Minute, func() bool { return w.leader() == "primary" })
		w.awaitVoters()
		low := offline("Archive")
		low.Priority = 0
		ids := []string{w.group.Raise(offline("Sales <b>")), w.group.Raise(offline("HR")), w.group.Raise(low)}
		w.pass(10 * time.Second)
		if filtered := w.status("primary").HeldBack; len(filtered) != 1 || filtered[0].Title() != `"Database is offline" on sql07.example.net: Archive` {
			t.Errorf("got %+v filtered out, want Archive", filtered)
		}
		w.group.SetState(ids[1], 255, onCall)
		w.group.SetState(ids[2], 255, onCall)
		w.pass(10 * time.Second)
		const title = "Database is offline on sql07.example.net: "
		sales, hr := title+"Sales &lt;b&gt;", title+"HR"
		for _, node := range w.members {
			for _, text := range []string{"hr", "sql07 HR", title + "HR"} {
				if got := w.trace(node, text).Alerts; len(got) != 1 || got[0].Alert != ids[1] || got[0].Object != "HR" {
					t.Errorf("%q on %s: got %+v, want the alert of HR", text, node, got)
				}
			}
			for path, want := range map[string][]string{
				"/alerts":                          {sales},
				"/alerts?open=true":                {sales},
				"/alerts?open=true&q=hr":           nil,
				"/alerts?open=true&what=delivered": {sales},
				"/alerts?what=delivered":           {hr, sales},
			} {
				if got := slices.Sorted(slices.Values(w.rowsOf(node, path))); !slices.Equal(got, want) {
					t.Errorf("%s on %s: got %q, want %q", path, node, got, want)
				}
			}
		}
		if got, err := w.operator("primary").Trace(w.t.Context(), v1.TraceQuery{Open: true}); err != nil || len(got.Alerts) != 1 || got.Alerts[0].Alert != ids[0] {
			t.Errorf("got %+v, %v; want the alert of Sales", got, err)
		}
	})
}

func TestAWaitingAlertIsFoundByItsObject(t *testing.T) {
	inWorld(t, site{nodes: 1, settings: quick}, func(w *world) {
		w.pass(time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{Status: 503})
		w.group.Raise(offline("Sales"))
		id := w.group.Raise(offline("HR"))
		w.pass(10 * time.Second)
		if got := w.trace("primary", "hr").Alerts; len(got) != 1 || got[0].Alert != id || got[0].Fate != v1.TracedWaiting || got[0].Object != "HR" {
			t.Errorf("got %+v, want the waiting alert of HR", got)
		}
	})
}

// A pager's incident ends when the alert is resolved, and Moogsoft's only when it is closed.
func TestTheRoutingTableCountsTheOpenAlertsOfEachDestination_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		v.await("the Primary leads", time.Minute, func() bool { return v.leader() == "primary" })
		v.awaitVoters()
		v.change("primary", `"Destinations": [`, strings.TrimSuffix(hook, "],")+",")
		defer v.openHook().Close()
		ids := v.raise(4)
		v.pass(time.Minute)
		v.group.SetState(ids[0], 255, onCall)
		v.group.SetState(ids[1], 254, onCall)
		v.pass(time.Minute)
		for _, node := range v.members {
			page := v.get(node, "/destinations")
			for _, want := range []string{`destination=pagerduty">2<`, `destination=hook">3<`} {
				if !strings.Contains(page, want) {
					t.Errorf("the table of %s lacks %s: %s", node, want, page)
				}
			}
		}
	})
}

func TestTheSkippedAlertsOfAnAddedDestinationAreOnlyCounted_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, node: fewHeartbeats()}, func(w *world) {
		defer w.openHook().Close()
		w.await("the Primary leads", time.Minute, func() bool { return w.leader() == "primary" })
		w.awaitVoters()
		w.raise(2)
		w.pass(5 * time.Minute)
		w.change("primary", `"ScomServers"`, strings.Replace(hook, `"Type"`, `"FirstStart": "now", "Type"`, 1)+`"ScomServers"`)
		check := func(nodes ...string) {
			t.Helper()
			w.pass(3 * time.Minute)
			for _, node := range nodes {
				s := w.status(node)
				if said := strings.Join(s.Warnings, " ") + s.Verdict.Text; strings.Contains(said, "FirstStart") {
					t.Errorf("%s: got %q, want nothing about skipped alerts", node, said)
				}
				if page := w.get(node, "/destinations"); !strings.Contains(page, "Skipped: 2 open") {
					t.Errorf("%s does not count the skipped alerts: %s", node, page)
				}
			}
		}
		check("primary", "secondary")
		if said := w.status("primary").Verdict.Text; !strings.Contains(said, "all new alerts have reached") {
			t.Errorf("got %q, want it to speak only of new alerts", said)
		}
		w.crash("primary")
		check("secondary")
	})
}
