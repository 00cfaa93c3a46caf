package pipeline

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// This file schedules reminders, which send an open alert again while its fault lasts. Package
// decide has their rules. A reminder is an ordinary event, made from a row that was just read.
// Unlike the command "send --open", it does not flag the alert for a resend in the replicated
// state. SyncBack, which copies closes from the destination to SCOM, would ignore a flagged alert.

// Reminders of lasting faults have a quota for each period. If there are many, they come less often
// instead of delaying new alerts.
const (
	maxRemindersPerPeriod = 10
	minReminderPeriod     = 10 * time.Second
)

// syncBackTimeout is how long the reminder for a rule's new failure waits while SyncBack may still
// close the alert. Meanwhile SyncBack can find that a timer at the destination, and not a person,
// ended the incident. That takes one poll of the destination, even after a restart. The timeout is
// short, so that nobody is paged for a failure that is already fixed.
const syncBackTimeout = time.Minute

// reminders is a pipeline's state for reminders. It is not stored: it is rebuilt by the first
// reconcile, which reads all open alerts.
type reminders struct {
	byAlert      map[alert.ID]reminder
	pendingSince map[alert.ID]time.Time // since when a rule's new failure has waited for SyncBack

	quota  int           // reminders allowed in each period
	period time.Duration // length of each period of the quota
	// quotaLeft is the rest of this period's quota. The reminder for a SCOM rule's alert cannot
	// wait, because it is sent when the alert repeats. These reminders may use half of the quota.
	// Alerts of monitors get the rest at the end of the period.
	quotaLeft    int
	periodEndsAt time.Time
	unsent       []alert.ID // reminders that have used quota, and may not be delivered yet
}

// reminder is the reminder state of one sent alert.
type reminder struct {
	decide.LastSeen
	granted   bool // a reminder is approved, and is sent when SCOM next returns the alert
	postponed bool // a mute has delayed a due reminder; see reader_mutedreminders.go
}

// newReminders chooses a quota that leaves at least half of the destination's rate limit to other
// events.
func newReminders(cfg Config) reminders {
	c := reminders{
		byAlert:      map[alert.ID]reminder{},
		pendingSince: map[alert.ID]time.Time{},
		quota:        maxRemindersPerPeriod,
		period:       minReminderPeriod,
	}
	if cfg.RequestsPerMinute > 0 {
		spacing := 2 * time.Minute / time.Duration(cfg.RequestsPerMinute)
		c.period = max(c.period, spacing)
		c.quota = min(c.quota, int(c.period/spacing)*cfg.MaxBatchEvents)
	}
	c.quotaLeft = c.quota
	return c
}

// scomNow returns SCOM's time, or this node's time until SCOM's first response is complete.
func (r *reader) scomNow() alert.Millis { return cmp.Or(r.clock.now(), alert.MillisOf(time.Now())) }

// reminderOf returns the alert's reminder state. For an alert that this pipeline has not seen, it
// derives the state from the delivered map, which stores each alert's last delivered version.
func (r *reader) reminderOf(a *alert.Alert, known decide.Known, now alert.Millis) reminder {
	if state, found := r.reminders.byAlert[a.ID]; found {
		return state
	}
	state := reminder{LastSeen: initialLastSeen(&r.pipeline.policy, a, known, now, r.pipeline.ledger.Sent)}
	state.postponed = r.pipeline.policy.IsOpen(known) && r.mayHavePostponedReminder(a, state.LastSeen)
	return state
}

// initialLastSeen reconstructs the state in which earlier pipelines last saw the alert. The
// function sent looks up an entry in the delivered map.
func initialLastSeen(
	policy *decide.Policy, a *alert.Alert, known decide.Known, now alert.Millis,
	sent func(alert.ID) (alert.Version, bool),
) decide.LastSeen {
	seen := policy.InitialLastSeen(a, known, now)
	if a.IsMonitorAlert || a.RepeatCount == 0 {
		return seen
	}
	return seen.CorrectedBy(ledger.ReadSentRepeat(a.ID, sent), a)
}

// evaluateReminder reports whether the row must be sent as a reminder now. It postpones the
// reminder if a mute or SyncBack requires that.
//
// Known limits: a reminder that is queued during an outage of the destination can page after a
// person has resolved the incident. If hundreds of rules fail again at once, their reminders wait
// behind new alerts, and the status can show a warning.
func (r *reader) evaluateReminder(a *alert.Alert, known decide.Known) bool {
	policy := &r.pipeline.policy
	if policy.RemindInterval == 0 || !policy.IsOpen(known) {
		return false
	}
	now := r.scomNow()
	state := r.resumePostponedReminder(a, r.reminderOf(a, known, now))
	failure := policy.FailureOf(a, state.LastSeen, now)
	due := state.granted || failure != decide.NoFailure
	if !due || r.waitsToPage(a.ID) {
		return false
	}

	// A rule's alert that does not qualify for a reminder stops here. Its failure may be sent as an
	// ordinary update, which leaves nothing to postpone. A monitor's alert continues even if it
	// does not qualify, because a mute must postpone its reminder, to be checked again when the
	// mute ends.
	mayRemind := r.mayRemindUnmuted(a, known)
	if !mayRemind && !state.IsMonitorAlert {
		return false
	}
	// The repeat may have happened during a mute that has since ended, if no leader read it in
	// time.
	dropped := failure != decide.NoFailure && r.dropsRepeat(a)
	if dropped || r.isMuted(a) {
		r.withholdReminder(a, state)
		return false
	}
	exceedsQuota := !state.granted && failure == decide.KeepsFailing && r.reminders.quotaLeft <= r.reminders.quota/2
	if exceedsQuota || !mayRemind {
		return false
	}
	if state.IsMonitorAlert || !r.pipeline.mayCloseBack(a.ID) {
		return true
	}
	// A person may have resolved the incident at the destination after this repeat. A reminder
	// would reopen the incident, and SyncBack would then never close the alert in SCOM. So do not
	// send it now.
	if failure == decide.FailsAgain {
		r.reminders.pendingSince[a.ID] = time.Now()
	}
	return false
}

