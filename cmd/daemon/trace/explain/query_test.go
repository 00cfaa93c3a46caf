package explain

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestAQuestionTakesNamesAndTimesAsThePagesPrintThem(t *testing.T) {
	at := time.Date(2026, 1, 31, 7, 17, 0, 0, time.UTC)
	q, err := ParseQuery(v1.TraceQuery{Text: `"disk full" 2026-01-31 07:17 sql07`}, at.AddDate(0, 0, 3), time.UTC)
	if want := []string{"disk", "full", "sql07"}; err != nil || !slices.Equal(q.Words(), want) || !q.from.Equal(at.Add(-timeMargin)) {
		t.Errorf("got %q from %v, %v; want %q around %v", q.Words(), q.from, err, want, at)
	}
}

func TestAQuestionTakesTimesAsAlarmsPrintThem(t *testing.T) {
	at := time.Date(2026, 1, 31, 7, 17, 4, 0, time.UTC)
	for _, text := range []string{
		"2026-01-31 07:17:04 UTC", "2026-01-31 07:17:04Z", "2026-01-31T07:17:04Z", "2026-01-31T07:17:04.041Z", "07:17:04 UTC", "7:17:04 am utc",
	} {
		q, err := ParseQuery(v1.TraceQuery{Text: text + " sql07"}, at.Add(time.Hour), time.FixedZone("PST", -8*3600))
		if err != nil || !slices.Equal(q.Words(), []string{"sql07"}) || !q.from.Equal(at.Add(-timeMargin)) {
			t.Errorf("%s: got %q from %v, %v; want sql07 around %v", text, q.Words(), q.from, err, at)
		}
	}
}
