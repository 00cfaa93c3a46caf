package settings

import (
	"fmt"
	"strings"
	"testing"
)

const (
	followedPager = `"Type": "pagerduty", "RoutingKey": "plain:` + aRoutingKey + `", "SyncBack": ["Close"]`
	followedNow   = `"Type": "servicenow", "Url": "https://now/api/global/em/jsonv2", "ApiKey": "plain:s3cret", "SyncBack": ["ticket"]`
)

func parseEntry(entry string) (*Cluster, Faults) {
	return ParseCluster("f", []byte(someDestinations(`{"Name": "d", `+entry+"}")), Options{})
}

func TestSyncBackHasAnAddressOrAFault(t *testing.T) {
	for entry, want := range map[string]string{
		followedPager:                           `secret set "Destinations[d].ApiKey"`,
		followedPager + `, "ApiKey": "plain:k"`: "at https://api.pagerduty.com.",
		followedPager + `, "ApiKey": "plain:k", "Url": "https://events.eu.pagerduty.com"`: "at https://api.eu.pagerduty.com.",
		followedNow: "at https://now.",
		followedNow + `, "ApiUrl": "https://gateway/now"`:                 "at https://gateway/now.",
		followedNow + `, "Mapping": {"signature": "name"}`:                "default signature",
		`"Type": "webhook", "Url": "https://hook", "SyncBack": ["close"]`: "does not belong",
	} {
		cfg, faults := parseEntry(entry)
		got := fmt.Sprint(faults)
		if len(faults) == 0 {
			s, err := cfg.SyncBackConfig(cfg.SyncBackDestinations()[0])
			got = fmt.Sprint("at ", s.API.Endpoints[0].URL, ".", err)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", entry, got, want)
		}
	}
}

func TestApiUrlIsANewReceiverOfTheSecret(t *testing.T) {
	before, _ := parseEntry(followedNow)
	after, _ := parseEntry(followedNow + `, "ApiUrl": "https://elsewhere"`)
	if got := fmt.Sprint(after.NewReceivers(before)); !strings.Contains(got, "https://elsewhere") {
		t.Errorf("got %s", got)
	}
}
