package scom

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func windowsAuth(c *Config) {
	for i := range c.Consoles {
		c.Consoles[i].Auth = auth.Windows
	}
}

// frontends are the ways in which IIS can make logging on a connection hard.
var frontends = map[string]scomtest.NTLMOptions{
	"as IIS comes":                  {},
	"NTLM alone":                    {Offers: []string{"NTLM"}},
	"Negotiate alone":               {Offers: []string{"Negotiate"}},
	"with others":                   {Offers: []string{`Basic realm="scom"`, "Negotiate", "NTLM"}},
	"no keep-alive":                 {NoKeepAlive: true},
	"each request for itself":       {EachRequest: true},
	"connections dropped":           {DropEvery: 2},
	"dropped, and no keep-alive":    {DropEvery: 3, NoKeepAlive: true},
	"each for itself, and no alive": {EachRequest: true, NoKeepAlive: true},
}

func TestWindowsAuthentication(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, o := range frontends {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{LockAfter: 3}, []scomtest.ConsoleOptions{{NTLM: &o}}, windowsAuth)
			w.group.Populate(20, time.Hour)
			for range 4 {
				var wg sync.WaitGroup
				for range 16 {
					wg.Go(func() {
						rows, _, err := w.poll(alert.Query{})
						if err != nil || len(rows) != 20 {
							t.Errorf("got %d rows, %v", len(rows), err)
						}
					})
				}
				wg.Wait()
				w.consoles[0].DropSessions()
				synctest.Sleep(3 * time.Minute) // idle connections end
			}
			n := w.consoles[0].Counters()
			if n.Logons != 4 || n.BadLogons != 0 {
				t.Errorf("%d sessions and %d bad log-ons, want 4 and none", n.Logons, n.BadLogons)
			}
			if got := w.client.Status()[0].Warning; strings.Contains(got, "authentication") {
				t.Errorf("warning: %s", got)
			}
			t.Logf("%d connections logged on for %d polls", n.Handshakes, n.Requests["data/alert"])
		})
	}
}

// A server may close an idle connection just when the session is asked for, as while a ticket is fetched.
func TestOnlyALogOnWithoutAPasswordIsRepeatedOnANewConnection(t *testing.T) {
	dropped := scomtest.Faults{Down: true, Path: "authenticate", Count: 1}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{}}}, windowsAuth)
		w.consoles[0].SetFaults(dropped)
		w.mustPoll()
		if n := w.consoles[0].Counters(); n.Faulted != 1 || n.Logons != 1 || n.BadLogons != 0 {
			t.Errorf("Windows: %d dropped connections, %d sessions and %d bad log-ons, want 1, 1 and none", n.Faulted, n.Logons, n.BadLogons)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}}, func(*Config) {})
		w.consoles[0].SetFaults(dropped)
		w.mustFail(alert.FaultTransport)
		if n := w.consoles[0].Counters().Requests["authenticate"]; n != 1 {
			t.Errorf("network: the password was sent %d times, want once", n)
		}
	})
}

// A session that has ended is answered 401 as well, and IIS puts its own schemes into that.
func TestEndedSessionIsToldFromARefusedConnection(t *testing.T) {
	for _, o := range []scomtest.NTLMOptions{{}, {EachRequest: true}, {NoKeepAlive: true}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &o, ExpiredStatus: 401}}, windowsAuth)
			for range 3 {
				w.mustPoll()
				w.consoles[0].DropSessions()
			}
			if n := w.consoles[0].Counters(); n.Logons != 3 || n.BadLogons != 0 {
				t.Errorf("%+v: %d sessions and %d bad log-ons, want 3 and none", o, n.Logons, n.BadLogons)
			}
		})
	}
}

func TestWrongPasswordOnTheConnectionCostsOneBadLogOn(t *testing.T) {
	for name, o := range frontends {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{LockAfter: 5}, []scomtest.ConsoleOptions{{NTLM: &o}}, windowsAuth)
			w.group.SetPassword(`CONTOSO\svc-moogsoft`, "changed")
			bad := func() int { return w.group.BadLogons(`CONTOSO\svc-moogsoft`) }
			start := time.Now()
			var wg sync.WaitGroup
			for range 16 {
				wg.Go(func() { w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil }) })
			}
			wg.Wait()
			for time.Since(start) < 15*time.Second {
				f := w.mustFail(alert.FaultAuth)
				if left := 20*time.Second - time.Since(start); !f.AllConsolesFailed || f.RetryAfter != left {
					t.Fatalf("got %+v, want one for all consoles to retry after %v", f, left)
				}
				if !strings.Contains(f.Error(), `authentication failed for CONTOSO\svc-moogsoft (HTTP 401 Unauthorized at the end of the handshake)`) {
					t.Fatalf("got %v", f)
				}
				for i := range w.consoles {
					w.client.Ping(t.Context(), i)
				}
				synctest.Sleep(6 * time.Second)
			}
			if got := bad(); got != 1 {
				t.Fatalf("%d bad log-ons within 20 seconds, want 1", got)
			}
			w.group.SetPassword(`CONTOSO\svc-moogsoft`, "simulated")
			synctest.Sleep(2 * time.Second)
			w.mustPoll()
			if strings.Contains(w.log.String(), "simulated") {
				t.Errorf("the log shows the password:\n%s", w.log)
			}
		})
	}
}

