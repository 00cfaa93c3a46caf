package explain

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

func TestAnOutageExplainsADelayOnlyIfTheDestinationExisted(t *testing.T) {
	now := time.Now()
	ago := func(minutes time.Duration) alert.Millis { return alert.MillisOf(now.Add(-minutes * time.Minute)) }
	sent := receipt(ago(60).Time())
	sent.At, sent.Delay = ago(0), time.Hour
	outage := record.Entry{Change: alert.Change{Version: alert.Version{LastModified: ago(50)}, Outcome: alert.OutcomeSCOMDown, At: ago(30)}}
	const blames, added = "SCOM could not be polled", "was only added at"
	for name, c := range map[string]struct {
		added                 alert.Millis
		restored              bool
		wantBlames, wantAdded bool
	}{
		"added before the alert":  {added: ago(90), wantBlames: true},
		"added during the outage": {added: ago(40), wantBlames: true, wantAdded: true},
		"added after the outage":  {added: ago(10), wantAdded: true},
		"restored after it":       {added: ago(10), restored: true, wantBlames: true},
	} {
		k := oneLAM()
		k.Destinations[0].AddedAt, k.Destinations[0].Restored = c.added, c.restored
		why := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, outage, sent)).Alerts[0].Why
		if strings.Contains(why, blames) != c.wantBlames || strings.Contains(why, added) != c.wantAdded {
			t.Errorf("%s: got %q", name, why)
		}
	}
}

func TestTheQueueExplainsADelayAfterTheAlertWasRead(t *testing.T) {
	now := time.Now()
	for readAgo, wantQueue := range map[time.Duration]bool{7 * time.Minute: true, time.Second: false} {
		sent := receipt(now.Add(-8 * time.Minute))
		sent.At, sent.Delay, sent.ReadAt = alert.MillisOf(now), 8*time.Minute, alert.MillisOf(now.Add(-readAgo))
		why := answerFor(t, oneLAM(), v1.TraceQuery{Text: "sql07"}, recordOf(t, sent)).Alerts[0].Why
		if strings.Contains(why, "in this destination's queue") != wantQueue {
			t.Errorf("read %v ago: got %q", readAgo, why)
		}
	}
}
