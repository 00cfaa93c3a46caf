package scom

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func (w *world) badLogons() int { return w.group.BadLogons(scomtest.DefaultAccount.User) }

// keepPolling polls for so long, whatever the result.
func (w *world) keepPolling(d, every time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(every) {
		_, _, _ = w.poll(alert.Query{})
	}
}

// wrongPasswords are the ways in which a console may report one.
var wrongPasswords = map[string]scomtest.ConsoleOptions{
	"rejected":      {},
	"forbidden":     {BadLogonStatus: 403},
	"unknown error": {BadLogonStatus: 500, Language: "de"},
	"by IIS":        {NTLM: &scomtest.NTLMOptions{}},
}

func loggedOnWorld(t *testing.T, opt scomtest.Options, consoles int, o scomtest.ConsoleOptions, more ...func(*Config)) *world {
	all := make([]scomtest.ConsoleOptions, consoles)
	for i := range all {
		all[i] = o
	}
	w := newWorld(t, opt, all, func(c *Config) {
		if o.NTLM != nil {
			windowsAuth(c)
		}
		for _, change := range more {
			change(c)
		}
	})
	w.group.Raise(scomtest.Alert{Name: "a"})
	w.mustPoll()
	return w
}

func TestRejectedLogOnsAreCountedOverAllConsoles(t *testing.T) {
	for name, o := range wrongPasswords {
		for consoles, want := range map[int]string{1: "[0s 20s 1m20s 11m20s 46m20s]", 3: "[0s 0s 1m0s 11m0s 46m0s]"} {
			runInBubble(t, fmt.Sprint(name, " at ", consoles), func(t *testing.T) {
				w := loggedOnWorld(t, scomtest.Options{LockAfter: 5, NoPasswordHistory: true}, consoles, o, func(c *Config) {
					c.OutageProbeInterval = time.Hour // probes would be most of this test's time
				})
				w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
				w.consoles[0].DropSessions()
				var got []time.Duration
				for start := time.Now(); time.Since(start) < time.Hour; synctest.Sleep(20*time.Second + time.Millisecond) {
					for range consoles {
						w.mustFail(alert.FaultAuth)
					}
					for len(got) < w.badLogons() {
						got = append(got, time.Since(start).Truncate(time.Second))
					}
				}
				if fmt.Sprint(got) != want || w.group.Locked(scomtest.DefaultAccount.User) {
					t.Errorf("logons failed after %v, want %s and no lockout", got, want)
				}
			})
		}
	}
}

func TestAnotherConsoleIsTriedAtOnceAfterARejection(t *testing.T) {
	for name, o := range wrongPasswords {
		runInBubble(t, name, func(t *testing.T) {
			w := loggedOnWorld(t, scomtest.Options{}, 2, o)
			w.consoles[0].SetFaults(scomtest.Faults{WrongPassword: true})
			w.consoles[0].DropSessions()
			if f := w.mustFail(alert.FaultAuth); f.AllConsolesFailed {
				t.Fatalf("got %v, want a fault of the first console alone", f)
			}
			if _, answer := w.mustPoll(); answer.Console != "c2" || len(w.client.RejectedAccounts()) > 0 {
				t.Errorf("%s answered; still rejected: %v", answer.Console, w.client.RejectedAccounts())
			}
		})
	}
}

func TestALogOnWithoutAResultIsRepeatedEachMinute(t *testing.T) {
	for _, fault := range []scomtest.Faults{{Hang: true}, {Status: 500}, {Status: 504}, {Throws: "UnknownServiceException"}} {
		withOneConsole(t, func(t *testing.T, w *world) {
			fault.Path = "authenticate"
			w.consoles[0].SetFaults(fault)
			w.keepPolling(10*time.Minute, 5*time.Second)
			if n, rejected := w.consoles[0].Counters().Faulted, w.client.RejectedAccounts(); n < 9 || n > 11 || len(rejected) > 0 {
				t.Errorf("%+v: %d logons in ten minutes; rejected: %v", fault, n, rejected)
			}
		})
	}
}

func TestTheSessionIsRenewedAfterTwoTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := loggedOnWorld(t, scomtest.Options{}, 1, scomtest.ConsoleOptions{})
		for timeouts := 1; timeouts <= 2; timeouts++ {
			w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: time.Hour, Count: timeouts})
			for range timeouts {
				w.mustFail(alert.FaultTimeout)
			}
			w.mustPoll()
			if got := w.consoles[0].Counters().Logons; got != timeouts {
				t.Errorf("%d logons after %d timeouts in a row", got, timeouts)
			}
		}
	})
}

func TestARejectedRenewalIsRepeatedWhileTheOldSessionWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := loggedOnWorld(t, scomtest.Options{}, 1, scomtest.ConsoleOptions{})
		w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Status: 500, Message: "odd", Count: 1})
		w.mustFail(alert.FaultAuth)
		w.group.SetPassword(scomtest.DefaultAccount.User, scomtest.DefaultAccount.Password)
		w.keepPolling(62*time.Second, time.Second)
		if got := w.client.RejectedAccounts(); len(got) > 0 {
			t.Errorf("a minute after the fault, %+v is still shown", got)
		}
	})
}

func TestTheAdviceFitsTheRejection(t *testing.T) {
	for name, c := range map[string]struct {
		console scomtest.ConsoleOptions
		begins  string
		names   []string
	}{
		"no role": {console: wrongPasswords["forbidden"], begins: "give the account a SCOM role"},
		"after a challenge": {
			console: wrongPasswords["by IIS"], begins: "run `scomconnector secret set", names: []string{"Extended Protection", "blocks NTLM"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := loggedOnWorld(t, scomtest.Options{}, 1, c.console)
			w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
			w.consoles[0].DropSessions()
			advice := w.mustFail(alert.FaultAuth).Cause.Remedy()
			if !strings.HasPrefix(advice, c.begins) {
				t.Errorf("%s: got %q, want it to begin with %q", name, advice, c.begins)
			}
			for _, cause := range c.names {
				if !strings.Contains(advice, cause) {
					t.Errorf("%s: %q does not name %s", name, advice, cause)
				}
			}
		})
	}
}

func TestAConsoleWithoutNTLMIsNoRejectionOfThePassword(t *testing.T) {
	for _, change := range []func(*Config){windowsAuth, windowsWithForm} {
		synctest.Test(t, func(t *testing.T) {
			iis := &scomtest.NTLMOptions{Offers: []string{"Negotiate"}, KerberosOnly: true}
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: iis}}, change)
			f := w.mustFail(alert.FaultAuth)
			if f.Cause != alert.CauseNoNTLM || f.RetryAfter != 0 || len(w.client.RejectedAccounts()) > 0 {
				t.Errorf("got %+v: %v; want the advice to use Kerberos, and no pause", f, f)
			}
		})
	}
}
