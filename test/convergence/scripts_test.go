package convergence

import (
	"slices"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// Scripts and management packs change the states of alerts, although nobody has seen the fault. This
// file adds them to a history, and follows the rules that fail again while their alerts are Resolved.

const (
	script           = `CONTOSO\svc-orchestrator`
	awaitingEvidence = 247
	scriptedAlerts   = 8 // in a history
)

// planScripts raises alerts whose state a script changes within seconds. Their rules fail again later.
func (s *site) planScripts() {
	for range scriptedAlerts {
		state := pick(s, acknowledged, resolved, resolved, awaitingEvidence)
		delay, pause := pick(s, 0, s.between(0, 2*moment)), s.between(0, 2*time.Minute)
		s.after(s.between(0, historyTime-3*time.Minute), func() {
			a := s.raise(selectedByAll)
			s.after(delay, func() { s.setByScript(a, state) })
			s.after(delay+pause, func() { s.repeat(a) })
		})
	}
}

func (s *site) setByScript(a *alert, state int) {
	s.scom.SetState(a.id, state, script)
	s.observe(a)
}

// failsAfter reports whether this row of a rule's alert is Resolved, and has repeated in that state.
func failsAfter(before version, row scomtest.Alert) bool {
	staysResolved := before.ResolutionState == resolved && row.ResolutionState == resolved
	return staysResolved && !row.IsMonitorAlert && (before.failedAgain || row.RepeatCount > before.RepeatCount)
}

// isResolved reports whether the state Resolved still describes the alert's last failure.
func (v version) isResolved() bool { return v.ResolutionState == resolved && !v.failedAgain }

// hasEnded reports whether the version ends the alert at a pager.
func (v version) hasEnded() bool { return v.isResolved() || v.ResolutionState == scomtest.Closed }

// asSeen returns the version as the destination's Filter sees it.
func (d destination) asSeen(v version) scomtest.Alert {
	if v.failedAgain && (d.isForPeople() || d.endsAtResolved || d.remind > 0) {
		v.ResolutionState = 0
	}
	return v.Alert
}

// resolvedUnseen reports whether the connector may not know if the rule's last failure came before
// or after the state Resolved, because it has missed the versions that show their order.
func (d difference) resolvedUnseen() bool {
	all, now := d.alert.versions, d.alert.now()
	if now.ResolutionState != resolved || now.IsMonitorAlert || now.RepeatCount == 0 {
		return false
	}
	began := len(all) - 1 // the version that has set the state
	for began > 0 && all[began-1].ResolutionState == resolved {
		began--
	}
	if now.failedAgain {
		failed := began + slices.IndexFunc(all[began:], func(v version) bool { return v.failedAgain })
		return !d.surelySeen(all[began].at, all[failed].at)
	}
	for i := began - 1; i > 0; i-- {
		if all[i-1].ResolutionState == resolved { // the alert may seem never to have left that state
			return !d.surelySeen(all[i].at, all[began].at)
		}
	}
	return false
}
