package simulated

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

var changeSeeds = flag.Uint64("change-seeds", testmain.Size[uint64](4, 100), "how many histories of random changes of the settings are tried")

// changedEntry is an entry of Destinations. The name of its receiver is its host, and begins with its type.
type changedEntry struct{ name, previous, receiver, filter, firstStart string }

func (e changedEntry) kind() string { return strings.TrimRight(e.receiver, "0123456789") }

func (e changedEntry) MarshalJSON() ([]byte, error) {
	keys := map[string]any{"Name": e.name, "Type": e.kind(), "Filter": e.filter, "Url": "http://" + e.receiver + ":80"}
	if e.kind() == "pagerduty" {
		keys["RoutingKey"] = "plain:" + recipeSecrets["pagerduty-key"]
		keys["SummariseAfter"] = 0 // a summary would page after the comparison with its preview
	} else {
		keys["Url"] = "http://" + e.receiver + ":80/events/scom"
		keys["Body"] = "wrapped"
	}
	for key, value := range map[string]string{"PreviousName": e.previous, "FirstStart": e.firstStart} {
		if value != "" {
			keys[key] = value
		}
	}
	return json.Marshal(keys)
}

type changedSettings struct {
	entries       []changedEntry
	errorSeverity int
	from          uint64 // of a rollback. Any kept version will do, since no secret is hidden
}

// changeSite is a world whose destinations, apart from its LAM, come and go.
type changeSite struct {
	*world
	shared    string // the other keys of the settings
	receivers map[string]*publishertest.Receiver
	versions  []changedSettings
}

const receiversOfAKind = 3

func withChanges(t *testing.T, s site, f func(c *changeSite)) {
	s.settings, s.node = s.settings+quick+`"MinPollCycleTime": 5,`, fewHeartbeats()
	inWorld(t, s, func(w *world) {
		c := &changeSite{world: w, shared: s.settings, receivers: map[string]*publishertest.Receiver{}, versions: []changedSettings{{}}}
		for i := range receiversOfAKind {
			c.receivers[fmt.Sprint("webhook", i)] = publishertest.New(publishertest.Options{})
			c.receivers[fmt.Sprint("pagerduty", i)] = publishertest.NewPagerDuty(recipeSecrets["pagerduty-key"]).Receiver
		}
		for name, r := range c.receivers {
			ln, err := w.net.Listen(name + ":80")
			if err != nil {
				w.t.Fatal(err)
			}
			r.Serve(ln)
			defer r.Close()
		}
		w.raise(3)
		w.raiseWarnings(25)
		w.pass(10 * time.Minute)
		w.raise(1) // so that no poll shows the others again
		w.pass(time.Minute)
		f(c)
	})
}

// opened counts the events that have opened an alert, by receiver. The tests change an alert only to close it.
func (c *changeSite) opened() map[string]int {
	all := map[string]int{}
	for name, r := range c.receivers {
		for _, e := range r.Received() {
			if bytes.Contains(e.Body, []byte(`"trigger"`)) || strings.HasPrefix(name, "webhook") && e.ResolutionState >= 0 && e.ResolutionState != scomtest.Closed {
				all[name]++
			}
		}
	}
	return all
}

func (c *changeSite) text(next changedSettings) []byte {
	entries, _ := json.Marshal(next.entries) // texts only
	c.more = fmt.Sprintf(`%s "Destinations": %s,`, c.shared, entries)
	if next.errorSeverity != 0 {
		c.more += fmt.Sprintf(`"SeverityMap": {"Error+Low": %d, "Error+Normal": %[1]d, "Error+High": %[1]d},`, next.errorSeverity)
	}
	return []byte(c.clusterText())
}

