package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// What others have found out about an alert in the meantime, such as its host, is no change of it.
func TestRepeatCountsOfEachSecondAreHeldBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.SendRepeatCounts, c.ReconcileInterval = false, 0 })
		r.real = hosts{r.enc}
		r.begin()
		r.pass(10 * time.Second)
		for n := range 60 {
			r.scom.put(alert.Alert{ID: id(1), LastModified: r.scom.now(), RepeatCount: int64(n)}, 0)
			r.pass(time.Second)
		}
		r.end()
		if got := len(r.lam.taken()); got != 1 {
			t.Errorf("%d events, want 1", got)
		}
	})
}

// hosts finds out the host of each alert that it makes an event of, and keeps it there, as the real encoder does.
type hosts struct{ *fakeEncoder }

func (e hosts) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	a.Host, a.HostRule = "sql07", "principalname"
	return e.fakeEncoder.Append(dst, a)
}
