package normalise

import (
	"fmt"
	"strings"
	"testing"
)

func TestALostBackslashIsAWarning(t *testing.T) {
	for filter, want := range map[string]int{
		`owner == 'CONTOSO\tom'`: 1, "owner == 'CONTOSO\tom'": 1, `name != 'äöü' and owner in ['A\nina', "A\bob"]`: 2,
		`owner == 'CONTOSO\t.smith'`: 1, `owner == 'CONTOSO\10234'`: 1, `description contains 'C:\temp'`: 1, `hasPrefix(owner, 'A\ro')`: 1,
		`owner == 'CONTOSO\\tom'`: 0, "owner == `CONTOSO\\tom`": 0, `description contains 'failed\r\nCode'`: 0,
		`len(split(name, '\r\n')) > 1`: 0, `name + '\non' != ''`: 0,
	} {
		got := compile(t, Config{Filter: filter}).Warnings()
		if len(got) != want || want > 0 && got[0].Invalid {
			t.Errorf("%s: got %v, want %d warnings", filter, got, want)
		}
	}
}

func TestAWindowsNameInAPatternGetsAHint(t *testing.T) {
	for pattern, want := range map[string]bool{
		`D:\\data`: true, `^c:\\Windows`: true, `CONTOSO\\svc`: true, `CONTOSO\\tom`: true, `SQL01\\SALES`: true,
		`C:\\Users`: true, `C:\\Program Files`: true, `contoso\\jane`: true,
		`D:\\\\data`: false, `SQL\\d+`: false, `SQL\\s+Server`: false, `is\\sdown`: false, `Error:\\sfull`: false,
		`\\bSQL\\b`: false, `WEB01\\.contoso`: false,
	} {
		n, err := Compile(Config{Filter: "description matches '" + pattern + "'"})
		report := fmt.Sprint(err)
		if err == nil {
			report = fmt.Sprint(n.Warnings())
		}
		if strings.Contains(report, patternBackslashHint) != want {
			t.Errorf("%s: got %s, want a hint: %t", pattern, report, want)
		}
	}
}
