package weekly

import (
	"fmt"
	"strings"
	"testing"
)

func TestWindowsAreJoinedIntoPeriodsAndGaps(t *testing.T) {
	for _, c := range []struct{ windows, periods, gaps string }{
		{
			windows: "Mon 8:00-5:00",
			periods: "[Mon 08:00 to Tue 05:00 (21 h)]",
			gaps:    "[Tue 05:00 to Mon 08:00 (147 h)]",
		},
		{
			windows: "Sat,Sun 00:00-23:59",
			periods: "[Sat 00:00 to Sat 23:59 (23 h 59 min) Sun 00:00 to Sun 23:59 (23 h 59 min)]",
			gaps:    "[Sat 23:59 to Sun 00:00 (1 min) Sun 23:59 to Sat 00:00 (120 h 1 min)]",
		},
		{
			windows: "Fri 18:00-08:00 and Sat,Sun 00:00-24:00",
			periods: "[Fri 18:00 to Mon 00:00 (54 h)]",
			gaps:    "[Mon 00:00 to Fri 18:00 (114 h)]",
		},
		{
			windows: "Sun 18:00-08:00 and Mon 01:00-02:00 and Mon 08:00-09:00 and Wed 10:00-10:30",
			periods: "[Wed 10:00 to Wed 10:30 (30 min) Sun 18:00 to Mon 09:00 (15 h)]",
			gaps:    "[Wed 10:30 to Sun 18:00 (103 h 30 min) Mon 09:00 to Wed 10:00 (49 h)]",
		},
		{
			windows: "Mon-Sun 08:00-18:00 and Mon-Sun 18:00-08:00",
			periods: "[the whole week]",
			gaps:    "[]",
		},
	} {
		var spans []Span
		for text := range strings.SplitSeq(c.windows, " and ") {
			spans = append(spans, window(t, text+" UTC").Spans()...)
		}

		joined := Join(spans)
		if periods, gaps := fmt.Sprint(joined), fmt.Sprint(Gaps(joined)); periods != c.periods || gaps != c.gaps {
			t.Errorf("%s:\ngot  %s with the gaps %s\nwant %s with the gaps %s", c.windows, periods, gaps, c.periods, c.gaps)
		}
	}
}
