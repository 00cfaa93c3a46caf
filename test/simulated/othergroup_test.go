package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// scom2019 does not name its management group.
var scom2019 = scomtest.Options{Version: "2019UR1"}

// named keeps the management group from being named after the first console, which would vouch for that one.
const named = `"ManagementGroup": "CONTOSO-MG",`

// replaceConsole puts a console of another management group with so many alerts in the place of the i-th.
func (w *world) replaceConsole(i int, options scomtest.Options, alerts int) (ids []string) {
	options.Seed = 9
	other := scomtest.New(options)
	w.consoles[i].Close()
	w.consoles[i] = other.Console(scomtest.ConsoleOptions{})
	ln, err := w.net.Listen(fmt.Sprintf("scom%d:80", i+1))
	if err != nil {
		w.t.Fatal(err)
	}
	w.consoles[i].Serve(ln)
	return other.RaiseAll(slices.Repeat([]scomtest.Alert{{Name: "of the other group", Severity: scomtest.Error}}, alerts))
}

func (w *world) awaitAdvice(level v1.Level, cause alert.Cause, limit time.Duration) v1.Verdict {
	w.t.Helper()
	var v v1.Verdict
	w.await(fmt.Sprintf("the status is %s for %q", level, cause), limit, func() bool {
		w.pass(5 * time.Second)
		v = w.status("primary").Verdict
		return v.Level == level && wordingtest.HasAction(v.Do, cause)
	})
	return v
}

func (w *world) confirm() {
	w.t.Helper()
	if _, err := w.operator("primary").ConfirmVanished(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

func TestAConsoleOfAnotherGroupIsRecognisedByItsAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, c := range []struct {
		name          string
		scom          scomtest.Options
		alerts        int // of the other group
		restart       bool
		cause         alert.Cause
		otherSettings string
	}{
		{name: "2019", scom: scom2019, alerts: 10, cause: alert.CauseOtherManagementGroup},
		{name: "2019, after a restart", scom: scom2019, alerts: 10, restart: true, cause: alert.CauseOtherManagementGroup},
		{name: "2019, named by the settings", scom: scom2019, alerts: 10, restart: true, cause: alert.CauseOtherManagementGroup, otherSettings: named},
		{name: "2019, without alerts", scom: scom2019, restart: true, cause: alert.CauseManagementGroupUnverified},
		{name: "2022, of the same name", alerts: 10, cause: alert.CauseOtherManagementGroup},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, site{consoles: 2, scom: c.scom, settings: quick + c.otherSettings}, func(w *world) {
				foreign, ours := w.replaceConsole(1, c.scom, c.alerts), w.raise(10)
				w.awaitDelivered(time.Minute)
				if v := w.awaitAdvice(v1.Degraded, c.cause, time.Minute); !strings.Contains(v.Text, "scom2") {
					t.Errorf("the page does not name the console: %+v", v)
				}
				w.confirm() // which is about the console in use

				w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
				if c.restart {
					w.stop("primary")
					w.start("primary")
				}
				w.pass(time.Minute)
				if !c.restart {
					w.confirm() // which is no reason to use a console that is known to be foreign
				}
				cursor := w.status("primary").Pipelines[0].Cursor
				if p := w.post("primary", "/event_post/", `{"detail": "Closed", "id": "`+ours[0]+`"}`); !p.accepted() {
					t.Fatal(p)
				}
				w.pass(25 * time.Minute)
				s := w.status("primary")
				if s.Verdict.Level != v1.Stopped || s.Outbox.Pending != 1 || !s.Pipelines[0].Cursor.Equal(cursor) || s.SCOM[1].Cause != string(c.cause) && !c.restart {
					t.Errorf("the status is %+v, %d closes wait, the cursor went from %v to %v; %+v", s.Verdict, s.Outbox.Pending, cursor, s.Pipelines[0].Cursor, s.SCOM[1])
				}
				for _, e := range w.lams[0].Received() {
					if slices.Contains(foreign, e.ExternalID) || slices.Contains(ours, e.ExternalID) && e.Severity == 0 {
						t.Fatalf("the LAM got %s", e.Body)
					}
				}

				w.consoles[0].Heal()
				w.awaitSettled(10 * time.Minute)
				if a, _ := w.group.Get(ours[0]); a.ResolutionState != scomtest.Closed {
					t.Errorf("the close request has left the alert in state %d", a.ResolutionState)
				}
				w.awaitAdvice(v1.Degraded, c.cause, 10*time.Minute)
			})
		})
	}
}

