package convergence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	cause "scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// The checks of SyncBack. They allow only the differences that docs/design.md and the comments of poller/syncback state.

// justBefore is how long before a person's action a change of state in SCOM may count as a later one.
const justBefore = 5 * time.Second

// deed is what was done to an alert at a destination with SyncBack.
type deed struct {
	to      destination
	verb    verb
	byTimer bool // nobody has asked for it
	byTool  bool // likewise; or it has ended without its incident, and PagerDuty does not show by whom
	byJob   bool // a person has resolved the incident, and ServiceNow closes the alert later

	alert    *alert
	at       time.Time
	version  int       // of the alert in SCOM at that time
	incident string    // likewise
	undone   time.Time // when a person reopened the alert there
}

func (d deed) String() string {
	return fmt.Sprintf("the %s of %s at %s at %s (incident %q, by a timer: %t, by a tool: %t, through the incident: %t)",
		d.verb, d.alert.name, d.to.host, clock(d.at), d.incident, d.byTimer, d.byTool, d.byJob)
}

// noteDeed notes that d has just been done to the alerts with these keys.
func (s *site) noteDeed(d deed, keys ...string) {
	for _, a := range s.alerts {
		if !slices.Contains(keys, d.to.key(a)) {
			continue
		}
		s.observe(a)
		d.alert, d.at, d.version, d.incident = a, time.Now(), len(a.versions)-1, d.to.screen(a).incident
		if d.verb == toTicket && d.to.dialect == pagerDuty { // the number has been there since the trigger
			for d.version > 0 && a.versions[d.version].at.After(d.lastSent()) {
				d.version--
			}
		}
		a.deeds = append(a.deeds, d)
		s.note(a.name, "%s", d)
		if d.verb == toAcknowledge {
			a.acknowledgedAt = append(a.acknowledgedAt, d.to.receiver)
		}
		if d.verb == toClose && !d.byJob {
			s.closeAt(d.to, a)
		}
	}
}

// wanted reports whether the settings ask SCOM to follow it.
func (d deed) wanted() bool { return slices.Contains(d.to.account.verbs, d.verb) }

func (v version) byConnector() bool {
	return v.LastModifiedBy == scomtest.DefaultAccount.User && !v.silent
}

// justGotTicket reports whether SyncBack has just changed the alert, as it also does after the history has ended.
func (a *alert) justGotTicket() bool {
	now := a.now()
	return now.byConnector() && now.TicketID != a.versions[len(a.versions)-2].TicketID && time.Since(now.at) < moment
}

// bySyncBack reports whether the alert's history names a vendor for this version.
func (s *site) bySyncBack(v version) bool {
	return v.byConnector() && slices.ContainsFunc(s.scom.History(v.ID), func(row scomtest.HistoryRow) bool {
		named := strings.Contains(row.Comments, " in PagerDuty by ") || strings.Contains(row.Comments, " in ServiceNow by ")
		return named && row.TimeModified.Equal(v.LastModified)
	})
}

// checkCloses looks for alerts that the connector has closed although nobody has asked for that since they were last reopened.
func (s *site) checkCloses() {
	for _, a := range s.alerts {
		s.observe(a)
		for i, v := range a.versions {
			if !v.byConnector() || v.ResolutionState != scomtest.Closed || a.versions[i-1].ResolutionState == scomtest.Closed {
				continue
			}
			if s.endsLaterFailure(a, i) {
				s.fail(a.name, "%s was closed at %s, although its rule had failed while the request waited", a.name, clock(v.at))
			}
			posted := len(a.closesPosted) > 0 && !s.bySyncBack(v)
			if !posted && !s.notedAfterForgottenClose(a, v) && !slices.ContainsFunc(a.deeds, func(d deed) bool { return s.asksToClose(d, i) }) {
				s.fail(a.name, "%s was closed at %s, and nobody had asked for that", a.name, clock(v.at))
			}
		}
	}
}

// notedAfterForgottenClose reports whether the leader may not know of the event that had closed the alert before a person's note.
// It then sends no reopening, and the row looks as if that person had closed it.
func (s *site) notedAfterForgottenClose(a *alert, written version) bool {
	return slices.ContainsFunc(a.notedAt, func(to destination) bool {
		_, events := to.state(to.key(a))
		events = slices.DeleteFunc(events, func(e event) bool { return e.at.After(written.at) })
		return len(events) > 0 && events[len(events)-1].closes && difference{site: s}.mayBeForgotten(events[len(events)-1])
	})
}

