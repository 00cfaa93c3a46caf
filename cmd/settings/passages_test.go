package settings

import (
	"strings"
	"testing"

	"scomconnector/cluster/state"
)

func TestHiddenTextsStayWithTheirDestination(t *testing.T) {
	entry := func(name string) string {
		return `{"Name": "` + name + `", "Type": "webhook", "Url": "https://h", /* plain:` + name + `*/ "Filter": "name == 'ssh://` + name + `@h'"},`
	}
	site := func(entries string) []byte { return []byte(`{"Destinations": [` + entries + "]}\n") }
	a, b := entry("a"), entry("b")
	for _, edited := range []string{b + a, b, a + strings.Replace(b, `"b"`, `"c", "PreviousName": "b"`, 1)} {
		if got := Unmasked(Masked(site(edited)), site(a+b)); string(got) != string(site(edited)) {
			t.Errorf("got %swant %s", got, site(edited))
		}
	}
	if got := string(Unmasked(Masked(site(b+entry("c"))), site(a+b))); !strings.Contains(got, maskedAccount) {
		t.Errorf("the Filter of c was guessed: %s", got)
	}
}

func TestARestoredCommentShowsNoSecret(t *testing.T) {
	const stored = "{\n// \"Headers\": {\n// \"K\": \"s3cret\"\n// }\n\"Filter\": \"\"\n// \"Password\": \"a*/s3cret\"\n}\n"
	for _, edit := range [][]string{{"Headers", "Notes"}, {`// "Password": "(hidden)"`, "/*\n// \"Password\": \"(hidden)\"\n*/"}} {
		edited := strings.NewReplacer(edit...).Replace(string(Masked([]byte(stored))))
		if got := string(Masked(Unmasked([]byte(edited), []byte(stored)))); got != edited {
			t.Errorf("got\n%swant\n%s", got, edited)
		}
	}
}

func TestHarmlessTextIsNotHidden(t *testing.T) {
	const text = `{"AuthTokenCode": null, "Password": "file:a\/b"} // The DBAs complain: too many pages` + "\n"
	if got := string(Masked([]byte(text))); got != text {
		t.Errorf("got %s", got)
	}
}

func TestCheckNamesAMaskInAFilter(t *testing.T) {
	b := newBench(t)
	b.cluster = strings.Replace(b.cluster, `"ScomServers"`, `"Filter": "name != 'ssh://(hidden)@h'", "ScomServers"`, 1)
	if _, out := b.check(); !strings.Contains(out, "Filter: "+hasMaskedAccount) {
		t.Errorf("got\n%s", out)
	}
}

func TestAStoredMaskIsAWarning(t *testing.T) {
	for _, keys := range []string{`"Filter": "name == 'ssh://(hidden)@h'"`, `"Mapping": {"description": "'ssh://(hidden)@' + host"}`} {
		c, faults := ParseCluster("", []byte(someDestinations(aHook+keys+"}")), Options{})
		excused := c.Unchanged(func() []state.ConfigVersion { return []state.ConfigVersion{{Text: c.Text}} })
		if len(faults) > 0 || len(excused) != 1 || !excused[0].OfMask() {
			t.Errorf("%s: got the faults %v and the warnings %v", keys, faults, excused)
		}
	}
}
