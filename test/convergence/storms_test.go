package convergence

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	cause "scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// The alerts of other histories have different names. A history of storms has few names, so that
// summaries stand for most of its alerts. It has a night, and two mornings on later days.

const (
	heartbeatLost  = "Health Service Heartbeat Failure"
	notReachable   = "Failed to Connect to Computer" // a dead server's second alert
	portDown       = "Port down"
	serviceStopped = "Service stopped"   // its monitor flaps
	jobFailed      = "Backup job failed" // the only rule
)

var stormNames = []string{heartbeatLost, notReachable, portDown, serviceStopped, jobFailed}

const (
	// nightTime is long enough for the pause between a trickle's batches to reach its limit.
	nightTime = 28 * time.Minute
	flapCalm  = 30 * time.Minute
)

// storms is a site with four recipients, and all alerts that SCOM has raised there.
type storms struct {
	*site
	recipients []*recipient
	raised     []*stormAlert // oldest first
	servers    int           // how many have had an alert
	dayBegan   time.Time     // when SCOM's clock last stepped
	termBegan  time.Time     // when the present leader began to lead
	started    time.Time     // when the pipelines last started, as far as the checks have seen
}

type stormAlert struct {
	id, name  string
	server    int
	failedAt  time.Time   // of a rule: its last failure
	endedAt   time.Time   // zero while it is open
	heartbeat *stormAlert // the first alert of the same dead server; nil unless the name is notReachable
}

// serverName puts each fourth server into a second domain, so that a mute can select few or most.
func serverName(server int) string {
	if server%4 == 0 {
		return fmt.Sprintf("srv%d.apac.contoso.com", server)
	}
	return fmt.Sprintf("srv%d.emea.contoso.com", server)
}

func (a *stormAlert) String() string { return a.name + " on " + serverName(a.server) }

func (a *stormAlert) isOpen() bool { return a.endedAt.IsZero() }

func (a *stormAlert) lastsAt(t time.Time) bool {
	hasEnded := !a.isOpen() && !t.Before(a.endedAt)
	return !t.Before(a.failedAt) && !hasEnded
}

func runStorms(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		s := &storms{site: newSite(t, seed)}
		s.install(pick(s.site, 1, 2, 3), config{destinations: s.addRecipients(), reconcile: pick(s.site, everyMinute, byDefault)})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(moment)
		s.liveNight()
		s.liveMorning()
		s.liveMorning()
		s.settleStorms()
		s.checkToldJournal()
	})
}

func (s *storms) liveNight() {
	s.beginDay()
	plots := []func(){
		func() { s.planStorm(s.killServer, heartbeatLost) },
		func() { s.planWave(s.raiser(jobFailed), jobFailed, pick(s.site, 12, 25, 60), 20*time.Second) },
		s.flap,
	}
	for _, plot := range plots {
		s.after(s.between(0, nightTime/4), plot)
	}
	s.after(0, pick(s.site, s.trickle, s.trickle, func() { s.planStorm(s.raiser(portDown), portDown) }))
	for range s.rand.IntN(3) {
		s.after(s.between(0, nightTime/2), s.muteDomain)
	}
	s.planTroubles(14, nightTime)
	s.watchUntil(s.isCalm)
}

// liveMorning lets the rule fail again on one, some or all of its servers, hours or days later.
func (s *storms) liveMorning() {
	s.stepClock(pick(s.site, 70*time.Minute, 5*time.Hour, 3*24*time.Hour))
	s.beginDay()
	jobs := s.openAlerts(jobFailed)
	s.rand.Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
	jobs = jobs[:pick(s.site, 1, 4, len(jobs))]

	s.after(moment, func() {
		s.note(jobFailed, "the rule fails again on %d servers", len(jobs))
		s.allowBatches(jobFailed, 20*time.Second)
		for _, a := range jobs {
			s.after(s.between(0, 20*time.Second), func() { s.failAgain(a) })
		}
	})
	s.after(lookEvery, func() { s.planTroubles(2, time.Minute) })
	if s.oneIn(3) {
		s.after(s.between(0, 2*moment), s.muteDomain)
	}
	s.watchUntil(s.areAllTold)
}