// asksToClose reports whether the deed justifies the close that has this index among its alert's versions.
func (s *site) asksToClose(d deed, closed int) bool {
	if d.verb != toClose || d.byTimer || d.byTool || !d.wanted() || d.version >= closed {
		return false
	}
	versions := d.alert.versions
	staysResolved := d.incident != "" && d.to.account.onReopen == publishertest.LeaveIncident // so ServiceNow closes the reopened alert again
	unread := slices.ContainsFunc(d.alert.deeds, func(next deed) bool { return next.at.After(d.at) && s.reopenedUnread(d, next) })
	if !d.undone.IsZero() && !staysResolved && !unread && versions[closed].at.Sub(d.undone) > overdue {
		return false
	}
	for i := d.version + 1; i < closed; i++ {
		reopened := d.to.ends(versions[i-1]) && !d.to.ends(versions[i]) && !s.bySyncBack(versions[i]) // a late write is nobody's wish to reopen it
		if reopened && !s.hidden(versions[i], versions[closed]) && !s.setForward(versions[i:closed], versions[closed]) {
			return false
		}
	}
	return true
}

// hidden reports whether SCOM may not have shown v when the connector checked the alert for its write.
func (s *site) hidden(v, written version) bool {
	check, age := span{written.at.Add(-moment), written.at}, written.at.Sub(v.at)
	return age < time.Second || s.slowSCOM.overlap(check) && age < moment || s.lags.overlap(check) && age < mostLag
}

// setForward reports whether a step of SCOM's clock has made a reopening look older before the connector's write. since begins with the
// reopening. SCOM dates only the last change of state, which therefore stands for it.
func (s *site) setForward(since []version, written version) bool {
	looksOlder := func(v version) bool {
		from := v.at.Add(-time.Nanosecond) // the step can follow in the same instant
		return s.dateAt(written.at).Sub(s.dateAt(from)) > written.at.Sub(from)
	}
	dated := since[len(since)-1].TimeStateModified
	last := slices.IndexFunc(since, func(v version) bool { return v.TimeStateModified.Equal(dated) })
	return looksOlder(since[0]) || looksOlder(since[last])
}

// checkFollowed looks for deeds that SCOM has not followed although they are due.
func (s *site) checkFollowed(c config, status v1.Status, due func(deed) bool) {
	for _, to := range c.syncedBack() {
		for _, a := range s.alerts {
			s.observe(a)
			for _, d := range a.deeds {
				if d.to.receiver != to.receiver || !d.wanted() || d.followed() || !d.stands() || s.forgotten(d) || !due(d) {
					continue
				}
				if !s.mayDiffer(d) {
					s.fail(a.name, "SCOM has not followed %s; the status is %s: %s %q", d, status.Verdict.Level, status.Verdict.Text, status.Warnings)
				}
				if !s.warnsOf(d, to.name, status) {
					s.fail(a.name, "nothing warns that SCOM has not followed %s: %q", d, status.Warnings)
				}
				if d.byTool && status.Verdict.Level == v1.OK && s.hadMinutes(d, 3) && s.isConfirmed(d) {
					s.fail(a.name, "the status is OK although SCOM has not followed %s", d)
				}
			}
		}
	}
}

// hadItsMinute reports whether the vendor has shown the deed for a minute in which all was well.
func (s *site) hadItsMinute(d deed) bool { return s.hadMinutes(d, 1) }

func (s *site) hadMinutes(d deed, n time.Duration) bool {
	k, minute, troubled := d.to.account, span{time.Now().Add(-n * time.Minute), time.Now()}, false
	// An alert is not compared while an event of it waits to be repeated. A receiver's fault joins excused only when it has ended.
	mayWait := d.alert.ordered[d.to.receiver] || d.alert.now().at.After(d.lastSent())
	d.to.change(func() { troubled = d.to.excused.overlap(minute) || d.to.fault != healthy && mayWait })
	if s.rewound.After(d.alert.raised()) && (s.rewound.After(d.lastSent()) || d.lastSent().After(minute.from)) {
		return false // likewise until a rewind has sent it again, which takes minutes at a pager; checkAllFollowed still applies
	}
	if s.dataLost.After(d.alert.raised()) && d.lastSent().After(minute.from) {
		return false // likewise after a loss of data
	}
	troubled = troubled || s.packs.failing.overlap(minute) // a ticket is written at the address of a look-up
	if troubled || s.excused.overlap(minute) || s.lags.overlap(minute) || k.unreadable.overlap(minute) {
		return false
	}
	earlier := alert{versions: slices.DeleteFunc(slices.Clone(d.alert.versions), func(v version) bool { return v.at.After(minute.from) })}
	if d.alert.looksOlder() || len(earlier.versions) > 0 && earlier.looksOlder() { // such a row counts only after two minutes; checkAllFollowed still applies
		return false
	}
	shown := d.at.Add(k.entryDelay)
	if d.to.dialect == serviceNow { // unconfirmed until its batch ends, and a search for refused alerts takes many requests
		shown = latest(shown, d.to.batchEnd(d.newestEvent()))
	}
	if d.byJob {
		shown = latest(shown, d.lastEvent()).Add(incidentJob)
	}
	return latest(shown, s.applied).Before(minute.from)
}

