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

// differences are those without an exception. parked are the entries that the operator is shown.
func (s *site) differences(c config, parked []v1.ParkedPayload) (all []difference) {
	for _, a := range s.alerts {
		s.observe(a)
		for _, d := range c.active() {
			open, received := d.state(d.key(a))
			diff := difference{site: s, config: c, alert: a, destination: d, received: received}
			switch {
			case a.closed() && open:
				diff.text = "is closed in SCOM and open"
			case d.firesTwice(d.key(a)):
				diff.text = "also fires under old labels"
			case a.closed() || !d.selects(a.now()) || diff.pagerAgrees(open):
				continue
			case !open:
				diff.text = "is open in SCOM and not open"
			case !received[len(received)-1].modified.Equal(a.now().LastModified):
				diff.text = "is out of date"
			default:
				continue
			}
			if !diff.shownIn(parked) && !diff.suppressed() && !diff.leftOut() && !diff.lostWithData() && !diff.unsentAfterLoss() && !diff.denied() {
				all = append(all, diff)
			}
		}
	}
	return all
}

func (d difference) String() string {
	return fmt.Sprintf("%s (%s) %s at %s", d.alert.name, d.alert.id, d.text, d.destination.host)
}

// pollable reports whether a poll could show the change. The others are left to the reconcile.
func (d difference) pollable() bool {
	if d.outsideGroups() || !d.alert.closed() && d.awaitsRepeat() {
		return false
	}
	if d.alert.groomed || d.alert.closed() {
		return !d.alert.groomed && !d.olderCopy.has(d.alert.now().LastModified)
	}
	// Other settings may select an alert that has not changed.
	changed := d.alert.now().LastModified
	return !d.alert.silent && changed.After(d.applied) && changed.After(d.dataLost)
}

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

// add appends a span that begins now.
func (all *spans) add(lasts time.Duration) {
	*all = append(*all, span{time.Now(), time.Now().Add(lasts)})
}

// look is what an operator does now and then: check the leader's status, and take over if there is none for long.
func (s *site) look() {
	leader, status := s.leader()
	if leader == nil {
		if s.leaderless++; s.leaderless > s.patience() {
			s.takeOver()
		}
		return
	}
	s.leaderless = 0
	for _, change := range status.Changes {
		s.noteTerm(change.At)
	}
	c, version := s.settingsAt(leader, status.Config.Version)
	if s.noteStarts(c, status); status.Verdict.Level != v1.OK || version == 0 {
		return
	}
	for _, d := range s.differences(c, nil) {
		if d.pollable() && status.Time.Sub(d.alert.now().LastModified) >= overdue {
			s.fail(d.alert.name, "the status of %s is OK, but %s", leader.id, d)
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
	s.note("", "the faults have ended")
	s.commands.Wait()
	s.awaitWhole()
	s.unlistForeignConsole() // a rollback may have listed it again
	// A refused alert is parked only once its destination has taken another one.
	for d := time.Duration(0); d < twoReconciles-30*time.Second; d += 15 * time.Second {
		s.after(d, func() { s.raise(selectedByAll) })
	}
	s.pass(twoReconciles)
	s.checkAgreement()
	s.checkRequests()
	s.checkPromptness()

	for _, d := range s.versions[0].destinations {
		d.change(func() { d.firewall = false })
	}
	s.note("", "the firewalls are mended")
	s.retryParked()
	s.commands.Wait()
	s.checkAgreement()
	s.checkRetryWorked()
	s.checkNothingExcludedWasSent()
	s.checkHolds()
	s.checkOtherKeys()
	s.checkStatusRecovers()
	for range 10 {
		s.checkTrace(pick(s, s.nodes...), pick(s, s.alerts...))
	}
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
		waited, term := time.Since(began), time.Duration(0)
		if len(status.Changes) > 0 {
			term = time.Since(status.Changes[0].At) // after a late fail-back, the reconciles begin again
		}
		for _, d := range all {
			toBeParked := slices.ContainsFunc(status.SetAside.Oldest, func(r v1.RefusedAlert) bool { return r.Alert == d.alert.id })
			early := term < twoReconciles || d.alert.groomed && min(waited, term) < vanishTime || toBeParked || d.paced(status) || d.unrepeated(status)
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
		done := slices.ContainsFunc(s.scom.Versions(), func(v scomtest.Version) bool {
			return v.ID == r.alert.id && v.State == scomtest.Closed && v.LastModified.After(r.after)
		})
		if !done && !r.destroyed {
			s.fail(r.alert.name, "the accepted request to close %s was not carried out", r.alert.name)
		}
	}
}

// checkRetryWorked keeps the exception for parked entries from hiding a retry that does not work.
func (s *site) checkRetryWorked() {
	c, _ := s.shown()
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
			selected := func(v scomtest.Alert) bool {
				return !v.LastModified.After(received[first].modified) &&
					slices.ContainsFunc(s.versions, func(c config) bool { return c.destinations[i].selects(v) })
			}
			if !slices.ContainsFunc(a.versions, selected) {
				s.fail(a.name, "%s was opened at %s, whose settings exclude it", a.name, d.host)
			}
		}
	}
}

// checkOtherKeys looks at events that belong to no alert: only the connector's own alarms may be there.
func (s *site) checkOtherKeys() {
	for _, d := range s.versions[0].destinations {
		for _, key := range d.otherKeys() {
			switch open, _ := d.state(key); {
			case !strings.Contains(key, "scomconnector"):
				s.fail(key, "%s got an event with the key %q, which no alert has", d.host, key)
			case open && s.mustBeCleared(d, key):
				s.fail(key, "the connector's alarm %s is still open at %s", key, d.host)
			case strings.HasSuffix(key, "::test") && !d.moogsoft:
				s.fail(key, "%s has its own Mapping and got a test event", d.host)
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

// checkStatusRecovers keeps look from passing only because the status is never OK.
func (s *site) checkStatusRecovers() {
	for waited := time.Duration(0); ; waited += lookEvery {
		leader, status := s.leader()
		switch {
		case status.Verdict.Level == v1.OK:
			return
		case leader != nil && leader != s.nodes[0], len(status.Maintenance) > 0, status.Refused.Count > 0, status.Outbox.Pending > 0:
			return // amber for another reason than delivery
		case waited >= 2*time.Minute:
			s.fail("", "everything agrees, but the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
		}
		for _, e := range status.Parked.Newest {
			leader.api.RemoveParked(s.t.Context(), e.Pipeline, e.Key)
		}
		s.raise(selectedByAll)
		s.pass(lookEvery)
	}
}
