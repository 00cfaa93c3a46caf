package settings

import (
	"fmt"
	"strings"
	"testing"

	"scomconnector/publisher/normalise"
)

// parseWithFilters parses settings whose LAM has its own Filter.
func parseWithFilters(t *testing.T, own, global string) (*Cluster, Faults) {
	t.Helper()
	text := fmt.Sprintf(`{
		"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}],
		"Destinations": [{"Name": "default", "Filter": %q}],
		"GlobalFilter": %q}`, own, global)
	return ParseCluster("settings.json", []byte(text), Options{Dir: t.TempDir()})
}

func TestTheGlobalFilterIsPartOfTheSelectionOfAlertsOnly(t *testing.T) {
	for _, c := range []struct{ own, global, want string }{
		{own: "name == 'a' or  name == 'b' // ours", want: "name == 'a' or  name == 'b' // ours"},
		{own: "name == 'a'", global: " ", want: "name == 'a'"},
		{global: "name != 'b'", want: "name != 'b'"},
		{own: "name == 'a'", global: "name != 'b'", want: "(name == 'a') and (name != 'b')"},
		{own: "let n = name; n == 'a' // ours", global: "!inMaintenance // all", want: "(let n = name; n == 'a' // ours\n) and (!inMaintenance // all\n)"},
	} {
		cluster, faults := parseWithFilters(t, c.own, c.global)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		if got := cluster.AlertPipelines()[0].SelectionText(); got != c.want {
			t.Errorf("got the selection %q, want %q", got, c.want)
		}
		if uses := normalise.UsedNames(cluster.AlertPipelines()[0].CombinedFilter()); len(uses) == 0 {
			t.Errorf("the fields of %q cannot be read", c.want)
		}
		cluster.IsActiveEventPolling = true
		if events := cluster.EventPipelines()[0]; events.SelectionText() != "" || events.GlobalFilter != "" {
			t.Errorf("events have the selection %q, want none", events.SelectionText())
		}
	}
}

func TestMaskingTreatsTheGlobalFilterAsAFilter(t *testing.T) {
	for _, expression := range []string{"owner != 'https://tom@contoso.com'", "description != 'https://tom:s3cret-word@contoso.com'"} {
		masked := func(key string) string { return string(Masked(fmt.Appendf(nil, `{%q: %q}`, key, expression))) }
		got, want := masked("GlobalFilter"), strings.Replace(masked("Filter"), "Filter", "GlobalFilter", 1)
		if got != want || strings.Contains(got, "s3cret") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAMistakeInTheGlobalFilterIsReportedOnceUnderItsKey(t *testing.T) {
	for global, want := range map[string]string{
		"name = 'x'":             "equal is == (column 6)",
		"nane != 'x'":            `unknown field "nane"`,
		"true) or (true":         "(column 5)",
		"severity == 'Eror'":     "Eror",
		"principalName != 'a.b'": "use host instead",
		"severity != 'Error'":    "excludes every open alert that the Filter of destination default selects",
	} {
		cluster, faults := parseWithFilters(t, "severity == 'Error'", global)
		var about []Fault
		for _, f := range append([]Fault(faults), cluster.Warnings...) {
			if strings.Contains(f.Key, "Filter") {
				about = append(about, f)
			}
		}
		if len(about) != 1 || about[0].Key != "GlobalFilter" || about[0].Line != 4 || !strings.Contains(about[0].Message, want) {
			t.Errorf("%s: got %+v, want %q for GlobalFilter in line 4", global, about, want)
		}
	}
}