// followed reports whether SCOM has got the deed's result since, or has not needed it.
func (d deed) followed() bool {
	for _, o := range d.alert.deeds {
		// An incident's number is requested once, also if the incident is reopened.
		if d.verb == toTicket && o.verb == toTicket && o.to.receiver == d.to.receiver && o.incident == d.incident {
			d.version = min(d.version, o.version)
		}
	}
	return slices.ContainsFunc(d.alert.versions[d.version:], func(v version) bool {
		return d.to.ends(v) || d.verb == toAcknowledge && v.ResolutionState != 0 || d.verb == toTicket && v.TicketID != ""
	})
}

// newestEvent is the last one that can open or close the alert.
func (d deed) newestEvent() event {
	_, events := d.to.state(d.to.key(d.alert))
	events = slices.DeleteFunc(events, func(e event) bool { return e.needsOpen })
	return events[len(events)-1]
}

// lastSent is when the vendor accepted that event.
func (d deed) lastSent() time.Time { return d.newestEvent().at }

// lastEvent is when that event takes effect.
func (d deed) lastEvent() time.Time { return d.lastSent().Add(d.to.account.usual.EventDelay) }

// stands reports whether the vendor still shows the deed's result.
func (d deed) stands() bool {
	now := d.to.screen(d.alert)
	_, events := d.to.state(d.to.key(d.alert))
	timedOutLater := func(o deed) bool { return o.to.receiver == d.to.receiver && o.byTimer && o.at.After(d.at) }
	if d.verb == toClose && slices.ContainsFunc(d.alert.deeds, timedOutLater) {
		return false // it was open again, so this is the timer's end
	}
	if d.verb == toClose {
		return !now.open && d.undone.IsZero() && !events[len(events)-1].closes && (d.byJob || !d.lastEvent().After(d.at))
	}
	endsLater := func(e event) bool { return e.closes && e.at.Add(d.to.account.usual.EventDelay).After(d.at) }
	if d.verb == toAcknowledge && slices.ContainsFunc(events, endsLater) {
		return false // it was for an earlier life, even if the next one has joined the same group
	}
	if d.verb == toAcknowledge && d.to.dialect == serviceNow && now.lastWriter != responder {
		return false
	}
	if d.verb == toAcknowledge && slices.ContainsFunc(d.to.account.handedOn, func(o deed) bool { return o.incident == d.incident && o.at.After(d.at) }) {
		return false // an event for another alert of its group may have acknowledged the incident again
	}
	return now.open && now.incident == d.incident && (now.acknowledged || d.verb == toTicket)
}

// forgotten reports whether only lost data knew that the alert was sent.
func (s *site) forgotten(d deed) bool { return !d.lastSent().After(s.dataLost) }

// mayDiffer is the table "When SCOM does not follow".
func (s *site) mayDiffer(d deed) bool {
	if d.verb == toTicket {
		return false
	}
	setBack := slices.ContainsFunc(s.steps, func(st step) bool { return st.by < 0 && st.at.After(d.alert.raised()) })
	overtaken := d.byJob && d.lastEvent().After(d.at)
	failedAgain := d.verb == toClose && s.mayHaveFailedSince(d.alert, d.at)
	return setBack || overtaken || failedAgain || s.mayLookLikeEarlierEnd(d) ||
		d.byTimer || d.byTool || d.verb == toClose && (d.alert.now().Unhealthy || !s.isConfirmed(d)) || s.stateChangedSince(d)
}

// mayLookLikeEarlierEnd reports whether the deed closes what the failure of a Resolved alert has
// reopened, at a time when SyncBack may not have seen it open: it has restarted, or the API has failed.
func (s *site) mayLookLikeEarlierEnd(d deed) bool {
	mayBeUnseen := s.excused.has(d.at) || d.to.account.unreadable.has(d.at)
	d.to.change(func() { mayBeUnseen = mayBeUnseen || d.to.excused.has(d.at) })
	return d.verb == toClose && d.alert.versions[d.version].ResolutionState == resolved && mayBeUnseen
}

// isConfirmed reports whether the connector must know that the deed's alert has arrived.
func (s *site) isConfirmed(d deed) bool {
	_, received := d.to.state(d.to.key(d.alert))
	return difference{site: s, alert: d.alert, destination: d.to, received: received}.confirmed()
}

