package scom

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestManagementGroup(t *testing.T) {
	for version, want := range map[string]string{"1801": "", "2019UR1": "", "2022": "CONTOSO-MG"} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{Version: version}, single, nil)
			if got, err := w.client.ManagementGroup(t.Context()); err != nil || got != want {
				t.Errorf("%s: got %q, %v, want %q", version, got, err, want)
			}
		})
	}
}

// The name becomes part of every signature: a passing fault must not make it "".
func TestManagementGroupIsNotDecidedByAFault(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Status: 503, Path: "managementgroup"})
		if got, err := w.client.ManagementGroup(t.Context()); err == nil {
			t.Errorf("got %q without an error", got)
		}
		w.mustPoll() // alerts are read all the same
		w.consoles[0].Heal()
		if got, err := w.client.ManagementGroup(t.Context()); err != nil || got != "CONTOSO-MG" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

// Nor may one refusal, which an application that starts may give as well.
func TestOneRefusalIsNotAManagementGroupWithoutAName(t *testing.T) {
	for _, f := range []scomtest.Faults{{Status: 400, Path: "managementgroup"}, {Status: 403, Path: "managementgroup"}, {Status: 403}, {Status: 400}} {
		withOneConsole(t, func(t *testing.T, w *world) {
			w.mustPoll()
			w.client.consoles[0].group = "" // as if it had not been told at log-on
			w.consoles[0].SetFaults(f)
			for range 5 {
				if got, err := w.client.ManagementGroup(t.Context()); err == nil {
					t.Errorf("%+v: got %q without an error", f, got)
				}
				synctest.Sleep(5 * time.Second)
			}
			w.consoles[0].Heal()
			synctest.Sleep(time.Hour) // an account may have been left alone
			if got, err := w.client.ManagementGroup(t.Context()); err != nil || got != "CONTOSO-MG" {
				t.Errorf("%+v: got %q, %v", f, got, err)
			}
		})
	}
}

// Refused on and on, by sessions that read alerts, on two log-ons: that account may not see it.
func TestManagementGroupThatIsNeverShown(t *testing.T) {
	for _, status := range []int{400, 403} {
		withOneConsole(t, func(t *testing.T, w *world) {
			w.consoles[0].SetFaults(scomtest.Faults{Status: status, Path: "managementgroup"})
			start := time.Now()
			got, err := w.client.ManagementGroup(t.Context())
			for err != nil && time.Since(start) < time.Hour {
				if !strings.Contains(err.Error(), "has not returned its management group's name") {
					t.Errorf("got %v", err)
				}
				synctest.Sleep(5 * time.Second)
				got, err = w.client.ManagementGroup(t.Context())
			}
			if took := time.Since(start); got != "" || err != nil || took < 30*time.Second || took > time.Minute {
				t.Errorf("%d: got %q, %v after %v", status, got, err, took)
			}
			if n := w.consoles[0].Counters().Logons; n != 2 {
				t.Errorf("%d: %d log-ons, want 2", status, n)
			}
		})
	}
}

func TestConsoleOfAnotherManagementGroupIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, func(c *Config) {
			other := c.Consoles[0]
			other.Name, other.URL, other.Priority = "c2", "http://c2:80/OperationsManager", 2
			c.Consoles = append(c.Consoles, other)
		})
		w.serve("c2", scomtest.New(scomtest.Options{Name: "FABRIKAM-MG"}).Console(scomtest.ConsoleOptions{}))
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.mustFail(alert.FaultTimeout)
		f := w.mustFail(alert.FaultTransport)
		if !strings.Contains(f.Error(), "belongs to the management group FABRIKAM-MG, and the other consoles to CONTOSO-MG") {
			t.Errorf("got %v", f)
		}
		if got := w.consoles[1].Counters().Requests["data/alert"]; got != 0 {
			t.Errorf("it was asked %d times", got)
		}
	})
}
