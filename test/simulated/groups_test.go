package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// The two minutes of docs/design.md hold up to these numbers of groups and alerts, if SCOM answers a query in 100 ms.
func TestAChangeOfGroupArrivesWithinTwoMinutes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const groups, each = 10, 200
	members := map[string][]string{}
	var names, objects []string
	var alerts []scomtest.Alert
	for i := range groups {
		name, object := fmt.Sprintf("Contoso.G%d", i), fmt.Sprintf("11111111-0000-0000-0000-%012d", i)
		members[name], names, objects = nil, append(names, name), append(objects, object)
		for range each {
			alerts = append(alerts, scomtest.Alert{Name: "Disk full", Severity: scomtest.Error, ObjectID: object})
		}
	}
	settings := strings.Replace(hook, `"Type"`, `"Groups": ["`+strings.Join(names, `", "`)+`"], "Type"`, 1)
	inWorld(t, site{nodes: 3, settings: settings, scom: scomtest.Options{Groups: members}}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		w.consoles[0].SetFaults(scomtest.Faults{Latency: 100 * time.Millisecond})
		w.group.RaiseAll(alerts)
		w.awaitDelivered(time.Minute)
		w.pass(3 * time.Minute) // until no poll shows them any more
		if l.IDCount() != 0 {
			t.Fatalf("the webhook got %d alerts of no group", l.IDCount())
		}
		for i := range groups / 2 {
			w.group.SetMembers(names[i], objects[i:i+1])
		}
		w.await("the alerts of the first new members", 2*time.Minute, func() bool { return l.IDCount() == len(alerts)/2 })

		w.stop(w.leader())
		for i := groups / 2; i < groups; i++ {
			w.group.SetMembers(names[i], objects[i:i+1])
		}
		w.await("the other alerts, after a failover", 2*time.Minute, func() bool { return l.IDCount() == len(alerts) })
	})
}

// While its group is unknown a destination must skip no part of time, or an alert that is closed by then would never arrive.
func TestADestinationCatchesUpWhenItsGroupIsBack_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const member = "11111111-0000-0000-0000-000000000001"
	settings := strings.Replace(hook, `"Type"`, `"Groups": ["Contoso.SQL"], "Type"`, 1)
	inWorld(t, site{settings: settings, scom: scomtest.Options{Groups: map[string][]string{"Contoso.SQL": {member}}}}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		disk := scomtest.Alert{Name: "Disk full", Severity: scomtest.Error, ObjectID: member}
		w.group.Raise(disk)
		w.await("the first alert", time.Minute, func() bool { return l.IDCount() == 1 })
		w.group.DeleteGroup("Contoso.SQL")
		short := w.group.Raise(disk)
		w.group.SetState(short, scomtest.Closed, "System")
		w.pass(5 * time.Minute)
		if now := w.status("primary"); !strings.Contains(now.Verdict.Text, `"Contoso.SQL"`) || strings.Contains(fmt.Sprint(now.Warnings), "does not show") {
			t.Errorf("the status is %q, with the warnings %q", now.Verdict.Text, now.Warnings)
		}
		if said := fmt.Sprint(w.trace("primary", short)); !strings.Contains(said, "hook waits, because SCOM cannot select") || strings.Contains(said, "is down") {
			t.Errorf("trace says %s, want that only hook waits", said)
		}
		w.group.SetMembers("Contoso.SQL", []string{member})
		w.await("the alert from that time", 10*time.Minute, func() bool { _, has := l.Latest(short); return has })
	})
}
