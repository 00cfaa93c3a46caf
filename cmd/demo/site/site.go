// Package site raises and closes the demo's everyday alerts in a simulated SCOM. Only package demo
// uses it. Read site.go first. faults.go defines the alerts.
//
// Unlike scomtest's SimulateActivity, it has few servers and a slow pace, so that a visitor can
// read every alert, and a pager keeps up.
package site

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/scomtest"
)

const (
	// changeInterval is the time between two changes. An alert then stays open for about four
	// minutes.
	changeInterval = 15 * time.Second
	// maxOpen limits the open alerts, so that they fit on a screen or two.
	maxOpen = 9
	// The storm begins when a visitor has had time to read the first alerts.
	stormDelay  = time.Minute
	stormLength = 5 * time.Minute
	// pingDelay is how long after a dead server's first alert SCOM raises the second.
	pingDelay = 20 * time.Second
)

// Site simulates a few servers that one SCOM management group monitors. It is not safe for
// concurrent use.
type Site struct {
	group *scomtest.Group
	// Each fault is either open or inactive. Both lists begin with their oldest entry.
	open     []openFault
	inactive []Fault
}

// openFault is a fault whose alert is open.
type openFault struct {
	Fault
	alertID string
}

// New adds the site's rules and monitors to the group. It raises nothing yet.
func New(group *scomtest.Group) *Site {
	for _, f := range allFaults {
		group.SetRule(f.rule)
	}
	return &Site{group: group, inactive: slices.Clone(allFaults)}
}

// Raise raises the fault's alert, and returns its ID. The fault must not have an open alert.
func (s *Site) Raise(f Fault) string {
	id := s.group.Raise(f.alert)
	s.inactive = slices.DeleteFunc(s.inactive, f.Equal)
	s.open = append(s.open, openFault{Fault: f, alertID: id})
	return id
}

// Equal reports whether f and other are the same fault.
func (f Fault) Equal(other Fault) bool { return f.alert == other.alert }

// Run raises and closes alerts until ctx is done.
func (s *Site) Run(ctx context.Context) {
	for retry.Sleep(ctx, changeInterval) {
		s.retireClosedFaults()
		if len(s.open) < maxOpen {
			s.Raise(s.inactive[0])
		} else {
			s.closeAlert(s.open[0].alertID)
		}
	}
}

// RunStorm lets a branch office fail once. It may be called while Run is running.
func (s *Site) RunStorm(ctx context.Context) {
	if !retry.Sleep(ctx, stormDelay) {
		return
	}
	raise := func(f Fault) string {
		s.group.SetRule(f.rule)
		return s.group.Raise(f.alert)
	}
	ids := lists.Map(stormFaults(silentAgent), raise)
	if !retry.Sleep(ctx, pingDelay) {
		return
	}
	ids = append(ids, lists.Map(stormFaults(deadServer), raise)...)
	if !retry.Sleep(ctx, stormLength) {
		return
	}
	for _, id := range ids {
		s.closeAlert(id)
	}
}

// retireClosedFaults moves the faults whose alerts are closed to the inactive list. That includes
// alerts that a visitor has closed.
func (s *Site) retireClosedFaults() {
	var open []openFault
	for _, r := range s.open {
		if a, found := s.group.Get(r.alertID); found && a.ResolutionState != scomtest.Closed {
			open = append(open, r)
		} else {
			s.inactive = append(s.inactive, r.Fault)
		}
	}
	s.open = open
}

// closeAlert marks the alert's monitor as healthy, and closes the alert, as SCOM does after a
// recovery.
func (s *Site) closeAlert(id string) {
	s.group.Update(id, "System", func(a *scomtest.Alert) { a.Unhealthy = false })
	s.group.SetState(id, scomtest.Closed, "System")
}
