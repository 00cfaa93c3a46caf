package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

var raisedAt = alert.MillisOf(time.Date(2027, 1, 1, 2, 10, 0, 0, time.UTC))

func TestOnlyARepeatIsAFailure(t *testing.T) {
	p := Policy{Filter: filters["none"], Changes: ChangesState, RemindInterval: time.Hour}
	never := alert.Repeat{IsCounted: true}
	lately := alert.Repeat{IsCounted: true, Count: 3, At: raisedAt.Add(58 * time.Minute)}
	afterStaleRow := withRepeatsOf(&alert.Alert{RepeatCount: 2}, lately)
	for name, c := range map[string]struct {
		before  alert.Repeat
		repeats int64
		age     time.Duration
		monitor bool
		want    Reminder
	}{
		"the first repeat":         {before: never, repeats: 1, age: time.Second, want: RemindNow},
		"after five quiet minutes": {before: lately, repeats: 4, age: 63 * time.Minute, want: RemindNow},
		"in the same interval":     {before: lately, repeats: 4, age: 59 * time.Minute, want: NoReminder},
		"in the next interval":     {before: lately, repeats: 4, age: 61 * time.Minute, want: RemindOnQuota},
		"an edit a week later":     {before: lately, repeats: 3, age: 7 * 24 * time.Hour, want: NoReminder},
		"a console that is behind": {before: afterStaleRow, repeats: 3, age: 2 * time.Hour, want: NoReminder},
		"a clock that is set back": {before: lately, repeats: 4, age: 30 * time.Minute, want: RemindNow},
		"a monitor's repeat":       {monitor: true, repeats: 1, age: 2 * time.Hour, want: NoReminder},
	} {
		known := Known{Entry: sentAt(raisedAt), IntervalEnded: c.age >= time.Hour}
		known.Last.Repeat = c.before
		a := &alert.Alert{IsMonitorAlert: c.monitor, RepeatCount: c.repeats, LastModified: raisedAt.Add(c.age).Time()}
		if got, _ := p.Decide(a, known, &Times{}); got.Reminder != c.want {
			t.Errorf("%s: got %d, want %d", name, got.Reminder, c.want)
		}
	}
}

