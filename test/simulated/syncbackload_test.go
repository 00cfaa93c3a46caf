package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// largeAccount is a company's PagerDuty account, in which five teams have a destination each, with the same API key.
type largeAccount struct {
	*world
	pager    *publishertest.PagerDuty
	services []*publishertest.PagerService
	open     []string // oldest first; the nth belongs to team n % teamCount
	resolves int
	crashed  time.Time
}

const teamCount = 5

func routingKeyOf(team int) string { return fmt.Sprintf("simulatedRoutingKey%013d", team) }

// `make figures-syncback` prints this test's figures at full size. It is not a Benchmark, because those cannot
// use simulated time.
func TestSyncBackOnALargeAccount_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	ours, others := testmain.Size(500, 2000), testmain.Size(5000, 20_000)
	var entries []string
	for team := range teamCount {
		entries = append(entries, fmt.Sprintf(`{"Name": "team%d", "Type": "pagerduty", "Url": "http://pagerduty:80", "Filter": "name == 'Team %[1]d'",
			"SummariseAfter": 0, "RoutingKey": "plain:%s", "ApiKey": "plain:shared", "SyncBack": ["close", "acknowledge", "ticket"]}`, team, routingKeyOf(team)))
	}
	s := site{nodes: 3, lams: noLAM, node: rig.DefaultTiming, scom: scomtest.Options{NoVersionLog: true}}
	s.settings = quick + `"Destinations": [` + strings.Join(entries, ",") + "],"
	inWorld(t, s, func(w *world) {
		a := openLargeAccount(w, ours, others)
		defer a.pager.Close()

		before := a.pager.Reads()
		w.staysOK(2 * time.Minute)
		w.t.Logf("%d incidents among %d of other teams: %d requests a minute at rest", ours, others, (a.pager.Reads()-before)/2)

		start, before := time.Now(), a.pager.Reads()
		took := a.resolveUntil(func() bool { return time.Since(start) > 3*time.Minute })
		a.report("steady", took, start, before)

		start, before = time.Now(), a.pager.Reads()
		a.crashed = start
		w.crashAndStart(w.leader())
		var compared time.Duration
		took = a.resolveUntil(func() bool {
			compared = time.Since(start)
			return compared > time.Minute && a.allCompared() // at first, the witness may still show the old leader's report
		})
		a.report("after a failover", took, start, before)
		w.t.Logf("the new leader had compared all alerts within %.0f s", compared.Seconds())
		w.t.Logf("the busiest minute had %d requests; %d got 429", a.pager.BusiestMinute(), a.pager.RateLimitedReads())
		if a.pager.RateLimitedReads() > 0 || a.pager.BusiestMinute() > 960 {
			w.t.Error("want at most 960 requests in any minute, and no 429")
		}
	})
}

// openLargeAccount returns when each alert has its incident's number.
func openLargeAccount(w *world, ours, others int) *largeAccount {
	a := &largeAccount{world: w, pager: publishertest.NewPagerDuty(routingKeyOf(0))}
	a.services = append(a.services, a.pager.PagerService)
	for team := 1; team < teamCount; team++ {
		a.services = append(a.services, a.pager.AddService(routingKeyOf(team)))
	}
	a.pager.Configure(publishertest.PagerSetup{APIKey: "shared"})
	a.pager.SetConditions(publishertest.VendorConditions{ReadDelay: 300 * time.Millisecond, FailEvery: 300})
	ln, err := w.net.Listen("pagerduty:80")
	if err != nil {
		w.t.Fatal(err)
	}
	a.pager.Serve(ln)
	w.awaitVoters()
	w.pass(20 * time.Second) // a pager gets what changes after its start
	for n := range ours {
		raised := diskFull
		raised.Name = fmt.Sprint("Team ", n%teamCount)
		a.open = append(a.open, w.group.Raise(raised))
		a.pager.AddOtherTeamIncidents(others / ours)
		w.pass(150 * time.Millisecond) // within each service's limit of events
	}
	for end := time.Now().Add(30 * time.Minute); slices.ContainsFunc(w.group.Snapshot(), func(a scomtest.Alert) bool { return a.TicketID == "" }); {
		if w.staysOK(15 * time.Second); time.Now().After(end) {
			w.t.Fatal("some alert has no TicketId after 30 minutes")
		}
	}
	w.staysOK(time.Minute)
	return a
}

