package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// quietFor has SCOM's only alert delivered, which was last changed d ago. That leaves the
// cursor where a quiet time does, without simulating its hours.
func (w *world) quietFor(d time.Duration) {
	w.t.Helper()
	at := time.Now().Add(-d)
	w.group.Raise(scomtest.Alert{Name: "Paper jam", Severity: scomtest.Error, ObjectID: onePrinter, TimeRaised: at, LastModified: at})
	w.awaitDelivered(time.Minute)
	w.awaitVoters()
	w.pass(2 * time.Minute)
}

func TestANewLeaderDeliversSoonBesideASlowSCOM_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		settings string
		quiet    time.Duration
		latency  time.Duration
		within   time.Duration
	}{
		"a busy site":            {latency: 45 * time.Second, within: 70 * time.Second},
		"six quiet hours":        {quiet: 6 * time.Hour, latency: 45 * time.Second, within: 165 * time.Second},
		"Groups, 20 quiet hours": {settings: ofPrinters, quiet: 20 * time.Hour, latency: 12 * time.Second, within: 100 * time.Second},
		"Groups, a quiet week":   {settings: ofPrinters, quiet: 7 * 24 * time.Hour, latency: 12 * time.Second, within: 100 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 2, scom: withComputers(0), settings: c.settings}, func(w *world) {
				w.quietFor(c.quiet)
				w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: c.latency})

				lost := time.Now()
				w.switchOff("primary")
				id := w.printerFails()
				w.await("the new alert arrives", c.within-time.Since(lost), func() bool { return w.sentAs(id, 0) > 0 })
				w.t.Logf("the first alert took %v", time.Since(lost).Round(time.Second))

				for range 60 {
					w.pass(5 * time.Second)
					if v := w.status("secondary").Verdict; v.Level == v1.Stopped {
						w.t.Fatal(v.Text)
					}
				}
				if n := w.duplicates(); n > 0 {
					w.t.Errorf("got %d duplicates", n)
				}
			})
		})
	}
}

// A destination with a Filter needs SCOM's date before its first row.
func TestANewLeaderPagesSoonBesideASlowSCOM(t *testing.T) {
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 2}, func(v *vendorSite) {
		isPaged := func(id string) bool {
			return slices.ContainsFunc(v.server.Received(), func(e publishertest.Event) bool {
				return strings.Contains(strings.ToLower(string(e.Body)), strings.ToLower(id))
			})
		}
		earlier := v.group.Raise(diskFull)
		v.await("the earlier alert pages", 5*time.Minute, func() bool { return isPaged(earlier) })
		v.awaitVoters()
		v.pass(2 * time.Minute)
		v.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})

		lost := time.Now()
		v.switchOff("primary")
		id := v.group.Raise(diskFull)
		v.await("the new alert pages", 70*time.Second-time.Since(lost), func() bool { return isPaged(id) })
		v.t.Logf("the first page took %v", time.Since(lost).Round(time.Second))
	})
}

// switchOff crashes a node whose machine then stays silent, so that its partner has to wait for timeouts.
func (w *world) switchOff(id string) {
	w.t.Helper()
	w.crash(id)
	for _, other := range w.members {
		if other != id {
			w.sever(id, host(other))
		}
	}
}

// The nodes were down for a day, in which alerts came and went. No reconcile would find those.
func TestANewLeaderLosesNothingOfADaysBacklog_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	berlin := time.FixedZone("Berlin", 3600)
	newYork := time.FixedZone("New York", -5*3600)
	slow := scomtest.Faults{Path: "data/alert", Latency: 12 * time.Second}
	for name, c := range map[string]struct {
		scom   scomtest.Options
		faults scomtest.Faults
		quiet  time.Duration // before the backlog begins
	}{
		"busy from the start":          {faults: slow},
		"after a quiet hour":           {faults: slow, quiet: time.Hour},
		"answers are cut off unmarked": {scom: scomtest.Options{RowLimit: 250}, quiet: 20 * time.Minute},
		"large answers break":          {faults: scomtest.Faults{Path: "data/alert", CutAfterBytes: 60_000}, quiet: time.Hour},
		"dates are read an hour late":  {scom: scomtest.Options{ISOZone: berlin}, faults: slow},
		"dates are read hours early":   {scom: scomtest.Options{ISOZone: newYork}, faults: slow},
		"dates are rejected":           {scom: scomtest.Options{DateForms: "space"}, faults: slow},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{scom: c.scom}, func(w *world) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.pass(2 * time.Minute)
				w.stop("primary")
				w.pass(c.quiet)
				for range 24 * 12 {
					w.group.SetState(w.raise(1)[0], scomtest.Closed, "System")
					w.pass(5 * time.Minute)
				}

				w.consoles[0].SetFaults(c.faults)
				w.start("primary")
				w.awaitDelivered(15 * time.Minute)
				if n := w.duplicates(); n > 0 {
					w.t.Errorf("got %d duplicates", n)
				}
			})
		})
	}
}
