package scom

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestLostSessionIsRenewedWithinThePoll(t *testing.T) {
	for _, o := range []scomtest.ConsoleOptions{{}, {ExpiredStatus: 401}, {ExpiredStatus: 403}, {ExpiredStatus: 500}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{Version: "2019UR1"}, []scomtest.ConsoleOptions{o}, nil)
			w.group.Populate(10, time.Hour)
			for i := range 3 {
				if rows, _ := w.mustPoll(); len(rows) != 10 {
					t.Errorf("status %d: got %d rows", o.ExpiredStatus, len(rows))
				}
				if got := w.consoles[0].Counters(); got.Logons != i+1 || got.BadLogons != 0 {
					t.Errorf("status %d: got %d log-ons and %d bad ones after %d polls", o.ExpiredStatus, got.Logons, got.BadLogons, i+1)
				}
				w.consoles[0].DropSessions()
			}
		})
	}
}

func TestSessionThatIsNeverGoodEnoughFailsAfterOneNewLogOn(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Status: 403, Path: "data/alert"})
		f := w.mustFail(alert.FaultAuth)
		if got := w.consoles[0].Counters(); got.Logons != 2 || got.Requests["data/alert"] != 2 {
			t.Errorf("got %d log-ons, %v", got.Logons, got.Requests)
		}
		if !strings.Contains(f.Error(), "may CONTOSO\\svc-moogsoft read alerts?") || !f.AllConsolesFailed {
			t.Errorf("got %+v: %v", f, f)
		}
		w.consoles[0].Heal()
		w.mustPoll()
	})
}

func TestConcurrentPollsWithAWrongPasswordCostOneLogOn(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.SetPassword(`CONTOSO\svc-moogsoft`, "changed")
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() { w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil }) })
		}
		wg.Wait()
		f := w.mustFail(alert.FaultAuth)
		if !f.AllConsolesFailed || f.RetryAfter != 20*time.Second || w.badLogons() != 1 {
			t.Errorf("got %+v after %d failed logons", f, w.badLogons())
		}
		for _, part := range []string{`failed for CONTOSO\svc-moogsoft (HTTP 401 Unauthorized: The user`, "so that the account is not locked"} {
			if !strings.Contains(f.Error(), part) {
				t.Errorf("%q lacks %q", f, part)
			}
		}
	})
}

func TestAnotherAccountIsUsedWhileOneIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}, {}}, func(c *Config) {
			c.Consoles[0].Password = "wrong"
			c.Consoles[1].Password = "wrong"
		})
		w.mustFail(alert.FaultAuth)
		f := w.mustFail(alert.FaultAuth)
		if f.AllConsolesFailed || f.RetryAfter != 0 || w.inUse() != "c3" {
			t.Errorf("got %+v and %s in use, want to go on with c3 at once", f, w.inUse())
		}
		failed := 0
		for range 20 {
			if _, _, err := w.poll(alert.Query{}); err != nil {
				failed++
			}
			synctest.Sleep(30 * time.Second)
		}
		if got := w.group.BadLogons(`CONTOSO\svc-moogsoft`); got > 3 || failed > 0 {
			t.Errorf("%d bad log-ons and %d failed polls in 10 minutes", got, failed)
		}
	})
}

func TestConcurrentPollsShareOneLogOn(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Latency: time.Second})
		for range 2 {
			var wg sync.WaitGroup
			for range 10 {
				wg.Go(func() {
					if _, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil }); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			w.consoles[0].DropSessions()
		}
		if got := w.consoles[0].Counters().Logons; got != 2 {
			t.Errorf("%d log-ons, want one for the start and one for the lost session", got)
		}
	})
}

// Refusals by sessions that may not read alerts either, or with another fault in between, do not count.
func TestRefusalsInDoubtDoNotAddUp(t *testing.T) {
	for _, between := range []scomtest.Faults{{Status: 403}, {Status: 503, Path: "managementgroup"}, {Status: 500, Path: "data/"}} {
		withOneConsole(t, func(t *testing.T, w *world) {
			w.mustPoll()
			w.client.consoles[0].group = ""
			for _, f := range []scomtest.Faults{{Status: 403, Path: "managementgroup"}, between, {Status: 403, Path: "managementgroup"}} {
				w.consoles[0].SetFaults(f)
				if got, err := w.client.ManagementGroup(t.Context()); err == nil {
					t.Errorf("%+v: got %q without an error", f, got)
				}
				if f == between {
					w.consoles[0].Heal()
					synctest.Sleep(time.Hour) // an account may have been left alone
					w.mustPoll()
					w.client.consoles[0].group = ""
				}
				synctest.Sleep(time.Minute)
			}
		})
	}
}

func TestPingNeverLogsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {Mode: "Windows"}}, nil)
		for i := range w.consoles {
			if err := w.client.Ping(t.Context(), i); err != nil {
				t.Error(err)
			}
		}
		for i, c := range w.consoles {
			if n := c.Counters(); n.Logons+n.BadLogons != 0 || len(n.Requests) != 1 || n.Requests["authenticationmode"] != 1 {
				t.Errorf("console %d saw %+v", i, n)
			}
		}
		status := w.client.Status()
		if strings.Contains(status[0].Warning, "Windows") || !strings.Contains(status[1].Warning, "Windows authentication") || !strings.Contains(status[0].Warning, "use https") {
			t.Errorf("warnings are %q and %q", status[0].Warning, status[1].Warning)
		}
		for _, f := range []scomtest.Faults{{Hang: true}, {Status: 503}, {HTML: true}, {RedirectToLogin: true}, {Down: true}} {
			w.consoles[0].SetFaults(f)
			if err := w.client.Ping(t.Context(), 0); err == nil {
				t.Errorf("%+v: got no error", f)
			}
		}
	})
}

func TestErrorBesideStatus200LeadsToANewLogOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, nil, func(c *Config) {
			c.Consoles = []Console{{URL: "http://odd:80/om", User: "u", Password: "p"}}
		})
		logons := 0
		serveFunc(t, w, "odd", func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/om/authenticate":
				logons++
				http.SetCookie(w, &http.Cookie{Name: "SCOMSessionId", Value: fmt.Sprint(logons)})
				fmt.Fprint(w, `{"name":"u"}`)
			case "/om/data/alert":
				if c, err := r.Cookie("SCOMSessionId"); err != nil || c.Value == "1" {
					fmt.Fprint(w, `{"errorMessage":"Session timed out"}`)
					return
				}
				fmt.Fprint(w, `{"rows":[]}`)
			default:
				http.NotFound(w, r)
			}
		})
		w.mustPoll()
		if logons != 2 {
			t.Errorf("%d log-ons, want 2", logons)
		}
	})
}

// IIS asks for Windows authentication before anybody looks at the password: no bad log-on, no pause.
func TestWindowsAuthenticationIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, func(c *Config) {
			first := c.Consoles[0]
			first.Name, first.URL, first.Priority = "iis", "http://iis:80/OperationsManager", 0
			c.Consoles = append(c.Consoles, first)
		})
		serveFunc(t, w, "iis", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Add("WWW-Authenticate", "Negotiate")
			w.Header().Add("WWW-Authenticate", "NTLM")
			w.Header().Set("Content-Type", "text/html")
			w.WriteHeader(http.StatusUnauthorized)
		})
		if f := w.mustFail(alert.FaultAuth); f.AllConsolesFailed || !strings.Contains(f.Error(), "requires Windows authentication") {
			t.Errorf("got %+v: %v", f, f)
		}
		if _, answer := w.mustPoll(); answer.Console != "c1" {
			t.Errorf("%s answered", answer.Console)
		}
	})
}

func TestEachOutcomeOfALogOnHasItsPause(t *testing.T) {
	for what, c := range map[string]struct {
		answer func(w http.ResponseWriter)
		want   time.Duration
	}{
		"404":        {func(w http.ResponseWriter) { http.Error(w, "", http.StatusNotFound) }, 0},
		"405":        {func(w http.ResponseWriter) { http.Error(w, "", http.StatusMethodNotAllowed) }, 0},
		"a page":     {func(w http.ResponseWriter) { fmt.Fprint(w, "<html>") }, 0},
		"a redirect": {func(w http.ResponseWriter) { w.Header().Set("Location", "/login"); w.WriteHeader(http.StatusFound) }, 0},
		"Windows authentication": {func(w http.ResponseWriter) {
			w.Header().Set("WWW-Authenticate", "NTLM")
			w.WriteHeader(http.StatusUnauthorized)
		}, 0},
		"no cookie":  {func(w http.ResponseWriter) { fmt.Fprint(w, `{"name":"u"}`) }, 0},
		"401":        {func(w http.ResponseWriter) { w.WriteHeader(http.StatusUnauthorized) }, 20 * time.Second},
		"502":        {func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) }, time.Minute},
		"503":        {func(w http.ResponseWriter) { w.WriteHeader(http.StatusServiceUnavailable) }, 0},
		"broken off": {func(http.ResponseWriter) { panic(http.ErrAbortHandler) }, time.Minute},
	} {
		runInBubble(t, what, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, nil, func(cfg *Config) {
				cfg.Consoles = []Console{{URL: "http://odd:80/om", User: "u", Password: "p"}}
			})
			serveFunc(t, w, "odd", func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/om/authenticate" {
					c.answer(w)
					return
				}
				http.NotFound(w, r)
			})
			if _, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil }); err == nil {
				t.Error("got no error")
			}
			if got := w.client.consoles[0].logOnPause(); got != c.want {
				t.Errorf("got a pause of %v, want %v", got, c.want)
			}
		})
	}
}

