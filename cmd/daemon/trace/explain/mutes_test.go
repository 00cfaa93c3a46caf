package explain

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

func TestWhatATraceSaysOfAMute(t *testing.T) {
	now := time.Now()
	raised := now.Add(-time.Hour)
	muted := func(id string, lasts time.Duration) record.Entry {
		e := receipt(raised)
		e.Outcome = alert.OutcomeMuted
		e.Detail = id
		e.Delay = lasts
		return e
	}
	released := func(delay time.Duration) record.Entry {
		e := receipt(raised)
		e.At = alert.MillisOf(now)
		e.Delay = delay
		return e
	}
	closed := muted("forgotten", time.Minute)
	closed.State = alert.StateClosed
	mutes := map[string]v1.Mute{
		"active":   {MuteSelection: v1.MuteSelection{Host: "sql07"}, Until: now.Add(time.Hour), By: "ann", Comment: "`disk` swap"},
		"removed":  {MuteSelection: v1.MuteSelection{Host: "sql07"}, Until: now.Add(-time.Second)},
		"window-1": {MuteSelection: v1.MuteSelection{All: true}, Schedule: "Sun 02:00-06:00 UTC"},
	}
	for _, c := range []struct {
		name       string
		entries    []record.Entry
		word, says string
	}{
		{"active", []record.Entry{muted("active", 2*time.Hour)}, "Muted",
			"That mute is for alerts on sql07, and was set by ann: \"'disk' swap\". to end the mute: `scomconnector mute remove active`"},
		{"a window", []record.Entry{muted("window-1", 2*time.Hour)}, "Muted", "each `Sun 02:00-06:00 UTC`. to change the window, edit `MuteWindows`"},
		{"unknown to this node", []record.Entry{muted("forgotten", 2*time.Hour)}, "Muted", "is sent if it is still open then. to end the mute"},
		{"removed before its end", []record.Entry{muted("removed", 2*time.Hour)}, "Mute ended", "if SCOM still shows it as open"},
		{"closed", []record.Entry{closed}, "Ended while muted", "It ended in SCOM during mute `forgotten`."},
		{"sent at the end", []record.Entry{muted("removed", time.Hour), released(2 * time.Second)}, "Delivered", "2 s after its mute ended."},
		{"sent long after the end", []record.Entry{muted("removed", time.Minute), released(59 * time.Minute)}, "Delivered late", "59 min after its mute ended."},
		{"read again after its delivery", []record.Entry{receipt(raised), muted("active", 2*time.Hour)}, "Delivered", "after it was raised."},
	} {
		k := oneLAM()
		k.MuteOf = func(e *record.Entry) (v1.Mute, bool) {
			m, known := mutes[e.Detail]
			return m, known
		}
		a := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, c.entries...)).Alerts[0]
		if got := joinSentences(a.Answer, a.Why, a.Do); a.Word != c.word || !strings.Contains(got, c.says) {
			t.Errorf("%s: got %s: %s\nwant %s: %s", c.name, a.Word, got, c.word, c.says)
		}
	}
}
