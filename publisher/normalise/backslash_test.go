package normalise

import "testing"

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
