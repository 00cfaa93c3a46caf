package settings

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRemindersAreOnUnlessTheyAreTurnedOff(t *testing.T) {
	byType := map[string]time.Duration{
		"pagerduty": time.Hour, "ntfy": 0,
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

func TestAChatAcceptsRemindMinutesWithAWarning(t *testing.T) {
	entry, err := AddDestination([]byte(goodCluster), "slack", "new")
	if err != nil {
		t.Fatal(err)
	}
	entry.Set("UrlSecret", "plain:services/T1/B2/secret")
	entry.Set(remindKey, "5")
	c, faults := entry.Parse("")
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if got := c.SendPolicy(Destination{Name: "new", Type: "slack"}).Remind; got != 0 {
		t.Errorf("got reminders every %v, want none", got)
	}
	if got := fmt.Sprint(c.Warnings); !strings.Contains(got, "is not used, since a chat") {
		t.Errorf("got the warnings %s, want one that the key is not used", got)
	}
}
