package convergence

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	cause "scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// A close that has waited must be skipped if the alert's rule has failed since, and may be skipped
// only then.

const (
	promptClose    = 10 * time.Second // for how long a posted close is carried out in any case
	promptSyncBack = time.Minute      // the same for a person's resolve at a destination
	slowestRead    = time.Minute      // how long a slow console can take between a check and its write
)

// isFailure reports whether the version with this index is a failure of the alert's rule.
func (a *alert) isFailure(i int) bool {
	return i > 0 && !a.versions[i].IsMonitorAlert && a.versions[i].RepeatCount > a.versions[i-1].RepeatCount
}

// mayHaveFailedSince reports whether the connector may date a failure of the alert's rule after t.
func (s *site) mayHaveFailedSince(a *alert, t time.Time) bool {
	if s.slowSCOM.overlap(span{t, time.Now()}) {
		t = t.Add(-slowestRead)
	}
	if s.steppedIn(span{a.raised(), time.Now()}) {
		t = time.Time{}
	}
	// A row that is raised with repeats looks like one that has just repeated.
	return slices.ContainsFunc(a.versions, func(v version) bool {
		return canFailAgain(v.Alert) && v.LastModifiedBy == "System" && !v.silent && v.at.After(t)
	})
}

// checkSkippedCloses looks for closes that were skipped without a reason, and notes that their
// alerts are sent again.
func (s *site) checkSkippedCloses(leader *node) {
	outbox, _ := leader.api.Outbox(s.t.Context())
	for _, e := range outbox.Settled {
		if e.Reason != cause.SkippedFailedAgain {
			continue
		}
		a := s.alertWith(e.Alert)
		if s.observe(a); e.Status != "skipped" || e.At.Sub(e.Asked) < promptClose || !s.mayHaveFailedSince(a, e.Asked) {
			s.fail(a.name, "the request to close %s has wrongly ended as %+v", a.name, e)
		}
		for _, d := range s.versions[0].destinations {
			a.ordered[d.receiver] = a.ordered[d.receiver] || !d.isChat()
		}
	}
}

// endsLaterFailure reports whether the connector's close with this index surely ends a failure that
// SCOM showed, and that came after all requests had waited.
func (s *site) endsLaterFailure(a *alert, closed int) bool {
	failure, written := a.versions[closed-1], a.versions[closed]
	if !a.isFailure(closed-1) || s.steppedIn(span{a.raised(), written.at}) || len(a.notedAt) > 0 {
		return false
	}
	checked := written.at.Add(-time.Second)
	if s.slowSCOM.overlap(span{written.at.Add(-slowestRead), written.at}) {
		checked = checked.Add(-slowestRead)
	}
	mayJustify := func(asked time.Time, prompt time.Duration) bool {
		return failure.at.Sub(asked) < justBefore || checked.Sub(asked) < prompt+justBefore
	}
	byPost := func(answered time.Time) bool { return mayJustify(answered, promptClose) }
	byDeed := func(d deed) bool { return d.byJob || mayJustify(d.at, promptSyncBack) }
	return s.shownFrom(failure).Before(checked) && !slices.ContainsFunc(a.closesPosted, byPost) && !slices.ContainsFunc(a.deeds, byDeed)
}

// The repeat alone would reach neither receiver: SendRepeatCounts is off, and it follows no pause.
func TestACloseThatHasWaitedSparesALaterFailure(t *testing.T) {
	for _, kind := range []*dialect{lam, pagerDuty} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			c, inUse := s.settingsAt(s.nodes[0], 0)
			c.repeats = false
			s.putSettings(s.nodes[0], "apply", c, inUse)
			fails, quiet := s.delivered(), s.delivered()

			s.excused.add(2 * time.Minute)
			s.setConsole(scomtest.Faults{Status: 503})
			for _, a := range []*alert{fails, quiet} {
				s.closeAt(to, a)
				s.post(a, "Closed")
			}
			s.after(15*time.Second, func() { s.repeat(fails) })
			s.after(20*time.Second, func() { s.setConsole(scomtest.Faults{}) })
			s.pass(2 * time.Minute)

			s.expectState(quiet, scomtest.Closed)
			s.expectState(fails, 0)
			s.expect(to, fails, "open open")
			s.checkStatusRecovers()

			s.post(fails, "Closed")
			s.pass(moment)
			s.expectState(fails, scomtest.Closed)
		})
	}
}

func TestAResolveThatIsReadLateSparesALaterFailure(t *testing.T) {
	syncBackStory(t, 1, bothVendors, func(s *site, to destination) {
		a := s.delivered()
		s.breakReads(to, publishertest.VendorConditions{ReadStatus: 503}, 90*time.Second)
		s.resolveThere(to, a)
		s.after(15*time.Second, func() { s.repeat(a) })
		s.pass(4 * time.Minute)

		s.expectState(a, 0)
		if _, status := s.leader(); !to.screen(a).open || status.Verdict.Level != v1.OK {
			s.fail(a.name, "the incident is open: %t; the status is %s", to.screen(a).open, status.Verdict.Text)
		}
	})
}
