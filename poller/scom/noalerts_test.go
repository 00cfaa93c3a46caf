package scom

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// An account that may see nothing is told from a SCOM in which nothing happens.
func TestAnAccountThatSeesNothingIsNamed(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "a"})
		poll := func(d time.Duration) ConsoleStatus {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(2 * time.Second) {
				if _, _, err := w.poll(alert.Query{From: alert.MillisOf(time.Now().Add(-time.Minute))}); err != nil {
					t.Fatal(err)
				}
			}
			return w.client.Status()[0]
		}
		if s := poll(time.Hour); !s.NoAlertsSince.IsZero() || s.ObservedWarning != "" {
			t.Errorf("with an alert that is open since long: %+v", s)
		}
		if n := w.consoles[0].Counters().Requests["data/alert"]; n > 1900 {
			t.Errorf("%d questions in an hour of one poll each two seconds", n)
		}
		w.group.SetScope(func(*scomtest.Alert) bool { return false })
		hidden := time.Now()
		s := poll(time.Hour)
		if late := s.NoAlertsSince.Sub(hidden); s.NoAlertsSince.IsZero() || late > 11*time.Minute || !strings.Contains(s.ObservedWarning, "no alert at all since") {
			t.Errorf("since %v, %v after its role was limited: %q", s.NoAlertsSince, late, s.ObservedWarning)
		}
		w.group.SetScope(nil)
		w.group.Repeat(id)
		if s := poll(time.Minute); !s.NoAlertsSince.IsZero() || s.ObservedWarning != "" {
			t.Errorf("after an alert was shown: %+v", s)
		}
	})
	synctest.Test(t, func(t *testing.T) { // from the first poll on, for doctor
		w := newWorld(t, scomtest.Options{}, single, nil)
		w.mustPoll()
		if s := w.client.Status()[0]; !s.NoAlertsSince.Equal(time.Now()) || s.ObservedWarning != "" {
			t.Errorf("%+v", s)
		}
	})
}
