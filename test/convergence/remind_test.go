package convergence

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	// endsEach is how often in a history people and timers end an alert at a destination with reminders and without SyncBack.
	endsEach = 15
	// reminderTime is what each reminder takes of the quota, whose turns end with a poll.
	reminderTime = 1500 * time.Millisecond
)

// drawReminders gives RemindMinutes to half of the destinations that take it. It draws from a stream of its own.
func (s *site) drawReminders(all []destination) {
	defer func(shared *rand.Rand) { s.rand = shared }(s.rand)
	s.rand = rand.New(rand.NewPCG(s.seed, 2))
	for i, d := range all {
		if slices.Contains([]*dialect{pagerDuty, serviceNow, apex}, d.dialect) {
			all[i].remind = pick(s, 0, 0, time.Minute, 2*time.Minute)
		}
	}
	for i, d := range all {
		if d.isChatType() || slices.Contains([]*dialect{jira, jiraWebhook, ntfy}, d.dialect) {
			all[i].remind = pick(s, 0, time.Minute, 2*time.Minute)
		}
	}
	s.monitors = s.hasMutes() || slices.ContainsFunc(all, func(d destination) bool { return d.remind > 0 })
}

// reminded are the destinations with RemindMinutes.
func (c config) reminded() []destination {
	return slices.DeleteFunc(c.active(), func(d destination) bool { return d.remind == 0 })
}

// planForgetting adds what makes people lose sight of a fault. With SyncBack, planPeople has the resolves.
func (s *site) planForgetting() {
	for _, d := range s.versions[0].reminded() {
		if d.dialect == pagerDuty {
			s.after(s.between(0, historyTime), func() { s.openWindow(d, s.faultTime()) })
		}
		if d.account != nil || d.peopleReadEnds() {
			continue
		}
		for range endsEach {
			s.after(s.between(0, historyTime), func() { s.endUnasked(d, pick(s, s.alerts...)) })
		}
	}
}

// openWindow begins a maintenance window, in which the receiver accepts triggers and opens nothing.
func (s *site) openWindow(d destination, lasts time.Duration) {
	s.note("", "%s has a maintenance window for %v", d.host, lasts)
	d.change(func() { d.inWindow = true })
	s.after(lasts, func() { d.change(func() { d.inWindow = false }) })
}

// endUnasked ends an open alert at the receiver in a way that SCOM does not follow.
func (s *site) endUnasked(d destination, a *alert) {
	switch open, _ := d.state(d.key(a)); {
	case !open, a.untouched, d.peopleReadEnds():
	case d.account != nil:
		s.timeOut(d, a)
	default:
		s.closeAt(d, a)
	}
}

// droppedInWindow reports whether a maintenance window has dropped the alert's last trigger.
func (d difference) droppedInWindow() bool {
	for _, e := range slices.Backward(d.received) {
		if !e.needsOpen {
			return d.text == notOpen && e.inWindow
		}
	}
	return false
}

// checkReminders ends some more alerts, and then lets two intervals pass. Afterwards people must know of each lasting fault.
func (s *site) checkReminders() {
	c, _ := s.shown()
	if !slices.ContainsFunc(c.active(), destination.getsNewFaults) {
		return
	}
	var interval time.Duration
	for _, d := range c.reminded() {
		for range 5 {
			s.endUnasked(d, pick(s, s.alerts...))
		}
		interval = max(interval, d.remind, time.Duration(len(s.lastingFaults(c, d)))*reminderTime)
	}
	s.note("", "two intervals of %v begin", interval)
	s.pass(2 * interval)
	if slices.ContainsFunc(s.alerts, (*alert).looksOlder) { // its reminders wait until that row is believed
		s.pass(secondLook)
	}
	for _, d := range c.reminded() {
		for _, a := range s.lastingFaults(c, d) {
			open, _ := d.state(d.key(a))
			if d.account != nil && d.dialect == pagerDuty {
				open = d.screen(a).open
			}
			if !open {
				s.fail(a.name, "the monitor's alert %s has no open %s at %s after two intervals", a.name, d.item, d.host)
			}
		}
	}
	for _, d := range c.active() {
		if d.getsNewFaults() {
			s.checkRulesRepeated(c, d)
		}
		if d.isChat() {
			s.checkChatHeardOnlyOfRules(d)
		}
	}
	s.checkNewFaults(c)
}

