package convergence

import (
	"path"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/lists"
)

// This file checks the promise for storms: within ten minutes, each alert that lasts is named or
// counted in a message that notifies a person.

// These are the manual's numbers.
const (
	longestWait    = 10 * time.Minute
	stormCalm      = 5 * time.Minute // also how long a dead server's first alert stands for its second after its end
	firstPause     = time.Minute
	summariseAfter = 10
	fewAlerts      = 3 // so many are sent by name, and not as a summary
)

// checkPromise has each recipient read their new messages, and checks what they know by now.
func (s *storms) checkPromise() {
	for _, p := range s.recipients {
		if p.isChatType() && time.Now().Before(s.chatsResume) {
			p.excuse()
		}
		down := s.outagesOf(p)
		for _, m := range p.unread() {
			s.receive(p, m, down)
		}
		p.resolveDueIncidents()
	}
	s.allowForRestart()

	for _, p := range s.recipients {
		down := s.outagesOf(p)
		s.checkAllAreTold(p, down)
		for _, name := range stormNames {
			s.checkSurvivors(p, name, down)
			s.checkNoAllClear(p, name, down)
			if t := p.topics[name]; t.pages > t.maxPages {
				s.fail(name, "%s was paged %d times for %q, want at most %d", p.host, t.pages, name, t.maxPages)
			}
		}
	}
}

// outagesOf returns when SCOM, the nodes or the receiver were down, or had not yet retried. Edits are
// no outages. The spans are ordered by their beginning.
func (s *storms) outagesOf(p *recipient) (down spans) {
	p.change(func() {
		down = slices.Concat(s.excused, p.excused)
		if p.fault != healthy {
			down = append(down, span{p.faultSince, time.Now().Add(recovery)})
		}
	})
	slices.SortFunc(down, func(a, b span) int { return a.from.Compare(b.from) })
	return down
}

// deadline returns when a message must have arrived that may wait so long after a change.
//
// An outage counts only at the two ends: it can keep a poll from showing the change, and the message
// from being sent. One in between adds nothing, because the wait must survive it. The only other
// slack is a moment, for the poll and for the requests that a rate limit puts before the message.
func (down spans) deadline(changed time.Time, wait time.Duration) time.Time {
	seen := down.after(changed.Add(pollEvery))
	return down.after(seen.Add(wait + moment - pollEvery))
}

// dueFrom returns since when people must be told of the alert, as far as is known at t. That is after
// t while a mute or a dead server's first alert keeps it back.
func (s *storms) dueFrom(a *stormAlert, t time.Time) time.Time {
	from := a.failedAt
	switch first := a.heartbeat; {
	case first == nil:
	case first.lastsAt(t):
		from = t.Add(stormCalm)
	default:
		from = first.endedAt.Add(stormCalm)
	}
	for _, m := range s.mutesOf(a) {
		if !m.possible.from.After(t) {
			from = latest(from, m.possible.to)
		}
	}
	return from
}

func (s *storms) mutesOf(a *stormAlert) (all []*muting) {
	for _, m := range s.mutings {
		if matches, _ := path.Match(m.server, serverName(a.server)); matches { // the patterns are valid
			all = append(all, m)
		}
	}
	return all
}

// heldAt returns the alerts of a name that are due at t, and that the recipient has not got by name.
// The first has been due longest. A rule's failures of earlier days are left out, and so are twins.
func (s *storms) heldAt(p *recipient, name string, t time.Time) (held []*stormAlert) {
	for _, a := range s.raised {
		if a.name != name || !a.lastsAt(t) || s.isPastFailure(a) {
			continue
		}
		if known := p.knowledgeOf(a); !known.named && known.twin == nil && !s.dueFrom(a, t).After(t) {
			held = append(held, a)
		}
	}
	slices.SortStableFunc(held, func(a, b *stormAlert) int { return s.dueFrom(a, t).Compare(s.dueFrom(b, t)) })
	return held
}

func (s *storms) isPastFailure(a *stormAlert) bool {
	return a.name == jobFailed && a.failedAt.Before(s.dayBegan)
}

