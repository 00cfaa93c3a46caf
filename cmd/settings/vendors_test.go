package settings

import (
	"fmt"
	"strings"
	"testing"

	"scomconnector/poller/kit/lists"
)

const aRoutingKey = "s3cret0123456789abcdef0123456789"

func TestAVendorsEntryNeedsItsKey(t *testing.T) {
	for entry, want := range map[string]string{
		`"Type": "pagerduty"`: "RoutingKey: is missing",
		`"Type": "pagerduty", "RoutingKey": "plain:u+s3cretOfTheRestApi"`:                       "RoutingKey: is not 32 letters and digits",
		`"Type": "pagerduty", "RoutingKey": "plain:` + aRoutingKey + `", "Accept": [200]`:       "Accept: does not belong to the Type pagerduty",
		`"Type": "servicenow", "ApiKey": "plain:s3cret"`:                                        "Url: is missing",
		`"Type": "servicenow", "Url": "https://now"`:                                            "needs one way to log on",
		`"Type": "servicenow", "Url": "https://now", "Username": "u"`:                           "Password: is empty",
		`"Type": "servicenow", "Url": "https://now", "ApiKey": "plain:s3cret", "Username": "u"`: "needs one way to log on",
		`"Type": "slack"`: "UrlSecret: is missing",
		`"Type": "slack", "Url": "https://hooks.slack.com/services/T0"`:        "UrlSecret: is missing",
		`"Type": "slack", "UrlSecret": "plain:https://other/s3cret"`:           "UrlSecret: names another server than Url",
		`"Type": "teams", "Url": "https://flow"`:                               "UrlSecret: is missing",
		`"Type": "teams", "UrlSecret": "plain:https://flow/invoke?sig=s3cret"`: "Url: is missing",
	} {
		cfg, faults := ParseCluster("f", []byte(someDestinations(`{"Name": "d", `+entry+"}")), Options{})
		got := fmt.Sprint(faults)
		if len(faults) == 0 {
			got = fmt.Sprint(cfg.CheckLocalFiles("f"))
		}
		if !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %s, want %s", entry, got, want)
		}
	}
}

func TestVendorsBringTheirDefaults(t *testing.T) {
	for entry, want := range map[string]string{
		`"Type": "pagerduty", "RoutingKey": "plain:` + aRoutingKey + `"`:                "https://events.pagerduty.com/v2/enqueue open-close now 120",
		`"Type": "servicenow", "Url": "https://now", "ApiKey": "plain:s3cret"`:          "https://now open-close open 0",
		`"Type": "slack", "UrlSecret": "plain:https://hooks.slack.com/services/s3cret"`: "https://hooks.slack.com open-close now 60",
		`"Type": "teams", "Url": "https://flow", "UrlSecret": "plain:/a?sig=s3cret"`:    "https://flow open-close now 5",
	} {
		text := []byte(someDestinations(`{"Name": "d", ` + entry + "}"))
		cfg, faults := ParseCluster("f", text, Options{})
		if len(faults)+len(cfg.Warnings) > 0 || cfg.CheckReadable() != nil {
			t.Fatalf("%s: %v %v %v", entry, faults, cfg.Warnings, cfg.CheckReadable())
		}
		all := cfg.AllDestinations()
		d := all[len(all)-1]
		if s := cfg.SendPolicy(d); fmt.Sprint(d.Endpoints[0].Address, " ", s.Changes, " ", s.FirstStart, " ", s.MaxRequestsPerMinute) != want {
			t.Errorf("%s: got %s and %+v, want %s", entry, d.Endpoints[0].Address, s, want)
		}
		edited := strings.Replace(string(Masked(text)), `"Name": "d"`, `"Name": "e", "PreviousName": "d"`, 1)
		if strings.Contains(edited, "s3cret") || !strings.Contains(string(Unmasked([]byte(edited), text)), "s3cret") {
			t.Errorf("%s: the secret is not hidden and restored", entry)
		}
	}
}

func TestATableOfServiceNowIsRefusedButStillLoads(t *testing.T) {
	for path, want := range map[string]int{"/api/now/table/em_event": 1, "/api/now/v2/table/em_event": 1, "/api/mid/em/jsonv2": 0, "": 0} {
		entry := `{"Name": "d", "Type": "servicenow", "ApiKey": "plain:s3cret", "Url": "https://now` + path + `"}`
		if cfg, faults := ParseCluster("f", []byte(someDestinations(entry)), Options{}); len(faults) > 0 || len(cfg.InvalidValues()) != want {
			t.Errorf("%q: got %v and %v, want no fault and %d useless values", path, faults, cfg.InvalidValues(), want)
		}
	}
}

