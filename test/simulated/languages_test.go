package simulated

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestACloseIsCarriedOutOrParkedWhateverTheFormOfTheRefusal_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const unknown = "11111111-2222-3333-4444-555555555555"
	for _, language := range []string{"", "de", "ja"} {
		for _, status := range []int{200, 400, 404, 500} {
			console := scomtest.ConsoleOptions{Language: language, NoExceptionTypes: true, RejectedCloseStatus: status}
			if status != 200 {
				console.UnknownAlertStatus = status
			}
			t.Run(fmt.Sprint(language, status), func(t *testing.T) {
				inWorld(t, site{console: console}, func(w *world) {
					sick := w.group.Raise(scomtest.Alert{Name: "monitor", Severity: scomtest.Error, IsMonitorAlert: true, Unhealthy: true})
					good := w.raise(3)
					w.awaitDelivered(time.Minute)
					for _, p := range w.askAll([]string{good[0], unknown, sick, good[1]}, 1, 0) {
						if !p.accepted() {
							t.Fatal(p)
						}
					}
					w.pass(5 * time.Minute)
					w.ask("primary", good[2], "")
					w.pass(15 * time.Minute)
					for _, id := range good {
						if a, _ := w.group.Get(id); a.ResolutionState != scomtest.Closed {
							t.Errorf("an alert that can be closed has the state %d", a.ResolutionState)
						}
					}
					if s := w.status("primary"); s.Outbox.Pending != 0 || s.Refused.Count != 1 {
						t.Errorf("%d requests wait and %d are parked, want none and one", s.Outbox.Pending, s.Refused.Count)
					}
				})
			})
		}
	}
}

func TestOnlyAnErrorThatNamesNoOutageParksTheOnlyClose_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		fault  scomtest.Faults
		parked bool
	}{
		"not understood":      {scomtest.Faults{Status: 500, Message: "Unbekannter Fehler."}, true},
		"the service is down": {scomtest.Faults{ServiceDown: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{console: scomtest.ConsoleOptions{Language: "de"}}, func(w *world) {
				id := w.raise(1)[0]
				w.awaitDelivered(time.Minute)
				c.fault.Path = "alertResolutionStates"
				w.consoles[0].SetFaults(c.fault)
				w.ask("primary", id, "")
				w.pass(50 * time.Minute)
				if s := w.status("primary"); s.Outbox.Pending != 1 {
					t.Errorf("%d requests wait within the first hour, want 1", s.Outbox.Pending)
				}
				w.pass(23 * time.Minute) // after the hour, the last try and its record may each wait for UpperTimeoutBound
				if s := w.status("primary"); (s.Refused.Count == 1) != c.parked || (s.Outbox.Pending == 0) != c.parked {
					t.Errorf("%d requests wait and %d are parked", s.Outbox.Pending, s.Refused.Count)
				}
			})
		})
	}
}

func TestDeliveryResumesSoonAfterAnOutageThatIsReportedInGerman(t *testing.T) {
	inWorld(t, site{console: scomtest.ConsoleOptions{Language: "de"}, settings: quick}, func(w *world) {
		w.stop("primary")
		w.consoles[0].SetFaults(scomtest.Faults{ServiceDown: true})
		w.start("primary")
		w.pass(time.Minute)
		w.consoles[0].Heal()
		w.raise(1)
		w.awaitDelivered(90 * time.Second)
	})
}
