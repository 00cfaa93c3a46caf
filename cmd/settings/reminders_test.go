package settings

import (
	"strings"
	"testing"
)

func TestOnlyCheckSuggestsRemindersAndOnlyWithoutTheKey(t *testing.T) {
	for keys, want := range map[string]int{"": 1, `"RemindMinutes": 0,`: 0, `"RemindMinutes": 60,`: 0} {
		b := newBench(t)
		b.file("key", strings.Repeat("a", 32), 0o600)
		b.clusterKeys(`"ScomServers"`, `"Destinations": [{`+keys+`"Name": "team", "Type": "pagerduty", "RoutingKey": "file:key"}], "ScomServers"`)
		r, out := b.check()
		if !r.OK() || strings.Count(out, RemindKey) != want {
			t.Fatalf("with %q, want %d suggestions and no error:\n%s", keys, want, out)
		}
		if len(r.Cluster.Warnings) > 0 {
			t.Errorf("with %q, the status would show %v", keys, r.Cluster.Warnings)
		}
	}
}

func TestANewEntryIsProposedTheRemindersOfItsType(t *testing.T) {
	want := map[string]string{TypePagerDuty: "60", TypeServiceNow: "1440", TypeApex: "1440", TypeSlack: "60", TypeTeams: "60"}
	for _, typ := range TypeNames() {
		entry, err := AddDestination([]byte(goodCluster), typ, "new")
		if err != nil {
			t.Fatal(err)
		}
		if got := entry.ProposedReminders(); got != want[typ] {
			t.Errorf("%s: got %q, want %q", typ, got, want[typ])
		}
		entry.Set(RemindKey, "0")
		if got := entry.ProposedReminders(); got != "" {
			t.Errorf("%s: got %q in place of the operator's own value", typ, got)
		}
	}
}
