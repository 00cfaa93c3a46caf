package convergence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

const (
	// moment is enough for a poll and its delivery.
	moment = 2 * lookEvery
	// overdue is how long a change may be missing at a destination while the status is OK.
	overdue = time.Minute
	// unpolled is the same for a change that no poll shows: the end of maintenance, or one that depends on the members of a group.
	unpolled = 2 * time.Minute
	// secondLook is when a row that looks older than the version that was sent is read again, and believed.
	secondLook = 2 * time.Minute
	// twoReconciles allows for the first one of a term, which begins after up to 90 s.
	twoReconciles = 90*time.Second + reconcileEvery
	// vanishTime is how long SCOM must not show an alert until a reconcile closes it.
	vanishTime = 10*time.Minute + twoReconciles + reconcileEvery
)

// difference is an alert about which a receiver disagrees with SCOM.
type difference struct {
	*site
	config
	alert       *alert
	destination destination
	received    []event
	text        string
}

// The kinds of difference.
const (
	stillOpen  = "has ended in SCOM and is open"
	oldLabels  = "also fires under old labels"
	notOpen    = "is open in SCOM and not open"
	lessSevere = "has become more severe than it is"
	outOfDate  = "is out of date"
)

// differences are those without an exception. parked are the entries that the operator is shown.
func (s *site) differences(c config, parked []v1.ParkedPayload) (all []difference) {
	active := c.active()
	for _, a := range s.alerts {
		s.observe(a)
		for _, d := range active {
			open, received := d.state(d.key(a))
			diff := difference{site: s, config: c, alert: a, destination: d, received: received}
			switch {
			case diff.ended() && open:
				diff.text = stillOpen
			case d.firesTwice(d.key(a)):
				diff.text = oldLabels
			case diff.ended() || !d.selects(a.now()) && (!open || !diff.confirmed()):
				continue
			case !open:
				diff.text = notOpen
			case diff.missesRise():
				diff.text = lessSevere
			case !diff.last().modified.Equal(a.now().LastModified) && !diff.pagerAgrees() && !a.justGotTicket():
				diff.text = outOfDate
			default:
				continue
			}
			if !diff.allowed(parked) {
				all = append(all, diff)
			}
		}
	}
	return all
}

func (d difference) ended() bool { return d.destination.ends(d.alert.now()) }
func (d difference) last() event { return d.received[len(d.received)-1] }

// confirmed reports whether the connector must know that the alert is open at the receiver. Only then can it update one that the settings
// no longer select: otherwise the update might open it.
func (d difference) confirmed() bool {
	for _, e := range slices.Backward(d.received) {
		switch {
		case e.closes, d.mayBeForgotten(e):
			return false
		case !e.unanswered && !d.nodeFaults.overlap(span{e.at, d.recorded(e)}):
			return true
		}
	}
	return false
}

// recorded is a time by which e's batch is recorded. That follows its last request, and the search for refused alerts takes many.
func (d difference) recorded(e event) time.Time {
	const longestBatch = 3 * time.Minute
	return e.at.Add(min(d.destination.batchEnd(e).Sub(e.at), longestBatch) + 2*moment)
}

// batchEnd is when the requests that follow e come to a stop. A search goes on through the pauses for MaxRequestsPerMinute.
func (d destination) batchEnd(e event) time.Time {
	var requests spans
	d.change(func() { requests = slices.Clone(d.busy) })
	if e.searched && d.perMinute > 0 {
		for i := range requests {
			requests[i].to = requests[i].to.Add(time.Minute / time.Duration(d.perMinute))
		}
	}
	return requests.after(e.at)
}

// everHad reports whether is holds for the destination in some version of the settings.
func (d difference) everHad(is func(destination) bool) bool {
	i := slices.IndexFunc(d.destinations, func(o destination) bool { return o.receiver == d.destination.receiver })
	return slices.ContainsFunc(d.versions, func(c config) bool { return is(c.destinations[i]) })
}

func (d difference) String() string {
	return fmt.Sprintf("%s (%s) %s at %s", d.alert.name, d.alert.id, d.text, d.destination.host)
}