func TestTheSearchForAnotherGroupLetsAFailoverHappen(t *testing.T) {
	groom := func(w *world, ids []string) {
		for _, id := range ids {
			w.group.Delete(id)
		}
	}
	closeAll := func(w *world, ids []string) {
		for _, id := range ids {
			w.group.SetState(id, scomtest.Closed, "somebody")
		}
	}
	for _, c := range []struct {
		name                string
		alerts              int
		meanwhile           func(*world, []string)
		restart, firstWorks bool
	}{
		{name: "no alerts", meanwhile: groom},
		{name: "no alerts, restart", meanwhile: groom, restart: true},
		{name: "all closed, restart", alerts: 3, meanwhile: closeAll, restart: true},
		{name: "all groomed", alerts: 3, meanwhile: groom},
		{name: "all groomed, restart, both consoles work", alerts: 3, meanwhile: groom, restart: true, firstWorks: true},
		{name: "all groomed, restart", alerts: 3, meanwhile: groom, restart: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, site{consoles: 2, scom: scom2019, settings: quick + named}, func(w *world) {
				ids := w.raise(c.alerts)
				w.pass(time.Minute)
				if c.restart {
					w.stop("primary")
				}
				if !c.firstWorks {
					w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
				}
				c.meanwhile(w, ids)
				w.raise(1)
				if c.restart {
					w.start("primary")
				}
				w.awaitDelivered(time.Minute)
			})
		})
	}
}

func TestAfterARestartWithoutTheDeliveredAlertsAndWithOneConsoleDead(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		scom  scomtest.Options
		dead  int // after the restart; before it, the second one is dead
		doubt bool
	}{
		"the console was in use":           {scom: scom2019, dead: 1},
		"an unused one names the group":    {dead: 0},
		"an unused one does not name it":   {scom: scom2019, dead: 0, doubt: true},
		"an unused one names another name": {scom: scomtest.Options{Name: "OTHER-MG"}, dead: 0, doubt: true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{consoles: 2, scom: c.scom, settings: quick + named}, func(w *world) {
				down := scomtest.Faults{Status: http.StatusServiceUnavailable}
				w.consoles[1].SetFaults(down)
				ids := w.raise(3)
				w.pass(time.Minute)
				w.stop("primary")
				w.consoles[1].Heal()
				w.consoles[c.dead].SetFaults(down)
				for _, id := range ids {
					w.group.Delete(id)
				}
				w.raise(1)
				w.start("primary")
				if c.doubt {
					w.awaitAdvice(v1.Stopped, alert.CauseManagementGroupUnverified, 5*time.Minute)
					for range 60 {
						w.pass(5 * time.Second)
						if v := w.status("primary").Verdict; !wordingtest.HasAction(v.Do, alert.CauseManagementGroupUnverified) {
							t.Fatalf("the status no longer names the command: %+v", v)
						}
					}
					w.confirm()
				}
				w.awaitDelivered(time.Minute)
			})
		})
	}
}

func TestAnAdmittedAddressThatLeadsToAnotherGroupIsNotUsed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		ours, other scomtest.Options
		secondDead  bool
	}{
		"while another console works": {ours: scom2019, other: scom2019},
		"if it names that group":      {other: scomtest.Options{Name: "FABRIKAM-MG"}, secondDead: true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{consoles: 2, scom: c.ours, settings: quick + named}, func(w *world) {
				w.raise(3)
				w.pass(time.Minute)
				w.stop("primary")
				foreign := w.replaceConsole(0, c.other, 5)
				if c.secondDead {
					w.consoles[1].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
				}
				w.start("primary")
				w.pass(10 * time.Minute)
				w.consoles[1].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
				w.pass(10 * time.Minute)
				for _, e := range w.lams[0].Received() {
					if slices.Contains(foreign, e.ExternalID) {
						t.Fatalf("the LAM got %s", e.Body)
					}
				}
			})
		})
	}
}

