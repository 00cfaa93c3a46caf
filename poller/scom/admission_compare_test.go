package scom

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// Each poll needs a log-on here, so any pause of the shared account would fail one.
func TestAStandbyThatRefusesTheAccountDoesNotStopTheConsoleInUse_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, ntlm := range map[string]*scomtest.NTLMOptions{"network": nil, "windows": {EachRequest: true}} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NTLM: ntlm}, {NTLM: ntlm}}, func(c *Config) {
				c.OpenAlerts = func(int) []alert.ID { return nil }
				if ntlm != nil {
					windowsAuth(c)
				}
			})
			w.group.Raise(scomtest.Alert{Name: "a"})
			// A copy of the group, with the same alert, has its own passwords.
			w.consoles[1].Close()
			other := scomtest.New(scomtest.Options{})
			other.Raise(scomtest.Alert{Name: "a"})
			w.serve("c2", other.Console(scomtest.ConsoleOptions{NTLM: ntlm}))
			user := scomtest.DefaultAccount.User
			other.SetPassword(user, "another")
			work := func(d time.Duration) {
				for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Minute) {
					w.consoles[0].SetFaults(scomtest.Faults{SessionGone: true, Path: "data/alert"})
					w.mustPoll()
				}
			}

			work(time.Hour)
			if n, s := other.BadLogons(user), w.client.Status()[1]; n > 5 || s.State != StateFailing || !s.Cause.MayLockAccount() {
				t.Errorf("%d refused log-ons in an hour, want at most five; the standby is %+v", n, s)
			}

			other.SetPassword(user, scomtest.DefaultAccount.Password)
			work(45 * time.Minute)
			if s := w.client.Status()[1]; s.State != StateReachable {
				t.Errorf("once it accepts the account, the standby is %+v", s)
			}
		})
	}
}

func TestAStandbyWithItsOwnAccountIsTriedAgainByTheSameRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spare := scomtest.DefaultAccount
		spare.User = `CONTOSO\svc-spare`
		w := newWorld(t, scomtest.Options{Accounts: []scomtest.Account{scomtest.DefaultAccount, spare}}, []scomtest.ConsoleOptions{{}, {}}, func(c *Config) {
			c.OpenAlerts, c.Consoles[1].User = func(int) []alert.ID { return nil }, "svc-spare"
		})
		w.group.Raise(scomtest.Alert{Name: "a"})
		w.group.SetPassword(spare.User, "another")
		for range 90 {
			w.mustPoll()
			synctest.Sleep(time.Minute)
		}
		if n := w.group.BadLogons(spare.User); n != 6 {
			t.Errorf("%d refused log-ons, want 6", n)
		}
		w.group.SetPassword(spare.User, spare.Password)
		w.client.RetryNow(true)
		w.mustPoll()
		synctest.Sleep(time.Second)
		if s, refused := w.client.Status()[1], w.client.RejectedAccounts(); s.State != StateReachable || len(refused) > 0 {
			t.Errorf("after the order the standby is %+v; refused: %+v", s, refused)
		}
	})
}
