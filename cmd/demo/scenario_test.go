package demo

import (
	"strings"
	"testing"
)

// However long the demo runs, its totals take one line of a terminal and none of a file.
func TestTheDemosProgressScrollsNothingAway(t *testing.T) {
	for terminal, want := range map[bool]string{true: "address\n\r1,000\r7    \r \rend\n", false: "address\nend\n"} {
		var got strings.Builder
		out := screen{out: &got, isTerminal: terminal}
		out.printLine("address")
		out.showProgress("1,000")
		out.showProgress("7")
		out.printLine("end")
		if got.String() != want {
			t.Errorf("terminal %v: got %q, want %q", terminal, got.String(), want)
		}
	}
}

func TestTheDemosTotalsFitIntoOneRow(t *testing.T) {
	totals := []string{"200,000 to Moogsoft", "190,000 to ServiceNow", "200,000 to Azure", "7 to PagerDuty", "9 to Slack"}
	if got, want := totalsLine(totals), "Delivered: "+strings.Join(totals[:3], ", "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
