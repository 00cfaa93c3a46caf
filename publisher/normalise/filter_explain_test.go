package normalise

import (
	"reflect"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

// The parts that are false are named with their values, and each comes back from the record as it was.
func TestWhyTheFilterHoldsAnAlertBack(t *testing.T) {
	a := &alert.Alert{Name: `CPU "busy"` + strings.Repeat("ü", 40), Priority: alert.Low, Severity: alert.Warning, InMaintenance: true, Description: "secret"}
	for filter, want := range map[string][]string{
		`priority != "Low"`:                        {`"priority != \"Low\"" priority="Low"`},
		`severity == "Error" or closed`:            {`"severity == \"Error\" or closed" severity="Warning" closed="false"`},
		`severity != "Error" && !inMaintenance`:    {`"not inMaintenance" inMaintenance="true"`},
		`not (priority == "Low" or inMaintenance)`: {`"not (priority == \"Low\")" priority="Low"`, `"not inMaintenance" inMaintenance="true"`},
		`description contains "other"`:             {`"description contains \"other\""`},
		`not (name contains "CPU") and resolutionState > 3`: {
			`"not (name contains \"CPU\")" name="CPU \"busy\"` + strings.Repeat("ü", 40) + `"`, `"resolutionState > 3" resolutionState="0"`,
		},
	} {
		n := compile(t, Config{ManagementGroup: "MG", Filter: filter})
		if n.Wants(a) {
			t.Fatalf("%s lets it through", filter)
		}
		var got []string
		for _, f := range n.WhyFiltered(a) {
			got = append(got, f.Text())
			if back := ParseFailedCondition(f.Text()); !reflect.DeepEqual(back, f) {
				t.Errorf("%s: %+v comes back as %+v", filter, f, back)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", filter, got, want)
		}
	}
}

func TestALongValueIsCutOnlyAfterItDiffers(t *testing.T) {
	same := strings.Repeat("a", 2000)
	why := compile(t, Config{Filter: "path == '" + same + "C'"}).WhyFiltered(&alert.Alert{ObjectPath: same + "D" + same})
	if got := why[0].Values[0].Value; !strings.HasPrefix(got, same+"D") || !strings.HasSuffix(got, ellipsis) {
		t.Errorf("got %q", got)
	}
}
