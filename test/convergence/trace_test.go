package convergence

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// checkTrace compares what a node says about an alert with what the receivers have accepted. It may always say "unconfirmed".
func (s *site) checkTrace(n *node, a *alert) {
	asked := time.Now()
	trace, err := n.api.Trace(s.t.Context(), v1.TraceQuery{Text: a.id})
	if err != nil {
		return // the node is down or busy
	}
	for _, line := range trace.Alerts {
		d, ok := s.destinationOf(line.Pipeline)
		if !ok || line.Removed {
			continue
		}
		_, received := d.state(d.key(a))
		// A cluster that starts empty is a new installation, and doubts nothing from before its destinations were added. One that was
		// restored from snapshots looks restarted, and trusts its state for an alert that the settings exclude.
		since := s.emptied
		if line.Fate == v1.TracedHeld || line.Word == "Skipped" {
			since = s.dataLost
		}
		before := slices.DeleteFunc(slices.Clone(received), func(e event) bool { return !e.at.Before(asked) || !e.at.After(since) })
		switch {
		case line.Delivery == v1.DeliveryConfirmed && !a.hasVersion(received, line.Delivered),
			line.LatestDelivery == v1.DeliveryConfirmed && !a.hasVersion(received, line.Latest):
			s.fail(a.name, "trace on %s claims a delivery of %s that %s lacks: %+v", n.id, a.name, d.host, line)
		case s.aheadUnseen(a):
		case line.Fate == v1.TracedHeld && s.behindUnseen(a):
		case line.Delivery == v1.DeliveryNone && len(before) > 0,
			line.LatestDelivery == v1.DeliveryNone && !a.groomed && a.hasVersion(before, line.Latest):
			s.fail(a.name, "trace on %s denies a delivery of %s to %s: %+v", n.id, a.name, d.host, line)
		}
	}
}

// aheadUnseen reports whether the alert has a time from a clock that was ahead, and no running node may have seen by how much. Then
// nothing shows that it is older than a gap in the record.
func (s *site) aheadUnseen(a *alert) bool {
	return slices.ContainsFunc(a.versions, func(v version) bool {
		return v.LastModified.After(v.at) && slices.ContainsFunc(s.steps, func(st step) bool {
			return st.behind > 0 && st.at.After(v.at) && s.nodeFaults.overlap(span{st.at, time.Now()})
		})
	})
}

// behindUnseen reports whether the alert's last change has a time from before the first start, because the clock was set back, and a
// crash may have lost the record of its earlier changes. Then it looks like an alert that has not changed since the destination began.
func (s *site) behindUnseen(a *alert) bool {
	last := a.now()
	looksUnchanged := last.at.After(s.began) && last.LastModified.Before(s.began)
	return looksUnchanged && s.nodeFaults.overlap(span{a.versions[0].at, time.Now()})
}

// hasVersion reports whether v is one of the events. The close of a groomed alert has no time of its own.
func (a *alert) hasVersion(events []event, v v1.TracedVersion) bool {
	return slices.ContainsFunc(events, func(e event) bool {
		sameState := (e.closes && !e.resolved) == (v.State == scomtest.Closed) || e.closes && v.State == resolved
		return sameState && (e.modified.Equal(v.LastModified) || e.closes && a.groomed)
	})
}

func (s *site) destinationOf(pipeline string) (destination, bool) {
	for _, c := range s.versions {
		for _, d := range c.destinations {
			if d.pipeline() == pipeline {
				return d, true
			}
		}
	}
	return destination{}, false
}

// checkTrace would be content with a trace that always says "unconfirmed".
func TestTraceIsDefiniteWithoutFaults(t *testing.T) {
	story(t, []*dialect{lam, pager}, func(s *site, to []destination) {
		filtered, sent := s.filteredAlert(), s.delivered()
		for _, a := range []*alert{filtered, sent} {
			want := v1.DeliveryConfirmed
			if a == filtered {
				want = v1.DeliveryNone
			}
			trace, err := s.nodes[0].api.Trace(s.t.Context(), v1.TraceQuery{Text: a.id})
			s.must(err)
			if len(trace.Alerts) != len(to) || slices.ContainsFunc(trace.Alerts, func(l v1.TracedAlert) bool { return l.Delivery != want }) {
				s.t.Errorf("got %+v, want %s for each destination", trace.Alerts, want)
			}
		}
	})
}

func TestTraceDoesNotDenyAChangeThatAlertmanagerGetsWithARepeat(t *testing.T) {
	keyedStory(t, 1, alertmanager, sending{changes: "open-close"}, func(s *site, _ destination) {
		a := s.delivered()
		s.do(setState(acknowledged), a)
		s.pass(2 * overdue)
		s.checkTrace(s.nodes[0], a)
	})
}

// By its time the alert is younger than the restore, and no running pipeline has seen the clock that gave it this time.
func TestTraceRemembersThatSCOMsClockWasAhead(t *testing.T) {
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		s.stepClock(10 * time.Minute)
		s.backUp(nil)
		a := s.delivered()
		s.kill(s.nodes[0])
		s.fade(a)
		s.setConsole(scomtest.Faults{Latency: time.Second}) // so that its first entry is younger than the restore, too
		s.startAfter(0, s.nodes[0], oldData)
		s.pass(moment)
		s.stepClock(-10 * time.Minute)
		apply(func(_ *site, d *destination) { d.shortText = true })(s) // restarts the pipeline
		s.pass(moment)
		s.expect(to[0], a, "open")
		if line := s.traced(a); line.Delivery != v1.DeliveryUnconfirmed {
			s.fail(a.name, "got %+v, want %s", line, v1.DeliveryUnconfirmed)
		}
	})
}

// By its time the alert is older than the destination, and the restored state lacks it.
func TestTraceDoesNotDenyTheForgottenPageOfAnAcknowledgedAlert(t *testing.T) {
	plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
		s.backUp(nil)
		s.stepClock(-10 * time.Minute)
		s.pass(time.Minute)
		a := s.delivered()
		s.do(setState(acknowledged), a)
		s.expectRequests(to, a, "trigger acknowledge")
		s.kill(s.nodes[0])
		s.startAfter(0, s.nodes[0], oldData)
		s.pass(time.Minute)
		s.checkTrace(s.nodes[0], a)
	})
}