func TestAStandbyIsComparedOnceAndLocksNoAccount_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Run("same group", func(t *testing.T) {
		inWorld(t, site{consoles: 2, scom: scom2019, settings: quick}, func(w *world) {
			w.raise(1)
			w.pass(20 * time.Minute)
			asked := w.consoles[1].Counters().Requests
			const queries = 5 // the comparison, and a check every 5 minutes
			if v := w.status("primary").Verdict; v.Level != v1.OK || asked["authenticate"] != 1 || asked["data/alert"] > queries {
				t.Errorf("the status is %+v, and the standby was asked %v", v, asked)
			}
		})
	})
	t.Run("refuses the account", func(t *testing.T) {
		inWorld(t, site{consoles: 2, scom: scom2019, settings: quick}, func(w *world) {
			w.replaceConsole(1, scomtest.Options{Accounts: []scomtest.Account{{User: scomtest.DefaultAccount.User, Password: "another"}}}, 1)
			w.raise(1)
			w.pass(45 * time.Minute)
			w.raise(1)
			w.awaitDelivered(time.Minute)
			if v, n := w.status("primary").Verdict, w.consoles[1].Counters().Requests["authenticate"]; v.Level != v1.Degraded || n != 4 {
				t.Errorf("the status is %+v after %d log-ons at the standby, want it degraded after four", v, n)
			}
			if got := w.incidents(); len(got) > 0 {
				t.Errorf("got the alarms %v, although SCOM is read", got)
			}
		})
	})
}

func TestEveryNodeRefusesTheCloseOfAnotherConnectorsAlert(t *testing.T) {
	const unknown = "11111111-2222-3333-4444-555555555555"
	inWorld(t, site{nodes: 3, settings: quick + `"ConnectorUrl": "http://scomc:8085/",`}, func(w *world) {
		sent := w.raise(1)[0]
		w.awaitDelivered(time.Minute)
		w.pass(time.Second)
		addresses := []string{"http://127.0.0.1:8085", "http://127.0.0.2:8085", "http://127.0.0.3:8085", "http://scomc:8085"}
		for _, node := range w.members {
			for _, c := range []struct {
				id, more string
				want     int
			}{
				{unknown, `"onlyIfSent": true`, http.StatusMisdirectedRequest},
				{unknown, `"managementGroup": "FABRIKAM-MG"`, http.StatusMisdirectedRequest},
				{unknown, `"managementGroup": "contoso-mg", "onlyIfSent": false`, http.StatusOK},
				{unknown, `"managementGroup": {"id": 7}`, http.StatusOK},
				{unknown, `"onlyIfSent": "yes"`, http.StatusBadRequest},
				{sent, `"managementGroup": "Renamed", "onlyIfSent": true`, http.StatusOK},
			} {
				p := w.post(node, "/event_post/", fmt.Sprintf(`{"id": %q, "detail": "Acknowledged", %s}`, c.id, c.more))
				if p.code != c.want || len(p.Ignored) > 0 || slices.Equal(p.Addresses, addresses) != (c.want == http.StatusMisdirectedRequest) {
					t.Errorf("%s, %s: got %v, ignored %v, addresses %v; want %d", node, c.more, p, p.Ignored, p.Addresses, c.want)
				}
			}
		}
	})
}

// SCOM 2019 is named after its console. A new console of a later version names the group, and so looks foreign.
func TestManagementGroupKeepsTheSignaturesWhenSCOMHasANewName(t *testing.T) {
	inWorld(t, site{consoles: 1, scom: scom2019, settings: quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		upgraded := scomtest.New(scomtest.Options{Seed: 9})
		console := upgraded.Console(scomtest.ConsoleOptions{})
		ln, err := w.net.Listen("scom9:80")
		if err != nil {
			w.t.Fatal(err)
		}
		console.Serve(ln)
		defer console.Close()

		move := []string{"scom1", "scom9", `"Password": "plain:(hidden)"`, fmt.Sprintf(`"Password": %q`, w.password)}
		text := strings.NewReplacer(move...).Replace(w.settingsOf("primary").Text)
		tests, err := w.forcingOperator("primary").TestSettings(w.t.Context(), []byte(text))
		if err != nil || len(tests) != 1 || tests[0].Result != v1.TestFailed || !strings.Contains(tests[0].Text, "CONTOSO-MG") {
			w.t.Errorf("the test of a console that the leader refuses: got %+v, %v", tests, err)
		}
		w.change("primary", move...)
		w.awaitAdvice(v1.Stopped, alert.CauseOtherManagementGroup, time.Minute)

		w.change("primary", `"ScomServers"`, `"ManagementGroup": "scom1", "ScomServers"`)
		id := upgraded.Raise(scomtest.Alert{Name: "after the move", Severity: scomtest.Error})
		w.pass(time.Minute)
		if e, _ := w.lams[0].Latest(id); !strings.Contains(string(e.Body), "scom1::"+id) {
			w.t.Errorf("the LAM got %q; the status is %+v", e.Body, w.status("primary").Verdict)
		}
	})
}