func TestOnlyANewFaultIsAFailureOfAnAcknowledgedAlertOrAtAChat(t *testing.T) {
	pager := Policy{LifeCycle: receivers["pager"], Changes: ChangesState, RemindInterval: time.Hour}
	chat := Policy{LifeCycle: receivers["chat"], Changes: ChangesOpenClose}
	daily := pager
	daily.RemindInterval = 24 * time.Hour
	synced := pager
	synced.SyncsAcknowledged = true
	for name, c := range map[string]struct {
		policy     Policy
		state      uint8
		pause      time.Duration
		unreported bool
		want       ruleFailure
	}{
		"an hourly job that is late": {policy: pager, state: alert.StateAcknowledged, pause: 65 * time.Minute, want: noFailure},
		"after the quiet interval":   {policy: pager, state: alert.StateAcknowledged, pause: 66 * time.Minute, want: failsAgain},
		"with daily reminders":       {policy: daily, state: alert.StateAcknowledged, pause: 66 * time.Minute, want: failsAgain},
		"after a muted new fault":    {policy: pager, state: alert.StateAcknowledged, pause: time.Minute, unreported: true, want: failsAgain},
		"acknowledged by SyncBack":   {policy: synced, state: alert.StateAcknowledged, pause: 10 * time.Minute, want: failsAgain},
		"an hourly job at a chat":    {policy: chat, pause: 65 * time.Minute, want: noFailure},
		"a daily job at a chat":      {policy: chat, pause: 24 * time.Hour, want: failsAgain},
	} {
		before := alert.Repeat{IsCounted: true, Count: 1, At: raisedAt.Add(time.Hour), Unreported: c.unreported}
		now := before.At.Add(c.pause)
		a := &alert.Alert{ResolutionState: c.state, RepeatCount: 2, TimeAdded: raisedAt.Time(), LastModified: now.Time()}
		if got := c.policy.failureOf(a, before, true); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// 0.6.0 stores no repeat count for an Acknowledged alert.
func TestOldRepeatsPageNobodyAtAnUpgrade(t *testing.T) {
	p := Policy{LifeCycle: receivers["pager"], Changes: ChangesState, Filter: filters["none"], RemindInterval: time.Hour}
	a := &alert.Alert{ResolutionState: alert.StateAcknowledged, Severity: alert.Error, RepeatCount: 7, TimeAdded: raisedAt.Time()}
	var k Known
	k.Baseline = ledger.Baseline{Kind: ledger.BaselineAcknowledged, Severity: alert.Error}
	a.LastModified = a.TimeAdded.Add(48 * time.Hour)
	d, next := p.Decide(a, k, &Times{})
	if d.Action != Skipped {
		t.Errorf("the old repeats give %+v", d)
	}

	k.Entry = next
	a.RepeatCount++
	a.LastModified = a.LastModified.Add(24 * time.Hour)
	if d, _ := p.Decide(a, k, &Times{}); d.Action != Send {
		t.Errorf("the next day's failure gives %+v", d)
	}
}

func TestAnOlderRuleThatKeepsFailingPagesNobodyAtAnUpgrade(t *testing.T) {
	const stateOfATeam = 10
	p := Policy{LifeCycle: receivers["pager"], Changes: ChangesState, Filter: filters["none"], RemindInterval: time.Hour}
	times := &Times{Floor: raisedAt.Add(time.Hour), PipelineStart: raisedAt.Add(48 * time.Hour)}
	var k Known
	k.Baseline = ledger.Baseline{Kind: ledger.BaselineOlder, Severity: alert.Error, Repeats: 7}
	for sinceUpgrade, want := range map[time.Duration]Action{time.Minute: Skipped, 24 * time.Hour: Send} {
		a := &alert.Alert{ResolutionState: stateOfATeam, Severity: alert.Error, RepeatCount: 8, TimeAdded: raisedAt.Time()}
		a.LastModified = times.PipelineStart.Add(sinceUpgrade).Time()
		if d, _ := p.Decide(a, k, times); d.Action != want {
			t.Errorf("a repeat %v after the upgrade gives %+v, want %d", sinceUpgrade, d, want)
		}
	}
}

func TestARestartDoesNotHideThePauseOfAnOlderRule(t *testing.T) {
	const stateOfATeam = 10
	p := Policy{LifeCycle: receivers["pager"], Changes: ChangesState, Filter: filters["none"], RemindInterval: time.Hour}
	times := &Times{Floor: raisedAt.Add(time.Hour)}
	a := &alert.Alert{Severity: alert.Error, RepeatCount: 7, TimeAdded: raisedAt.Time(), LastModified: raisedAt.Time()}
	var k Known
	_, k.Entry = p.Decide(a, k, times)

	times.PipelineStart = raisedAt.Add(48 * time.Hour)
	a.ResolutionState = stateOfATeam
	a.RepeatCount++
	a.LastModified = times.PipelineStart.Add(time.Minute).Time()
	if d, _ := p.Decide(a, k, times); d.Action != Send {
		t.Errorf("a failure after two quiet days gives %+v, want Send", d)
	}
}

func TestIntervalsCountFromWhenTheAlertWasRaised(t *testing.T) {
	p := Policy{RemindInterval: time.Hour}
	for age, want := range map[time.Duration]time.Duration{
		-time.Second:      time.Hour, // SCOM's clock is known only to a second
		59 * time.Minute:  time.Hour,
		time.Hour:         2 * time.Hour,
		150 * time.Minute: 3 * time.Hour,
		-24 * time.Hour:   -23*time.Hour + maxClockLead,
	} {
		now := raisedAt.Add(age)
		end := p.IntervalEnd(raisedAt, now)
		if got := end.Sub(raisedAt); got != want || p.HasIntervalEnded(end, now.Add(-time.Second)) {
			t.Errorf("at the age of %v, it is due after %v or at once, want %v", age, got, want)
		}
		if !p.HasIntervalEnded(end, now.Add(-2*time.Hour)) {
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
	chat := func(r *row) {
		r.LifeCycle = receivers["chat"]
		r.RemindInterval = 0
	}
	ofRule := func(r *row) { r.alert.IsMonitorAlert = false }
	moved := func(r *row) { r.Filter = movedAway{} }
	type edits []func(*row)
	for name, c := range map[string]struct {
		edits edits
		want  bool
	}{
		"New":                          {nil, true},
		"Acknowledged":                 {edits{acknowledged}, false},
		"a rule's, Acknowledged":       {edits{acknowledged, ofRule}, true},
		"at a chat":                    {edits{chat}, false},
		"a rule's, at a chat":          {edits{chat, ofRule}, true},
		"there with all changes":       {edits{chat, ofRule, allChanges}, true},
		"a rule's, Scheduled":          {edits{inState(scheduled), ofRule}, false},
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
		"outside the groups":           {edits{func(r *row) { r.known.MayBeOutsideGroups = true }}, false},
		"moved to another pager":       {edits{moved}, true},
		"moved, and in maintenance":    {edits{moved, func(r *row) { r.alert.InMaintenance = true }}, false},
		"moved, and not at a pager":    {edits{moved, noPager}, false},
		"a rule's, moved":              {edits{moved, ofRule}, false},
		"the same, Acknowledged":       {edits{moved, ofRule, acknowledged}, true},
		"never sent":                   {edits{func(r *row) { r.known = Known{} }}, false},
		"parked":                       {edits{func(r *row) { r.known.Parked = true }}, false},
		"a change that is sent anyway": {edits{allChanges}, false},
		"a rise":                       {edits{func(r *row) { r.alert.Severity = alert.Error }}, false},
		"a fall":                       {edits{func(r *row) { r.known.Last.Severity = alert.Error }}, true},
	} {
		r := row{
			Policy: Policy{
				LifeCycle: LifeCycle{Audience: Pager},
				Filter:    FilterFunc(func(a *alert.Alert) bool { return a.Name != "excluded" }), Changes: ChangesState,
				RemindInterval: time.Hour,
			},
			alert: alert.Alert{IsMonitorAlert: true, Severity: alert.Warning, LastModified: raisedAt.Add(time.Hour).Time()},
			known: Known{Entry: sentAt(raisedAt)},
		}
		for _, edit := range c.edits {
			edit(&r)
		}
		if got := r.MayRemind(&r.alert, r.known, &Times{}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// movedAway is the Filter of a pager whose alerts have all moved to a pager that lacks them.
type movedAway struct{}

func (movedAway) Wants(*alert.Alert) bool          { return false }
func (movedAway) AwaitsHandover(*alert.Alert) bool { return true }