// ignoresAcknowledged reports whether the destination gets timed reminders of an Acknowledged alert.
func (c config) ignoresAcknowledged(d destination) bool {
	syncsAcknowledged := slices.ContainsFunc(c.syncedBack(), func(o destination) bool { return slices.Contains(o.account.verbs, toAcknowledge) })
	return syncsAcknowledged || !d.isPager() || d.changes == "open-close"
}

// lastingFaults are the monitors' alerts that are due for reminders at the destination.
func (s *site) lastingFaults(c config, d destination) (due []*alert) {
	if d.isChat() {
		return nil
	}
	ignoresAcknowledged := c.ignoresAcknowledged(d)
	for _, a := range s.alerts {
		s.observe(a)
		now := a.now()
		_, received := d.state(d.key(a))
		sent := difference{site: s, alert: a, destination: d, received: received}.confirmed()
		asksForPerson := now.ResolutionState == 0 || now.ResolutionState == acknowledged && ignoresAcknowledged
		if now.IsMonitorAlert && !a.groomed && sent && asksForPerson && d.selects(now) && !now.InMaintenance {
			due = append(due, a)
		}
	}
	return due
}

// checkRulesRepeated looks through the whole history for a rule's alert that was sent again without a reason.
func (s *site) checkRulesRepeated(c config, to destination) {
	for _, a := range s.alerts {
		_, received := to.state(to.key(a))
		if a.now().IsMonitorAlert || a.ordered[to.receiver] {
			continue
		}
		d := difference{site: s, config: c, alert: a, destination: to}
		for i := 1; i < len(received); i++ {
			before, e := received[i-1], received[i]
			again := !before.closes && !e.closes && !e.needsOpen
			if again && !d.changedBetween(before, e) && !d.maySendTwice(before, e) && !d.mayLookRepeated(before, e) {
				s.fail(a.name, "%s was reminded of the rule's alert %s at %s without a repeat", to.host, a.name, clock(e.at))
			}
		}
	}
}

// changedBetween reports whether the alert has repeated between two events, or had a change that the destination may be sent.
func (d difference) changedBetween(before, e event) bool {
	since := d.alert.versions[max(d.alert.index(before.modified), 0):]
	return !d.destination.some() && !e.modified.Equal(before.modified) || slices.ContainsFunc(since, func(v version) bool {
		same := v.RepeatCount == since[0].RepeatCount && v.ResolutionState == since[0].ResolutionState && v.Severity == since[0].Severity
		return !same && !v.at.After(e.at) // a pipeline that restarts polls and sends in no time
	})
}

// maySendTwice reports whether the connector may not know that before has arrived, or was told to send it again.
func (d difference) maySendTwice(before, e event) bool {
	between := span{before.at, e.at}
	d.received = []event{before}
	rewound := d.rewound.After(before.at.Add(-moment)) && d.restarts.overlap(between)
	merged := d.split.overlap(between) || d.olderCopy.overlap(between)
	mayHaveMovedBack := d.restarts.overlap(between) && d.everHad(func(o destination) bool { return o.moves != e.port })
	moved := before.port != e.port || mayHaveMovedBack
	return !d.confirmed() || rewound || merged || moved || strings.Contains(e.text, poison)
}

// mayLookRepeated is the one doubt: a new pipeline takes an unrecorded change by SCOM itself for another repeat.
func (d difference) mayLookRepeated(before, e event) bool {
	sent := d.alert.versions[max(d.alert.index(e.modified), 0)]
	unsent := span{sent.at, e.at}
	restarted := d.restarts.overlap(unsent) || d.excused.overlap(unsent)
	return sent.RepeatCount > 0 && restarted && !e.modified.Equal(before.modified)
}
