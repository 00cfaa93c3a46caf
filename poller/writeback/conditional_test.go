package writeback

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// fakeOrigins confirms every request, until withdrawn is set.
type fakeOrigins struct {
	withdrawn    atomic.Bool
	acknowledged time.Time
}

func (o *fakeOrigins) CheckConfirmed(Request) (bool, string) {
	if o.withdrawn.Load() {
		return false, "withdrawn"
	}
	return true, ""
}

func (o *fakeOrigins) AcknowledgedAt(Request) time.Time { return o.acknowledged }

func (r *rig) raise(n int) {
	now := r.scom.now()
	r.scom.put(alert.Alert{ID: id(n), TimeAdded: now, LastModified: now, LastModifiedBy: "System"})
}

func (r *rig) edit(n int, by string, change func(*alert.Alert)) {
	a, _ := r.scom.newest(id(n))
	change(&a)
	a.LastModified, a.LastModifiedBy = r.scom.now(), by
	r.scom.put(a)
}

func resolved(n int) Request {
	return Request{Alert: id(n), State: alert.StateClosed, Conditional: true, At: time.Now()}
}

func ticket(n int) Request {
	return Request{Alert: id(n), KeepState: true, Conditional: true, Fields: []alert.Field{{Name: "TicketId", Value: "17"}}}
}

// tell has a story happen to alert 1, and returns the close that follows its resolve. Its words are events, pauses such as 5s,
// and steps of SCOM's clock such as +5m or -5m.
func (r *rig) tell(story string) (q Request) {
	set := func(state uint8, by string) { r.edit(1, by, func(a *alert.Alert) { a.ResolutionState = state }) }
	events := map[string]func(){
		"raise":       func() { r.raise(1) },
		"resolve":     func() { q = resolved(1) },
		"reopen":      func() { set(alert.StateClosed, "operator"); set(alert.StateNew, "operator") },
		"repeat":      func() { r.edit(1, "System", func(a *alert.Alert) { a.RepeatCount++ }) },
		"monitor":     func() { r.edit(1, "System", func(a *alert.Alert) { a.IsMonitorAlert = true }) },
		"worsen":      func() { r.edit(1, "System", func(a *alert.Alert) { a.Severity++ }) },
		"assign":      func() { r.edit(1, "operator", func(a *alert.Alert) { a.Owner = "dana" }) },
		"annotate":    func() { r.edit(1, "operator", func(a *alert.Alert) { a.CustomFields[3] = "wait" }) },
		"ticket":      func() { r.edit(1, strings.ToLower(ourAccount), func(a *alert.Alert) { a.TicketID = "17" }) },
		"acknowledge": func() { set(alert.StateAcknowledged, ourAccount); r.origin.acknowledged = time.Now() },
		"request":     func() { set(254, ourAccount) },
	}
	for word := range strings.FieldsSeq(story) {
		switch d, err := time.ParseDuration(word); {
		case err != nil:
			events[word]()
		case word[0] == '+' || word[0] == '-':
			r.scom.stepped.Add(int64(d))
		default:
			r.pass(d)
		}
	}
	return q
}

// wantAfter checks that the story's close is Done, or else skipped for exactly this reason.
func (r *rig) wantAfter(story, reason string) {
	r.t.Helper()
	r.begin()
	request := r.out.ask(r.tell(story))
	r.pass(2 * time.Minute)
	r.end()
	want := RequestResult{Outcome: RequestSkipped, Reason: reason}
	if reason == "" {
		want.Outcome = RequestDone
	} else {
		r.wantStates(1)
	}
	if got := r.out.outcome(request); got.Outcome != want.Outcome || got.Reason != want.Reason {
		r.t.Errorf("got %s %q, want %s %q", name(got.Outcome), got.Reason, name(want.Outcome), want.Reason)
	}
}

func checkStories(t *testing.T, reasons map[string]string) {
	for story, reason := range reasons {
		t.Run(story, func(t *testing.T) { bubble(t, func(t *testing.T) { newRig(t).wantAfter(story, reason) }) })
	}
}

