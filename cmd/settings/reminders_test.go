package settings

import (
	"testing"
	"time"
)

func TestRemindersAreOnUnlessTheyAreTurnedOff(t *testing.T) {
	byType := map[string]time.Duration{
		"pagerduty": time.Hour, "slack": time.Hour, "teams": time.Hour,
		"servicenow": 24 * time.Hour, "apex-aiops": 24 * time.Hour,
	}
	for typ, want := range byType {
		entry, err := AddDestination([]byte(goodCluster), typ, "new")
		if err != nil {
			t.Fatal(err)
		}
		interval := func() time.Duration {
			c, _ := entry.Parse("") // the entry lacks its address and secret
			return c.SendPolicy(Destination{Name: "new", Type: typ}).Remind
		}
		if got := interval(); got != want {
			t.Errorf("%s without the key: got %v, want %v", typ, got, want)
		}
		entry.Set(remindKey, "0")
		if got := interval(); got != 0 {
			t.Errorf("%s with 0: got %v", typ, got)
		}
	}
}
