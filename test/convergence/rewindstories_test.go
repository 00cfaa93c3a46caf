package convergence

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func (s *site) rewindAMinute(d destination) {
	_, err := s.nodes[0].api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: d.pipeline(), To: time.Now().Add(-time.Minute)})
	s.must(err)
}

func TestAfterARewindTheFilterStillJudgesAReopeningAfterResolved(t *testing.T) {
	plainStory(t, 1, serviceNow, nil, func(s *site, to destination) {
		a := s.delivered()
		s.do(setState(resolved), a)
		s.do((*site).fade, a)
		s.rewindAMinute(to)
		s.pass(moment)
		s.expect(to, a, "open close")
	})
}

// For a LAM the rewind voids the commit. For ServiceNow it voids the record of the severity, which comes first.
func TestAnAlertThatWasOpenedDuringARewindIsUpdatedWhateverTheFilter(t *testing.T) {
	for _, kind := range []*dialect{lam, serviceNow} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			s.setFault(to, slow)
			a := s.raise(selectedByAll)
			<-time.After(slow.latency() - time.Second) // its request is under way
			s.fade(a)
			s.rewindAMinute(to)
			s.pass(moment)
			s.expect(to, a, "open open")
		})
	}
}

func TestARewindAtANodeThatWasCutOffKnowsWhichAlertsHaveEnded(t *testing.T) {
	plainStory(t, 3, serviceNow, nil, func(s *site, to destination) {
		a, behind := s.delivered(), s.nodes[1]
		s.cutOff(behind, 2*moment+time.Second)
		setState(resolved)(s, a)
		s.after(moment, func() { s.fade(a) })
		s.after(2*moment, func() {
			s.commands.Go(func() { // it waits for the links
				if _, err := behind.api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: to.pipeline(), To: time.Now().Add(-time.Minute)}); err != nil {
					s.t.Error(err)
				}
			})
		})
		s.pass(4 * moment)
		s.commands.Wait()
		s.expect(to, a, "open close")
	})
}

func TestANodeThatHasMissedARewindCanOrderTheNext(t *testing.T) {
	plainStory(t, 3, lam, nil, func(s *site, to destination) {
		a := s.delivered()
		behind := s.nodes[1]
		s.cutOff(behind, time.Second)
		s.rewindAMinute(to)
		s.commands.Go(func() {
			if _, err := behind.api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: to.pipeline(), To: time.Now().Add(-time.Minute)}); err != nil {
				s.t.Error(err)
			}
		})
		s.pass(moment)
		s.commands.Wait()
		s.expect(to, a, "open open open")
	})
}

func TestARewindThatArrivesAfterARenameFailsAndLosesNoClose(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, later := range []string{"fourth", "first"} {
		t.Run("later renamed to "+later, func(t *testing.T) {
			plainStory(t, 3, pager, nil, func(s *site, to destination) {
				rename := func(name string) {
					c, inUse := s.settingsAt(s.nodes[0], 0)
					to.name = name
					c.destinations = []destination{to}
					s.putSettings(s.nodes[0], "apply", c, inUse)
					s.pass(moment)
				}
				a, behind := s.delivered(), s.nodes[1]
				s.do((*site).fade, a)
				rename("first")
				order := v1.RewindOrder{Pipeline: to.pipeline(), To: time.Now().Add(-time.Minute)}
				s.cutOff(behind, moment+time.Second)
				s.after(moment, func() {
					s.commands.Go(func() { // it waits for the links
						if _, err := behind.api.Rewind(s.t.Context(), order); err == nil || !strings.Contains(err.Error(), "new name") {
							s.t.Errorf("the rewind returns %v, want advice to use the new name", err)
						}
					})
				})
				rename("second")
				s.pass(moment)
				s.commands.Wait()
				rename("third")
				rename(later)
				rename("last")
				s.do(setState(scomtest.Closed), a)
				s.expect(to, a, "open open close")
			})
		})
	}
}

// The Primary cannot know of the reopening, and sends the close that has waited.
func TestARewindReopensAnAlertThatOneOfTwoLeadersHasClosed(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 2, serviceNow, nil, func(s *site, to destination) {
		const away = 3 * time.Minute
		a, backlogBegan := s.delivered(), time.Now()
		s.net.Cut(s.nodes[0].host, to.host) // the close waits until the Secondary has read the reopening
		s.after(time.Minute, func() { s.net.Heal(s.nodes[0].host, to.host) })
		setState(scomtest.Closed)(s, a)
		<-time.After(5 * time.Second)
		s.split.add(away + moment)
		s.cutFromSCOM(s.nodes[0], away+moment)
		s.cutOff(s.nodes[0], away)
		setState(0)(s, a)
		s.pass(away + 2*time.Minute)
		s.expectOpen(to, a, false)
		_, err := s.nodes[0].api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: to.pipeline(), To: backlogBegan})
		s.must(err)
		s.pass(moment)
		s.expectOpen(to, a, true)
	})
}

func TestCommandsWhileARenamedDestinationFinishesItsRequest(t *testing.T) {
	story(t, []*dialect{table, pager}, func(s *site, to []destination) {
		a, leader := s.delivered(), s.nodes[0]
		s.setFault(to[0], slow)
		underWay := s.raise(selectedByAll)
		for open := false; !open; open, _ = to[1].state(to[1].key(underWay)) {
			<-time.After(healthy.latency())
		}
		c, inUse := s.settingsAt(leader, 0)
		renamed := to[0]
		s.rename(&renamed)
		c.destinations = []destination{renamed, to[1]}
		s.putSettings(leader, "apply", c, inUse)
		<-time.After(time.Second)

		back, err := leader.api.Rewind(s.t.Context(), v1.RewindOrder{To: time.Now().Add(-time.Minute)})
		if err == nil || !strings.Contains(err.Error(), "name the cursor") {
			s.t.Errorf("a rewind without a name returns %+v, %v; want it refused", back, err)
		}
		_, err = leader.api.Send(s.t.Context(), v1.SendOrder{Alert: a.id, Destination: renamed.name})
		if err == nil || strings.Contains(err.Error(), "no leader") || !strings.Contains(err.Error(), "renamed") {
			s.t.Errorf("send returns %v, want the rename as the cause", err)
		}
		s.setFault(to[0], healthy)
		s.pass(time.Minute)
	})
}
