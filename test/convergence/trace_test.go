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
		// A cluster that starts empty is a new installation, and doubts nothing from before its destinations were added.
		// An alert that waits may be in a post that has no response yet.
		until := asked
		if line.Fate == v1.TracedWaiting {
			until = asked.Add(-time.Minute)
		}
		before := slices.DeleteFunc(slices.Clone(received), func(e event) bool { return !e.at.Before(until) || !e.at.After(s.emptied) })
		switch {
		case line.Delivery == v1.DeliveryConfirmed && !a.hasVersion(received, line.Delivered),
			line.LatestDelivery == v1.DeliveryConfirmed && !a.hasVersion(received, line.Latest):
			s.fail(a.name, "trace on %s claims a delivery of %s that %s lacks: %+v", n.id, a.name, d.host, line)
		case s.looksYoungerThanAGap(a):
		case line.Delivery == v1.DeliveryNone && len(before) > 0,
			line.LatestDelivery == v1.DeliveryNone && !a.groomed && a.hasVersion(before, line.Latest):
			s.fail(a.name, "trace on %s denies a delivery of %s to %s: %+v", n.id, a.name, d.host, line)
		}
	}
}

// looksYoungerThanAGap reports whether the alert has a time from a clock that was ahead, and a node has failed before that time.
func (s *site) looksYoungerThanAGap(a *alert) bool {
	return slices.ContainsFunc(a.versions, func(v version) bool {
		return v.LastModified.After(v.at) && s.nodeFaults.overlap(span{v.at, v.LastModified})
	})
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
