package trace

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

func TestASkippedAlertThatHasEndedInAGapMayHaveBeenSent(t *testing.T) {
	now := time.Now()
	sent := receipt(now.Add(-time.Hour))
	sent.At = alert.MillisOf(now.Add(-10 * time.Minute))
	r := recordOf(t, sent)
	for stillOpen, want := range map[bool]string{true: v1.DeliveryNone, false: v1.DeliveryUnconfirmed} {
		k := oneLAM()
		k.Destinations, k.Gaps = append(k.Destinations, Destination{Pipeline: "alerts/pager", Added: sent.At, Floor: sent.At}), []Gap{{Node: "a", Until: now}}
		k.Handled = func(pipeline string, _ alert.ID) (alert.Version, bool) {
			return sent.Version, stillOpen && pipeline == sent.Pipeline
		}
		lines := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, r).Alerts
		if a := lines[slices.IndexFunc(lines, func(a v1.TracedAlert) bool { return a.Pipeline == "alerts/pager" })]; a.Delivery != want {
			t.Errorf("still open: %t; got %s, %q; want %s", stillOpen, a.Delivery, a.Answer, want)
		}
	}
}
