package explain

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

// whyAtChat returns the explanation of the entries at a chat.
func whyAtChat(t *testing.T, entries ...record.Entry) string {
	known := oneLAM()
	known.Destinations = []Destination{{Pipeline: "alerts/default", InterruptsPeople: true, TracksRepeats: true}}
	return answerFor(t, known, v1.TraceQuery{Text: "sql07"}, recordOf(t, entries...)).Alerts[0].Why
}

func TestEachCauseOfAnUnsentRepeatHasWords(t *testing.T) {
	now := time.Now()
	for cause := alert.RepeatNoReminders; cause <= alert.RepeatOverQuota+1; cause++ {
		repeat := receipt(now)
		repeat.Outcome = alert.OutcomeUnchanged
		repeat.RepeatCount = 1
		repeat.RepeatCause = cause

		why := whyAtChat(t, receipt(now.Add(-time.Hour)), repeat)
		isUnknown := cause > alert.RepeatOverQuota
		if !strings.Contains(why, "was not sent: ") || strings.Contains(why, "does not know") != isUnknown {
			t.Errorf("cause %d: got %q", cause, why)
		}
	}
}

func TestAnOlderAlertIsPromisedOnlyTheFailuresThatItsStateAdmits(t *testing.T) {
	for state, want := range map[uint8]string{
		alert.StateNew:          "repeats it while it is New.",
		alert.StateAcknowledged: "after a pause of 1 h 6 min is sent again.",
		250:                     "In the state Scheduled, repeats are normally not sent.",
	} {
		older := receipt(time.Now())
		older.Outcome = alert.OutcomeNotNew
		older.State = state
		if why := whyAtChat(t, older); !strings.HasSuffix(why, want) {
			t.Errorf("state %d: got %q, want it to end with %q", state, why, want)
		}
	}
}
