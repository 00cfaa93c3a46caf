package settings

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/redact"
)

func TestHiddenTextsStayWithTheirDestination(t *testing.T) {
	entry := func(name string) string {
		return `{"Name": "` + name + `", "Type": "webhook", "Url": "https://h", /* plain:` + name + `*/ "Filter": "name == 'ssh://u:` + name + `@h'"},`
	}
	site := func(entries string) []byte { return []byte(`{"Destinations": [` + entries + "]}\n") }
	a, b := entry("a"), entry("b")
	for _, edited := range []string{b + a, b, a + strings.Replace(b, `"b"`, `"c", "PreviousName": "b"`, 1)} {
		if got := Unmasked(Masked(site(edited)), site(a+b)); string(got) != string(site(edited)) {
			t.Errorf("got %swant %s", got, site(edited))
		}
	}
	if got := string(Unmasked(Masked(site(b+entry("c"))), site(b))); !strings.Contains(got, maskedAccount) {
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

func TestOnlyTheOperatorSeesAnAccountInAnExpression(t *testing.T) {
	const text = `{"Filter": "name == 'ssh://svc@h'", "Mapping": {"class": "'ssh://svc@h'"}, "OverlapSeconds": 1}` + "\n"
	if got := string(Masked([]byte("\ufeff" + text))); got != text {
		t.Errorf("the operator sees %q", got)
	}
	short := string(Shortened([]byte(text)))
	if got := fmt.Sprint(short, DisplayValues([]byte(text)), string(Masked([]byte(`{"Url": "https://svc@h"}`)))); strings.Contains(got, "svc") {
		t.Errorf("the account is shown: %s", got)
	}
	if got := Unmasked([]byte(strings.Replace(short, "1", "2", 1)), []byte(text)); HasMaskedText(got) {
		t.Errorf("an edit of the shortened text is %s", got)
	}
}

func TestARepairOutdatesTheNodesFile(t *testing.T) {
	damaged := []byte(`{"Filter": "name == 'ssh://(hidden)@h'"}`)
	n := &Node{Dir: t.TempDir()}
	for _, account := range []string{"svc", "svc:pw"} {
		a := Active{Text: []byte(strings.Replace(string(damaged), redact.Hidden, account, 1)), FileDigests: FileDigests{Digest(damaged), Digest(damaged)}}
		must(t, os.WriteFile(a.FilePath(n), damaged, 0o600))
		a.History = a.SingleVersionHistory
		if got, _ := a.CompareFile(n); got != FileOlder {
			t.Errorf("%s: state %d", account, got)
		}
	}
}

func TestAStoredMaskIsAWarning(t *testing.T) {
	for _, keys := range []string{`"Filter": "name == 'ssh://(hidden)@h'"`, `"Mapping": {"description": "'ssh://(hidden)@' + host"}`} {
		c, faults := ParseCluster("", []byte(someDestinations(aHook+keys+"}")), Options{})
		excused := c.UnchangedInvalidValues(func() []state.ConfigVersion { return []state.ConfigVersion{{Text: c.Text}} })
		if len(faults) > 0 || len(excused) != 1 || !excused[0].IsAboutMask() {
			t.Errorf("%s: got the faults %v and the warnings %v", keys, faults, excused)
		}
		repaired := []state.ConfigVersion{{Text: []byte(goodCluster)}, {Text: c.Text}}
		if got := c.UnchangedInvalidValues(func() []state.ConfigVersion { return repaired }); len(got) > 0 {
			t.Errorf("%s may return after its repair", keys)
		}
	}
}

func TestSecretsInAddressesAreHiddenAndRestored(t *testing.T) {
	for _, line := range []string{
		`// "UrlSecret": "https://chat/services/s3cret"`, `// "Url": "https://u:s3cret@h"`, `/* "Headers": {"K": "https://h/s3cret"} */`,
		`"ProxyUrl": "http://u:123/s3cret@proxy"`, `"ProxyUrl": "http://proxy/wpad.dat"`,
	} {
		stored := `{"Destinations": [{"Name": "a", "Type": "webhook", "Url": "https://h", "HoldSeconds": 60, ` + line + "\n}]}\n"
		shown := string(Masked([]byte(stored)))
		if strings.Contains(shown, "s3cret") || !strings.Contains(stored, "s3cret") && shown != stored {
			t.Errorf("shown as %s", shown)
		}
		edit := strings.NewReplacer("60", "90").Replace
		if got := string(Unmasked([]byte(edit(shown)), []byte(stored))); got != edit(stored) {
			t.Errorf("got %swant %s", got, edit(stored))
		}
	}
}
