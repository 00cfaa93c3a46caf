package scom

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// siteStates are the states of a site that has its own, and has renamed some of SCOM's.
func siteStates() map[int]string {
	states := scomtest.DefaultStateNames()
	states[0], states[236], states[255] = "Neu", "Ticket created", "Geschlossen"
	return states
}

// raiseAll raises an alert in each of some states and returns the states by id.
func (w *world) raiseAll(states ...int) map[string]int {
	want := map[string]int{}
	for i, n := range states {
		want[w.group.Raise(scomtest.Alert{Name: fmt.Sprint("alert ", i), ResolutionState: n})] = n
	}
	return want
}

// wantStates polls and compares.
func (w *world) wantStates(want map[string]int) {
	w.t.Helper()
	rows, _ := w.mustPoll()
	got := map[string]int{}
	for id, a := range rows {
		got[id] = int(a.ResolutionState)
	}
	if !maps.Equal(got, want) {
		w.t.Errorf("got states %v, want %v", got, want)
	}
}

// Whatever a row shows in place of the state's number, the alert arrives with the right one.
func TestEveryResolutionStateIsUnderstood(t *testing.T) {
	twice := siteStates()
	twice[100] = "ticket CREATED"
	for name, c := range map[string]struct {
		states map[int]string
		shape  scomtest.Shape
		opt    scomtest.ConsoleOptions
	}{
		"names that the server lists":            {states: siteStates()},
		"names that the server does not list":    {states: siteStates(), opt: scomtest.ConsoleOptions{NoStateList: true}},
		"a state without a name":                 {states: scomtest.DefaultStateNames()},
		"two states of the same name":            {states: twice},
		"rows without the column":                {states: siteStates(), shape: scomtest.Shape{State: scomtest.StateMissing}},
		"numbers in quotes":                      {states: siteStates(), shape: scomtest.Shape{State: scomtest.StateText}},
		"SCOM's own names, which are not listed": {opt: scomtest.ConsoleOptions{NoStateList: true}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{StateNames: c.states, Shape: c.shape}, []scomtest.ConsoleOptions{c.opt}, nil)
			want := w.raiseAll(0, 236, 255, 100, 249, 0, 255, 236, 1, 254)
			w.wantStates(want)
			before := w.consoles[0].Counters().Requests
			w.wantStates(want)
			after := w.consoles[0].Counters().Requests
			if n := after["data/alert"] - before["data/alert"]; n != 1 {
				t.Errorf("the second poll took %d questions", n)
			}
			for id := range want { // as the write-back does
				a, err := alert.ParseID(id)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := w.client.SetState(t.Context(), []alert.ID{a}, 236, ""); err != nil {
					t.Fatal(err)
				}
				rows, _, err := w.poll(alert.Query{IDs: []alert.ID{a}})
				if err != nil || rows[id].ResolutionState != 236 {
					t.Fatalf("set to 236, it is read as %d, %v", rows[id].ResolutionState, err)
				}
			}
		})
	}
}

func TestStatesOfManyAlertsAreFoundTogether(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		states := make([]int, 250)
		for i := range states {
			states[i] = 7 // which has no name
		}
		want := w.raiseAll(states...)
		w.wantStates(want)
		if n := w.consoles[0].Counters().Requests["data/alert"]; n > 40 {
			t.Errorf("%d questions for 250 alerts in one state", n)
		}
	})
}

func TestANameThatIsNewIsLookedUp(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		want := w.raiseAll(0)
		w.wantStates(want)
		states := scomtest.DefaultStateNames()
		states[236] = "Ticket created"
		synctest.Sleep(time.Minute)
		w.group.SetStateNames(states)
		maps.Copy(want, w.raiseAll(236))
		w.wantStates(want)
		states[235], states[236] = "Ticket created", "Ticket wanted" // an administrator has changed his mind
		w.group.SetStateNames(states)
		synctest.Sleep(time.Hour)
		maps.Copy(want, w.raiseAll(235))
		w.wantStates(want)
	})
}

func TestAFaultWhileStatesAreLookedUpIsOneOfThePoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{Shape: scomtest.Shape{State: scomtest.StateMissing}}, single, nil)
		want := w.raiseAll(0, 255)
		w.mustPoll()
		maps.Copy(want, w.raiseAll(3))
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Every: 3, Status: 503})
		w.mustFail(alert.FaultTransport)
		w.consoles[0].Heal()
		w.wantStates(want)
	})
}

// Where SCOM compares a state with no number at all, the alert is shown as one that cannot be understood, and holds up no other.
func TestAStateThatNobodyKnowsCostsOneAlert(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.raiseAll(0, 255)
		w.group.Raise(scomtest.Alert{Name: "odd", ResolutionState: 300})
		var good, bad int
		if _, err := w.client.Poll(t.Context(), alert.Query{}, func(r alert.Row) error {
			if r.Err == nil {
				good++
				return nil
			}
			if bad++; r.Alert != nil || r.ID.IsZero() || !strings.Contains(r.Err.Error(), "resolutionstate") {
				t.Errorf("got %+v", r)
			}
			return nil
		}); err != nil || good != 2 || bad != 1 {
			t.Errorf("%d good rows, %d bad ones, %v", good, bad, err)
		}
	})
}