func TestCheckExplainsAChatsAddressOfTheWrongKind(t *testing.T) {
	for entry, want := range map[string]string{
		`"Type": "slack", "UrlSecret": "plain:https://hooks.slack.com/triggers/T0/1/s3cret"`:                   "Slack workflow",
		`"Type": "slack", "UrlSecret": "plain:workflows/T0/A0/1/s3cret"`:                                       "Slack workflow",
		`"Type": "slack", "UrlSecret": "plain:/services/T0/B0/s3cret"`:                                         "",
		`"Type": "teams", "Url": "https://contoso.webhook.office.com", "UrlSecret": "plain:/webhookb2/s3cret"`: "Office 365 connector",
		`"Type": "teams", "Url": "https://flow", "UrlSecret": "plain:/workflows/1/triggers/manual?sig=s3cret"`: "",
	} {
		cfg, _ := ParseCluster("f", []byte(someDestinations(`{"Name": "d", `+entry+"}")), Options{})
		var report Report
		(&Checker{&report, "f", lineFinder(cfg.Text, new(Cluster).table()), "", false}).checkCluster(cfg)
		if got := fmt.Sprint(report.Warnings); !strings.Contains(got, want) || want == "" && len(report.Warnings) > 0 || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %s, want %q", entry, got, want)
		}
	}
}

func TestPagerDutysIntegrationURLIsRefusedButStillLoads(t *testing.T) {
	entry := `{"Name": "d", "Type": "pagerduty", "RoutingKey": "env:KEY", "Url": "https://pd/integration/` + aRoutingKey + `/enqueue"}`
	cfg, faults := ParseCluster("f", []byte(someDestinations(entry)), Options{})
	if got := cfg.InvalidValues(); len(faults) > 0 || len(got) != 1 || strings.Contains(fmt.Sprint(got), "s3cret") {
		t.Errorf("got %v and %v, want no fault and one useless value", faults, got)
	}
}

func TestPagerDutysURLForChangeEventsIsAWarning(t *testing.T) {
	entry := `{"Name": "d", "Type": "pagerduty", "RoutingKey": "env:KEY", "Url": "https://pd/v2/change/enqueue"}`
	cfg, faults := ParseCluster("f", []byte(someDestinations(entry)), Options{})
	if len(faults) > 0 || !strings.Contains(fmt.Sprint(cfg.Warnings), "page nobody") {
		t.Errorf("got %v and %v, want no fault and a warning", faults, cfg.Warnings)
	}
}

func TestComputersWithOtherWildcardsAreWarnings(t *testing.T) {
	for name, want := range map[string]bool{"sql%": true, "sql0?": true, ".contoso.com": true, "SQL01$": true, "!sql01": true, "*.contoso.com": false} {
		entry := `{"Name": "d", "Type": "pagerduty", "RoutingKey": "env:KEY", "Computers": ["web1", "` + name + `"]}`
		cfg, faults := ParseCluster("f", []byte(someDestinations(entry)), Options{})
		if len(faults) > 0 || strings.Contains(fmt.Sprint(cfg.Warnings), "Computers[1]") != want {
			t.Errorf("%s: got %v and %v, want no fault, and a warning: %t", name, faults, cfg.Warnings, want)
		}
	}
}

func TestTwoMappingsForOneAlertAtAReceiverGetAWarning(t *testing.T) {
	const now = `"Type": "servicenow", "Url": "https://now", "ApiKey": "plain:key"`
	const apex = `"Type": "apex-aiops", "Url": "https://apex", "ApiKey": "plain:key"`
	const team = `, "Mapping": {"custom_info.team": "'erp'"}`
	for _, c := range []struct {
		first, second string
		warns         bool
	}{
		{first: now, second: now + team, warns: true},
		{first: apex, second: apex + team, warns: true},
		{first: now, second: now},
		{first: now, second: now + `, "Mapping": {"signature": "event.signature + '::erp'"}`},
		{first: apex, second: strings.Replace(apex, "plain:key", "plain:other", 1) + team},
	} {
		text := someDestinations(`{"Name": "dba", ` + c.first + `}, {"Name": "erp", ` + c.second + `}`)
		cfg, faults := ParseCluster("f", []byte(text), Options{})
		if len(faults) > 0 || strings.Contains(fmt.Sprint(cfg.Warnings), "both select") != c.warns {
			t.Errorf("%+v: got the faults %v and the warnings %v", c, faults, cfg.Warnings)
		}
	}
}

// Such settings are refused as a change, but a node that has them still starts.
func TestAMappedPriorityThatThePagerLacksIsInvalid(t *testing.T) {
	const ntfy = `"Type": "ntfy", "Url": "https://ntfy", "Topic": "scom"`
	const jira = `"Type": "jira", "ApiKey": "plain:key"`
	for _, c := range []struct {
		keys, priority string
		invalid        int
	}{
		{jira, "'High'", 1}, {jira, "2", 0}, {jira, "'p2'", 0}, {jira, "priority == 'High' ? 'P1' : 'low'", 1},
		{ntfy, "'high'", 0}, {ntfy, "4", 0}, {ntfy, "repeatCount", 0}, {ntfy, "owner == '' ? 0 : ''", 1},
		{ntfy, "{'High': 5, 'Low': 'quiet'}[priority] ?? 6", 2}, {ntfy, "priority", 0}, {jira, "priority", 3},
	} {
		text := someDestinations(`{"Name": "pager", ` + c.keys + `, "Mapping": {"priority": "` + c.priority + `"}}`)
		cfg, faults := ParseCluster("f", []byte(text), Options{})
		if len(faults) > 0 || lists.Count(cfg.Warnings, func(w Fault) bool { return w.invalid }) != c.invalid {
			t.Errorf("%s with %s: got the faults %v and the warnings %v", c.keys, c.priority, faults, cfg.Warnings)
		}
	}
}
