package convergence

import (
	"slices"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// Only a repeat shows that a rule's fault is back. This file checks the two rules that follow from
// that: a repeat after a pause is a new fault, and a mute with AtEnd "monitors" drops a failure.

// quietTime is longer than the quiet interval, as the manual states it.
const quietTime = 67 * time.Minute

// skipTime lets time pass for SCOM's alerts alone, which is far cheaper than polling for so long.
func (s *site) skipTime(d time.Duration) {
	s.stepClock(d)
	s.pass(moment)
}

// getsNewFaults reports whether the destination is sent a rule's alert again when its fault is back.
func (d destination) getsNewFaults() bool { return d.remind > 0 || d.isPager() || d.isChat() }

// droppedByMute reports whether a pager may lack a rule's alert because a mute has dropped its last failure.
func (d difference) droppedByMute() bool {
	if d.ended() || d.confirmed() || !d.destination.isPager() || d.alert.now().IsMonitorAlert {
		return false
	}
	since := d.alert.lastFailureWhileNew().Add(-moment)
	if len(d.steps) > 0 { // after a step of SCOM's clock, a failure can look as if it was within a mute
		since = time.Time{}
	}
	return slices.ContainsFunc(d.mutings, func(m *muting) bool {
		return m.dropsRules && m.selects(d.alert, d.destination.receiver) && (spans{m.possible}).overlap(span{since, time.Now()})
	})
}

// lastFailureWhileNew is when the alert last repeated, if it has been New since; otherwise when it was raised.
func (a *alert) lastFailureWhileNew() time.Time {
	for i := len(a.versions) - 1; i > 0 && a.versions[i].ResolutionState == 0; i-- {
		if a.versions[i].RepeatCount > a.versions[i-1].RepeatCount {
			return a.versions[i].at
		}
	}
	return a.raised()
}

// pagesDespiteDrop reports whether a rule's alert has paged although its only version is from a mute that drops it.
func (s *site) pagesDespiteDrop(m *muting, a *alert, to destination) bool {
	if !m.dropsRules || !to.isPager() || a.now().IsMonitorAlert || len(s.steps) > 0 {
		return false
	}
	_, received := to.state(to.key(a))
	triggers := slices.ContainsFunc(received, func(e event) bool { return !e.closes })
	wellWithin := a.raised().Add(moment).Before(m.certain.to)
	return triggers && len(a.versions) == 1 && wellWithin && !s.slowSCOM.overlap(span{a.raised(), time.Now()})
}

// mayBeNewFault reports whether these versions of an Acknowledged alert allow a page.
func mayBeNewFault(all []version) bool {
	last := all[len(all)-1]
	return !last.IsMonitorAlert && last.RepeatCount > all[0].RepeatCount
}

// checkNewFaults lets some rules fail twice, after a pause in which none has failed. The first
// failure must reach people. The second must not reach a chat or a pager without reminders, nor page
// for an Acknowledged alert.
func (s *site) checkNewFaults(c config) {
	if len(s.steps) > 0 { // the last repeat may have a date in the future
		return
	}
	s.skipTime(quietTime)
	rules := slices.DeleteFunc(slices.Clone(s.alerts), func(a *alert) bool {
		s.observe(a)
		now := a.now()
		staysQuiet := now.ResolutionState == scheduled || a.closed()
		return a.groomed || now.IsMonitorAlert || now.InMaintenance || staysQuiet
	})
	s.rand.Shuffle(len(rules), func(i, j int) { rules[i], rules[j] = rules[j], rules[i] })
	rules = rules[:min(len(rules), 12)]

	first := time.Now()
	s.do((*site).repeat, rules...)
	s.pass(moment)
	second := time.Now()
	s.do((*site).repeat, rules...)

	for _, d := range c.active() {
		if !d.getsNewFaults() || d.account != nil { // SyncBack holds a failure back while a person's resolve may be on its way
			continue
		}
		for _, a := range rules {
			s.checkNewFault(c, d, a, first, second)
		}
	}
}

func (s *site) checkNewFault(c config, to destination, a *alert, first, second time.Time) {
	s.observe(a)
	if slices.ContainsFunc(a.versions[len(a.versions)-2:], func(v version) bool { return !to.selects(v) }) {
		return
	}
	_, received := to.state(to.key(a))
	toldSince := func(t time.Time) bool {
		return slices.ContainsFunc(received, func(e event) bool { return !e.closes && !e.needsOpen && !e.at.Before(t) })
	}
	if !toldSince(first) {
		s.fail(a.name, "the rule of %s has failed after a pause, and %s was not told", a.name, to.host)
	}
	acknowledgedByPerson := a.now().ResolutionState == acknowledged && !c.ignoresAcknowledged(to)
	staysQuiet := to.some() && (to.isChat() || to.remind == 0 || acknowledgedByPerson)
	if staysQuiet && toldSince(second) {
		s.fail(a.name, "the rule of %s keeps failing, and %s was told again", a.name, to.host)
	}
}

// checkChatHeardOnlyOfRules looks for a timed reminder in a chat.
func (s *site) checkChatHeardOnlyOfRules(chat destination) {
	for _, a := range s.alerts {
		_, received := chat.state(chat.key(a))
		again := slices.ContainsFunc(received, func(e event) bool { return e.again })
		if row := a.now().Alert; again && !canFailAgain(row) {
			s.fail(a.name, "%s was reminded of %s, which is not a rule that has failed again", chat.host, a.name)
		}
	}
}

func canFailAgain(row scomtest.Alert) bool { return !row.IsMonitorAlert && row.RepeatCount > 0 }