// receive updates what the recipient knows, and makes the checks that apply to each message.
func (s *storms) receive(p *recipient, m message, down spans) {
	s.journal.noteAt(m.at, m.name, "%s gets %q %.60q (closes: %t, notifies: %t)", p.host, m.title, m.text, m.closes, m.notifies)
	p.trackIncident(m)

	t := p.topics[m.name]
	switch {
	case !m.closes, strings.Contains(m.title+m.text, "Still open: "):
		t.warnedAt = m.at
	case !strings.Contains(m.title, "(only the summary)"):
		t.allClear = m
	}

	if m.closes && !p.showsEnds {
		s.checkIncidentsStand(p, m)
	}
	if m.notifies {
		s.checkSecondAlertWaits(p, m, down)
		s.checkNumber(p, m, down)
		s.countPage(p, m, down)
		s.learn(p, m)
		t.notified = append(t.notified, m)
	}
}

// learn notes the alerts that a notification names or counts. A summary of N objects counts the N
// held alerts that have been due longest, so it counts none that began after it was written.
func (s *storms) learn(p *recipient, m message) {
	held := s.heldAt(p, m.name, m.at)
	// A new leader that cannot read SCOM knows only how many alerts have waited for this summary.
	if !slices.ContainsFunc(held, m.mentions) {
		slices.SortStableFunc(held, func(a, b *stormAlert) int { return p.knowledgeOf(a).toldAt.Compare(p.knowledgeOf(b).toldAt) })
	}
	// A summary that has waited for its receiver also counts the alerts that were muted meanwhile.
	for _, mute := range s.mutings {
		if mute.possible.from.Before(m.at) && m.at.Before(mute.possible.to) {
			held = lists.Unique(append(held, s.heldAt(p, m.name, mute.possible.from.Add(-time.Second))...))
		}
	}
	for _, a := range held[:min(m.objects, len(held))] {
		p.knowledgeOf(a).toldAt = m.at
	}
	for _, a := range s.raised {
		known := p.knowledgeOf(a)
		mayCountTwin := known.twin != nil && m.isStormSummary()
		switch {
		case m.name != a.name, m.at.Before(a.failedAt):
			continue
		case p.isOwnMessage(m, a):
			known.named = true
		case m.isSummary() && m.mentions(a), mayCountTwin:
		default:
			continue
		}
		known.toldAt = m.at
		if known.twin != nil {
			p.knowledgeOf(known.twin).toldAt = m.at
		}
	}
}

func (s *storms) checkAllAreTold(p *recipient, down spans) {
	now := time.Now()
	for _, a := range s.raised {
		if !a.isOpen() {
			continue
		}
		due := s.dueFrom(a, now)
		switch {
		case now.Before(down.deadline(due, longestWait)):
		case p.knowledgeOf(a).toldAt.IsZero():
			s.fail(a.name, "no notification at %s has named or counted %s, which is due since %s", p.host, a, clock(due))
		case !p.showsEnds && !p.hasIncidentFor(a):
			s.fail(a.name, "no incident at %s stands for %s, which is due since %s", p.host, a, clock(due))
		}
	}
}

// checkIncidentsStand looks for an alert that a resolve has left without any incident. It holds
// through all faults. Only a mute may take an alert out of its summary.
func (s *storms) checkIncidentsStand(p *recipient, resolve message) {
	for _, a := range s.raised {
		known := p.knowledgeOf(a)
		if a.name != resolve.name || !a.lastsAt(resolve.at) || known.toldAt.Before(s.dueFrom(a, resolve.at)) {
			continue
		}
		outlastsTwin := known.twin != nil && !known.twin.isOpen() // it may then wait for stormCalm
		if !outlastsTwin && !p.hasIncidentFor(a) {
			s.fail(a.name, "after the resolve at %s, no incident at %s stands for %s", clock(resolve.at), p.host, a)
		}
	}
}

// checkNoAllClear looks for a reader whose last message about a name is a plain close, although an
// alert that was held before that close still lasts.
func (s *storms) checkNoAllClear(p *recipient, name string, down spans) {
	t := p.topics[name]
	last := t.allClear
	if !p.showsEnds || !last.at.After(t.warnedAt) || time.Now().Before(down.deadline(last.at, 0)) {
		return
	}

	writtenAfter := last.at.Add(-moment)
	for _, a := range s.raised {
		if p.isOwnMessage(last, a) && !a.isOpen() && !a.endedAt.After(last.at) {
			writtenAfter = a.endedAt
		}
	}
	for _, a := range s.heldAt(p, name, time.Now()) {
		if down.deadline(s.dueFrom(a, time.Now()), 0).Before(writtenAfter) {
			s.fail(name, "the last message at %s is %q of %s, although %s is held", p.host, last.title, clock(last.at), a)
		}
	}
}

