package simulated

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// passwordFiles writes two files with a password each, and returns their paths.
func passwordFiles(t *testing.T, one, other string) (string, string) {
	t.Helper()
	dir := t.TempDir()
	paths := []string{filepath.Join(dir, "one"), filepath.Join(dir, "other")}
	for i, text := range []string{one, other} {
		if err := os.WriteFile(paths[i], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths[0], paths[1]
}

// lockWatch notes when bad log-ons happen, as the directory sees them.
type lockWatch struct {
	*world
	at []time.Time
}

func (l *lockWatch) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		l.world.pass(time.Second)
		for len(l.at) < l.group.BadLogons(scomtest.DefaultAccount.User) {
			l.at = append(l.at, time.Now())
		}
	}
}

// within is the most bad log-ons in any stretch of time of that length.
func (l *lockWatch) within(d time.Duration) (most int) {
	for i := range l.at {
		n := 0
		for _, at := range l.at[i:] {
			if at.Sub(l.at[i]) < d {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// upheaval is one thing that makes a node or a console start again, of several in turn.
func (l *lockWatch) upheaval(i int) {
	leader := l.leader()
	if leader == "" {
		return
	}
	switch i % 5 {
	case 0: // a refusal is no reason to be unfit
		if _, err := l.operator(leader).Transfer(context.Background(), v1.TransferOrder{}); err != nil {
			l.t.Errorf("transfer from %s: %v", leader, err)
		}
	case 1:
		l.crash(leader)
		l.pass(10 * time.Second)
		l.start(leader)
	case 2:
		l.consoles[i/5%2].SetFaults(scomtest.Faults{Hang: true})
		l.pass(40 * time.Second)
		l.consoles[i/5%2].Heal()
	case 3:
		l.stop(leader)
		l.pass(5 * time.Second)
		l.start(leader)
	case 4:
		for _, c := range l.consoles {
			c.DropSessions()
		}
	}
}

// A changed password costs four failed logons for all nodes together, and then one every 35 minutes, whatever is restarted, handed
// over or probed. Moogsoft gets one alarm, and a password that was corrected is used at once.
func TestTheClusterNeverLocksTheAccount_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, neverLocksTheAccount)
}

func neverLocksTheAccount(t *testing.T, windows bool) {
	file, _ := passwordFiles(t, scomtest.DefaultAccount.Password, "")
	s := site{windows: windows, nodes: 3, consoles: 2, node: fewHeartbeats(), password: "file:" + file, settings: quick}
	s.scom = scomtest.Options{NoPasswordHistory: true}
	inWorld(t, s, func(w *world) {
		w.formed()
		l := &lockWatch{world: w}
		w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
		for _, c := range w.consoles {
			c.DropSessions()
		}
		w.raise(5)
		begin := time.Now()
		l.pass(20 * time.Second)
		for i := 0; time.Since(begin) < 4*time.Minute; i++ {
			l.upheaval(i)
			l.pass(20 * time.Second)
		}
		if len(l.at) != 3 {
			t.Errorf("%d bad log-ons in %v, want 3", len(l.at), time.Since(begin))
		}
		if changes := len(w.status("witness").Changes); changes < 4 {
			t.Errorf("only %d changes of leaders: this proves little", changes)
		}
		w.checkRefusalIsTold(windows)
		for i := 0; time.Since(begin) < 55*time.Minute; i++ {
			l.upheaval(i)
			l.pass(7 * time.Minute)
		}
		if n := len(l.at); n != 5 || l.within(30*time.Minute) > 4 {
			t.Errorf("%d bad log-ons in an hour, %d of them within 30 minutes: at %v", n, l.within(30*time.Minute), l.at)
		}
		before := len(l.at)
		if err := os.WriteFile(file, []byte("changed"), 0o600); err != nil {
			t.Fatal(err)
		}
		w.awaitDelivered(time.Minute)
		l.pass(2 * time.Minute)
		if len(l.at) != before {
			t.Errorf("%d more bad log-ons with the right password", len(l.at)-before)
		}
		if got := w.own("scom-outage"); len(got) > 0 {
			t.Errorf("got a second alarm for the same fault: %v", got)
		}
		if got, want := fmt.Sprint(w.own("scom-logon")), "[5 0]"; got != want {
			t.Errorf("self-alerts: severities %s, want %s", got, want)
		}
		w.checkWell(0)
	})
}

// rejection is the cause of a wrong password.
func rejection(windows bool) alert.Cause {
	if windows {
		return alert.CauseLogonHandshake
	}
	return alert.CauseLogonRejected
}

// namesNextTry matches the account, followed by a time.
var namesNextTry = regexp.MustCompile(`CONTOSO\\svc-moogsoft.*\d\d:\d\d UTC`)

// checkRefusalIsTold looks for plain words on the leader's page, in Moogsoft and in the log.
func (w *world) checkRefusalIsTold(windows bool) {
	w.t.Helper()
	cause := rejection(windows)
	var v v1.Verdict
	w.await("the page names the account", time.Minute, func() bool {
		v = w.status(w.leader()).Verdict
		return strings.Contains(v.Text, `CONTOSO\svc-moogsoft`)
	})
	if !contains(v.Text, notDelivering) || !namesNextTry.MatchString(v.Text) || !wordingtest.HasAction(v.Do, cause) {
		w.t.Errorf("the page says %q, do %q", v.Text, v.Do)
	}
	refusal := alert.CauseAccountRejected.Wording().Alarm.Fill(wording.Facts{
		Subject: "CONTOSO" + anyText, Server: anyText, Detail: anyText, Time: anyText, Count: 3,
	})
	alarm := wording.WhatToDo.Fill(wording.Facts{Detail: refusal, Advice: cause.RemedyAt("scom1")})
	told := slices.ContainsFunc(w.lams[0].Received(), func(e publishertest.Event) bool {
		return strings.HasSuffix(e.ExternalID, "::scom-logon") && contains(strings.ReplaceAll(string(e.Body), `\"`, `"`), alarm)
	})
	if !told {
		w.t.Error("Moogsoft was not told of the refused log-on")
	}
	if !contains(w.log.String(), `CONTOSO\svc-moogsoft`+anyText+cause.RemedyAt("scom1")) {
		w.t.Error("the log says nothing")
	}
}

// A console that fails in each log-on may have looked at the password, so the account is left alone; but nobody says that it was
// refused.
func TestNoVerdictOnTheLogOn(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Status: 500, Message: "Hiba.", Path: "authenticate"})
		w.pass(3 * time.Minute)
		w.consoles[0].Heal()
		v := w.status("primary").Verdict
		if !strings.Contains(v.Text, "scom1 neither accepted nor rejected") || !namesNextTry.MatchString(v.Text) ||
			!wordingtest.HasAction(v.Do, alert.CauseLogonResultUnknown) {
			t.Errorf("the page says %q, do %q", v.Text, v.Do)
		}
		if log := w.log.String(); wordingtest.HasExplanation(log, alert.CauseAccountRejected) || wordingtest.HasAction(log, alert.CauseLogonRejected) {
			t.Errorf("the log says\n%s", log)
		}
		w.raise(1)
		w.awaitDelivered(10 * time.Minute)
	})
}