// planTroubles plans faults, and edits that restart a pipeline and select the same alerts.
func (s *storms) planTroubles(count int, within time.Duration) {
	troubles := []func(*site){
		(*site).breakReceiver, (*site).breakReceiver, (*site).breakReceiver, (*site).breakSCOM,
		ifWhole((*site).restart), ifWhole((*site).isolate), ifWhole(crashLeader), ifWhole(crashLeader), ifWhole(crashLeader),
		apply((*site).rename),
		apply(func(s *site, d *destination) { d.filter = pick(s, filters[0], notInMaintenance, onlyErrors) }),
	}
	for range count {
		trouble := pick(s.site, troubles...)
		s.after(s.between(0, within), func() { trouble(s.site) })
	}
}

func crashLeader(s *site, leader *node) time.Duration {
	away := s.between(time.Second, time.Minute)
	s.kill(leader)
	s.startAfter(away, leader, ownData)
	return away
}

// watchUntil checks the promise until the agenda is done, isDone reports true, and nothing is down.
// A step of SCOM's clock can then stand for time that passes, because the next poll shows it.
func (s *storms) watchUntil(isDone func() bool) {
	isCutOff := func(p *recipient) bool { return s.outagesOf(p).has(time.Now()) }
	var watch func()
	watch = func() {
		s.checkPromise()
		if len(s.agenda) > 0 || !isDone() || slices.ContainsFunc(s.recipients, isCutOff) {
			s.after(lookEvery, watch)
		}
	}
	s.after(0, watch)
	s.pass(0)
}

// planStorm plans a burst, perhaps a second wave, and a recovery that may leave survivors.
func (s *storms) planStorm(raise func(), name string) {
	s.planWave(raise, name, pick(s.site, 11, 14, 45, 45, 122), pick(s.site, 20*time.Second, 3*time.Minute))
	if !s.oneIn(3) {
		s.after(s.between(time.Minute, 9*time.Minute), func() {
			s.planWave(raise, name, pick(s.site, 1, 3, 4, 30), 20*time.Second)
		})
	}
	s.after(s.between(5*time.Minute, 14*time.Minute), func() { s.recover(name, pick(s.site, 0, 3, 3, 14, 14)) })
}

func (s *storms) planWave(raise func(), name string, size int, over time.Duration) {
	s.note(name, "%d alerts begin within %v", size, over)
	s.allowBatches(name, over)
	for range size {
		s.after(s.between(0, over), raise)
	}
}

// trickle raises alerts at a steady pace. Some early ones end meanwhile.
func (s *storms) trickle() {
	s.planWave(s.raiser(portDown), portDown, pick(s.site, 1, 9, 20), 20*time.Second)
	every := pick(s.site, 10*time.Second, 25*time.Second, 40*time.Second, 2*time.Minute)
	s.note(portDown, "an alert begins every %v", every)
	s.allowBatches(portDown, nightTime)
	for at := every; at < nightTime; at += every {
		s.after(at, s.raiser(portDown))
	}
	s.after(s.between(0, nightTime), func() { s.recover(portDown, pick(s.site, 3, 14, 40)) })
}

// raiser returns an action that raises an alert on a new server.
func (s *storms) raiser(name string) func() {
	return func() {
		s.servers++
		s.raiseOn(s.servers, name)
	}
}

// killServer raises both alerts of a dead server.
func (s *storms) killServer() {
	s.servers++
	first := s.raiseOn(s.servers, heartbeatLost)
	s.after(s.between(5*time.Second, 35*time.Second), func() {
		if first.isOpen() {
			s.raiseOn(first.server, notReachable).heartbeat = first
		}
	})
}

func (s *storms) raiseOn(server int, name string) *stormAlert {
	row := scomtest.Alert{
		Name:           name,
		Severity:       scomtest.Error,
		IsMonitorAlert: name != jobFailed,
		PrincipalName:  serverName(server),
		ObjectID:       fmt.Sprintf("00000000-0000-4000-8000-%012d", server),
	}
	if name == heartbeatLost || name == notReachable {
		row.ObjectPath = cause.WatchersPath
		row.ObjectDisplayName = row.PrincipalName
		row.PrincipalName = ""
	}
	a := &stormAlert{id: s.scom.Raise(row), name: name, server: server, failedAt: time.Now()}
	s.raised = append(s.raised, a)
	return a
}

func (s *storms) failAgain(a *stormAlert) {
	s.scom.Repeat(a.id)
	a.failedAt = time.Now()
	for _, p := range s.recipients {
		p.noteNewFault(a)
	}
}

