package settings

import (
	"regexp"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func TestTheManualsExpressionsWork(t *testing.T) {
	text := readManual(t, "settings")
	_, filters, _ := strings.Cut(text, "\n## Filter\n")
	filters, mappings, _ := strings.Cut(filters, "\n## Mapping\n")
	_, examples, _ := strings.Cut(filters, "| to send |")
	shown := regexp.MustCompile("(?m)^\\| [^|]+ \\| `(.+)` \\|$").FindAllStringSubmatch(examples, -1)
	if len(shown) != 5 {
		t.Errorf("%d examples of a Filter, want 5", len(shown))
	}
	for _, m := range shown {
		n, err := normalise.Compile(normalise.Config{Filter: strings.ReplaceAll(m[1], `\|`, "|")})
		if err != nil {
			t.Errorf("%s: %v", m[1], err)
		} else if r := n.Warnings(); len(r) > 0 {
			t.Errorf("%s: %v", m[1], r)
		}
	}
	_, block, _ := strings.Cut(mappings, "```jsonc\n")
	block, _, _ = strings.Cut(block, "```")
	file := `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}], ` + block + "}"
	if _, faults := ParseCluster("settings.md", []byte(file), Options{}); len(faults) > 0 || block == "" {
		t.Errorf("%v in\n%s", faults, block)
	}
}

func TestTheManualsRecipeSilencesAnAlertAtEveryDestination(t *testing.T) {
	page := readManual(t, "noise")
	recipe := regexp.MustCompile("(?s)# Silence a noisy alert for good.*?```jsonc(.*?)```").FindStringSubmatch(page)
	if recipe == nil {
		t.Fatal("docs/noise.md has no such recipe")
	}
	const servers = `"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}],`
	pager := `, "Destinations": [{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "file:key", "Filter": "severity == 'Error'"}]`
	c := mustParse(t, "{"+servers+recipe[1]+pager+"}", Options{Dir: t.TempDir()})
	destinations := c.AllDestinations()
	if len(destinations) != 2 {
		t.Fatalf("got %d destinations, want the LAM and the pager", len(destinations))
	}
	for _, d := range destinations {
		n, err := normalise.Compile(normalise.Config{Filter: d.Filter, GlobalFilter: d.GlobalFilter})
		must(t, err)
		for name, want := range map[string]bool{"Power Shell Script failed to run": false, "Disk is full": true} {
			if got := n.Wants(&alert.Alert{Name: name, Severity: alert.Error}); got != want {
				t.Errorf("%s gets %q: got %v, want %v", d.Name, name, got, want)
			}
		}
	}
}
