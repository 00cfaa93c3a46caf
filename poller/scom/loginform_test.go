package scom

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func windowsWithForm(c *Config) {
	windowsAuth(c)
	c.Consoles[0].LoginForm = "(Network)"
}

func TestALoginFormSendsThePasswordBehindNTLM(t *testing.T) {
	for name, o := range frontends {
		runInBubble(t, name, func(t *testing.T) {
			consoles := []scomtest.ConsoleOptions{{NTLM: &o, NeedsPassword: true}}
			if f := newWorld(t, scomtest.Options{}, consoles, windowsAuth).mustFail(alert.FaultAuth); f.Cause != alert.CauseDelegation {
				t.Errorf("without a form: got %q, want %q", f.Cause, alert.CauseDelegation)
			}
			w := newWorld(t, scomtest.Options{}, consoles, windowsWithForm)
			for range 3 {
				w.mustPoll()
				w.consoles[0].DropSessions()
			}
			if n := w.consoles[0].Counters(); n.Logons != 3 || n.BadLogons != 0 {
				t.Errorf("%d sessions and %d bad log-ons, want 3 and none", n.Logons, n.BadLogons)
			}
			if got := w.client.Status()[0].Warning; !strings.Contains(got, "sends the password unencrypted") {
				t.Errorf("the warning about http:// is %q", got)
			}
		})
	}
}

func TestARefusedLoginFormPausesAsInNetworkMode(t *testing.T) {
	for name, o := range frontends {
		for _, by := range []string{"IIS", "SCOM"} {
			runInBubble(t, name+", by "+by, func(t *testing.T) {
				w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: &o}}, windowsWithForm)
				if by == "IIS" {
					w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
				} else {
					w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", WrongPassword: true})
				}
				var lastPause time.Duration
				for i, pause := range []time.Duration{20 * time.Second, time.Minute, 10 * time.Minute} {
					synctest.Sleep(lastPause)
					w.mustFail(alert.FaultAuth)
					if f, bad := w.mustFail(alert.FaultAuth), w.group.BadLogons(scomtest.DefaultAccount.User); f.RetryAfter != pause || bad != i+1 {
						t.Fatalf("a pause of %v after %d bad log-ons, want %v after %d", f.RetryAfter, bad, pause, i+1)
					}
					lastPause = pause
				}
				// The repair comes within the pause, because the client logs on by itself when that ends.
				w.group.SetPassword(scomtest.DefaultAccount.User, "simulated")
				w.consoles[0].Heal()
				synctest.Sleep(lastPause)
				w.mustPoll()
			})
		}
	}
}

func TestAPasswordThatNTLMRefusesIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, nil, func(c *Config) {
			c.Consoles = []Console{{URL: "http://iis:80/om", User: "u", Password: "p"}}
			windowsWithForm(c)
		})
		serveFunc(t, w, "iis", func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); len(body) > 0 {
				t.Errorf("%s has a body", r.URL.Path)
			}
			w.Header().Set("WWW-Authenticate", "NTLM")
			w.WriteHeader(http.StatusUnauthorized)
		})
		w.mustFail(alert.FaultAuth)
	})
}