// stateChangedSince does not count an acknowledgement that SyncBack has written, unless it is a minute later than the deed.
func (s *site) stateChangedSince(d deed) bool {
	acted, acknowledgedLater := d.at, false
	for _, o := range d.alert.deeds {
		// ServiceNow cannot show that a later edit was a second close.
		if o.at.Before(acted) && (o.byJob && o.incident == d.incident || s.reopenedUnread(o, d)) {
			acted = o.at
		}
		acknowledgedLater = acknowledgedLater || o.verb == toAcknowledge && o.at.Sub(acted) > time.Minute-justBefore
	}
	acknowledgedLater = acknowledgedLater || d.alert.lastCovered.Sub(acted) > time.Minute-justBefore
	versions := d.alert.versions
	for i := 1; i < len(versions); i++ {
		v := versions[i]
		changed := !v.TimeStateModified.Equal(versions[i-1].TimeStateModified)
		if changed && acted.Sub(v.at) <= justBefore && (acknowledgedLater || !s.bySyncBack(v)) {
			return true
		}
	}
	return false
}

// reopenedUnread reports whether no poll may have shown that the alert was reopened at the destination between two closes.
func (s *site) reopenedUnread(first, second deed) bool {
	if first.to.receiver != second.to.receiver || first.verb != toClose || second.verb != toClose || first.undone.IsZero() {
		return false
	}
	to, open, troubled := second.to, span{first.undone, second.at}, false
	to.change(func() { troubled = to.excused.overlap(open) })
	return second.at.Sub(first.undone) < moment || troubled || to.account.unreadable.overlap(open)
}

// warnsOf reports whether the status has a warning about the destination of this name or is amber for such an alert, and the log names the alert.
func (s *site) warnsOf(d deed, name string, status v1.Status) bool {
	what := map[verb]string{toClose: "ended there", toAcknowledge: "acknowledged there"}[d.verb]
	warning := func(text string) bool {
		return strings.HasPrefix(text, "destination "+name+":") && strings.Contains(text, what)
	}
	for line := range strings.Lines(s.log.String()) {
		if strings.Contains(line, "SCOM does not follow") && strings.Contains(line, d.alert.id) {
			return slices.ContainsFunc(status.Warnings, warning) || d.verb == toClose && status.Verdict.Level != v1.OK
		}
	}
	return false
}

// endedAlert is the alert that the status names as ended at a destination; nil: none.
func (s *site) endedAlert(status v1.Status) *alert {
	i := slices.IndexFunc(s.alerts, func(a *alert) bool { return strings.Contains(status.Verdict.Text, a.id) })
	if i < 0 || !wordingtest.HasExplanation(status.Verdict.Text, cause.CauseEndedButOpenInSCOM) {
		return nil
	}
	return s.alerts[i]
}

// decideEnded closes the alert that the status names, if it has really ended at a destination. It reports whether it has.
func (s *site) decideEnded(status v1.Status) bool {
	a := s.endedAlert(status)
	c, _ := s.shown()
	if a == nil || a.groomed || !slices.ContainsFunc(c.syncedBack(), func(d destination) bool { return !d.screen(a).open }) {
		return false
	}
	if s.observe(a); a.now().ResolutionState == scomtest.Closed {
		return false
	}
	_ = s.scom.ResetMonitor(a.id)
	s.scom.SetState(a.id, scomtest.Closed, person)
	s.observe(a)
	s.note(a.name, "operator: closes it, since it has ended at a destination")
	return true
}

// checkAllFollowed is for the end of a history, when nothing excuses a delay. A late fail-back still gets its minute.
func (s *site) checkAllFollowed() {
	if len(s.versions[0].syncedBack()) == 0 {
		return
	}
	wait := overdue
	// An alert is not compared until a rewind has sent it again, which takes a second look if it looks older.
	if !s.rewound.IsZero() && slices.ContainsFunc(s.alerts, (*alert).looksOlder) {
		wait += secondLook + incidentJob
	}
	for s.excused.overlap(span{time.Now().Add(-wait), time.Now()}) || time.Since(s.applied) < wait {
		s.pass(lookEvery)
	}
	leader, status := s.leader()
	// A request waits for minutes if its alert looks older than a version that was sent, since the console may be behind.
	for began := time.Now(); len(s.steps) > 0 && status.Outbox.Pending > 0 && time.Since(began) < 3*secondLook; leader, status = s.leader() {
		s.pass(overdue)
	}
	if leader == nil {
		s.fail("", "no node leads")
	}
	c, _ := s.settingsAt(leader, 0)
	s.checkFollowed(c, status, func(deed) bool { return true })
}