// apply checks that each receiver opens what the preview has named, and that the status is then OK. It returns the preview by destination.
func (c *changeSite) apply(next changedSettings, meanwhile ...func()) map[string]v1.SimulatedEffect {
	c.t.Helper()
	c.versions = append(c.versions, next)
	via, text, want := c.forcingOperator("primary"), c.text(next), c.opened()
	preview, err := via.Simulate(c.t.Context(), text, v1.SimulateQuery{})
	if err == nil {
		_, err = via.ApplySettings(c.t.Context(), text, c.settingsOf("primary").Version, next.from)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	effects := map[string]v1.SimulatedEffect{}
	for _, d := range preview.Destinations {
		if d.Effect != nil {
			effects[d.Name] = *d.Effect
		}
	}
	for _, e := range next.entries {
		want[e.receiver] += effects[e.name].Opened + effects[e.name].Waiting
	}
	c.t.Logf("%v: %v", next, effects)
	for _, do := range meanwhile {
		do()
	}
	c.wantFinding("after the change", "")
	got := c.opened()
	for name := range c.receivers {
		if got[name] != want[name] {
			c.t.Fatalf("%s has opened %+d more than the preview named", name, got[name]-want[name])
		}
	}
	return effects
}

// opens applies settings with only this entry.
func (c *changeSite) opens(want int, e changedEntry, meanwhile ...func()) {
	c.t.Helper()
	if got := c.apply(changedSettings{entries: []changedEntry{e}}, meanwhile...)[e.name].Opened; got != want {
		c.t.Fatalf("%v opens %d alerts, want %d", e, got, want)
	}
}

func (c *changeSite) randomChange(r *rand.Rand) changedSettings {
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	next, earlier := c.versions[len(c.versions)-1], c.versions[r.IntN(len(c.versions))]
	next.entries, next.from = slices.Clone(next.entries), 0
	for i := range next.entries {
		next.entries[i].previous = ""
	}
	free := slices.DeleteFunc([]string{"a", "b", "c", "d"}, func(name string) bool {
		return slices.ContainsFunc(next.entries, func(e changedEntry) bool { return e.name == name })
	})
	filter := pick("", "severity == 'Error'", "severity == 'Warning'", "name == 'Rare'")
	if len(next.entries) <= r.IntN(3) {
		e := changedEntry{pick(free...), "", fmt.Sprint(pick("webhook", "pagerduty"), r.IntN(receiversOfAKind)), filter, pick("", "", "open", "now")}
		next.entries = append(next.entries, e)
		return next
	}
	i := r.IntN(len(next.entries))
	switch e := &next.entries[i]; pick("remove", "remove", "rename", "roll back", "address", "Filter", "Filter", "FirstStart", "SeverityMap") {
	case "remove":
		next.entries = slices.Delete(next.entries, i, i+1)
	case "rename":
		e.name, e.previous = pick(free...), pick("", e.name)
	case "roll back":
		earlier.from = c.settingsOf("primary").Version
		return earlier
	case "address":
		e.receiver = fmt.Sprint(e.kind(), r.IntN(receiversOfAKind))
	case "Filter":
		e.filter = filter
	case "FirstStart":
		e.firstStart = pick("open", "now")
	case "SeverityMap":
		next.errorSeverity = 2 + r.IntN(4)
	}
	return next
}

func TestRandomChangesDoWhatTheirPreviewsSay(t *testing.T) {
	testmain.SkipUnlessReal(t)
	playRandomChanges(t, 0)
}

func TestMoreRandomChangesDoWhatTheirPreviewsSay_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for seed := uint64(1); seed < *changeSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { playRandomChanges(t, seed) })
	}
}

func playRandomChanges(t *testing.T, seed uint64) {
	s := site{nodes: []int{1, 1, 1, 3}[seed%4], settings: fmt.Sprintf(`"ReconcileMinutes": %d,`, seed%3*2)}
	withChanges(t, s, func(c *changeSite) {
		r := rand.New(rand.NewPCG(seed, 0))
		var open []string
		for range 30 {
			c.apply(c.randomChange(r), func() {
				if r.IntN(8) == 0 {
					c.restartPrimary()
				}
			})
			a := scomtest.Alert{Name: "Disk", Severity: r.IntN(3), ResolutionState: []int{0, 0, 249}[r.IntN(3)], PrincipalName: "srv"}
			if open = append(open, c.group.Raise(a)); r.IntN(2) == 0 {
				c.group.SetState(open[0], scomtest.Closed, onCall)
				open = open[1:]
			}
			c.pass(30 * time.Second)
		}
	})
}

func (c *changeSite) restartPrimary() {
	c.stop("primary")
	c.start("primary")
}

func TestADestinationsMemoryBelongsToItsReceiver_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		test, production := changedEntry{name: "tickets", receiver: "webhook0"}, changedEntry{name: "tickets", receiver: "webhook1"}
		c.opens(29, test)
		c.apply(changedSettings{})
		c.opens(29, production)
		c.apply(changedSettings{})
		c.raise(2)
		c.opens(2, test)
		test.name = "renamed"
		c.opens(0, test)
		c.opens(2, production)
	})
}

