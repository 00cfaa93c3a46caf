package settings

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestAShortenedTextHidesAndRestoresSealedValues(t *testing.T) {
	key := rotated(t, t.TempDir())
	values := []any{sealedValue(t, "password", key), " " + sealedValue(t, "one", key), sealedValue(t, "two", key)}
	const site = `// note
{
  "ConnectorName": "a // b", // note
  /* note */ "ScomServers": [{"ScomAddressHost": "scom1", "Domain": "C", "UserId": "svc", "Password": %q}],
  "Destinations": [
    {"Name": "one", "Type": "slack", "UrlSecret": /* note */ %q},
    {"Name": "two", "Type": "slack", "UrlSecret": %q},
    // note
  ]
} // note
`
	for _, lineEnd := range []string{"\n", "\r\n"} {
		whole := fmt.Appendf(nil, strings.ReplaceAll(site, "\n", lineEnd), values...)
		short := string(Shortened(whole))
		if strings.Contains(short, "note") || strings.Contains(short, "sealed:") || strings.Count(short, "plain:(hidden)") != 3 || !IsShortened([]byte(short)) {
			t.Fatalf("got\n%s", short)
		}
		if got := Unmasked([]byte("\xef\xbb\xbf"+short), whole); !bytes.Equal(got, whole) {
			t.Errorf("without an edit, the comments are lost:\n%s", got)
		}
		edited := Unmasked([]byte(strings.NewReplacer("a // b", "c", `"two"`, `"three", "PreviousName": "two"`).Replace(short)), whole)
		c, faults := ParseCluster("", edited, Options{})
		if len(faults) > 0 || c.ConnectorName != "c" || IsShortened(edited) {
			t.Fatalf("%v in\n%s", faults, edited)
		}
		for i, value := range values {
			if r := c.SecretRefs()[i]; r.Secret.String() != strings.TrimSpace(fmt.Sprint(value)) {
				t.Errorf("%s has another secret", r.Key)
			}
		}
		for _, edit := range [][]string{{"scom1", "scom2"}, {`"two"`, `"three"`}, {`"two"`, `"one", "PreviousName": "two"`}} {
			if !HasMasks(Unmasked([]byte(strings.NewReplacer(edit...).Replace(short)), whole)) {
				t.Errorf("after the edit %q, a secret was guessed", edit)
			}
		}
	}
	if text := `{"AuthTokenCode": "file:token"}` + "\n"; string(Shortened([]byte(text))) != text {
		t.Error("a text with nothing to leave out was changed")
	}
}