// Settings that name another secret end the pause at once; the old ones, put back, are still left alone.
func TestChangedSettingsEndThePause_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	wrong, right := passwordFiles(t, "wrong", scomtest.DefaultAccount.Password)
	inWorld(t, site{nodes: 2, password: "file:" + wrong, settings: quick}, func(w *world) {
		bad := func() int { return w.group.BadLogons(scomtest.DefaultAccount.User) }
		w.await("the Primary leads", 10*time.Second, func() bool { return w.leader() == "primary" })
		w.raise(5)
		w.pass(2 * time.Minute)
		w.change("primary", wrong, right)
		w.awaitDelivered(20 * time.Second)
		w.change("primary", right, wrong)
		w.pass(time.Minute)
		w.change("primary", `"HeartbeatSeconds": 0`, `"HeartbeatSeconds": 60`)
		w.pass(time.Minute)
		if bad() != 3 {
			t.Errorf("%d bad log-ons, want only the first three", bad())
		}
		w.change("primary", "scom1:80/OperationsManager", "scom1/OperationsManager")
		if w.pass(time.Minute); bad() != 4 {
			t.Errorf("%d bad log-ons, want one more at the new address", bad())
		}
		w.change("primary", wrong, right)
		w.raise(5)
		w.awaitDelivered(20 * time.Second)
	})
}