// resolveUntil has people resolve an incident every 7 seconds, and returns how long SCOM took for each. It asks done until that is true.
// They take the oldest incidents, which a new leader compares last.
func (a *largeAccount) resolveUntil(done func() bool) (took []time.Duration) {
	group, _ := a.group.Identity()
	waiting, resolving := map[string]time.Time{}, true
	for second := 0; resolving || len(waiting) > 0; second++ {
		if resolving = resolving && !done(); resolving && second%7 == 0 {
			id := a.open[a.resolves]
			if len(a.services[a.resolves%teamCount].Resolve(group+"::"+id, responder)) != 1 {
				a.t.Fatalf("%s has no open incident", id)
			}
			waiting[id], a.resolves = time.Now(), a.resolves+1
			a.pager.AddOtherTeamIncidents(10)
		}
		a.pass(time.Second)
		for id, since := range waiting {
			if shown, _ := a.group.Get(id); shown.ResolutionState == scomtest.Closed {
				took = append(took, time.Since(since).Round(time.Second))
				delete(waiting, id)
			}
		}
		// The crash itself is amber for a moment.
		if got := a.status("witness").Verdict; got.Level != v1.OK && (time.Since(a.crashed) > 30*time.Second || blamesSyncBack(got)) || second > 30*60 {
			a.t.Fatalf("after %d s, %d resolves wait: %s", second, len(waiting), got.Text)
		}
	}
	return took
}

func blamesSyncBack(v v1.Verdict) bool {
	causes := []alert.Cause{alert.CauseSyncBack, alert.CauseSyncBackFindsNothing, alert.CauseEndedButOpenInSCOM}
	return slices.ContainsFunc(causes, func(c alert.Cause) bool { return wordingtest.HasExplanation(v.Text, c) })
}

func (a *largeAccount) allCompared() bool {
	all := a.status("witness").SyncBacks
	for _, s := range all {
		if s.Uncompared > 0 || s.Compared == 0 {
			return false
		}
	}
	return len(all) == teamCount
}

func (a *largeAccount) report(when string, took []time.Duration, start time.Time, readsBefore int) {
	a.t.Helper()
	slices.Sort(took)
	reads, worst := a.pager.Reads()-readsBefore, took[len(took)-1]
	a.t.Logf("%s: SCOM followed %d resolves in %v at the median and %v at worst; %d requests, %.0f a minute",
		when, len(took), took[len(took)/2], worst, reads, float64(reads)/time.Since(start).Minutes())
	if worst > time.Minute {
		a.t.Error("want each within a minute")
	}
}

// manyIncidents raises alerts, oldest first, at a PagerDuty whose reads take the usual time.
func (v *vendorSite) manyIncidents(n int) (ids []string) {
	v.setConditions(publishertest.VendorConditions{ReadDelay: 300 * time.Millisecond})
	for range n {
		ids = append(ids, v.group.Raise(diskFull))
		v.pass(time.Second)
	}
	v.pass(time.Minute)
	return ids
}

func TestAHundredResolvesAtOnceAreFollowedWithinAMinute_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		ids := v.manyIncidents(100)
		for _, id := range ids {
			v.resolve(id)
		}
		v.staysOK(55 * time.Second)
		if slices.ContainsFunc(v.group.Snapshot(), func(a scomtest.Alert) bool { return a.ResolutionState != scomtest.Closed }) {
			v.t.Error("some alert is still open")
		}
	})
}

func TestANewLeaderFollowsAResolveInAServiceThatItHasNotFoundYet_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		ids := v.manyIncidents(200)
		v.pager.Move(v.keyOf(ids[0]), v.pager.AddService(routingKeyOf(1)))
		v.pager.Move(v.keyOf(ids[199]), v.pager.AddService(routingKeyOf(2)))
		v.pass(time.Minute)
		v.stop("primary")
		v.start("primary")
		v.resolve(ids[0])
		v.scomShows(ids[0], scomtest.Closed)
	})
}

