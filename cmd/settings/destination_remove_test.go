package settings

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestARemovalKeepsTheOtherCommentsAndTheLayout(t *testing.T) {
	entries := strings.NewReplacer("A", `{"Name": "a"}`, "B", `{"Name": "b"}`, "X", `{"Name": "x"}`)
	for _, c := range []struct{ name, before, after string }{
		{name: "only", before: "[X]", after: "[]"},
		{name: "first of a line", before: "[X, A]", after: "[A]"},
		{name: "middle of a line", before: "[A, X, B]", after: "[A, B]"},
		{name: "last of a line", before: "[A, X]", after: "[A]"},
		{name: "own line", before: "[\n  A, // a\n  X, // x\n  B // b\n]", after: "[\n  A, // a\n  B // b\n]"},
		{name: "last line", before: "[\n  A, // a\n  X // x\n]", after: "[\n  A // a\n]"},
		{name: "trailing comma", before: "[\r\n\tA,\r\n\tX, /* x */\r\n]", after: "[\r\n\tA,\r\n]"},
		{name: "comments above and below", before: "[\n  // above\n  X,\n  // below\n  A\n]", after: "[\n  // above\n  // below\n  A\n]"},
		{name: "comment inside", before: "[\n  {\n    // x\n    \"Name\": \"x\"\n  },\n  A\n]", after: "[\n  A\n]"},
		{name: "comment before a comma", before: "[A /* a */, X]", after: "[A /* a */]"},
		{name: "long comment behind", before: "[\n  X, /* x */ /* one\n  two */\n  A]", after: "[\n  /* x */ /* one\n  two */\n  A]"},
		{name: "bracket behind", before: "[A, // a\n  X]", after: "[A // a\n  ]"},
		{name: "shared line", before: "[A, X, // both\n  B]", after: "[A, // both\n  B]"},
	} {
		settingsWith := func(list string) string { return `{"Destinations": ` + entries.Replace(list) + "} // end\n" }
		got, err := RemoveDestination([]byte(settingsWith(c.before)), "x")
		if want := settingsWith(c.after); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v, want %q", c.name, got, err, want)
		}
	}
}

const withFourDestinations = `{
	"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
	"MoogServers": [
		{"MoogUrl": "https://first/events"},
		{"MoogUrl": "https://lab/events", "Destination": "lab"},
		{"MoogUrl": "https://second/events", "Destination": "default"}
	],
	"Destinations": [
		{"Name": "default", "Filter": "severity == 'Error'"},
		{"Name": "hook", "Type": "webhook", "Url": "https://hook", "Headers": {"X-Key": "plain:first-secret"}},
		{"Name": "Hook", "Type": "webhook", "Url": "https://hook", "Headers": {"X-Key": "plain:second-secret"}}
	],
	"MuteWindows": [
		{"Days": "Sat", "Hours": "08:00-18:00", "TimeZone": "UTC", "Destination": "default"},
		{"Days": "Sun", "Hours": "08:00-18:00", "TimeZone": "UTC", "Host": "web*"}
	]
}
`

func TestRemovingMoogsoftRemovesItsLAMsItsEntryAndItsWindows(t *testing.T) {
	text, err := RemoveDestination([]byte(withFourDestinations), "default")
	must(t, err)
	c, faults := ParseCluster("", text, Options{})
	if len(faults) > 0 || !json.Valid(text) {
		t.Fatalf("faults %v, or no longer plain JSON:\n%s", faults, text)
	}
	left := strings.Join(destinationNames(c.AllDestinations()), " ")
	if left != "lab hook Hook" || len(c.MuteWindows) != 1 || c.MuteWindows[0].Host != "web*" {
		t.Errorf("want the three other destinations, and the window of all destinations:\n%s", text)
	}
}

func TestARemovalFromAMaskedTextKeepsTheOtherSecrets(t *testing.T) {
	inUse := []byte(strings.Replace(withFourDestinations, `"Hook"`, `"other"`, 1))
	masked, err := RemoveDestination(Masked(inUse), "hook")
	must(t, err)
	got := string(Unmasked(masked, inUse))
	if strings.Contains(got, "first-secret") || !strings.Contains(got, "second-secret") || HasMaskedText([]byte(got)) {
		t.Errorf("want all secrets but that of hook:\n%s", got)
	}
}

func TestATypedNameFindsOneDestinationOrSaysWhatWasMeant(t *testing.T) {
	c := mustParse(t, withFourDestinations, Options{})
	for typed, want := range map[string]string{"hook": "hook", "Hook": "Hook", "LAB": "lab"} {
		if d, err := c.DestinationNamed(typed); err != nil || d.Name != want {
			t.Errorf("%s: got %q, %v, want %s", typed, d.Name, err, want)
		}
	}
	for typed, want := range map[string]string{
		"HOOK":     "can mean hook or Hook: type the name in its own letter case",
		"defaultt": "did you mean default?",
		"Moogsoft": "did you mean default or lab?",
		"zzzzzz":   "the settings have default, lab, hook and Hook",
	} {
		if _, err := c.DestinationNamed(typed); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want: %s", typed, err, want)
		}
	}
}

func TestANewEntryHasOneKeyOnEachLineAndCanBeRemovedWithoutATrace(t *testing.T) {
	const (
		head  = "{\n\t\"Destinations\": [\n\t\t{\"Name\": \"old\"}, // kept\n"
		tail  = "\t],\n}\n"
		added = `		{
			"Name": "new",
			"Type": "webhook",
			"Headers": {
				"X-One": "file:one",
				"X-Two": "file:two"
			},
			"Mapping": {
				"key": "event.signature"
			},
			"Accept": [200,409]
		},
`
	)
	for _, style := range []*strings.Replacer{strings.NewReplacer(), strings.NewReplacer("\t", "  ", "\n", "\r\n")} {
		before := style.Replace(head + tail)
		entry, err := AddDestination([]byte(before), TypeWebhook, "new")
		must(t, err)
		entry.Set("Headers.X-One", "file:one")
		entry.Set("Mapping", `{ "key":"event.signature" }`)
		entry.Set("Accept", "200,409")
		entry.Set("Headers.X-Two", "file:two")
		if got, want := string(entry.Text()), style.Replace(head+added+tail); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		if got, err := RemoveDestination(entry.Text(), "new"); err != nil || string(got) != before {
			t.Errorf("after the removal: got %q, %v, want %q", got, err, before)
		}
	}
}
