package pipeline

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
)

func TestADelayIsMeasuredBeforeSCOMsClockIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := delaySince(0, alert.MillisOf(time.Now().Add(-time.Minute))); got != time.Minute {
			t.Errorf("got %v, want a minute", got)
		}
	})
}
