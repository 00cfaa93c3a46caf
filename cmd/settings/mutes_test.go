package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"scomconnector/cluster/state"
)

func TestAWindowIsRefusedWithItsCause(t *testing.T) {
	const times = `"Days": "Mon-Fri", "Hours": "08:00-18:00", "TimeZone": "Europe/Berlin"`
	const host = `, "Host": "web01"`
	for window, want := range map[string]string{
		times + host:                             "",
		times + `, "Destination": "default"`:     "",
		times + `, "Alarms": true`:               "",
		times + `, "All": true`:                  "",
		times:                                    "mutes nothing",
		times + `, "Host": "*"`:                  `set "All" to true`,
		times + host + `, "All": true`:           "cannot be combined",
		times + `, "Host": "web01, web02"`:       `Host: "web01, web02" is not a host name`,
		times + `, "Object": "C:"`:               "",
		times + `, "Object": "C:", "All": true`:  "or an Object",
		times + `, "Hosts": ["web01", "db*"]`:    "",
		times + `, "Hosts": ["web01", "*"]`:      `set "All" to true`,
		times + `, "Hosts": ["web01", "a b"]`:    `Hosts[1]: "a b" is not a host name`,
		times + `, "Hosts": [], "Alert": "Disk"`: "Hosts: is empty",
		times + `, "Destination": "pager"`:       `"pager" is not a destination of alerts: choose default`,
		times + `, "Destination": "my pager"`:    "cannot be used as a name",

		times + host + `, "Except": ["12-25", "05-01", "26 March 2027"]`: "",
		times + host + `, "Except": ["01.05.2027"]`:                      "5 January or 1 May",
		times + host + `, "Except": ["25.12.", "01-05"]`:                 `"01-05" is ambiguous`,

		`"Days": "Mo-Fr", "Hours": "08:00-18:00", "TimeZone": "UTC"` + host:                   `"Mo-Fr" is not a day of the week`,
		`"Days": "", "Hours": "08:00-18:00", "TimeZone": "UTC"` + host:                        "is empty",
		`"Days": "Mon", "Hours": "8-18", "TimeZone": "UTC"` + host:                            "24-hour clock",
		`"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "CET"` + host:                     "Europe/Berlin",
		`"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "W. Europe Standard Time"` + host: "not an abbreviation or a name of Windows",
		`"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "UTC+1"` + host:                   "is an offset",
		`"Days": "Mon", "Hours": "08:00-18:00"` + host:                                        "TimeZone",
		`"Days": "Mon-Sun", "Hours": "00:00-24:00", "TimeZone": "UTC"` + host:                 "never ends",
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

const pagerEntry = `"Destinations": [{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "file:key"}], `

// parseWithPager returns valid settings with a LAM, a pager and the given keys.
func parseWithPager(t *testing.T, keys string) *Cluster {
	t.Helper()
	c := mustParse(t, with(pagerEntry+keys), Options{Dir: t.TempDir()})
	return c
}

func windowWarnings(c *Cluster) []string {
	return slices.DeleteFunc(c.Warnings.Strings(), func(warning string) bool { return !strings.Contains(warning, "MuteWindows") })
}

func TestAWindowThatProbablyMeansSomethingElseGetsAWarning(t *testing.T) {
	window := func(times, keys string) string {
		words := strings.Fields(times)
		return fmt.Sprintf(`{"Days": %q, "Hours": %q, "TimeZone": %q, %s},`, words[0], words[1], words[2], keys)
	}
	const (
		day      = "Mon-Fri 08:00-18:00 UTC"
		morning  = "Mon-Sun 00:00-07:00 UTC"
		evening  = "Mon-Sun 22:00-23:58 UTC"
		host     = `"Host": "web01"`
		monitors = `, "AtEnd": "monitors"`
	)

	for _, c := range []struct{ windows, want string }{
		{window(morning, host) + window(evening, `"Host": "WEB01"`), "[1].Hours: leaves a gap from Mon 23:58 to Tue 00:00 (2 min), and 6 more"},
		{window("Sat,Sun 00:00-23:55 UTC", host), "[0].Hours: leaves a gap from Sat 23:55 to Sun 00:00 (5 min). "},
		{window("Mon 00:00-07:00 UTC", host) + window("Sun 22:00-23:58 UTC", host), "[1].Hours: leaves a gap from Sun 23:58 to Mon 00:00"},
		{window("Mon 00:00-07:00 UTC", host) + window("Sun 22:00-23:59 UTC", host), ""},
		{window("Sat,Sun 00:00-23:59 UTC", host), ""},
		{window("Mon-Sun 00:00-23:59 UTC", host), "[0]: never ends"},
		{window(morning, host) + window(evening, `"Host": "web02"`), ""},
		{window(morning, host) + window("Mon-Sun 22:00-24:00 UTC", host), ""},
		{window(morning, host) + window("Mon-Sun 07:00-24:00 UTC", host), "[0]: never ends"},

		{window("Mon 08:00-18:00 Etc/GMT+1", host), `"Etc/GMT+1" means UTC-1`},
		{window("Mon 08:00-18:00 Etc/GMT-10", host), `"Etc/GMT-10" means UTC+10`},
		{window("Mon 08:00-18:00 Etc/GMT+0", host), ""},

		{window(day, `"Host": "web01|web02"`), "an entry of its own"},
		{window(day, `"Host": "web0?"`), "the only wildcard is *"},
		{window(morning, `"Hosts": ["a", "b"]`) + window(evening, `"Hosts": ["B", "A"]`), "leaves a gap"},
		{window(day, `"Host": "web01:5723"`), "leave out the port"},
		{window(day, `"Host": "web01.contoso.com."`), ""},

		{window(day, `"Alarms": true`+monitors), "mutes only alarms"},
		{window(day, `"Destination": "default"`+monitors), "only to pagers: default gets all open alerts"},
		{window(day, `"Destination": "pagerduty", "Except": ["12-25"]`+monitors), ""},
		{window(day, host+monitors), ""},
	} {
		got := windowWarnings(parseWithPager(t, `"MuteWindows": [`+c.windows+`]`))
		if c.want == "" && len(got) == 0 {
			continue
		}
		if c.want == "" || len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%s\ngot %q, want %q", c.windows, got, c.want)
		}
	}
}

func TestAHostWithAWordProcessorsDashIsRefusedUnlessItIsInUse(t *testing.T) {
	const window = `"MuteWindows": [{"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "UTC", %s}]`
	const destination = `"Destinations": [{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "file:key", %s}]`
	for key, text := range map[string]string{
		"MuteWindows[0].Host":          fmt.Sprintf(window, `"Host": "web–01"`),
		"MuteWindows[0].Hosts[1]":      fmt.Sprintf(window, `"Hosts": ["db-01", "web–01"]`),
		"Destinations[0].Computers[0]": fmt.Sprintf(destination, `"Computers": ["web\u201101", "db-01"]`),
		"Destinations[0].Filter":       fmt.Sprintf(destination, `"Filter": "host in ['web–01', 'db-01', 'Shop – Europe']"`),
		"GlobalFilter":                 `"GlobalFilter": "not (host startsWith 'test–')"`,
	} {
		c, faults := ParseCluster("f", []byte(with(text)), Options{Dir: t.TempDir()})
		if len(faults) > 0 {
			t.Fatalf("%s: got %v, want settings that a node can keep running", key, faults)
		}
		invalid := c.InvalidValues()
		if len(invalid) != 1 || invalid[0].Key != key || !strings.Contains(invalid[0].Message, "type a plain hyphen") {
			t.Errorf("%s: got %v, want it refused for its dash", key, invalid)
		}
		inUse := func() []state.ConfigVersion { return []state.ConfigVersion{{Text: c.Text}} }
		if excused := c.UnchangedInvalidValues(inUse); len(excused) != 1 {
			t.Errorf("%s: got %v, want it to pass while it is in use", key, excused)
		}
	}
}

func TestAnEditOfAWindowsObjectOrEndAffectsThePager(t *testing.T) {
	windowsOfPager := func(keys string) []string {
		c := parseWithPager(t, `"MuteWindows": [{"Days": "Mon", "Hours": "08:00-18:00", "TimeZone": "UTC", "Host": "web01"`+keys+`}]`)
		i := slices.IndexFunc(c.AlertPipelines(), Destination.isPager)
		return c.DescribeMuteWindows(c.AlertPipelines()[i])
	}

	for keys, wantSame := range map[string]bool{
		`, "Object": "C:"`: false, `, "Hosts": ["web02"]`: false, `, "AtEnd": "monitors"`: false, `, "AtEnd": "all"`: true,
	} {
		if same := slices.Equal(windowsOfPager(""), windowsOfPager(keys)); same != wantSame {
			t.Errorf("%s: the windows are the same: got %t, want %t", keys, same, wantSame)
		}
	}
}

func TestTheManualsWindowsMuteThePagerAtTheRightTimes(t *testing.T) {
	page := readManual(t, "noise")

	for _, c := range []struct {
		heading          string
		lastPeriod       string
		endsWithMonitors bool
	}{
		{heading: "Page only outside office hours", lastPeriod: "Fri 08:00 to Fri 18:00 (10 h)", endsWithMonitors: true},
		{heading: "Page only in office hours", lastPeriod: "Fri 18:00 to Mon 08:00 (62 h)"},
	} {
		recipe := regexp.MustCompile("(?s)# " + c.heading + ".*?```jsonc(.*?)```").FindStringSubmatch(page)
		if recipe == nil {
			t.Fatalf("docs/noise.md has no recipe %q", c.heading)
		}
		cluster := parseWithPager(t, recipe[1])
		plans := MutePlans(cluster.MuteWindows)
		if warnings := windowWarnings(cluster); len(warnings) > 0 || len(plans) != 1 {
			t.Fatalf("%s: got %d plans and the warnings %q", c.heading, len(plans), warnings)
		}

		if periods := plans[0].Periods(); len(periods) != 5 || periods[4].String() != c.lastPeriod {
			t.Errorf("%s: got %v, want five periods up to %s", c.heading, periods, c.lastPeriod)
		}
		for _, w := range plans[0].Windows {
			if !w.MatchesEveryAlert() || w.Destination != "pagerduty" || w.EndsWithMonitors() != c.endsWithMonitors {
				t.Errorf("%s: got %+v", c.heading, w)
			}
		}
	}
}

func TestOfficeHoursAtAPagerNeedHolidays(t *testing.T) {
	for window, want := range map[string]bool{
		`"Days": "Mon-Fri", "Hours": "08:00-18:00", "Destination": "pagerduty"`:                      true,
		`"Days": "Sun-Thu", "Hours": "08:00-18:00", "All": true`:                                     true,
		`"Days": "Mon-Fri", "Hours": "08:00-18:00", "Destination": "pagerduty", "Except": ["12-25"]`: false,
		`"Days": "Mon-Fri", "Hours": "08:00-18:00", "Destination": "pagerduty", "Host": "lab*"`:      false,
		`"Days": "Mon-Fri", "Hours": "08:00-18:00", "Destination": "default"`:                        false,
		`"Days": "Mon-Fri", "Hours": "16:00-08:00", "Destination": "pagerduty"`:                      false,
		`"Days": "Sat,Sun", "Hours": "08:00-18:00", "Destination": "pagerduty"`:                      false,
	} {
		c := parseWithPager(t, `"MuteWindows": [{"TimeZone": "UTC", `+window+`}]`)
		if got := strings.Contains(fmt.Sprint(c.Warnings.Strings()), "holidays"); got != want {
			t.Errorf("%s: got the warnings %q", window, c.Warnings.Strings())
		}
	}
}
