package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// Nothing shows whether the change was only the assignment, or also a rise.
func TestAnOlderAlertThatChangedBeforeItsFirstReadIsSentEvenIfItHasAnOwner(t *testing.T) {
	firstStart := alert.MillisOf(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	restart := firstStart.Add(time.Minute)
	p := Policy{LifeCycle: LifeCycle{Audience: Pager}, Filter: FilterFunc(func(*alert.Alert) bool { return true })}
	a := &alert.Alert{TimeAdded: firstStart.Add(-time.Hour).Time(), LastModified: firstStart.Add(time.Second).Time(), Owner: "operator"}
	if got, _ := p.Decide(a, Known{}, &Times{Floor: firstStart, PipelineStart: restart, QueryStart: restart}); got.Action != Send {
		t.Errorf("got action %d, want Send", got.Action)
	}
}
