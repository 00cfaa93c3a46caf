package pipeline

import (
	"errors"
	"testing"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
)

func TestOnlyAResponseIsCalledInvalid(t *testing.T) {
	for class, want := range map[alert.FaultClass]string{
		alert.FaultTransport: "SCOM console scom1 cannot be queried: why",
		alert.FaultResponse:  "SCOM console scom1 returns an invalid response: why",
	} {
		if got := faultText(&alert.Fault{Class: class, Console: "scom1", Err: errors.New("why")}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSCOMIsAskedOnceMoreBeforeTheAlarm(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.LowerBackoff = c.UpperBackoff })
		r.begin()
		r.pass(10 * time.Second)
		r.scom.setFault(func(alert.Query) error {
			return &alert.Fault{Console: "scom1", AllConsolesFailed: true, Err: errors.New("HTTP 500")}
		})
		r.pass(r.cfg.OutageAlertAfter - 5*time.Second)
		r.scom.setFault(nil)
		for range 30 {
			r.pass(time.Second)
			if raised, _ := r.p.ledger.Alarm(alarms.KindSCOMOutage); raised {
				t.Error("the alarm was raised after the outage")
				break
			}
		}
		r.end()
	})
}
