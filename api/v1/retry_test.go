package v1

import (
	"testing"
	"time"
)

func TestTheNextTryInWords(t *testing.T) {
	now := time.Date(2026, 1, 2, 2, 12, 7, 0, time.UTC)
	for want, n := range map[string]NextTry{
		"lam1 will be retried at {02:14:40}, in 2 min 33 s (attempt 9; sooner if its port becomes reachable).": {What: TryLAM, Name: "lam1",
			At: now.Add(153 * time.Second), Try: 9, Watched: true},
		"lam1 will be retried at {02:12:19}, in 12 s (attempt 2).": {What: TryLAM, Name: "lam1",
			At: now.Add(12 * time.Second), Try: 2},
		"lam1 will be retried at {02:12:06}, in 0 s (attempt 2).": {What: TryLAM, Name: "lam1",
			At: now.Add(-time.Second), Try: 2},
		"lam1 is being retried now.": {What: TryLAM, Name: "lam1", Try: 2},
		"scom1 will be polled again at {02:14:40}, in 2 min 33 s.": {What: TrySCOM, Name: "scom1",
			At: now.Add(153 * time.Second), Try: 9},
		"scom1 is being polled now.": {What: TrySCOM, Name: "scom1"},
		`The next logon of CONTOSO\svc-moogsoft is at {02:41:07}, in 29 min, to avoid a lockout. A new password is used at once.`: {What: TrySCOM, Name: "scom1",
			At: now.Add(29 * time.Minute), Account: `CONTOSO\svc-moogsoft`},
	} {
		got, after := n.Words(now)
		if !n.At.IsZero() {
			got += "{" + n.At.Format("15:04:05") + "}" + after
		}
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSpans(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 1499 * time.Millisecond: "1 s", 59 * time.Second: "59 s", time.Minute: "1 min", 153 * time.Second: "2 min 33 s", 29*time.Minute + 40*time.Second: "29 min",
		time.Hour: "1 h", 185 * time.Minute: "3 h 5 min", 72 * time.Hour: "3 days",
	} {
		if got := Span(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
}
