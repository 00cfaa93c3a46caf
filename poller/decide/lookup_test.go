package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestWhatAnUndecidedFilterDoesOnceTheWaitIsOver(t *testing.T) {
	now := alert.MillisOf(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	restarted := Times{Now: now, Began: now.Add(-LookupWait), Judged: now.Add(-time.Hour), Recovered: now, Resumed: true}
	first, rewound := restarted, restarted
	first.Resumed, rewound.Replay = false, true
	for name, c := range map[string]struct {
		life  LifeCycle
		times Times
		age   time.Duration
		state uint8
		want  Action
	}{
		"raised during a failover":        {LifeCycle{}, restarted, 2 * time.Minute, 0, Send},
		"raised early in a long outage":   {LifeCycle{}, restarted, 30 * time.Minute, 0, LookUpFirst},
		"found by a first read":           {LifeCycle{}, first, 2 * time.Minute, 0, LookUpFirst},
		"found by a rewind":               {LifeCycle{}, rewound, 2 * time.Minute, 0, LookUpFirst},
		"a precaution for a pager":        {LifeCycle{OnlyNews: true, SilentEnds: true}, restarted, time.Hour, alert.StateClosed, Send},
		"a precaution for a webhook":      {LifeCycle{ReadsEnds: true}, restarted, time.Hour, alert.StateClosed, Send},
		"one for a chat with all changes": {LifeCycle{OnlyNews: true}, restarted, time.Hour, alert.StateClosed, LookUpFirst},
	} {
		p := Policy{LifeCycle: c.life, Filter: FilterFunc(func(*alert.Alert) bool { return true }), Surely: FilterFunc(func(*alert.Alert) bool { return false })}
		a := &alert.Alert{TimeAdded: now.Add(-c.age).Time(), LastModified: now.Time(), ResolutionState: c.state}
		if got := p.Row(a, Known{FilterLacks: true, Waited: LookupWait}, &c.times); got.Action != c.want {
			t.Errorf("%s: got action %d, want %d", name, got.Action, c.want)
		}
	}
}
