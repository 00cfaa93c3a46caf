package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestAMappingWaitsForItsCountedTimeWhateverTheAlertsAge(t *testing.T) {
	now := alert.MillisOf(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	times := Times{QueryStart: now, PipelineStart: now.Add(-24 * time.Hour)}
	p := Policy{Filter: FilterFunc(func(*alert.Alert) bool { return true })}
	for _, c := range []struct {
		age, waited, uncounted time.Duration
		want                   Action
	}{
		{time.Minute, LookupTimeout - 1, 0, AwaitLookupBriefly},
		{time.Minute, LookupTimeout, 0, Send},
		{time.Hour, LookupTimeout - 1, 0, AwaitLookup},
		{time.Hour, LookupTimeout, 0, Send},
		{time.Hour, time.Hour, time.Hour - time.Second, AwaitLookupBriefly}, // it was new when its wait began
	} {
		a := &alert.Alert{TimeAdded: now.Add(-c.age).Time(), LastModified: now.Time()}
		if got, _ := p.Decide(a, Known{MappingNeedsLookup: true, LookupElapsed: c.waited, LookupUncounted: c.uncounted}, &times); got.Action != c.want {
			t.Errorf("%+v: got action %d", c, got.Action)
		}
	}
}

func TestWhatAnUndecidedFilterDoesOnceTheWaitIsOver(t *testing.T) {
	now := alert.MillisOf(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	restarted := Times{QueryStart: now, PipelineStart: now.Add(-LookupTimeout), EvaluatedUpTo: now.Add(-time.Hour), LastDataLoss: now, ResumedAtCursor: true}
	first, rewound := restarted, restarted
	first.ResumedAtCursor, rewound.IsReplay = false, true
	for name, c := range map[string]struct {
		life  LifeCycle
		times Times
		age   time.Duration
		state uint8
		want  Action
	}{
		"raised during a failover":        {LifeCycle{}, restarted, 2 * time.Minute, 0, Send},
		"raised early in a long outage":   {LifeCycle{}, restarted, 30 * time.Minute, 0, AwaitLookup},
		"found by a first read":           {LifeCycle{}, first, 2 * time.Minute, 0, AwaitLookup},
		"found by a rewind":               {LifeCycle{}, rewound, 2 * time.Minute, 0, AwaitLookup},
		"a precaution for a pager":        {LifeCycle{Audience: Pager}, restarted, time.Hour, alert.StateClosed, Send},
		"a precaution for tickets":        {LifeCycle{Audience: Tickets}, restarted, time.Hour, alert.StateClosed, Send},
		"one for a chat with all changes": {LifeCycle{Audience: Chat, Ends: EndsExplained}, restarted, time.Hour, alert.StateClosed, AwaitLookup},
	} {
		p := Policy{
			LifeCycle:    c.life,
			Filter:       FilterFunc(func(*alert.Alert) bool { return true }),
			StrictFilter: FilterFunc(func(*alert.Alert) bool { return false }),
		}
		a := &alert.Alert{TimeAdded: now.Add(-c.age).Time(), LastModified: now.Time(), ResolutionState: c.state}
		if got, _ := p.Decide(a, Known{FilterNeedsLookup: true, LookupElapsed: LookupTimeout}, &c.times); got.Action != c.want {
			t.Errorf("%s: got action %d, want %d", name, got.Action, c.want)
		}
	}
}

// Just after a first start, the cursor can still be before it.
func TestAFailoverMakesNoAlertFromBeforeTheFirstStartNew(t *testing.T) {
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	floor := alert.MillisOf(start)
	times := Times{
		Floor:           floor,
		EvaluatedUpTo:   floor.Add(-time.Hour),
		PipelineStart:   floor.Add(time.Minute),
		QueryStart:      floor.Add(time.Minute),
		ResumedAtCursor: true,
	}
	for raised, want := range map[time.Duration]bool{-time.Minute: false, time.Second: true} {
		if got := new(Policy).wasNewAtLookup(&alert.Alert{TimeAdded: start.Add(raised)}, Known{}, &times); got != want {
			t.Errorf("raised %v after the first start: got new %t, want %t", raised, got, want)
		}
	}
}

func TestOnlyABriefWaitIsSkippedIfNoRowCanWait(t *testing.T) {
	now := raised.Add(time.Hour)
	times := Times{QueryStart: now, PipelineStart: raised}
	p := Policy{Filter: filters["none"], StrictFilter: FilterFunc(func(*alert.Alert) bool { return false })}
	for name, c := range map[string]struct {
		age   time.Duration
		known Known
		want  Action
	}{
		"a new alert":                 {age: time.Minute, known: Known{MappingNeedsLookup: true}, want: Send},
		"an old alert":                {age: time.Hour, known: Known{MappingNeedsLookup: true}, want: AwaitLookup},
		"an old alert after its wait": {age: time.Hour, known: Known{MappingNeedsLookup: true, LookupElapsed: LookupTimeout}, want: Send},
		"a muted alert":               {age: time.Minute, known: Known{FilterNeedsLookup: true, Muted: true}, want: Ignore},
	} {
		c.known.CannotWait = true
		a := &alert.Alert{TimeAdded: now.Add(-c.age).Time(), LastModified: now.Time()}
		if got, _ := p.Decide(a, c.known, &times); got.Action != c.want {
			t.Errorf("%s: got action %d, want %d", name, got.Action, c.want)
		}
	}
}
