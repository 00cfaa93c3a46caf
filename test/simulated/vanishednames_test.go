package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// raiseNamed raises n alerts, each with a name and a host of its own.
func (v *vendorSite) raiseNamed(n int) []string {
	all := make([]scomtest.Alert, n)
	for i := range all {
		all[i] = diskFull
		all[i].Name, all[i].PrincipalName = fmt.Sprint("Disk ", i, " full"), fmt.Sprint("sql", i, ".contoso.com")
	}
	return v.group.RaiseAll(all)
}

// hasCloses checks that the chat has one close for each of the first n alerts of raiseNamed.
func (v *vendorSite) hasCloses(n int) {
	v.t.Helper()
	var all string
	for _, m := range v.messages() {
		all += m.Text + "\n"
	}
	for i := range n {
		if want := fmt.Sprint("Closed: Disk ", i, " full on sql", i, ".contoso.com: C:"); strings.Count(all, want) != 1 {
			v.t.Fatalf("got %q, want %q once", all, want)
		}
	}
}

func TestAChatNamesAnAlertThatVanishedWhileNoNodeRan(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"slack", "teams"}, site{}, func(v *vendorSite, _ string) {
		id := v.raiseNamed(2)[0]
		v.pass(time.Minute)
		v.stop("primary")
		v.group.Delete(id)
		v.start("primary")
		v.pass(15 * time.Minute)
		v.hasCloses(1)
		v.traceSays(id, "no longer")
	})
}

func TestANewLeaderNamesManyVanishedAlertsFromItsCopyOfTheRecord_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"slack"}, site{nodes: 3}, func(v *vendorSite, _ string) {
		ids := v.raiseNamed(1200) // more than one reconcile asks for
		v.pass(5 * time.Minute)
		for _, id := range ids {
			v.group.Delete(id)
		}
		v.stop(v.leader())
		v.pass(3 * time.Minute)
		if _, err := v.operator(v.leader()).ConfirmVanished(v.t.Context()); err != nil {
			v.t.Fatal(err)
		}
		v.pass(10 * time.Minute)
		v.hasCloses(len(ids))
	})
}

func TestAChatGetsTheCloseOfAVanishedAlertWithoutARecord_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"slack"}, site{node: `"RecordDays": 0,`}, func(v *vendorSite, _ string) {
		id := v.raiseNamed(2)[0]
		v.pass(time.Minute)
		v.stop("primary")
		v.group.Delete(id)
		v.start("primary")
		v.pass(15 * time.Minute)
		if all := v.messages(); !strings.HasPrefix(all[len(all)-1].Text, "✅ Closed: closed in SCOM (groomed)") {
			v.t.Errorf("got %+v, want a close without a name", all)
		}
	})
}