// What a console answers to a log-on may be about something else than the account. Then the next console is asked at once, the account is
// not left alone, and the first console is used as soon as it is repaired.
func TestAnOutageAtTheLogOnIsNoVerdict(t *testing.T) {
	for what, c := range map[string]struct {
		fault scomtest.Faults
		cause alert.Cause
	}{
		"SCOM's service starts": {scomtest.Faults{
			Status:  500,
			Message: "The Data Access service is either not running or not yet initialized.",
		}, alert.CauseDataAccessService},
		"its database is away": {scomtest.Faults{Status: 500, Message: `Cannot open database "OperationsManager". The login failed.`}, alert.CauseDatabase},
		"no domain controller": {scomtest.Faults{Status: 500, Message: "No logon servers are available."}, alert.CauseServerError},
		"a wrong path":         {scomtest.Faults{Status: 404, Message: "No HTTP resource was found that matches the request URI."}, alert.CauseWrongPath},
		"the pool is stopped":  {scomtest.Faults{Status: 503}, alert.CauseServerError},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
				c.fault.Path = "authenticate"
				w.consoles[0].SetFaults(c.fault)
				if f := w.mustFail(alert.FaultTransport); f.Cause != c.cause || f.AllConsolesFailed || f.Console != "c1" {
					t.Errorf("got %+v: %v; want cause %q, and another console left", f, f, c.cause)
				}
				if _, answer := w.mustPoll(); answer.Console != "c2" {
					t.Errorf("%s answered", answer.Console)
				}
			})
			if c.fault.Message == "" {
				return
			}
			synctest.Test(t, func(t *testing.T) { // the only console, for as long as a restart takes
				w := newWorld(t, scomtest.Options{}, single, nil)
				c.fault.Path = "authenticate"
				w.consoles[0].SetFaults(c.fault)
				for range 10 {
					w.mustFail(alert.FaultTransport)
					synctest.Sleep(2 * time.Second)
				}
				w.consoles[0].Heal()
				w.mustPoll()
			})
		})
	}
}

// A command that examines the consoles must get to the second one, whatever the first one answers.
func TestAnUnknownErrorStartsNoPauseForOneCommand(t *testing.T) {
	for _, status := range []int{500, 502} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, func(c *Config) { c.OneOff = true })
			w.consoles[0].SetFaults(scomtest.Faults{Status: status, Path: "authenticate"})
			if f := w.mustFail(alert.FaultTransport); f.Cause != alert.CauseServerError || f.AllConsolesFailed {
				t.Errorf("got %+v: %v; want an error of the server, and another console left", f, f)
			}
			w.mustPoll()
		})
	}
}

// Several consoles behind one address, each request to the next one: the sessions of the one are not known to the other.
func TestALoadBalancerWithoutPersistenceIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, nil, func(cfg *Config) {
			cfg.Consoles = []Console{{URL: "http://balancer:80/OperationsManager", Domain: "CONTOSO", User: "svc-moogsoft", Password: "simulated"}}
		})
		entry, rest := w.group.Console(scomtest.ConsoleOptions{}), w.group.Console(scomtest.ConsoleOptions{})
		t.Cleanup(entry.Close)
		t.Cleanup(rest.Close)
		serveFunc(t, w, "balancer", func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/authenticate") {
				entry.ServeHTTP(w, r)
				return
			}
			rest.ServeHTTP(w, r)
		})
		if f := w.mustFail(alert.FaultAuth); f.Cause != alert.CauseSessionLost || !strings.Contains(f.Error(), "load balancer") {
			t.Errorf("got cause %q: %v", f.Cause, f)
		}
	})
}

func TestTheSchemeThatTheConsoleWantsIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, nil, func(cfg *Config) {
			cfg.Consoles = []Console{{URL: "http://plain:80/OperationsManager", User: "u", Password: "p"}}
		})
		serveFunc(t, w, "plain", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "https://plain"+r.URL.Path, http.StatusMovedPermanently)
		})
		if f := w.mustFail(alert.FaultTransport); f.Cause != alert.CauseTLSRequired || !strings.Contains(f.Error(), "https://") ||
			!strings.Contains(f.Summary, "https://") {
			t.Errorf("got %+v: %v", f, f)
		}
	})
}

func TestTheFirstLogOnMayBeSlow(t *testing.T) {
	for _, change := range []func(*Config){nil, windowsAuth} {
		synctest.Test(t, func(t *testing.T) {
			o := scomtest.ConsoleOptions{LogonDelay: 50 * time.Second}
			if change != nil {
				o.NTLM = &scomtest.NTLMOptions{}
			}
			newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{o}, change).mustPoll()
		})
	}
}