// mayRemindUnmuted reports whether the row may be sent as a reminder, if no mute covers its alert.
func (r *reader) mayRemindUnmuted(a *alert.Alert, known decide.Known) bool {
	known.MayBeOutsideGroups = r.query.ignoresGroups // not set yet for an unchanged row
	return r.pipeline.policy.MayRemind(a, r.pipeline.withParked(known), &r.query.times)
}

// releaseReminders grants the reminders that waited for SyncBack, once no close is expected any
// more. It drops a reminder whose wait has timed out, or whose alert has ended.
func (r *reader) releaseReminders() {
	for id, since := range r.reminders.pendingSince {
		_, awaitsReread := r.rereads.byAlert[id]
		switch {
		case time.Since(since) > syncBackTimeout, !r.pipeline.policy.IsOpen(r.pipeline.known(id)):
			delete(r.reminders.pendingSince, id)
		case !awaitsReread && !r.pipeline.mayCloseBack(id):
			delete(r.reminders.pendingSince, id)
			r.grantReminder(id, r.scomNow())
		}
	}
}

// updateLastSeen updates the reminder state from a decided row. It is called for each alert that
// the destination has, or is about to get.
func (r *reader) updateLastSeen(a *alert.Alert, known decide.Known) {
	policy := &r.pipeline.policy
	if policy.RemindInterval == 0 {
		return
	}
	if policy.IsEndState(a.ResolutionState) {
		delete(r.reminders.byAlert, a.ID)
		return
	}
	now := r.scomNow()
	before := r.reminderOf(a, known, now)
	seen := before.LastSeen
	if known.ReminderDue {
		if policy.FailureOf(a, seen, now) == decide.KeepsFailing {
			r.reminders.quotaLeft--
			r.reminders.unsent = append(r.reminders.unsent, a.ID)
		}
		// Add a margin, because the estimate of SCOM's clock may have moved back a little, into the
		// reminder interval that has just ended.
		seen.ReminderDueAt = policy.IntervalEnd(seen, now.Add(decide.MaxClockError))
	}
	after := reminder{LastSeen: seen.UpdatedBy(a), postponed: before.postponed}

	// An acknowledgement covers all earlier failures, including one that has not been sent yet.
	justAcknowledged := policy.IsAcknowledgedByPerson(a) && known.Last.State != alert.StateAcknowledged
	if known.ReminderDue || justAcknowledged {
		after.Unreported = false
		after.postponed = false
		delete(r.reminders.pendingSince, a.ID)
	}
	r.reminders.byAlert[a.ID] = after
}

// planReminders gives the rest of the period's quota to monitors, and begins the next period. It
// does nothing before the period ends, or while there is a backlog.
func (r *reader) planReminders() {
	all := &r.reminders
	if len(all.byAlert) == 0 || time.Now().Before(all.periodEndsAt) || !r.upToDate() || r.retries.failing() {
		return
	}
	all.unsent = slices.DeleteFunc(all.unsent, func(id alert.ID) bool {
		toBeRead := r.rereads.has(id, rereadForReminder) && !r.rereads.byAlert[id].notReturned
		return !toBeRead && !r.isInFlight(id)
	})
	// Wait while many events are undelivered. Reminders for rules that fail again after a pause are
	// exempt from the quota and are not counted here, because a steady load of them would starve
	// the monitors' reminders.
	if len(all.unsent)+r.inFlight.countChangedAlerts() >= maxRemindersPerPeriod {
		return
	}
	now := r.scomNow()
	due := r.dueMonitorAlerts(now)
	for _, id := range due[:min(len(due), all.quotaLeft)] {
		r.grantReminder(id, now)
		all.unsent = append(all.unsent, id)
	}
	all.quotaLeft = all.quota
	all.periodEndsAt = time.Now().Add(all.period)
}

// grantReminder allows a reminder, and schedules a reread of the alert by ID, because no poll
// returns an unchanged alert.
func (r *reader) grantReminder(id alert.ID, now alert.Millis) {
	state := r.reminders.byAlert[id]
	state.granted = true
	state.ReminderDueAt = r.pipeline.policy.IntervalEnd(state.LastSeen, now)
	r.reminders.byAlert[id] = state
	r.rereads.add(reread{cause: rereadForReminder, version: r.pipeline.known(id).Last, lastSeen: time.Now()})
}

// dueMonitorAlerts returns the monitors' alerts whose reminder is due, longest overdue first, so that
// none starves. It also forgets alerts that have ended without a row from SCOM.
func (r *reader) dueMonitorAlerts(now alert.Millis) (due []alert.ID) {
	all := r.reminders.byAlert
	for id, state := range all {
		_, awaitsReread := r.rereads.byAlert[id]
		switch {
		case awaitsReread, !r.pipeline.policy.IntervalEnded(state.LastSeen, now), r.isInFlight(id):
		case !r.pipeline.policy.IsOpen(r.pipeline.known(id)):
			delete(all, id)
		case state.IsMonitorAlert && !r.pipeline.policy.IsChat():
			due = append(due, id)
		}
	}
	slices.SortFunc(due, func(a, b alert.ID) int {
		return cmp.Or(cmp.Compare(all[a].ReminderDueAt, all[b].ReminderDueAt), slices.Compare(a[:], b[:]))
	})
	return due
}
