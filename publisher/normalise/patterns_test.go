package normalise

import (
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

// refusalOf returns why new settings with the pattern are refused, or "".
func refusalOf(pattern string) string {
	n, err := Compile(Config{Filter: "description matches '" + pattern + "'"})
	if err != nil {
		return err.Error()
	}
	for _, w := range n.Warnings() {
		if w.Invalid {
			return w.Text
		}
	}
	return ""
}

func TestAWildcardInAPatternIsRefusedWithTheRightForm(t *testing.T) {
	for pattern, want := range map[string]string{
		`test*`:             `repeats the t: write '^test'. To repeat it, write t{0,}`,
		`web-*.contoso.com`: `write '^web-.*[.]contoso[.]com$'`,
		`*sql*`:             `write 'sql'`,
		`*.contoso.com`:     `write '[.]contoso[.]com$'`,
		`(?i)^(sql|web*)`:   `repeats the b: write .* for any text`,
		`web??`:             `write . for any character`,
		`https?`:            "",
		`^test`:             "", `test.*`: "", `sql\\d*`: "", `sql0{0,}1`: "", `[a*]`: "", `a\\*`: "", `(ab)*c`: "", `Error: *5`: "",
	} {
		if got := refusalOf(pattern); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", pattern, got, want)
		}
	}
}

func TestAWindowsNameInAPatternIsRefusedWithTheRightForm(t *testing.T) {
	for pattern, isRefused := range map[string]bool{
		`D:\\data`: true, `^c:\\Windows`: true, `CONTOSO\\svc`: true, `CONTOSO\\tom`: true, `SQL01\\SALES`: true,
		`contoso\\svc`: true, `Contoso\\svc_sql`: true,
		`C:\\Users`: true, `C:\\Program Files`: true, `contoso\\jane`: true,
		`D:\\\\data`: false, `SQL\\d+`: false, `SQL\\s+Server`: false, `is\\sdown`: false, `Error:\\sfull`: false,
		`\\bSQL\\b`: false, `WEB01\\.contoso`: false, `SQL(\\s)Server`: false,
	} {
		if got := refusalOf(pattern); strings.Contains(got, patternBackslashHint) != isRefused {
			t.Errorf("%s: got %q, want a refusal: %t", pattern, got, isRefused)
		}
	}
}

func TestARefusedPatternKeepsItsMeaningInSettingsThatAreInUse(t *testing.T) {
	if !compile(t, Config{Filter: "host matches 'test*'"}).Wants(&alert.Alert{PrincipalName: "updates01"}) {
		t.Error("the pattern selects other alerts than before")
	}
}