func TestAFormerLeaderForgetsFaultsThatHaveEnded_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for alarms, begin := range map[string]func(*world){"[5 0]": refuseLogOn, "[]": lamSet(publishertest.Faults{Status: 503})} {
		t.Run("alarms "+alarms, func(t *testing.T) {
			inWorld(t, site{nodes: 2, node: fewHeartbeats(), settings: quick + `"Failback": "manual",`}, func(w *world) {
				transfer := func() {
					if _, err := w.operator(w.leader()).Transfer(context.Background(), v1.TransferOrder{}); err != nil {
						w.t.Fatal(err)
					}
					w.pass(20 * time.Second)
				}
				w.formed()
				begin(w)
				w.raise(1)
				w.pass(2 * time.Minute)
				transfer()
				healConsole(w)
				healLAM(w)
				w.pass(11 * time.Minute)
				if v := w.status("primary").Verdict; v.Level != v1.OK {
					t.Errorf("the standby says %q", v.Text)
				}
				w.consoles[0].SetFaults(scomtest.Faults{Latency: 3 * time.Second, Path: "authenticate"})
				transfer()
				if got, lam := fmt.Sprint(w.own("scom-logon")), w.status("primary").LAMs[0]; got != alarms || lam.State == "failing" {
					t.Errorf("got alarms %s, want %s; the LAM is %s", got, alarms, lam.State)
				}
			})
		})
	}
}

func TestAFormerLeaderMakesNoLogOns(t *testing.T) {
	inWorld(t, site{nodes: 2, node: fewHeartbeats(), settings: `"Failback": "manual",`}, func(w *world) {
		w.formed()
		w.consoles[0].DropSessions()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Status: 500})
		w.pass(30 * time.Second)
		if _, err := w.operator("primary").Transfer(context.Background(), v1.TransferOrder{Force: true}); err != nil {
			w.t.Fatal(err)
		}
		w.pass(30 * time.Second)
		before := w.consoles[0].Counters().Faulted
		w.pass(4 * time.Minute)
		if got := w.consoles[0].Counters().Faulted - before; got < 3 || got > 4 {
			w.t.Errorf("got %d log-ons in four minutes, want one a minute", got)
		}
	})
}

func TestLogOnsWithoutAResultAreAnOutage(t *testing.T) {
	inWorld(t, site{settings: quick + `"OutageAlertAfter": 900,`}, func(w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Status: 500, Path: "authenticate"})
		for _, want := range []string{"[] []", "[] [5]"} {
			w.pass(10 * time.Minute)
			if got := fmt.Sprint(w.own("scom-logon"), w.own("scom-outage")); got != want {
				t.Errorf("scom-logon and scom-outage: got %s, want %s", got, want)
			}
		}
	})
}

// IIS refuses the right password while a domain controller restarts.
func TestOnlyARefusalByIISThatLastsIsAnAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		then scomtest.Faults
		want string
	}{
		"it ends":              {scomtest.Faults{}, "[] []"},
		"it lasts":             {scomtest.Faults{WrongPassword: true}, "[5] []"},
		"the consoles go down": {scomtest.Faults{Down: true}, "[] [5]"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{windows: true, consoles: 2}, func(w *world) {
				w.raise(1)
				w.pass(3 * time.Minute) // the standby's connection has ended
				refuseLogOn(w)
				w.await("a refusal", time.Minute, func() bool { return w.consoles[0].Counters().BadLogons == 1 })
				for _, console := range w.consoles {
					console.SetFaults(c.then)
				}
				if w.raise(1); c.then == (scomtest.Faults{}) {
					w.awaitDelivered(5 * time.Second) // from the standby
					w.pass(time.Minute)
					w.checkWell(0)
				}
				w.pass(7 * time.Minute)
				if got := fmt.Sprint(w.own("scom-logon"), w.own("scom-outage")); got != c.want {
					t.Errorf("scom-logon and scom-outage: got %s, want %s", got, c.want)
				}
			})
		})
	}
}
