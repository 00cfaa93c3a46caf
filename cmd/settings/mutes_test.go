package settings

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestAWindowIsRefusedWithItsCause(t *testing.T) {
	const times = `"Days": "Mon-Fri", "Hours": "08:00-18:00", "TimeZone": "Europe/Berlin"`
	const host = `, "Host": "web01"`
	for window, want := range map[string]string{
		times + host:                          "",
		times + `, "Destination": "default"`:  "",
		times + `, "Alarms": true`:            "",
		times + `, "All": true`:               "",
		times:                                 "mutes nothing",
		times + `, "Host": "*"`:               `set "All" to true`,
		times + host + `, "All": true`:        "cannot be combined",
		times + `, "Host": "web01, web02"`:    `Host: "web01, web02" is not a host name`,
		times + `, "Host": "web0?"`:           "the only wildcard is *",
		times + `, "Destination": "pager"`:    `"pager" is not a destination of alerts: choose default`,
		times + `, "Destination": "my pager"`: "cannot be used as a name",

		`"Days": "Mo-Fr", "Hours": "08:00-18:00", "TimeZone": "UTC"` + host:   `"Mo-Fr" is not a day of the week`,
		`"Days": "", "Hours": "08:00-18:00", "TimeZone": "UTC"` + host:        "is empty",
		`"Days": "Mon", "Hours": "8-18", "TimeZone": "UTC"` + host:            "24-hour clock",
		`"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "CET"` + host:     "Europe/Berlin",
		`"Days": "Mon", "Hours": "08:00-18:00"` + host:                        "TimeZone",
		`"Days": "Mon-Sun", "Hours": "00:00-24:00", "TimeZone": "UTC"` + host: "never ends",
	} {
		c, faults := ParseCluster("f", []byte(with(`"MuteWindows": [{`+window+`}]`)), Options{})
		switch {
		case want == "" && (len(faults) > 0 || c.MuteWindows[0].Week == nil):
			t.Errorf("%s: got %v, want a window", window, faults)
		case want != "" && (len(faults) != 1 || !strings.Contains(faults.Error(), want)):
			t.Errorf("%s: got %v, want one fault with %q", window, faults, want)
		}
	}
}

func TestTheManualsWindowMutesThePagerByDay(t *testing.T) {
	page, err := os.ReadFile("../../docs/noise.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile("(?s)# Page only outside office hours.*?```jsonc(.*?)```").FindSubmatch(page)
	if recipe == nil {
		t.Fatal("docs/noise.md has no such recipe")
	}
	const pager = `"Destinations": [{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "file:key"}], `
	c, faults := ParseCluster("noise.md", []byte(with(pager+string(recipe[1]))), Options{Dir: t.TempDir()})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	w, monday := c.MuteWindows[0], time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	if got := w.Week.Last(monday).Until.Sub(monday); got != 5*time.Hour || !w.EveryAlert() || w.Destination != "pagerduty" {
		t.Errorf("got %+v, which ends %v after noon in UTC", w, got)
	}
}
