package pipeline

import (
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
)

// An alarm that is not the pipeline's own is told once when it begins and once when it ends, whoever leads by then; one that nobody
// knows anything about at the moment stays as it is.
func TestAForeignAlarmIsToldOnceOverTerms(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const kind = "certificate-primary"
		var now atomic.Pointer[alarms.Alarm]
		r := newRig(t, nil)
		r.alarms = func() []alarms.Alarm {
			if a := now.Load(); a != nil {
				return []alarms.Alarm{*a}
			}
			return nil
		}
		r.begin()
		r.pass(10 * time.Second)
		r.wantOwn()
		now.Store(&alarms.Alarm{Kind: kind, Raised: true, Text: "ends soon", ClearedText: "was renewed"})
		r.pass(10 * time.Second)
		r.wantOwn(kind + " 5")
		r.end()
		r.begin()
		r.pass(10 * time.Second)
		now.Store(nil)
		r.pass(10 * time.Second)
		r.wantOwn(kind + " 5")
		now.Store(&alarms.Alarm{Kind: kind, Text: "ends soon", ClearedText: "was renewed"})
		r.pass(10 * time.Second)
		r.wantOwn(kind+" 5", kind+" 0")
		if told := r.enc.told; len(told) != 2 || told[0] != "ends soon" || told[1] != "was renewed" {
			t.Errorf("told: %q", told)
		}
		r.end()
	})
}

// The term ends between the destination's answer to a raise and its commit, and the cause is over before the next term.
func TestAnAlarmIsClearedAfterACrash(t *testing.T) {
	for _, kind := range []string{"odd", alarms.KindOutageReport} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.OutageAlertAfter = 10 * time.Second })
			var crashed atomic.Bool
			r.alarms = func() []alarms.Alarm { return []alarms.Alarm{{Kind: "odd", Raised: kind == "odd" && !crashed.Load()}} }
			r.lam.away = kind == alarms.KindOutageReport
			r.lam.onTaken = func(events []alert.Event) {
				if events[0].Kind == kind && !crashed.Swap(true) {
					r.state.ledger()
				}
			}
			r.scom.set(1, 0, 0)
			r.begin()
			r.pass(time.Minute)
			r.lam.set(func(l *fakeLAM) { l.away = false })
			r.pass(time.Minute)
			r.stop()
			r.wantOwn(kind + " 5")
			r.begin()
			r.pass(time.Minute)
			r.end()
			r.wantOwn(kind+" 5", kind+" 0")
			if len(r.state.raised) > 0 {
				t.Errorf("got %v raised, want none", r.state.raised)
			}
		})
	}
}

func TestAnOutageWhoseCauseChangesIsOneAlarm(t *testing.T) {
	for kind, causes := range map[string][2]alert.FaultClass{
		alarms.KindSCOMLogon:  {alert.FaultAuth, alert.FaultTransport},
		alarms.KindSCOMOutage: {alert.FaultTransport, alert.FaultAuth},
	} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.OutageAlertAfter = time.Minute })
			r.alarms = func() []alarms.Alarm { return []alarms.Alarm{{Kind: alarms.KindSCOMLogon, Text: "rejected"}} }
			r.scom.setFault(faultAll(causes[0]))
			r.begin()
			r.pass(55 * time.Second)
			r.wantOwn()
			r.pass(5 * time.Minute)
			r.scom.setFault(faultAll(causes[1]))
			r.pass(20 * time.Minute)
			r.wantOwn(kind + " 5")
			r.scom.setFault(nil)
			r.pass(10 * time.Minute)
			r.wantOwn(kind+" 5", kind+" 0")
			r.end()
		})
	}
}

func TestAnOutageOfSCOMEndsWhileTheDestinationIsDown(t *testing.T) {
	for _, backlog := range []int{1, 500} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.OutageAlertAfter, c.MaxBatchEvents = 2*time.Minute, 10 })
			r.begin()
			r.pass(time.Minute)
			r.lam.set(func(l *fakeLAM) { l.away, l.slow = true, 8*time.Second })
			r.scom.set(1, 0, 0)
			r.until(func() bool { return r.p.Status().Undelivered > 0 })
			r.scom.setFault(faultAll(alert.FaultTransport))
			r.pass(25 * time.Second)
			r.setRange(2, 2+backlog, 0)
			r.scom.setFault(nil)
			r.pass(5 * time.Minute)
			if s := r.p.Status(); s.ConsolesDown || !s.RetriesPosts() {
				t.Errorf("backlog %d: got %+v, want only the LAM down", backlog, s.Faults)
			}
			r.lam.set(func(l *fakeLAM) { l.away, l.slow = false, 0 })
			r.pass(2 * time.Minute)
			r.delivered()
			r.wantOwn("lam-outage 5", "lam-outage 0")
			r.end()
		})
	}
}
