package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

var raisedAt = alert.MillisOf(time.Date(2027, 1, 1, 2, 10, 0, 0, time.UTC))

func TestOnlyARepeatIsAFailure(t *testing.T) {
	p := Policy{Remind: time.Hour}
	never := Sighting{Raised: raisedAt, Due: raisedAt.Add(time.Hour)}
	lately := Sighting{Raised: raisedAt, Due: never.Due, Repeats: 3, Repeated: raisedAt.Add(58 * time.Minute)}
	for name, c := range map[string]struct {
		before  Sighting
		repeats int64
		age     time.Duration
		want    Failure
	}{
		"the first repeat":         {never, 1, time.Second, FailsAgain},
		"after five quiet minutes": {lately, 4, 63 * time.Minute, FailsAgain},
		"in the same interval":     {lately, 4, 59 * time.Minute, NoFailure},
		"in the next interval":     {lately, 4, 61 * time.Minute, KeepsFailing},
		"an edit a week later":     {lately, 3, 7 * 24 * time.Hour, NoFailure},
		"a console that is behind": {lately.After(&alert.Alert{RepeatCount: 2}), 3, 2 * time.Hour, NoFailure},
		"a clock that is set back": {lately, 4, 30 * time.Minute, FailsAgain},
		"a monitor's repeat":       {Sighting{Monitor: true}, 1, 2 * time.Hour, NoFailure},
	} {
		now := raisedAt.Add(c.age)
		if got := p.FailureOf(&alert.Alert{RepeatCount: c.repeats, LastModified: now.Time()}, c.before, now); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestIntervalsCountFromWhenTheAlertWasRaised(t *testing.T) {
	p := Policy{Remind: time.Hour}
	for age, want := range map[time.Duration]time.Duration{
		-time.Second:      time.Hour, // SCOM's clock is known only to a second
		59 * time.Minute:  time.Hour,
		time.Hour:         2 * time.Hour,
		150 * time.Minute: 3 * time.Hour,
		-24 * time.Hour:   -23*time.Hour + clockSlack,
	} {
		now := raisedAt.Add(age)
		s := p.FirstSighting(&alert.Alert{TimeAdded: raisedAt.Time()}, Known{}, now)
		if got := s.Due.Sub(raisedAt); got != want || p.IntervalEnded(s, now.Add(-time.Second)) {
			t.Errorf("at the age of %v, it is due after %v or at once, want %v", age, got, want)
		}
		if !p.IntervalEnded(s, now.Add(-2*time.Hour)) {
			t.Errorf("at the age of %v, a clock that is set back postpones the reminder", age)
		}
	}
}

func TestWhichRowsMayBeReminders(t *testing.T) {
	type row struct {
		Policy
		alert alert.Alert
		known Known
	}
	const scheduled = 250
	inState := func(state uint8) func(*row) {
		return func(r *row) {
			r.alert.ResolutionState = state
			r.known.Last.State = state
		}
	}
	acknowledged := inState(alert.StateAcknowledged)
	syncBack := func(r *row) { r.SyncsAcknowledged = true }
	allChanges := func(r *row) { r.Changes = ChangesAll }
	noPager := func(r *row) { r.LifeCycle = LifeCycle{} }
	type edits []func(*row)
	for name, c := range map[string]struct {
		edits edits
		want  bool
	}{
		"New":                          {nil, true},
		"Acknowledged":                 {edits{acknowledged}, false},
		"Acknowledged with SyncBack":   {edits{acknowledged, syncBack}, true},
		"the same with all changes":    {edits{acknowledged, syncBack, allChanges}, true},
		"Acknowledged with open-close": {edits{acknowledged, func(r *row) { r.Changes = ChangesOpenClose }}, true},
		"Acknowledged elsewhere":       {edits{acknowledged, noPager}, true},
		"just Acknowledged":            {edits{syncBack, func(r *row) { r.alert.ResolutionState = alert.StateAcknowledged }}, false},
		"a state that names a team":    {edits{inState(10)}, true},
		"Scheduled":                    {edits{inState(scheduled)}, false},
		"Resolved, and still open":     {edits{inState(alert.StateResolved), noPager}, false},
		"in maintenance":               {edits{func(r *row) { r.alert.InMaintenance = true }}, false},
		"filtered out":                 {edits{func(r *row) { r.alert.Name = "excluded" }}, false},
		"outside the groups":           {edits{func(r *row) { r.known.OutsideGroups = true }}, false},
		"never sent":                   {edits{func(r *row) { r.known = Known{} }}, false},
		"parked":                       {edits{func(r *row) { r.known.Parked = true }}, false},
		"a change that is sent anyway": {edits{allChanges}, false},
		"a rise":                       {edits{func(r *row) { r.alert.Severity = alert.Error }}, false},
		"a fall":                       {edits{func(r *row) { r.known.Severity = alert.Error }}, true},
	} {
		r := row{
			Policy: Policy{
				LifeCycle: LifeCycle{EndsAt: alert.StateResolved, OnlyNews: true, SilentEnds: true, Escalates: true},
				Filter:    FilterFunc(func(a *alert.Alert) bool { return a.Name != "excluded" }), Changes: ChangesState,
			},
			alert: alert.Alert{Severity: alert.Warning, LastModified: raisedAt.Add(time.Hour).Time()},
			known: Known{Found: true, Last: alert.Version{LastModified: raisedAt}, Severity: alert.Warning},
		}
		for _, edit := range c.edits {
			edit(&r)
		}
		if got := r.MayRemind(&r.alert, r.known, &Times{}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