// Some servers take no other handshake on a connection where one has failed: the next log-on there was refused whatever its password, and
// counted as a bad one.
func TestConnectionOfARefusedLogOnIsNotUsedAgain(t *testing.T) {
	for name, o := range frontends {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &o}}, windowsAuth)
			w.group.SetPassword(`CONTOSO\svc-moogsoft`, "changed")
			w.mustFail(alert.FaultAuth)
			w.group.SetPassword(`CONTOSO\svc-moogsoft`, "simulated")
			synctest.Sleep(20 * time.Second) // no idle connection has ended by then
			w.mustPoll()
		})
	}
}

// The password is changed while connections are logged on: those go on, and no new one costs more than the one bad log-on.
func TestPasswordChangedWhileConnectionsLive(t *testing.T) {
	for name, o := range frontends {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &o}}, windowsAuth)
			w.mustPoll()
			w.group.SetPassword(`CONTOSO\svc-moogsoft`, "changed")
			var wg sync.WaitGroup
			for range 16 {
				wg.Go(func() {
					for range 5 {
						w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil })
					}
				})
			}
			wg.Wait()
			if got := w.group.BadLogons(`CONTOSO\svc-moogsoft`); got != 1 {
				t.Errorf("%d bad log-ons, want 1", got)
			}
		})
	}
}

func TestNetworkAuthenticationIsNamedWhereWindowsIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, windowsAuth) // in Network mode
		f := w.mustFail(alert.FaultAuth)
		if !strings.Contains(f.Error(), "the console is set to Network authentication") {
			t.Errorf("got %v", f)
		}
		if got := w.client.Status()[0].Warning; !strings.Contains(got, "Network authentication, and we log on with Auth windows") {
			t.Errorf("warning: %q", got)
		}
	})
}

// A console on a server of its own that is not trusted for delegation: IIS lets the account in, and
// SCOM behind it does not.
func TestAnAccountThatOnlyIISKnowsIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{}}}, windowsAuth)
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Status: 403, Message: "The user does not have sufficient permission to perform the operation."})
		if f := w.mustFail(alert.FaultAuth); f.Cause != alert.CauseDelegation || !strings.Contains(f.Summary, "SCOM behind it does not") {
			t.Errorf("got %+v: %v", f, f)
		}
		if all := w.client.RejectedAccounts(); len(all) != 0 {
			t.Errorf("the account is left alone: %v", all)
		}
		w.consoles[0].Heal()
		w.mustPoll()
	})
}

func TestConsoleThatOffersNoSchemeOfOursIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{Offers: []string{"Digest", `Basic realm="x"`}}}}, windowsAuth)
		if f := w.mustFail(alert.FaultAuth); !strings.Contains(f.Error(), "offers neither NTLM nor Negotiate") || w.group.BadLogons(`CONTOSO\svc-moogsoft`) != 0 {
			t.Errorf("got %v", f)
		}
	})
}

// The bodies of answers are streamed over these connections as well: one that is cut releases its
// connection.
func TestConnectionsAreReleasedAfterEveryFault(t *testing.T) {
	for name, f := range map[string]scomtest.Faults{
		"cut": {CutAfterBytes: 300, Path: "data/alert"}, "hanging": {Hang: true}, "silent": {HangBody: true}, "down": {Down: true},
		"503": {Status: 503}, "broken": {BadJSON: true}, "page": {HTML: true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{}}}, windowsAuth)
			w.group.Populate(20, time.Hour)
			w.mustPoll()
			w.consoles[0].SetFaults(f)
			const conns = 16 // that one console is asked over at most
			for range 3 * conns {
				if _, _, err := w.poll(alert.Query{}); err == nil {
					t.Fatal("no error")
				}
			}
			w.consoles[0].Heal()
			var wg sync.WaitGroup
			for range 2 * conns {
				wg.Go(func() {
					if _, _, err := w.poll(alert.Query{}); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			if got := w.group.BadLogons(`CONTOSO\svc-moogsoft`); got != 0 {
				t.Errorf("%d bad log-ons", got)
			}
		})
	}
}

func TestAWrongPasswordIsPausedWhereTheModeIsToldToAnybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{}, ModeForm: "anonymous"}}, windowsAuth)
		w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
		for range 40 {
			w.mustFail(alert.FaultAuth)
			synctest.Sleep(time.Minute)
		}
		if got := w.group.BadLogons(scomtest.DefaultAccount.User); got != 4 {
			t.Errorf("%d bad log-ons in 40 minutes, want 4", got)
		}
		w.group.SetPassword(scomtest.DefaultAccount.User, scomtest.DefaultAccount.Password)
		synctest.Sleep(10 * time.Minute)
		w.mustPoll()
	})
}

func TestTheSessionIsReplacedAfterARefusedHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &scomtest.NTLMOptions{EachRequest: true}}}, windowsAuth)
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{WrongPassword: true})
		w.mustFail(alert.FaultAuth)
		w.consoles[0].Heal()
		synctest.Sleep(time.Minute)
		w.mustPoll()
		if n := w.consoles[0].Counters(); n.Logons != 2 || n.BadLogons != 1 {
			t.Errorf("%d sessions and %d bad log-ons, want 2 and 1", n.Logons, n.BadLogons)
		}
	})
}