// late reports whether the difference has lasted too long for the status OK. What is left to the reconcile is never late.
func (d difference) late(status v1.Status) bool {
	change := d.alert.versions[d.alert.index(d.alert.now().LastModified)]
	if d.text == notOpen || d.text == outOfDate && !d.confirmed() {
		if selected := d.alert.since(d.destination.selects); selected.at.After(change.at) {
			change = selected
		}
	}
	runs := slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return p.Name == d.destination.pipeline() })
	switch {
	case d.alert.groomed, d.missedStep(change):
		return false
	case time.Since(d.listsMended) < moment: // the status recovers with the query, just before its alerts arrive
		return false
	case !runs && time.Since(d.applied) < lookEvery: // the destination has just been added
		return false
	case d.ended() && d.olderCopy.has(change.at), d.waitsAsPrecaution(status):
		return false
	case !d.ended() && (d.awaitsRepeat() || !change.at.After(d.applied) || !change.at.After(d.dataLost)): // other settings may select an unchanged alert
		return false
	}
	shown := d.shownFrom(change)
	if !d.ended() && !d.confirmed() {
		shown = latest(shown, d.mutedUntil(d.alert, d.destination.receiver))
	}
	switch {
	case d.alert.looksOlder():
		return time.Since(latest(shown, d.okSince, d.restarted(status))) >= secondLook+overdue
	case change.silent, d.outsideGroups(), d.split.has(change.at), len(d.received) > 0 && d.split.has(d.last().at):
		return time.Since(latest(shown, d.okSince)) >= unpolled
	}
	return time.Since(shown) >= overdue
}

// restarted is a time after the last start of the destination's pipeline.
func (d difference) restarted(status v1.Status) time.Time {
	at := latest(d.applied, d.rewound)
	if len(status.Changes) > 0 {
		at = latest(at, status.Changes[0].At)
	}
	return at
}

func latest(all ...time.Time) time.Time { return slices.MaxFunc(all, time.Time.Compare) }

// span is a stretch of time.
type span struct{ from, to time.Time }

// spans may overlap.
type spans []span

func (all spans) has(t time.Time) bool {
	return slices.ContainsFunc(all, func(s span) bool { return !t.Before(s.from) && !t.After(s.to) })
}

func (all spans) overlap(with span) bool {
	return slices.ContainsFunc(all, func(s span) bool { return !with.to.Before(s.from) && !with.from.After(s.to) })
}

// after is the end of the span that t is in, or t.
func (all spans) after(t time.Time) time.Time {
	for _, s := range all {
		if !t.Before(s.from) && t.Before(s.to) {
			t = s.to
		}
	}
	return t
}

// add appends a span that begins now.
func (all *spans) add(lasts time.Duration) {
	*all = append(*all, span{time.Now(), time.Now().Add(lasts)})
}

// prolong has the last span end d from now. The end of a fault may come late, since other actions take time.
func (all spans) prolong(d time.Duration) { all[len(all)-1].to = time.Now().Add(d) }

// look is what an operator does now and then: check the leader's status, and take over if there is none for long.
func (s *site) look() {
	s.checkPages()
	s.checkCloses()
	leader, status := s.leader()
	if status.Verdict.Level != v1.OK {
		s.okSince = time.Time{}
	} else if s.okSince.IsZero() {
		s.okSince = time.Now()
	}
	if leader == nil {
		if s.leaderless++; s.leaderless > s.patience() {
			s.takeOver()
		}
		return
	}
	s.leaderless = 0
	s.checkSkippedCloses(leader)
	for _, change := range status.Changes {
		s.noteTerm(change.At)
	}
	c, version := s.settingsAt(leader, status.Config.Version)
	if version != 0 && c.label() != s.inUse {
		if s.inUse = c.label(); time.Since(s.applied) > lookEvery { // they have come with a takeover, or with a node that rejoined
			s.applied = time.Now()
		}
	}
	c.followMoves()
	s.checkFollowed(c, status, s.hadItsMinute)
	if s.noteStarts(c, status); status.Verdict.Level != v1.OK || version == 0 {
		return
	}
	s.checkMoves(c)
	for _, d := range s.differences(c, nil) {
		if d.late(status) {
			s.fail(d.alert.name, "the status of %s is OK (%s), but %s", leader.id, status.Verdict.Text, d)
		}
	}
}

// patience is how many looks an operator waits for a leader: longer if a restarted node takes over by itself.
func (s *site) patience() int {
	if len(s.nodes) == 2 && s.pairTakeover == "availability" {
		return 8
	}
	return 3
}

