package pipeline

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
)

// Behind a proxy nothing but a post shows that a LAM is back. Whatever the bounds of the back-off are, the first alert arrives within 15 s,
// and the outage costs one small request every 10 to 15 s.
func TestALAMThatIsBackGetsItsFirstAlertWithin15Seconds(t *testing.T) {
	for _, upper := range []time.Duration{20 * time.Second, 6 * time.Minute, 24 * time.Hour} {
		for n := range 10 {
			bubble(t, func(t *testing.T) {
				r := newRig(t, func(c *Config) {
					c.LowerBackoff, c.UpperBackoff, c.ReconcileInterval = min(c.LowerBackoff, upper), upper, 0
				})
				r.begin()
				r.pass(time.Minute)
				r.lam.set(func(l *fakeLAM) { l.away, l.posted = true, nil })
				for n := range 30 {
					r.scom.set(n, 0, 0)
				}
				r.pass(time.Hour + time.Duration(n)*time.Second)
				if n := len(r.lam.posts()); n < 3600/15-1 || n > 3600/10+1 || slices.Max(r.lam.posts()[1:]) > 1 {
					t.Errorf("%d posts in an hour, the largest of %d events; want one event every 10 to 15 s", n, slices.Max(r.lam.posts()[1:]))
				}
				if s := r.p.Status(); s.DestinationNextTry.Before(time.Now()) ||
					s.DestinationNextTry.After(time.Now().Add(15*time.Second)) || s.DestinationTries != len(r.lam.posts()) {
					t.Errorf("next try at %v, %d tries of %d", s.DestinationNextTry, s.DestinationTries, len(r.lam.posts()))
				}
				r.lam.set(func(l *fakeLAM) { l.away = false })
				r.pass(15 * time.Second)
				if n := len(r.lam.taken()); n != 30 {
					t.Errorf("%d of 30 alerts 15 s after the LAM is back", n)
				}
				r.end()
			})
		}
	}
}

// The oldest waiting event is the one that is tried.
func TestTheOldestEventIsTriedWhileTheLAMIsAway(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.begin()
		r.pass(time.Minute)
		r.lam.set(func(l *fakeLAM) { l.away = true })
		for n := range 30 {
			r.scom.setAt(n, 0, r.scom.now().Add(-time.Duration(n*7%30)*time.Second), 0)
		}
		r.pass(time.Minute)
		r.lam.set(func(l *fakeLAM) { l.away, l.slow = false, time.Second })
		r.pass(17 * time.Second)
		if got := r.lam.taken(); len(got) != 30 || got[0].v != slices.MinFunc(got, func(a, b taken) int { return int(a.v.LastModified - b.v.LastModified) }).v {
			t.Errorf("%d taken, the first %v", len(got), got[0])
		}
		r.end()
	})
}

// What a LAM asks for is honoured up to the operator's upper bound.
func TestALAMMaySilenceTheConnectorForTheUpperBoundOnly(t *testing.T) {
	for wish, want := range map[time.Duration]time.Duration{2 * time.Minute: 2 * time.Minute, time.Hour: 6 * time.Minute, time.Second: 10 * time.Second} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) {
				c.ReconcileInterval = 0
				c.OutageAlertAfter = time.Hour // there is one more try before the alarm
			})
			r.begin()
			r.pass(time.Minute)
			r.lam.set(func(l *fakeLAM) { l.away, l.wants, l.posted = true, wish, nil })
			r.scom.set(1, 0, 0)
			r.pass(2 * time.Second) // until it is read
			r.pass(want - 3*time.Second)
			if n := len(r.lam.posts()); n != 1 {
				t.Errorf("a LAM that wants to be left alone for %v was asked %d times within %v", wish, n, want)
			}
			r.pass(10 * time.Second)
			if n := len(r.lam.posts()); n < 2 {
				t.Errorf("a LAM that wants to be left alone for %v was not asked after %v", wish, want)
			}
			r.end()
		})
	}
}

// An own event shows that the LAM is away, and then nothing else waits: the connector goes on reading, and notices when it is back.
func TestAnOutageThatOnlyAnOwnEventHasShownEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		var raised atomic.Bool
		raised.Store(true)
		r.alarms = func() []alarms.Alarm { return []alarms.Alarm{{Kind: "odd", Raised: raised.Load(), Text: "x"}} }
		r.lam.away = true
		r.begin()
		r.pass(5 * time.Second)
		if !r.p.Status().RetriesPosts() {
			t.Fatal("the test tests nothing")
		}
		raised.Store(false) // there is nothing to tell any more
		r.pass(time.Minute)
		before := r.p.Status().Flow.Polls
		r.pass(time.Minute)
		if r.p.Status().Flow.Polls == before {
			t.Error("SCOM is not read any more")
		}
		r.lam.set(func(l *fakeLAM) { l.away = false })
		r.pass(15 * time.Second)
		if s := r.p.Status(); s.RetriesPosts() {
			t.Errorf("15 s after the LAM is back: %s", s.LastError)
		}
		r.scom.set(1, 0, 0)
		r.pass(5 * time.Second)
		r.delivered()
		r.end()
	})
}

// The LAM refuses one own event and takes the others: these are told once, and that one again without its text, and then more and more seldom.
func TestAnAlarmIsToldOnceIfTheLAMRefusesAnother(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.alarms = func() []alarms.Alarm {
			return []alarms.Alarm{{Kind: "good", Raised: true, Text: "x"}, {Kind: "odd", Raised: true, Text: "DROP TABLE"}}
		}
		r.lam.refuse = func(e alert.Event) bool { return e.Kind == "odd" }
		r.begin()
		r.pass(4 * time.Hour)
		r.wantOwn("good 5")
		tries := 0
		r.enc.mu.Lock()
		told := slices.Clone(r.enc.told)
		r.enc.mu.Unlock()
		for _, text := range told {
			if strings.Contains(text, "update on odd") {
				tries++
			} else if strings.Contains(text, "DROP TABLE") {
				tries += 100
			}
		}
		if tries < 105 || tries > 112 {
			t.Errorf("%d tries in four hours, want one with its text, and then hourly ones without", tries)
		}
		r.lam.set(func(l *fakeLAM) { l.refuse = nil })
		r.pass(time.Hour)
		r.wantOwn("good 5", "odd 5")
		r.end()
	})
}
