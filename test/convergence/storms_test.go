package convergence

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	cause "scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// The alerts of other histories have different names. A history of storms has few names, so that summaries stand for
// most of its alerts.

const (
	stormHistoryTime = 15 * time.Minute
	// gathering is how long a storm's alerts may be held before their summary opens.
	gathering = 30 * time.Second
	flapCalm  = 30 * time.Minute
)

var stormNames = []string{"Heartbeat lost", "Port down"}

// storms is a site with one pager, and the alerts that SCOM has open.
type storms struct {
	*site
	pager  destination
	open   map[string]*stormAlert // by ID
	raised int
}

type stormAlert struct {
	name     string
	raisedAt time.Time
	known    bool // an incident has stood for it while the status was OK
}

// titledPagerDuty keeps each event's title as its text.
func titledPagerDuty() *dialect {
	titled := *pagerDuty
	titled.decode = func(body []byte) ([]event, error) {
		var e struct{ Payload struct{ Summary string } }
		events, err := pagerDuty.decode(body)
		err = errors.Join(err, json.Unmarshal(body, &e))
		events[0].text = e.Payload.Summary
		return events, err
	}
	return &titled
}

func runStorms(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		s := &storms{site: newSite(t, seed), open: map[string]*stormAlert{}}
		s.pager = destination{receiver: s.newReceiver("pager1", titledPagerDuty()), name: "pager1", filter: filters[0]}
		s.install(pick(s.site, 1, 2, 3), config{destinations: []destination{s.pager}, reconcile: pick(s.site, everyMinute, byDefault)})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(time.Minute)
		s.liveStorms()
		s.settleStorms()
	})
}

func (s *storms) liveStorms() {
	changes := []func(){s.raiseStorm, s.raiseStorm, s.recover, s.recover, s.flap}
	faults := []func(*site){
		(*site).breakReceiver, (*site).breakSCOM, ifWhole((*site).restart), ifWhole((*site).isolate),
		ifWhole(crashLeader), ifWhole(crashLeader), ifWhole(crashLeader),
	}
	s.after(0, s.raiseStorm)
	for range 6 { // the second half is calm, so that faults meet the ends of summaries too
		s.after(s.between(0, stormHistoryTime/2), pick(s.site, changes...))
	}
	s.after(stormHistoryTime/2, s.recover)
	for range 10 {
		fault := pick(s.site, faults...)
		s.after(s.between(0, stormHistoryTime), func() { fault(s.site) })
	}
	s.watchFor(stormHistoryTime + 2*time.Minute)
}

func crashLeader(s *site, leader *node) time.Duration {
	away := s.between(time.Second, time.Minute)
	s.kill(leader)
	s.startAfter(away, leader, ownData)
	return away
}

// watchFor lets d pass, and checks the incidents more often than a request can be answered.
func (s *storms) watchFor(d time.Duration) {
	for at := time.Duration(0); at < d; at += lookEvery {
		s.after(at, s.checkAllAreKnown)
	}
	for at := time.Duration(0); at < d; at += time.Second / 2 {
		s.agenda = append(s.agenda, appointment{time.Now().Add(at), s.checkNoneIsForgotten})
	}
	slices.SortStableFunc(s.agenda, func(a, b appointment) int { return a.at.Compare(b.at) })
	s.pass(d)
}

func (s *storms) raiseOn(server int, name string) string {
	id := s.scom.Raise(scomtest.Alert{
		Name: name, Severity: scomtest.Error, IsMonitorAlert: true,
		PrincipalName: fmt.Sprintf("srv%d.contoso.com", server), ObjectID: fmt.Sprintf("00000000-0000-4000-8000-%012d", server),
	})
	s.open[id] = &stormAlert{name: name, raisedAt: time.Now()}
	return id
}

func (s *storms) end(id string) {
	s.scom.SetState(id, scomtest.Closed, "System")
	delete(s.open, id)
}

func (s *storms) raiseStorm() {
	name, size := pick(s.site, stormNames...), pick(s.site, 14, 25, 60)
	s.note("", "%d alerts %q begin", size, name)
	for range size {
		s.after(s.between(0, 20*time.Second), func() {
			s.raised++
			s.raiseOn(s.raised, name)
		})
	}
}

// recover closes most alerts.
func (s *storms) recover() {
	s.note("", "most alerts end")
	for _, id := range slices.Sorted(maps.Keys(s.open)) {
		if !s.oneIn(12) {
			s.end(id)
		}
	}
}

// flap lets a monitor return six times, and then stay unhealthy.
func (s *storms) flap() {
	s.raised++
	server, id := s.raised, ""
	s.note("", "srv%d begins to flap", server)
	for i := range 7 {
		s.after(time.Duration(i)*15*time.Second, func() {
			s.end(id)
			id = s.raiseOn(server, fmt.Sprintf("Service %d stopped", server))
		})
	}
}

// incidents returns the IDs of the alerts that are open at the pager, and the titles of its open summaries.
func (s *storms) incidents() (own map[string]bool, summaries []string) {
	own = map[string]bool{}
	s.pager.change(func() {
		for key, open := range s.pager.open {
			id, err := cause.ParseID(strings.TrimPrefix(key, "CONTOSO-MG::"))
			switch {
			case err != nil || !open:
			case id.IsSummary():
				summaries = append(summaries, s.pager.stored[key][0].text)
			default:
				own[id.String()] = true
			}
		}
	})
	return own, summaries
}

// withoutIncident returns the open alerts for which nothing stands at the pager.
func (s *storms) withoutIncident() (ids []string) {
	own, summaries := s.incidents()
	for id, a := range s.open {
		hasItsName := func(title string) bool { return strings.HasPrefix(title, a.name) }
		if !own[id] && !slices.ContainsFunc(summaries, hasItsName) {
			ids = append(ids, id)
		}
	}
	return ids
}

// checkAllAreKnown checks what the status OK promises.
func (s *storms) checkAllAreKnown() {
	if _, status := s.leader(); status.Verdict.Level != v1.OK {
		return
	}
	for _, a := range s.open {
		a.known = a.known || time.Since(a.raisedAt) > overdue+gathering
	}
	s.checkNoneIsForgotten()
}

// checkNoneIsForgotten holds through all faults, whatever the status says.
func (s *storms) checkNoneIsForgotten() {
	for _, id := range s.withoutIncident() {
		if a := s.open[id]; a.known {
			s.fail("CONTOSO-MG::"+id, "no incident stands for %s (%s), which was raised at %s", a.name, id, clock(a.raisedAt))
		}
	}
}

// settleStorms leaves a few alerts open. In the end each must have its own incident, and no other may be open.
func (s *storms) settleStorms() {
	s.setUsual(s.pager, healthy)
	s.awaitWhole()
	for _, id := range slices.Sorted(maps.Keys(s.open))[min(len(s.open), 10):] {
		s.end(id)
	}
	s.reconcileOften()
	s.watchFor(twoReconciles)
	s.scom.StepClock(flapCalm)
	s.watchFor(vanishTime) // a summary that only the other node of a pair knew is closed as vanished

	own, summaries := s.incidents()
	if len(summaries) > 0 || !slices.Equal(slices.Sorted(maps.Keys(own)), slices.Sorted(maps.Keys(s.open))) {
		s.fail("", "SCOM has %d open alerts, and the pager has %d and the summaries %q", len(s.open), len(own), summaries)
	}
	if _, status := s.leader(); status.Verdict.Level != v1.OK {
		s.fail("", "the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
	}
}