// settle checks the state that the receivers end up in: after the faults, and again after the operator has dealt with parked entries.
func (s *site) settle() {
	for _, d := range s.versions[0].destinations {
		s.setUsual(d, healthy)
	}
	s.pass(time.Until(latest(s.chatsResume, s.keysResume)))
	s.awaitMutes()
	s.note("", "the faults have ended")
	s.commands.Wait()
	s.awaitWhole()
	s.unlistForeignConsole() // a rollback may have listed it again
	// A refused alert is parked only once its destination has taken another one.
	for d := time.Duration(0); d < twoReconciles-30*time.Second; d += 15 * time.Second {
		s.after(d, func() { s.raise(selectedByAll) })
	}
	s.pass(twoReconciles)
	s.reconcileOften()
	s.checkAgreement()
	s.checkRequests()
	s.checkPromptness()

	for _, d := range s.versions[0].destinations {
		d.change(func() { d.firewall = false })
	}
	s.note("", "the firewalls are mended")
	s.pass(lookEvery) // the operator may use a standby, which lists a new entry a little later than the leader
	s.retryParked()
	s.commands.Wait()
	s.checkAgreement()
	s.checkRetryWorked()
	s.checkNothingExcludedWasSent()
	s.checkHolds()
	s.checkMutes()
	s.checkOldAlerts()
	s.checkOtherKeys()
	s.checkStatusRecovers()
	s.checkAllFollowed()
	s.checkReminders()
	for range 10 {
		s.checkTrace(pick(s, s.nodes...), pick(s, s.alerts...))
	}
	s.checkToldJournal()
}

// reconcileOften brings on what is left to the reconcile. Until now, the status OK has had to hold without one.
func (s *site) reconcileOften() {
	for range 5 {
		leader := s.awaitWhole()
		c, inUse := s.settingsAt(leader, 0)
		if inUse != 0 && c.reconcile == everyMinute {
			return
		}
		if c.reconcile = everyMinute; inUse != 0 {
			s.putSettings(leader, "apply", c, inUse)
		}
		s.pass(lookEvery)
	}
	s.fail("", "ReconcileMinutes cannot be changed")
}

// awaitWhole returns the leader once all nodes take part.
func (s *site) awaitWhole() *node {
	for range 12 {
		if leader := s.whole(); leader != nil {
			return leader
		}
		s.pass(lookEvery)
	}
	s.fail("", "the cluster does not become whole")
	return nil
}

// shown are the settings in use and the parked entries.
func (s *site) shown() (c config, parked []v1.ParkedPayload) {
	leader := s.awaitWhole()
	c, _ = s.settingsAt(leader, 0)
	entries, err := leader.api.Parked(s.t.Context())
	s.must(err)
	for _, e := range entries {
		if entry, err := leader.api.ParkedPayload(s.t.Context(), e.Pipeline, e.Key); err == nil { // or a delivery has just removed it
			parked = append(parked, entry)
		}
	}
	return c, parked
}

// checkAgreement waits only for what the manual says takes longer than two reconciles.
func (s *site) checkAgreement() {
	for began := time.Now(); ; s.pass(moment) {
		all := s.differences(s.shown())
		if len(all) == 0 {
			return
		}
		_, status := s.leader()
		if all = slices.DeleteFunc(all, func(d difference) bool { return d.unrepeated(status) && d.firewalled() }); len(all) == 0 {
			return
		}
		s.confirmVanished(status)
		waited := time.Since(began)
		for _, d := range all {
			toBeParked := slices.ContainsFunc(status.SetAside.Oldest, func(r v1.RefusedAlert) bool { return r.Alert == d.alert.id }) ||
				status.SetAside.Count > len(status.SetAside.Oldest) && d.firewalled() // the status counts all, and names only the oldest
			term := time.Since(d.restarted(status)) // after a late fail-back, the reconciles begin again
			early := term < twoReconciles || d.alert.looksOlder() && min(waited, term) < twoReconciles+secondLook ||
				d.alert.groomed && min(waited, term) < vanishTime || toBeParked || d.paced(status) || d.unrepeated(status)
			if !early || waited > 3*vanishTime {
				s.fail(d.alert.name, "%s; the status is %s: %s", d, status.Verdict.Level, status.Verdict.Text)
			}
		}
		if status.SetAside.Count > 0 {
			s.raise(selectedByAll)
		}
	}
}

