package settings

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// manualRow is one key of the manual's tables, whose rows have keys, default, accepted and meaning.
type manualRow struct{ key, value, accepted string }

func manual(t *testing.T) (text string, found []manualRow) {
	t.Helper()
	b, err := os.ReadFile("../../docs/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	text = strings.ReplaceAll(string(b), "\r\n", "\n")
	row := regexp.MustCompile("(?m)^\\| `([A-Za-z0-9\\[\\].`, ]+)` \\| ([^|]*)\\| ([^|]*) \\|[^|]*\\|$")
	for _, m := range row.FindAllStringSubmatch(text, -1) {
		for key := range strings.SplitSeq(m[1], "`, `") {
			found = append(found, manualRow{key, strings.Trim(m[2], " `"), m[3]})
		}
	}
	return text, found
}

// manualTypes shortens the program's ranges to the types that the manual explains once.
var manualTypes = strings.NewReplacer(
	strings.Join(TypeNames(), ", "), "type",
	"http://HOST:PORT, or for one with a password a reference to the whole address: "+aSecret, "proxy",
	`an object such as {"X-Key": "file:hook-key"}, each value `+aSecret, "object of secrets",
	`an object of at most 64 texts, such as {"class": "category"}`, "mapping",
	"a program, or a command with its arguments; a path with spaces in double quotes", "command line",
	aPath, "path", aSecret, "secret", aLink, "URL", aName, "name", boolean, "boolean", upTo, "",
	anAddr, "HOST:PORT", "HOST:PORT, such as 0.0.0.0:8085", "HOST:PORT",
	"a list of at most", "up to", "web addresses", "URLs", `: ["...", "..."]`, "",
	", that is 24h", "", ", that is 168h", "",
)

// manualRows are the table's rows as the manual writes them.
func manualRows(table []key) []string {
	all := rows("", table)
	for i, row := range all {
		all[i] = manualTypes.Replace(row)
	}
	return all
}

func TestTheManualHasEveryKeyWithItsRange(t *testing.T) {
	want := slices.Concat(manualRows(new(Node).table()), manualRows(new(Cluster).table()))
	_, found := manual(t)
	var got []string
	for _, r := range found {
		got = append(got, r.key+": "+r.accepted)
	}
	recipes, err := os.ReadFile("../../docs/destinations.md")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(want)
	slices.Sort(got)
	for _, w := range want {
		name, _, _ := strings.Cut(strings.TrimPrefix(w, "Destinations[]."), ":")
		isInRecipe := isKeyOfAType(w) && strings.Contains(string(recipes), `"`+name+`"`)
		if !slices.Contains(got, w) && !isInRecipe {
			t.Errorf("docs/settings.md lacks %s", w)
		}
	}
	for _, g := range got {
		if !slices.Contains(want, g) {
			t.Errorf("docs/settings.md has %s, which the program does not know so", g)
		}
	}
}

// A key that is set to its default changes nothing, and one that is required has to be there.
func TestTheManualsDefaultsAreTheProgramsOwn(t *testing.T) {
	const (
		node = `{"NodeID":"a","Role":"Primary","ListenAddress":"127.0.0.1:1","ClusterAddress":"127.0.0.1:2","DataDir":"d",
			"Members":[{"NodeID":"a","Role":"Primary","ClusterAddress":"127.0.0.1:2"}]}`
		cluster = `{"ScomServers":[{"ScomAddressHost":"s","UserId":"u","Password":"plain:x"}],"MoogServers":[{"MoogUrl":"https://m/e"}],"Destinations":[{"Name":"w","Type":"webhook","Url":"https://w/x"}]}`
	)
	// values leaves out what only describes the file.
	values := func(text string, ofNode bool) (any, Faults) {
		if ofNode {
			n, faults := ParseNode("f", []byte(text), "")
			n.Warnings = nil
			return *n, faults
		}
		c, faults := ParseCluster("f", []byte(text), Options{GOOS: "linux"})
		c.Text, c.Warnings, c.secrets = nil, nil, nil
		return *c, faults
	}
	nodeKeys := manualRows(new(Node).table())
	_, found := manual(t)
	for _, r := range found {
		ofNode := slices.Contains(nodeKeys, r.key+": "+r.accepted)
		base := cluster
		if ofNode {
			base = node
		}
		without, faults := values(base, ofNode)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		if r.value == "" || r.value == "required" {
			continue
		}
		if r.key == "Destinations[].ManagedIdentity" { // not a webhook's
			continue
		}
		with, faults := values(withKey(base, r.key, r.value), ofNode)
		if len(faults) > 0 {
			t.Errorf("%s with its default %s: %v", r.key, r.value, faults)
		} else if !reflect.DeepEqual(with, without) {
			t.Errorf("%s: %s is not the default", r.key, r.value)
		}
	}
}

// withKey sets a key such as Log.Level or ScomServers[].Auth in a text of one line for each object.
func withKey(text, key, value string) string {
	object, name, inner := strings.Cut(key, ".")
	if !inner {
		return `{"` + key + `":` + value + `,` + text[1:]
	}
	if list, ok := strings.CutSuffix(object, "[]"); ok {
		return strings.Replace(text, `"`+list+`":[{`, `"`+list+`":[{"`+name+`":`+value+`,`, 1)
	}
	return `{"` + object + `":{"` + name + `":` + value + `},` + text[1:]
}

func TestTheManualsExpressionsWork(t *testing.T) {
	text, _ := manual(t)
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
	page, err := os.ReadFile("../../docs/noise.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile("(?s)# Silence a noisy alert for good.*?```jsonc(.*?)```").FindSubmatch(page)
	if recipe == nil {
		t.Fatal("docs/noise.md has no such recipe")
	}
	const servers = `"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}],`
	pager := `, "Destinations": [{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "file:key", "Filter": "severity == 'Error'"}]`
	c, faults := ParseCluster("noise.md", []byte("{"+servers+string(recipe[1])+pager+"}"), Options{Dir: t.TempDir()})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	destinations := c.AllDestinations()
	if len(destinations) != 2 {
		t.Fatalf("got %d destinations, want the LAM and the pager", len(destinations))
	}
	for _, d := range destinations {
		n, err := normalise.Compile(normalise.Config{Filter: d.Filter, GlobalFilter: d.GlobalFilter})
		if err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]bool{"Power Shell Script failed to run": false, "Disk is full": true} {
			if got := n.Wants(&alert.Alert{Name: name, Severity: alert.Error}); got != want {
				t.Errorf("%s gets %q: got %v, want %v", d.Name, name, got, want)
			}
		}
	}
}
