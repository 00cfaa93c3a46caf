package scom

import (
	"testing"
	"testing/synctest"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestAStoppedServicePausesNoLogOnInAnyLanguage(t *testing.T) {
	for _, language := range []string{"", "de", "ja"} {
		synctest.Test(t, func(t *testing.T) {
			consoles := []scomtest.ConsoleOptions{{Language: language, BadLogonStatus: 500}}
			w := newWorld(t, scomtest.Options{}, consoles, nil)
			w.consoles[0].SetFaults(scomtest.Faults{ServiceDown: true})
			if f := w.mustFail(alert.FaultTransport); f.Cause != alert.CauseDataAccessService || w.client.IsLogOnPaused(0) {
				t.Errorf("%q: got the cause %q, and a pause of %v", language, f.Cause, f.RetryAfter)
			}
			w.consoles[0].Heal()
			w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
			if _, _, err := w.poll(alert.Query{}); err == nil || len(w.client.RejectedAccounts()) == 0 {
				t.Errorf("%q: a wrong password gives %v, and is not counted", language, err)
			}
		})
	}
}

func TestARoleThatMayOnlyReadCostsOneLogOnInAnyLanguage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		account := scomtest.DefaultAccount
		account.Role = "Read-Only Operator"
		w := newWorld(t, scomtest.Options{Accounts: []scomtest.Account{account}}, []scomtest.ConsoleOptions{{Language: "ja"}}, nil)
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		for range 5 {
			if _, err := w.client.SetState(t.Context(), ids(t, id), 255, ""); alert.AsFault(err).Cause != alert.CauseMayNotChange {
				t.Fatalf("got %v", err)
			}
		}
		if n := w.consoles[0].Counters().Logons; n != 2 {
			t.Errorf("%d log-ons, want the first and one more", n)
		}
	})
}
