package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// These are the limits that docs/design.md states.
func TestAChangeOfGroupArrivesWithinTwoMinutes(t *testing.T) {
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
		w.consoles[0].Set(scomtest.Faults{Latency: 100 * time.Millisecond})
		w.group.RaiseAll(alerts)
		w.awaitDelivered(time.Minute)
		w.pass(3 * time.Minute) // until no poll shows them any more
		if l.IDs() != 0 {
			t.Fatalf("the webhook got %d alerts of no group", l.IDs())
		}
		for i := range groups / 2 {
			w.group.SetMembers(names[i], objects[i:i+1])
		}
		w.await("the alerts of the first new members", 2*time.Minute, func() bool { return l.IDs() == len(alerts)/2 })

		w.stop(w.leader())
		for i := groups / 2; i < groups; i++ {
			w.group.SetMembers(names[i], objects[i:i+1])
		}
		w.await("the other alerts, after a failover", 2*time.Minute, func() bool { return l.IDs() == len(alerts) })
	})
}