// survivorsDeadline returns when a monitor's summary must have been calm for long enough. A new leader
// may begin that wait again, because it does not know when the last held alert ended.
func (s *storms) survivorsDeadline(p *recipient, name string, down spans) time.Time {
	changed := s.began
	for _, a := range s.raised {
		if a.name == name {
			changed = latest(changed, a.failedAt, a.endedAt)
		}
	}
	for _, m := range s.mutings {
		changed = latest(changed, m.possible.from)
		if m.possible.to.Before(time.Now()) {
			changed = latest(changed, m.possible.to)
		}
	}
	if notified := p.topics[name].notified; len(notified) > 0 {
		changed = latest(changed, notified[len(notified)-1].at)
	}
	return down.deadline(latest(changed, s.termBegan), stormCalm)
}

// checkSurvivors looks for a calm summary that hides its last alerts, or has lost half of them.
func (s *storms) checkSurvivors(p *recipient, name string, down spans) {
	hasSurvivors := name == heartbeatLost || name == portDown
	if !hasSurvivors || time.Now().Before(s.survivorsDeadline(p, name, down)) {
		return
	}
	held := s.heldAt(p, name, time.Now())
	hasTwin := func(a *stormAlert) bool { return p.knowledgeOf(a).twin != nil }
	if len(held) == 0 || slices.ContainsFunc(s.openAlerts(name), hasTwin) {
		return
	}
	if len(held) <= fewAlerts {
		s.fail(name, "the last alerts %v were not sent by name to %s", held, p.host)
	}

	heldOrMuted := slices.DeleteFunc(s.openAlerts(name), func(a *stormAlert) bool { return p.knowledgeOf(a).named })
	for _, m := range slices.Backward(p.topics[name].notified) {
		if !m.isStormSummary() {
			continue
		}
		if 2*len(heldOrMuted) <= m.objects {
			s.fail(name, "%d alerts are left of %q, and %s has no new summary", len(heldOrMuted), m.title, p.host)
		}
		return
	}
}

// checkSecondAlertWaits looks for a dead server's second alert that is told while its first stands for it.
// Only an outage excuses that, because a new leader may read the second alert before the first.
func (s *storms) checkSecondAlertWaits(p *recipient, m message, down spans) {
	for _, a := range s.raised {
		if a.heartbeat == nil || !m.mentions(a) {
			continue
		}
		first := a.heartbeat
		isCovered := first.isOpen() || m.at.Before(first.endedAt.Add(stormCalm-moment))
		endedInMute := len(s.mutesOf(a)) > 0 && !first.isOpen()
		switch {
		case !isCovered, endedInMute, s.split.overlap(span{first.failedAt, m.at}):
		case s.diedDuring(a, down):
			s.makeTwins(p, down)
		default:
			s.fail(m.name, "%s was told of %s at %s, although its heartbeat's alert stands for it", p.host, a, clock(m.at))
		}
	}
}

// diedDuring reports whether a is a dead server's second alert, and the server died during an outage.
// For a muted server, the end of the mute counts too.
func (s *storms) diedDuring(a *stormAlert, down spans) bool {
	if a.heartbeat == nil {
		return false
	}
	endsInOutage := func(m *muting) bool {
		end := m.possible.to
		return end.After(a.failedAt) && down.overlap(span{end, end.Add(pollEvery)})
	}
	return down.overlap(span{a.heartbeat.failedAt, a.failedAt.Add(pollEvery)}) || slices.ContainsFunc(s.mutesOf(a), endsInOutage)
}

// makeTwins accepts either name for the servers that died during an outage. A summary's text does not
// list all its servers, so the test cannot tell which name each of them has got.
func (s *storms) makeTwins(p *recipient, down spans) {
	for _, a := range s.raised {
		if s.diedDuring(a, down) {
			p.knowledgeOf(a).twin = a.heartbeat
			p.knowledgeOf(a.heartbeat).twin = a
		}
	}
}

