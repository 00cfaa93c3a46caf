package publishertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroomingKeepsOnlyOpenAndRecentIncidents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		routingKey := strings.Repeat("k", 32)
		p := NewPagerDuty(routingKey)
		trigger := func(key string) {
			const event = `{"routing_key": %q, "event_action": "trigger", "dedup_key": %q, "payload": {"summary": "s", "source": "h", "severity": "error"}}`
			if err := p.Take(fmt.Appendf(nil, event, routingKey, key)); err != nil {
				t.Fatal(err)
			}
		}
		trigger("old")
		trigger("open")
		trigger("recent")
		p.Resolve("old", "Ann")
		synctest.Sleep(2 * time.Hour)
		p.Resolve("recent", "Ann")
		p.Groom(time.Now().Add(-time.Hour))
		trigger("new")

		var got []string
		for _, i := range p.Incidents() {
			got = append(got, fmt.Sprint(i.Number, i.Key))
		}
		if want := "[2open 3recent 4new]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
		kept := fmt.Sprint(len(p.incidents), len(p.byID), len(p.byKey), len(p.byService[p.id]), len(p.newest), len(p.entries), len(p.Received()))
		if want := "3 3 3 3 3 7 1"; kept != want {
			t.Errorf("the lists have %s entries, want %s", kept, want)
		}
		if p.Counts().Events != 4 {
			t.Errorf("%d events are counted, want 4", p.Counts().Events)
		}
	})
}
