package scom

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func withPrinters() scomtest.Options {
	return scomtest.Options{
		Computers:         []string{"sql07.contoso.com"},
		GroupComputers:    map[string][]string{"Contoso.Print": {"prn2.contoso.com", "prn1.contoso.com"}, "Contoso.Empty": nil},
		GroupDisplayNames: map[string]string{"Contoso.Print": "Print Servers"},
	}
}

var (
	printers      = []string{"prn1.contoso.com", "prn2.contoso.com"}
	everyComputer = []string{"prn1.contoso.com", "prn2.contoso.com", scomtest.ManagementServer, "sql07.contoso.com"}
)

func (w *world) wantComputers(group string, want []string) {
	w.t.Helper()
	if got, err := w.client.Computers(w.t.Context(), group); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("group %q: got %q, %v, want %q", group, got, err, want)
	}
}

func TestComputersAreListedInAllAndByGroup(t *testing.T) {
	for _, form := range []scomtest.ComputersForm{scomtest.ComputersDocumented, scomtest.ComputersOtherForm} {
		for _, silent := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				opt := withPrinters()
				opt.ComputersForm = form
				opt.UnknownGroupIsEmpty = silent
				opt.GroupsByIDOnly = true
				opt.DateForms = "space"
				w := newWorld(t, opt, single, nil)
				w.group.Raise(scomtest.Alert{Name: "any"})
				w.wantComputers("", everyComputer)
				for _, name := range []string{"Contoso.Print", "print servers", scomtest.GroupID("Contoso.Print")} {
					w.wantComputers(name, printers)
				}
				w.wantComputers("Contoso.Empty", nil)
				if _, err := w.client.Computers(t.Context(), "Nobody"); alert.AsFault(err).Cause != alert.CauseUnknownGroup {
					t.Errorf("an unknown group: got %v", err)
				}
				if n := w.consoles[0].Counters().Logons; n != 1 {
					t.Errorf("got %d logons, want 1", n)
				}
			})
		}
	}
}

func TestAGroupIsNamedInTheFieldThatTheConsoleSupports(t *testing.T) {
	for scope, wantRequests := range map[scomtest.ComputersScope]int{
		scomtest.ScopeByBoth:            2, // the list, and the test with an unknown group
		scomtest.ScopeIgnoresGroupID:    2,
		scomtest.ScopeIgnoresObjectIDs:  4,
		scomtest.ScopeRejectsObjectIDs:  3,
		scomtest.ScopeMisreadsObjectIDs: 3,
	} {
		synctest.Test(t, func(t *testing.T) {
			opt := withPrinters()
			opt.ComputersScope = scope
			w := newWorld(t, opt, single, nil)
			for renewals := range 2 {
				w.wantComputers("Print Servers", printers)
				if got := w.consoles[0].Counters().Requests[scomtest.ComputersPath]; got != wantRequests+renewals {
					t.Errorf("scope %d: got %d requests, want %d", scope, got, wantRequests+renewals)
				}
			}
			w.wantComputers("Contoso.Empty", nil)
		})
	}
}

func TestAGroupWithoutAKnownIDIsSelectedByItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const printer = "00000000-0000-4000-a000-000000000001"
		opt := withPrinters()
		opt.NoGroupList = true
		opt.Groups = map[string][]string{"Contoso.Print": {printer}}
		w := newWorld(t, opt, single, nil)
		w.group.Raise(scomtest.Alert{Name: "any", ObjectID: printer})
		w.wantComputers(scomtest.GroupID("Contoso.Print"), printers)
		w.wantComputers("Contoso.Print", printers)
	})
}

func TestAConsoleThatIgnoresTheGroupGivesItNoComputers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := withPrinters()
		opt.ComputersForm = scomtest.ComputersAnyGroup
		w := newWorld(t, opt, single, nil)
		if got, err := w.client.Computers(t.Context(), "Print Servers"); err == nil || !strings.Contains(err.Error(), "computers of all groups") {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestAListOfComputersTakesOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPrinters(), single, nil)
		w.group.Raise(scomtest.Alert{Name: "any"})
		w.wantComputers("Print Servers", printers)
		want := w.consoles[0].Counters().Requests
		want[scomtest.ComputersPath] += 2
		w.wantComputers("", everyComputer)
		w.wantComputers("Print Servers", printers)
		if got := w.consoles[0].Counters().Requests; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestErrorsAboutComputersAreReadableAndHaveNoSecret(t *testing.T) {
	for says, c := range map[string]struct {
		form   scomtest.ComputersForm
		faults scomtest.Faults
	}{
		"lists no computers":           {form: scomtest.ComputersEmpty},
		"/data/state: HTTP 404":        {form: scomtest.ComputersMissing},
		"An error has occurred":        {form: scomtest.ComputersError},
		"refused: it said HTTP 403":    {faults: scomtest.Faults{Status: 403}},
		"the response was cut":         {faults: scomtest.Faults{CutAfterBytes: 500, CutCleanly: true}},
		"SCOM says: wrong password":    {faults: scomtest.Faults{Status: 200, Message: "wrong password simulated"}},
		"Server Error: wrong password": {faults: scomtest.Faults{Status: 500, Message: "wrong password simulated"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, withPrinters(), single, nil)
			w.group.SetComputersForm(c.form)
			c.faults.Path = scomtest.ComputersPath
			w.consoles[0].SetFaults(c.faults)
			names, err := w.client.Computers(t.Context(), "")
			if _, isFault := alert.FaultOf(err); names != nil || !isFault || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "simulated") {
				t.Errorf("got %q, %v, want %q", names, err, says)
			}
		})
	}
}

func TestComputersNoticeThatTheirGroupWasDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPrinters(), single, nil)
		w.wantComputers("Print Servers", printers)
		w.group.DeleteGroup("Contoso.Print")
		if _, err := w.client.Computers(t.Context(), "Print Servers"); alert.AsFault(err).Cause != alert.CauseUnknownGroup {
			t.Errorf("got %v", err)
		}
	})
}

func TestAGroupsComputersComeFromAConsoleThatSupportsGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := withPrinters()
		old.Version = "2019UR1"
		w := newWorld(t, old, single, func(c *Config) {
			second := c.Consoles[0]
			second.Name = "c2"
			second.URL = "http://c2:80/OperationsManager"
			second.Priority = 2
			c.Consoles = append(c.Consoles, second)
		})
		w.group.Raise(scomtest.Alert{Name: "any"})
		if _, err := w.client.Computers(t.Context(), "Print Servers"); alert.AsFault(err).Cause != alert.CauseGroupsUnsupported {
			t.Errorf("without such a console: got %v", err)
		}
		w.serve("c2", scomtest.New(withPrinters()).Console(scomtest.ConsoleOptions{}))
		w.wantComputers("Print Servers", printers)
		if got := w.inUse(); got != "c1" {
			t.Errorf("%s is in use", got)
		}
	})
}

func TestComputersAreReadWhileAPollWaitsForThem(t *testing.T) {
	for _, windows := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			consoles, change := single, func(*Config) {}
			if windows {
				consoles = []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{}}}
				change = windowsAuth
			}
			w := newWorld(t, withPrinters(), consoles, change)
			w.group.Raise(scomtest.Alert{Name: "any"})
			answer, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error {
				var reads sync.WaitGroup
				reads.Go(func() { w.wantComputers("", everyComputer) })
				reads.Go(func() { w.wantComputers("Print Servers", printers) })
				reads.Wait()
				return nil
			})
			if err != nil || answer.Rows != 1 {
				t.Errorf("got %+v, %v", answer, err)
			}
		})
	}
}

func TestAListOfComputersMayTakeFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPrinters(), single, nil)
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.ComputersPath, Latency: 299 * time.Second})
		w.wantComputers("", everyComputer)

		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.ComputersPath, Hang: true})
		began := time.Now()
		if _, err := w.client.Computers(t.Context(), ""); err == nil || time.Since(began) != 5*time.Minute {
			t.Errorf("got %v after %v, want a timeout after five minutes", err, time.Since(began))
		}
	})
}

func TestASlowListOfComputersDoesNotHoldUpTheLogonsOfPolls(t *testing.T) {
	for name, c := range map[string]struct {
		modeForm string
		slowPath string
		maxDelay time.Duration
		isListed bool
	}{
		"the list is slow":                     {slowPath: scomtest.ComputersPath, maxDelay: time.Second, isListed: true},
		"its logon is slow":                    {slowPath: "authenticationMode", maxDelay: time.Minute},
		"only the list can prove the password": {modeForm: "anonymous", slowPath: scomtest.ComputersPath, maxDelay: time.Minute},
	} {
		runInBubble(t, name, func(t *testing.T) {
			console := scomtest.ConsoleOptions{NTLM: &scomtest.NTLMOptions{EachRequest: true}, ModeForm: c.modeForm}
			w := newWorld(t, withPrinters(), []scomtest.ConsoleOptions{console}, windowsAuth)
			w.wantComputers("", everyComputer)
			w.consoles[0].SetFaults(scomtest.Faults{Path: c.slowPath, Latency: 4 * time.Minute})
			listErr := make(chan error)
			go func() {
				_, err := w.client.Computers(t.Context(), "")
				listErr <- err
			}()
			synctest.Wait()

			began := time.Now()
			if _, _, err := w.poll(alert.Query{Open: true}); err != nil || time.Since(began) > c.maxDelay {
				t.Errorf("the poll: got %v after %v", err, time.Since(began))
			}
			if err := <-listErr; (err == nil) != c.isListed {
				t.Errorf("the list: got %v", err)
			}
		})
	}
}