// checkNumber looks for a new summary whose title counts alerts that have ended, are muted, or were
// sent by name. A number that is too small leaves alerts untold.
func (s *storms) checkNumber(p *recipient, m message, down spans) {
	written := span{m.at.Add(-moment), m.at}
	if !m.isStormSummary() || down.overlap(written) || p.isRepeated(m) || !s.keptState(span{s.began, m.at}) {
		return
	}
	most := 0
	for _, a := range s.raised {
		isMuted := slices.ContainsFunc(s.mutesOf(a), func(mute *muting) bool {
			return spans{mute.certain}.has(written.from) && spans{mute.certain}.has(written.to)
		})
		lasted := a.lastsAt(written.from) || spans{written}.has(a.failedAt)
		isHeld := a.name == jobFailed || !p.knowledgeOf(a).named
		if a.name == m.name && lasted && isHeld && !isMuted && !s.isPastFailure(a) {
			most++
		}
	}
	if m.objects > most {
		s.fail(m.name, "%s got %q at %s, although at most %d alerts are held", p.host, m.title, clock(m.at), most)
	}
}

// isRepeated reports whether the recipient has had a notification with the same key.
func (p *recipient) isRepeated(m message) bool {
	return slices.ContainsFunc(p.topics[m.name].notified, func(earlier message) bool { return earlier.key == m.key })
}

// countPage leaves out what a lost response or a second leader has sent twice.
func (s *storms) countPage(p *recipient, m message, down spans) {
	isRetry := down.has(m.at) && p.isRepeated(m)
	if !isRetry && !s.split.has(m.at) {
		p.topics[m.name].pages++
	}
}

// beginDay resets the limits of pages. Each monitor's incident may get a reminder, and a summary
// may end.
func (s *storms) beginDay() {
	s.dayBegan = time.Now()
	for _, p := range s.recipients {
		for name, t := range p.topics {
			t.pages = 0
			t.pagesAtRestart = 0
			t.maxPages = summariseAfter
			for _, m := range p.incidents {
				if m.name == name && name != jobFailed && p.resolveAfter > 0 {
					t.maxPages++
				}
			}
		}
	}
}

func (s *storms) allowPages(name string, pages int) {
	for _, p := range s.recipients {
		p.topics[name].maxPages += pages
	}
}

// allowBatches allows for alerts that keep coming for so long. The pause between their batches doubles.
func (s *storms) allowBatches(name string, over time.Duration) {
	batches := 1
	for pause := firstPause; over > 0; pause = min(2*pause, longestWait) {
		over -= pause
		batches++
	}
	s.allowPages(name, batches*fewAlerts)
}

// allowForRestart lets a storm begin again after a restart, unless it has a summary. The counts that
// precede a summary are not stored.
func (s *storms) allowForRestart() {
	if _, status := s.leader(); len(status.Changes) > 0 {
		s.termBegan = latest(s.termBegan, status.Changes[0].At)
	}
	started := latest(s.termBegan, s.applied)
	if !started.After(s.started) {
		return
	}
	s.started = started
	for _, p := range s.recipients {
		wasCounted := func(a *stormAlert) bool { return !p.knowledgeOf(a).toldAt.IsZero() }
		for name, t := range p.topics {
			if !slices.ContainsFunc(s.heldAt(p, name, time.Now()), wasCounted) {
				t.maxPages += min(t.pages-t.pagesAtRestart, summariseAfter)
				t.pagesAtRestart = t.pages
			}
		}
	}
}

// areAllTold reports whether each recipient knows of all open alerts, apart from those for which a
// dead server's first alert stands.
func (s *storms) areAllTold() bool {
	for _, a := range s.raised {
		isCovered := a.heartbeat != nil && a.heartbeat.isOpen()
		isUntold := func(p *recipient) bool { return p.knowledgeOf(a).toldAt.IsZero() }
		if a.isOpen() && !isCovered && slices.ContainsFunc(s.recipients, isUntold) {
			return false
		}
	}
	return !slices.ContainsFunc(s.mutings, func(m *muting) bool { return time.Now().Before(m.possible.to) })
}

// isCalm reports whether all alerts are told, and no summary has survivors to give up. Until then, a
// step of SCOM's clock would cut short the waits that are being checked.
func (s *storms) isCalm() bool {
	for _, p := range s.recipients {
		for _, name := range []string{heartbeatLost, portDown} {
			holds := len(s.heldAt(p, name, time.Now())) > 0
			if holds && time.Now().Before(s.survivorsDeadline(p, name, s.outagesOf(p))) {
				return false
			}
		}
	}
	return s.areAllTold()
}