func TestAnOldResolveClosesOnlyAnUnchangedAlert(t *testing.T) {
	checkStories(t, map[string]string{
		"raise 1m resolve 25h":                       "",
		"raise 1s resolve 25h":                       "",
		"raise repeat assign 1m resolve 25h":         "",
		"raise 1m resolve 1h ticket 25h":             "",
		"raise 1m resolve 1h acknowledge 25h":        "",
		"raise 1m resolve 1h worsen 22h":             "",
		"raise 1m resolve 1h repeat 25h":             alert.SkippedOld,
		"raise 1m resolve 1h worsen 25h":             alert.SkippedOld,
		"raise 1m resolve 1h request 25h":            alert.SkippedOld,
		"raise 1m resolve 1h repeat 1h ticket 25h":   alert.SkippedOld,
		"raise 1m resolve 1h assign 1h ticket 25h":   alert.SkippedOld,
		"raise 1m resolve 1h annotate 1h ticket 25h": alert.SkippedOld,
		"raise 1m resolve 1h reopen 1h ticket 25h":   alert.SkippedOld,
	})
}

func TestStepsOfSCOMsClockHideNoReopening(t *testing.T) {
	checkStories(t, map[string]string{
		"raise 1s resolve 5s ticket":      "",
		"raise 1m -10m 5s resolve 5s":     "",
		"raise 1h -10m repeat 1m resolve": "",
		"raise 1m +10m repeat 1m resolve": "",
		"raise 1m resolve 5s +10m repeat": "",
		"raise 1h resolve 5s repeat -10m": "",
		"raise 1h -10m resolve 5s reopen": reasonStateChanged,
		"raise 1h resolve -10m 5s reopen": reasonStateChanged,
		"raise 1h resolve 5s reopen -10m": reasonStateChanged,
		"raise 1h +10m resolve 5s reopen": reasonStateChanged,
		"raise 1h resolve +10m 5s reopen": reasonStateChanged,
		hiddenByARepeat:                   reasonStateChanged,
		// The reopening has the date at which the alert was added.
		"raise 20s -50s 20s resolve 10.5s reopen":        reasonStateChanged,
		"raise 20s -50s 20s resolve 9s reopen 5s ticket": reasonStateChanged,
		"raise 20s resolve -50s 30s reopen 2s repeat":    reasonStateChanged,
		"raise 500ms resolve 1s reopen":                  reasonStateChanged,
	})
}

// hiddenByARepeat leaves a reopened alert with a LastModified from before the resolve.
const hiddenByARepeat = "raise 1h resolve 5s reopen -10m repeat +10m"

func TestAConsoleWhoseClockIsBehindHidesNoReopening(t *testing.T) {
	for story, reason := range map[string]string{
		"raise 10s resolve":           "",
		"raise 5m repeat resolve":     "",
		"raise 10s resolve 1s reopen": reasonStateChanged,
	} {
		bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.scom.ahead = -time.Minute
			r.wantAfter(story, reason)
		})
	}
}

func TestOnlyAConsoleThatCannotTellTheTimeOfAStateIsNotWaitedFor(t *testing.T) {
	const always = 1000
	for what, c := range map[string]struct {
		fault         alert.Fault
		times         int
		story, reason string
	}{
		"a time-out":               {alert.Fault{Class: alert.FaultTimeout}, 1, hiddenByARepeat, reasonStateChanged},
		"an outage":                {alert.Fault{Class: alert.FaultTransport}, 3, hiddenByARepeat, reasonStateChanged},
		"a passing error":          {alert.Fault{Rejected: true}, 2, hiddenByARepeat, reasonStateChanged},
		"a refusal":                {alert.Fault{Class: alert.FaultCriteria, Rejected: true}, always, "raise 1m resolve", ""},
		"a refusal in other words": {alert.Fault{Rejected: true}, always, "raise 1m resolve", ""},
	} {
		runInBubble(t, what, func(t *testing.T) {
			r := newRig(t)
			c.fault.Err = errors.New(what)
			r.scom.stateFate = func() error {
				if c.times--; c.times < 0 {
					return nil
				}
				return &c.fault
			}
			r.wantAfter(c.story, c.reason)
		})
	}
}

