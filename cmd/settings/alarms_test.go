package settings

import (
	"strings"
	"testing"
)

func TestOnlyASecondPagerIsAskedAboutAlarms(t *testing.T) {
	const pager = `{"Name": "ops", "Type": "pagerduty", "RoutingKey": "file:key"`
	for _, c := range []struct{ name, entries, typ, own, want string }{
		{name: "the first pager", typ: "pagerduty"},
		{name: "the second pager", entries: pager + `}`, typ: "pagerduty", want: "ops"},
		{name: "the first has no alarms", entries: pager + `, "Alarms": false}`, typ: "pagerduty"},
		{name: "the key is given", entries: pager + `}`, typ: "pagerduty", own: "true"},
		{name: "a chat", entries: pager + `}`, typ: "slack"},
	} {
		text := strings.Replace(goodCluster, `"ScomServers"`, `"Destinations": [`+c.entries+`], "ScomServers"`, 1)
		entry, err := AddDestination([]byte(text), c.typ, "new")
		must(t, err)
		if c.own != "" {
			entry.Set(AlarmsKey, c.own)
		}
		if got := entry.EarlierPagerWithAlarms(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
