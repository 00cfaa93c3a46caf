package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

func TestManyPipelinesCostSCOMAsMuchAsOne_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	last := func(s *site) *rig { return s.all[len(s.all)-1] }
	// Each history ends with the time that is measured.
	for name, history := range map[string]func(s *site){
		"from the first start, with a reconcile": func(s *site) {},
		"from the start of another term": func(s *site) {
			s.flow(time.Minute)
			s.each((*rig).end)
			s.flow(time.Minute)
			s.pass(3 * time.Hour)
			s.scom.meter.take()
			s.each((*rig).begin)
		},
		"during an outage of SCOM": func(s *site) {
			s.flow(2 * time.Minute)
			s.scom.meter.take()
			s.scom.setFault(faultAll(alert.FaultTransport))
			s.pass(3 * time.Hour) // so long that the random lengths of the pauses even out
			time.AfterFunc(2*time.Minute, func() { s.scom.setFault(nil) })
		},
		"after an outage of SCOM": func(s *site) {
			s.scom.setFault(faultAll(alert.FaultTransport))
			s.flow(time.Minute)
			s.scom.setFault(nil)
			s.flow(5 * time.Minute)
			s.scom.meter.take()
		},
		"while a destination is down": func(s *site) {
			if len(s.all) > 1 {
				last(s).lam.set(func(l *fakeLAM) { l.away = true })
				time.AfterFunc(4*time.Minute, func() { last(s).lam.set(func(l *fakeLAM) { l.away = false }) })
			}
			s.flow(2 * time.Minute)
			s.scom.meter.take()
		},
		"after a destination was down": func(s *site) {
			s.flow(time.Minute)
			last(s).lam.set(func(l *fakeLAM) { l.away = true })
			s.flow(2 * time.Minute)
			last(s).lam.set(func(l *fakeLAM) { l.away = false })
			s.flow(4 * time.Minute)
			s.scom.meter.take()
		},
		"after pipelines were started one by one": func(s *site) {
			s.each(func(r *rig) {
				r.end()
				r.begin()
				s.flow(7 * time.Second)
			})
			s.flow(2 * time.Minute)
			s.scom.meter.take()
		},
	} {
		t.Run(name, func(t *testing.T) {
			used := map[int]usage{}
			for _, pipelines := range []int{1, 6} {
				bubble(t, func(t *testing.T) {
					s := newSite(t, pipelines)
					s.old(3000)
					s.each((*rig).begin)
					history(s)
					s.flow(100 * time.Second)
					used[pipelines] = s.scom.meter.take()
					s.pass(6 * time.Minute)
					s.finish()
				})
			}
			if one, many := used[1], used[6]; many.queries > one.queries*3/2 || many.rows > one.rows*11/10 {
				t.Errorf("six pipelines used %+v, one %+v", many, one)
			}
		})
	}
}

func TestASlowDestinationLeavesTheSharedReadAndJoinsAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	bubble(t, func(t *testing.T) {
		s := newSite(t, 3)
		slow := s.all[0] // its Source is the likeliest to read for all
		slow.cfg.MaxBatchEvents, slow.lam.slow = 100, 3*time.Second
		s.each((*rig).begin)
		s.flow(time.Minute)

		began := time.Now()
		s.raise(20_000) // more than the spool holds
		s.flow(3 * time.Minute)
		for _, r := range s.all[1:] {
			if d := s.delays(r, began); len(d) < 20_100 || d[len(d)-1] > 1500*time.Millisecond {
				t.Errorf("%s has %d alerts, the slowest after %v", r.cfg.Name, len(d), d[len(d)-1])
			}
		}

		s.pass(12 * time.Minute)
		s.scom.meter.take()
		s.pass(time.Minute)
		if used := s.scom.meter.take(); used.queries > 62 {
			t.Errorf("%d queries in a minute after it has caught up", used.queries)
		}
		s.finish()
	})
}

func TestDestinationsOfUnequalSpeedShareALongAnswer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 4)
		s.old(8000)
		for i, r := range s.all {
			r.cfg.ReconcileInterval, r.lam.slow = 0, time.Duration(i)*time.Second
		}
		s.each((*rig).begin)
		s.pass(time.Second)
		s.delivered()
		s.pass(time.Minute)
		if used := s.scom.meter.take(); used.rows > 9000 {
			t.Errorf("SCOM sent %d rows", used.rows)
		}
		s.finish()
	})
}

func TestNewAlertsDoNotWaitForThePauseAfterAFirstRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.cfg.ReconcileInterval, s.scom.perRow = 0, 5*time.Millisecond
		s.old(2000)
		s.begin()
		s.pass(11 * time.Second)
		began := time.Now()
		s.flow(9 * time.Second)
		if d := s.delays(s.rig, began); len(d) != 6 || d[5] > 1500*time.Millisecond {
			t.Errorf("new alerts took %v", d)
		}
		s.finish()
	})
}

func TestAPipelineThatEndsDoesNotEndTheSharedAnswer(t *testing.T) {
	for leaver := range 3 {
		bubble(t, func(t *testing.T) {
			s := newSite(t, 3)
			s.scom.perRow = time.Millisecond
			s.old(3000)
			s.each((*rig).begin)
			s.pass(time.Second)
			s.all[leaver].end()
			s.pass(3 * time.Second)
			if used := s.scom.meter.take(); used.rows != 3000 {
				t.Errorf("SCOM sent %d rows", used.rows)
			}
			s.all[(leaver+1)%3].delivered()
			s.all[leaver].begin()
			s.finish()
		})
	}
}

func TestAnAnswerThatIsCutMovesNoCursorOfThoseWhoShareIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 3)
		s.each((*rig).begin)
		s.flow(time.Minute)
		s.scom.change(func(f *fakeSCOM) { f.fault, f.cut = faultAll(alert.FaultResponse), 200 })
		s.raise(1000)
		s.pass(time.Minute)
		s.scom.setFault(nil)
		s.pass(5 * time.Minute)
		s.finish()
	})
}

// Its delivered map has forgotten the close, so that it would be sent again.
func TestAPipelineGetsNoOldRowsThatAnotherOneAsksFor(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 2)
		s.each((*rig).begin)
		s.flow(time.Minute)
		s.all[1].end()
		s.scom.set(0, alert.StateClosed, 0)
		s.flow(10 * time.Minute)
		s.end()
		s.each((*rig).begin)
		s.finish()
	})
}

func TestNewAlertsDoNotWaitForTheRereadsOfAStorm(t *testing.T) {
	for _, pipelines := range []int{1, 3} {
		bubble(t, func(t *testing.T) {
			s := newSite(t, pipelines)
			s.scom.perRow = time.Millisecond
			s.each((*rig).begin)
			s.flow(time.Minute)
			s.scom.meter.take()
			s.raise(3000)
			s.pass(4 * time.Second)
			began := time.Now()
			late := s.scom.setAt(1_000_000, 0, began.Add(-4*time.Second), 20*time.Second)
			s.flow(2 * time.Minute)
			d := s.delays(s.rig, began)
			if median, worst := d[len(d)/2], d[len(d)-1]; median > time.Second || worst > 5*time.Second {
				t.Errorf("%d pipelines: new alerts took %v (median), at worst %v", pipelines, median, worst)
			}
			if !s.state.ledger().Entry(late.ID).Last.Exists() {
				t.Errorf("%d pipelines: a row of the storm that SCOM showed late is not sent", pipelines)
			}
			if used := s.scom.meter.take(); used.busy > 24*time.Second {
				t.Errorf("%d pipelines: SCOM worked for %v of two minutes", pipelines, used.busy)
			}
		})
	}
}