var inGerman = []alert.WriteRejection{{Kind: alert.RejectionUnhealthy, Text: "Der Monitor ist noch fehlerhaft."}}

func TestTheReasonNamesAnUnhealthyMonitorInAnyLanguage(t *testing.T) {
	for what, c := range map[string]struct {
		reset  bool
		story  string
		resets int
	}{
		"no reset":       {false, "raise 1m resolve", 0},
		"a failed reset": {true, "raise 1m resolve", 1},
		"an old resolve": {true, "raise 1m resolve 25h", 0},
	} {
		bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.cfg.ResetMonitors, r.scom.object[id(1)] = c.reset, inGerman
			r.begin()
			request := r.out.ask(r.tell(c.story))
			r.pass(time.Minute)
			r.end()
			r.want(request, RequestSkipped, alert.SkippedUnhealthy, inGerman[0].Text)
			if got := r.scom.resets[id(1)]; got != c.resets {
				t.Errorf("%s: got %d resets, want %d", what, got, c.resets)
			}
		})
	}
}

func TestWroteLastKnowsTheConnectorsAccount(t *testing.T) {
	w, other := New(Config{}, Deps{Target: newTarget()}), &alert.Alert{LastModifiedBy: "System"}
	got := []bool{w.WroteLast(&alert.Alert{LastModifiedBy: strings.ToUpper(ourAccount)}), w.WroteLast(other), (*Writer)(nil).WroteLast(other)}
	if want := []bool{true, false, true}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// failsOnce is the fate of writes of which only the first is lost.
func failsOnce() func() fate {
	var failed atomic.Bool
	return func() fate {
		if failed.Swap(true) {
			return goesWell
		}
		return requestLost
	}
}

func TestAConditionalCloseThatFailsOnceIsRepeatedWithinSeconds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, next := newRig(t), failsOnce()
		r.scom.fate = func([]alert.ID, uint8) fate { return next() }
		r.begin()
		request := r.out.ask(r.tell("raise 1m resolve"))
		r.pass(r.cfg.LowerBackoff + writeVisibleDelay)
		r.want(request, RequestDone)
		r.end()
	})
}

func TestATicketThatFailsOnceLosesNoLaterClose(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, next := newRig(t), failsOnce()
		r.scom.fieldFate = func(alert.ID) fate { return next() }
		r.begin()
		q := r.tell("raise 1m resolve")
		first, second := r.out.ask(ticket(1)), r.out.ask(q)
		r.pass(r.cfg.LowerBackoff + writeVisibleDelay)
		r.want(first, RequestDone)
		r.want(second, RequestDone)
		r.end()
	})
}

func TestALostTicketIsWrittenAgainOnlyToAnEmptyField(t *testing.T) {
	for meanwhile, want := range map[string]string{"": "17", "INC2": "INC2"} {
		bubble(t, func(t *testing.T) {
			r, next := newRig(t), failsOnce()
			r.scom.fieldFate = func(alert.ID) fate { return next() }
			r.begin()
			r.tell("raise 1m")
			r.out.ask(ticket(1))
			r.pass(time.Second)
			r.edit(1, "operator", func(a *alert.Alert) { a.Owner, a.TicketID = "dana", meanwhile })
			r.pass(time.Minute)
			if a, _ := r.scom.newest(id(1)); a.TicketID != want {
				t.Errorf("the ticket is %q, want %q", a.TicketID, want)
			}
			r.end()
		})
	}
}

func TestAnAcknowledgementReopensNoAlertThatIsClosedDuringItsChecks(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.raise(2)
		r.tell("raise 5m")
		r.scom.stateFate = sync.OnceValue(func() error {
			r.edit(1, "System", func(a *alert.Alert) { a.ResolutionState = alert.StateClosed })
			return nil
		})
		acknowledge := func(n int) string {
			return r.out.ask(Request{Alert: id(n), State: alert.StateAcknowledged, Conditional: true, At: time.Now()})
		}
		closed, open := acknowledge(1), acknowledge(2)
		r.begin()
		r.pass(time.Minute)
		r.end()
		r.want(closed, RequestAlreadyDone)
		r.wantStates(1)
		r.want(open, RequestDone)
	})
}
