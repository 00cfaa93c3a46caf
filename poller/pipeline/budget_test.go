package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestPollsOfDifferentGroupsTogetherUseATenthOfSCOMsTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 8)
		s.apart()
		s.scom.perPoll = 100 * time.Millisecond
		s.each((*rig).begin)
		s.flow(3 * time.Minute)
		s.scom.meter.take()
		s.flow(5 * time.Minute)
		if busy := s.scom.meter.take().busy; busy < 25*time.Second || busy > 33*time.Second {
			t.Errorf("SCOM worked for %v of five minutes", busy)
		}
		s.finish()
	})
}

func TestLongReadsTakeTurnsAndDoNotDelayNewAlerts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.old(3000)
		s.begin()
		s.flow(2 * time.Minute)
		s.scom.change(func(f *fakeSCOM) { f.perRow = time.Millisecond })
		s.scom.meter.take()
		began := time.Now()
		for range 6 {
			r := s.add()
			r.selects, r.cfg.ReconcileInterval = r.cfg.Name, 0
			r.begin()
		}
		s.flow(30 * time.Second)
		if used := s.scom.meter.take(); used.longAtOnce != 2 {
			t.Errorf("%d first reads at a time", used.longAtOnce)
		}
		if d := s.delays(s.rig, began); d[len(d)-1] > 1500*time.Millisecond {
			t.Errorf("a new alert took %v", d[len(d)-1])
		}
		s.finish()
	})
}

func TestPipelinesThatCatchUpApartTogetherUseHalfOfSCOMsTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 4)
		s.apart()
		s.each(func(r *rig) { r.cfg.ReconcileInterval = 0 })
		s.each((*rig).begin)
		s.flow(time.Minute)
		s.each((*rig).end)
		for range 12 {
			s.raise(1000) // so many that the slices do not grow
			s.pass(15 * time.Minute)
		}
		s.scom.takes = func(q alert.Query) time.Duration { return time.Duration(boolInt(q.Slow)) * 2 * time.Second }
		s.each((*rig).begin)
		s.pass(20 * time.Second)
		s.scom.meter.take()
		s.pass(2 * time.Minute)
		if busy := s.scom.meter.take().busy; busy < 50*time.Second || busy > 66*time.Second {
			t.Errorf("SCOM worked for %v of two minutes", busy)
		}
		s.finish()
	})
}

func TestReadsThatWaitForSlowDestinationsLeaveRoomForOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 3)
		s.apart()
		s.old(3000)
		for _, r := range s.all[1:] {
			r.lam.slow = 20 * time.Second
			r.begin()
		}
		s.pass(time.Second)
		s.begin()
		s.pass(time.Second)
		s.delivered()
		s.pass(time.Minute)
		s.finish()
	})
}

func TestASlowLogOnIsNotPacedLikeABacklog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const logOn = 35 * time.Second
		s, loggedOn := newSite(t, 3), time.Now().Add(logOn)
		s.scom.takes = func(alert.Query) time.Duration { return max(time.Until(loggedOn), 20*time.Millisecond) }
		s.scom.set(0, 0, 0)
		for i, r := range s.all {
			r.cfg.Selective, r.selects = true, string(rune('a'+i))
			r.begin()
		}
		s.pass(2*logOn + 5*time.Second)
		for _, r := range s.all {
			r.end()
			r.wantStates(0, 0)
		}
	})
}