func (s *storms) end(a *stormAlert) {
	s.scom.SetState(a.id, scomtest.Closed, "System")
	a.endedAt = time.Now()
}

func (s *storms) openAlerts(name string) []*stormAlert {
	return slices.DeleteFunc(slices.Clone(s.raised), func(a *stormAlert) bool { return a.name != name || !a.isOpen() })
}

// recover ends all but the newest alerts of a name, within a minute. A dead server's second alert
// ends 40 seconds after its first, except that a few stay open.
func (s *storms) recover(name string, survivors int) {
	open := s.openAlerts(name)
	recovered := open[:max(len(open)-survivors, 0)]
	s.note(name, "%d of %d alerts end within a minute", len(recovered), len(open))
	s.allowPages(name, 1+fewAlerts) // a smaller summary, and the last alerts
	for _, a := range recovered {
		s.after(s.between(0, time.Minute), func() {
			s.end(a)
			s.after(40*time.Second, func() { s.endSecondAlert(a) })
		})
	}
}

func (s *storms) endSecondAlert(first *stormAlert) {
	for _, a := range s.openAlerts(notReachable) {
		if a.heartbeat == first && !s.oneIn(40) {
			s.end(a)
		}
	}
}

// flap lets a monitor return twelve times, and then stay unhealthy.
func (s *storms) flap() {
	s.servers++
	a := s.raiseOn(s.servers, serviceStopped)
	s.note(serviceStopped, "the monitor begins to flap")
	for i := range 12 {
		s.after(time.Duration(i+1)*15*time.Second, func() {
			s.end(a)
			a = s.raiseOn(a.server, serviceStopped)
		})
	}
}

// muteDomain waits for a whole cluster, because the checks must know which alerts are muted.
func (s *storms) muteDomain() {
	leader := s.whole()
	if leader == nil || s.nodeFault {
		s.after(lookEvery, s.muteDomain)
		return
	}

	selection := v1.MuteSelection{Host: pick(s.site, "*.emea.contoso.com", "*.apac.contoso.com")}
	lasts := s.between(30*time.Second, 3*time.Minute)
	if len(s.steps) == 0 && s.oneIn(2) { // at night, a summary may become calm during the mute
		lasts = s.between(6*time.Minute, 12*time.Minute)
	}
	s.muteThrough(leader, v1.MuteOrder{MuteSelection: selection}, lasts)
	for _, name := range stormNames {
		s.allowPages(name, 2*fewAlerts) // the last alerts that are not muted, and a batch at the end
	}
}

// settleStorms leaves a few monitors' alerts open. In the end each must have its own incident, and
// no other incident may be open.
func (s *storms) settleStorms() {
	s.awaitWhole()
	s.reconcileOften()
	kept := 0
	for _, a := range slices.Backward(s.raised) {
		switch {
		case !a.isOpen():
		case kept < fewAlerts && a.name != jobFailed && a.name != notReachable:
			kept++
		default:
			s.end(a)
		}
	}
	s.note("", "all alerts but %d end", kept)
	s.pass(2 * moment)
	s.checkPromise() // the messages so far belong to the day that ends
	s.stepClock(flapCalm)
	s.beginDay()

	// A summary that only the other node of a pair knew is closed as vanished.
	deadline := time.Now().Add(twoReconciles + vanishTime)
	s.watchUntil(func() bool {
		name, difference := s.finalDifference()
		if difference != "" && time.Now().After(deadline) {
			s.fail(name, "%s", difference)
		}
		return difference == ""
	})
}

// finalDifference says why the site has not settled, and for which name. It is empty if it has.
func (s *storms) finalDifference() (name, difference string) {
	for _, p := range s.recipients {
		for _, m := range p.incidents {
			isItsOwn := func(a *stormAlert) bool { return a.isOpen() && p.isOwnMessage(m, a) }
			if !slices.ContainsFunc(s.raised, isItsOwn) {
				return m.name, fmt.Sprintf("the incident %q is still open at %s", m.title, p.host)
			}
		}
		for _, a := range s.raised {
			if a.isOpen() && !p.knowledgeOf(a).named {
				return a.name, fmt.Sprintf("%s was never sent by name to %s", a, p.host)
			}
		}
	}
	if _, status := s.leader(); status.Verdict.Level != v1.OK {
		return "", fmt.Sprintf("the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
	}
	return "", ""
}