func TestTheResolveOfALargeGroupDelaysNoOtherResolve_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{Group: true})
		grouped := v.manyIncidents(400)
		v.configurePager(publishertest.PagerSetup{})
		single := v.manyIncidents(1)[0]
		v.resolve(grouped[0])
		again := grouped[200]
		if _, err := v.operator("primary").Send(v.t.Context(), v1.SendOrder{Alert: again, Destination: "pagerduty"}); err != nil {
			v.t.Fatal(err)
		}
		v.staysOK(20 * time.Second)
		v.resolve(single)
		v.staysOK(35 * time.Second)
		open := slices.DeleteFunc(v.group.Snapshot(), func(a scomtest.Alert) bool { return a.ResolutionState == scomtest.Closed })
		if len(open) != 1 || open[0].ID != again {
			v.t.Errorf("got %d open alerts, want only the one with a new incident", len(open))
		}
	})
}

func TestAnotherToolsStormInOneOfOurServicesDelaysNothing_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		known := v.manyIncidents(2)[0]
		fresh := v.incident(diskFull)
		v.acknowledge(fresh)
		v.pager.AddOtherToolStorm(600, responder)
		v.scomShows(fresh, 249)
		v.resolve(known)
		v.scomShows(known, scomtest.Closed)
		v.staysOK(2 * time.Minute)
	})
}

func TestRetriesOfAStormOfUnhealthyClosesAreNotAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		other := v.incident(diskFull)
		storm := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{unhealthyDisk()}, 300))
		v.pass(5 * time.Minute)
		v.setConditions(publishertest.VendorConditions{ReadDelay: 300 * time.Millisecond})
		for _, id := range storm {
			v.resolve(id)
		}
		v.pass(210 * time.Second) // each resolve is read once
		v.resolve(other)
		v.staysOK(30 * time.Second)
		v.scomShows(other, scomtest.Closed)
		for _, id := range storm {
			if err := v.group.ResetMonitor(id); err != nil {
				v.t.Fatal(err)
			}
		}
		v.staysOK(8 * time.Minute)
		v.warnsOf("ended there", false)
	})
}

// The slow console outlasts the first reading of the incident, so each acknowledgement has to be confirmed again.
func TestALargeGroupsAcknowledgementIsConfirmedByOneLookUp_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{Group: true})
		grouped := v.manyIncidents(400)
		v.consoles[0].SetFaults(scomtest.Faults{Latency: 6 * time.Second})
		v.acknowledge(grouped[0])
		v.pass(50 * time.Second)
		v.consoles[0].Heal()
		v.pass(30 * time.Second)
		if left := slices.DeleteFunc(v.group.Snapshot(), func(a scomtest.Alert) bool { return a.ResolutionState != 0 }); len(left) > 0 {
			v.t.Errorf("got %d New alerts, want none", len(left))
		}
		v.staysOK(time.Minute)
	})
}

// Each of the storm's closes waits for its own ticket number, which needs several calls.
func TestAStormThatIsResolvedBeforeItsTicketsAreWrittenDelaysNoOtherClose_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		other := v.incident(diskFull)
		v.pass(time.Minute)
		v.consoles[0].SetFaults(scomtest.Faults{Latency: time.Second})
		storm := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 100))
		v.pass(90 * time.Second)
		for _, id := range storm {
			v.resolve(id)
		}
		v.pass(30 * time.Second)
		v.resolve(other)
		v.scomShows(other, scomtest.Closed)
		v.pass(15 * time.Minute)
		for _, a := range v.group.Snapshot() {
			if a.TicketID == "" || a.ResolutionState != scomtest.Closed {
				v.t.Fatalf("got the TicketId %q and the state %d, want a closed alert with a number", a.TicketID, a.ResolutionState)
			}
		}
	})
}
