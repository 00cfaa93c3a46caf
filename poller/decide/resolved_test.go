package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// A restart makes it unsure whether the destination has an alert, but a Resolved alert is read by
// every reconcile.
func TestPeopleReadNoEndOfAnUnknownAlertThatWasResolvedEarlier(t *testing.T) {
	p := Policy{
		LifeCycle: LifeCycle{MinEndState: alert.StateResolved, InterruptsPeople: true, IsPager: true, PeopleReadEnds: true},
		Filter:    filters["none"],
		Changes:   ChangesOpenClose,
	}
	resolvedAt := raised.Add(time.Minute)
	a := &alert.Alert{ResolutionState: alert.StateResolved, TimeAdded: raised.Time(), LastModified: resolvedAt.Time()}
	for evaluatedUpTo, want := range map[alert.Millis]Action{resolvedAt - 1: Send, resolvedAt: Ignore} {
		times := Times{LastDataLoss: resolvedAt.Add(time.Hour), EvaluatedUpTo: evaluatedUpTo}
		if got, _ := p.Decide(a, Known{}, &times); got.Action != want {
			t.Errorf("evaluated up to %v: got action %d, want %d", evaluatedUpTo, got.Action, want)
		}
	}
}