func (s *site) checkRequests() {
	for _, r := range s.requests {
		s.observe(r.alert)
		done := slices.ContainsFunc(r.alert.versions[r.after:], func(v version) bool { return v.ResolutionState == scomtest.Closed })
		mayHaveWaited := s.excused.overlap(span{r.at, r.at.Add(promptClose)}) || s.lags.has(r.at) || len(s.steps) > 0
		mayBeSkipped := mayHaveWaited && s.mayHaveFailedSince(r.alert, r.at)
		if !done && !r.destroyed && !s.precedesReopening(r) && !mayBeSkipped {
			s.fail(r.alert.name, "the accepted request to close %s was not carried out", r.alert.name)
		}
	}
}

// checkRetryWorked keeps the exception for parked entries from hiding a retry that does not work.
func (s *site) checkRetryWorked() {
	c, parked := s.shown()
	looksOlder := func(p v1.ParkedPayload) bool {
		a := s.alertWith(p.Entry.Alert)
		return a != nil && a.looksOlder()
	}
	if slices.ContainsFunc(parked, looksOlder) {
		s.pass(secondLook + overdue) // until then a retry is refused, since the console may merely be behind
		s.retryParked()
		s.commands.Wait()
	}
	for _, d := range s.differences(c, nil) {
		if !d.alert.groomed {
			s.fail(d.alert.name, "after parked retry, %s", d)
		}
	}
}

// checkNothingExcludedWasSent looks for alerts that were opened at a receiver although no settings had selected any version until then.
func (s *site) checkNothingExcludedWasSent() {
	for i, d := range s.versions[0].destinations {
		for _, a := range s.alerts {
			_, received := d.state(d.key(a))
			first := slices.IndexFunc(received, func(e event) bool { return !e.closes })
			if first < 0 || a.ordered[d.receiver] {
				continue
			}
			selected := func(v version) bool {
				return slices.ContainsFunc(s.versions, func(c config) bool { return c.destinations[i].selects(v) })
			}
			sent, row := slices.Clone(a.upTo(received[first].modified)), max(a.index(received[first].modified), 0)
			for old := range row + 1 { // an earlier row may have opened the alert, and been refused
				for _, later := range a.versions[old+1:] { // a lagging console shows an old row in the groups of the present
					inReach := old == row || later.at.Sub(a.versions[old+1].at) <= time.Minute
					if inReach && later.at.Before(received[first].at) && s.lags.overlap(span{later.at, received[first].at}) {
						sent = append(sent, version{Alert: a.versions[old].Alert, groups: later.groups})
					}
				}
			}
			if !slices.ContainsFunc(append(sent, s.unlooked(a, sent, received[first].at)...), selected) {
				s.fail(a.name, "%s was opened at %s, whose settings exclude it", a.name, d.host)
			}
		}
	}
}

// checkOtherKeys looks at events that belong to no alert: only the connector's own alarms may be there.
func (s *site) checkOtherKeys() {
	for _, d := range s.versions[0].destinations {
		for _, key := range d.otherKeys() {
			open, _ := d.state(key)
			isSilentClose := !open && d.isPager() && !d.showsEnds
			switch {
			case !strings.Contains(key, "scomconnector"):
				s.fail(key, "%s got an event with the key %q, which no alert has", d.host, key)
			case open && s.mustBeCleared(d, key):
				s.fail(key, "the connector's alarm %s is still open at %s", key, d.host)
			case strings.HasSuffix(key, "::test") && !d.moogsoft && !isSilentClose:
				s.fail(key, "%s got a test event that people may see", d.host)
			}
		}
		for _, kind := range []string{"destination-outage", "scom-logon", "noleader", "stopped-"} { // scom-outage may be about its own groups
			if d.noAlarms && d.gotAlarm(kind) {
				s.fail(kind, "%s got the alarm %s, although its Alarms is false", d.host, kind)
			}
		}
	}
}

// mustBeCleared reports whether key is an alarm about an outage, and the connector had the means to clear it.
func (s *site) mustBeCleared(d destination, key string) bool {
	removed := slices.ContainsFunc(s.versions, func(c config) bool { return len(c.active()) < len(c.destinations) })
	denied := false
	d.change(func() { denied = d.deniedCloses[key] })
	return strings.Contains(key, "-outage") && s.dataLost.IsZero() && !removed && !denied
}