func TestAWiderFilterReachesOpenAlertsBeforeTheNextReconcile_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{settings: `"ReconcileMinutes": 1440,`}, func(c *changeSite) {
		e := changedEntry{name: "tickets", receiver: "webhook0", filter: "severity == 'Error'"}
		c.opens(4, e)
		e.filter = ""
		c.opens(25, e, func() {
			c.sever("primary", "webhook0")
			c.pass(time.Minute)
			c.crashAndStart("primary")
			c.restore("primary", "webhook0")
		})
	})
}

func TestThePreviewCountsSkippedAlertsAndChangedEvents_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		e := changedEntry{name: "pager", receiver: "pagerduty0"}
		c.opens(0, e)
		e.firstStart = "open"
		c.opens(29, e)
		if got := c.apply(changedSettings{entries: []changedEntry{e}, errorSeverity: 2})["default"]; got != (v1.SimulatedEffect{Outdated: 4}) {
			c.t.Errorf("got %+v, want the 4 errors outdated", got)
		}
	})
}

func TestARemovedDestinationLeavesNoFindingAndNoMetric_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		c.opens(29, changedEntry{name: "tickets", receiver: "webhook0"})
		c.receivers["webhook0"].SetFaults(publishertest.Faults{RejectIf: func(e []byte) bool { return bytes.Contains(e, []byte("Poison")) }})
		c.raiseNamed("Poison", 1)
		c.await("it is parked", time.Hour, func() bool {
			c.raise(1)
			c.pass(time.Minute)
			return c.status("primary").Parked.Count > 0
		})
		c.apply(changedSettings{})
		if metrics := c.get("primary", "/metrics"); strings.Contains(metrics, "tickets") || !strings.Contains(metrics, "scomconnector_parked 0") {
			c.t.Errorf("got %s", metrics)
		}
	})
}

func TestTraceDoesNotCreditADestinationWithTheDeliveriesOfItsNamesake_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		id := c.raise(1)[0]
		c.opens(30, changedEntry{name: "tickets", receiver: "webhook0"})
		c.apply(changedSettings{})
		c.opens(0, changedEntry{name: "tickets", receiver: "webhook1", filter: "name == 'Rare'"})
		delivered := map[string]bool{}
		for _, line := range c.trace("primary", id).Alerts {
			delivered[line.Pipeline] = line.Delivery == v1.DeliveryConfirmed
		}
		if delivered["alerts/tickets"] || !delivered["alerts/tickets~3"] {
			c.t.Errorf("got %v", delivered)
		}
	})
}

func TestARenameToANameInUseTakesTwoChanges_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		test, production := changedEntry{name: "tickets", receiver: "webhook0"}, changedEntry{name: "new", receiver: "webhook1"}
		renamed := changedEntry{name: "tickets", previous: "new", receiver: "webhook1"}
		c.apply(changedSettings{entries: []changedEntry{test, production}})
		_, err := c.operator("primary").ApplySettings(c.t.Context(), c.text(changedSettings{entries: []changedEntry{renamed}}), 2, 0)
		c.refusedWith(err, 422, "remove tickets first")
		c.opens(0, production)
		c.opens(0, renamed)
	})
}

func TestThePreviewCountsWhatPagesWhenPollingIsTurnedOn_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withChanges(t, site{}, func(c *changeSite) {
		e := changedEntry{name: "pager", receiver: "pagerduty0"}
		c.opens(0, e)
		c.change("primary", `"Destinations"`, `"IsActiveAlertPolling": false, "Destinations"`)
		c.pass(time.Minute)
		c.raise(4)
		c.opens(4, e)
	})
}

func TestThePreviewCountsWhatAnAlertmanagerGetsAgain(t *testing.T) {
	withAlertmanager(t, site{settings: quick}, func(w *world, am *alertmanager) {
		w.warning("Disk")
		am.shows(time.Minute, "Disk warning")
		w.pass(time.Minute)
		for old, next := range map[string]string{"localhost:9093": "next:9093", `"Type"`: `"Mapping": {"labels.team": "'x'"}, "Type"`} {
			s, err := w.operator("primary").Simulate(w.t.Context(), w.edited(old, next), v1.SimulateQuery{})
			if err != nil || *s.Destinations[len(s.Destinations)-1].Effect != (v1.SimulatedEffect{Opened: 1}) {
				w.t.Errorf("%s: got %+v, %v; want one alert sent", next, s, err)
			}
		}
	})
}
