package convergence

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// Stories are fixed histories. They keep results that a change of the random ones might no longer reach, and also check that nothing more
// than necessary is sent.

// story runs one node with destinations of these kinds. All have mapped keys and the Filter !inMaintenance.
func story(t *testing.T, kinds []*dialect, tell func(s *site, to []destination)) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, 0), config{repeats: true}
		for i, kind := range kinds {
			name := fmt.Sprint(kind.name, i+1)
			d := destination{receiver: s.newReceiver(name, kind), name: name, filter: notInMaintenance, mappedKey: true}
			d.change(func() { d.firewall = true })
			c.destinations = append(c.destinations, d)
		}
		s.install(1, c)
		defer s.close()
		s.start(s.nodes[0])
		s.pass(moment)
		tell(s, c.destinations)
	})
}

// do changes alerts, and gives the connector time to deliver that.
func (s *site) do(change func(*site, *alert), alerts ...*alert) {
	for _, a := range alerts {
		change(s, a)
		s.observe(a)
	}
	s.pass(moment)
}

// expect checks the events that a receiver has accepted for an alert, such as "open open close".
func (s *site) expect(d destination, a *alert, want string) {
	s.t.Helper()
	_, events := d.state(d.key(a))
	var got []string
	for _, e := range events {
		got = append(got, map[bool]string{false: "open", true: "close"}[e.closes])
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s got %q for %s, want %q\n%s", d.host, got, a.name, want, s.journal.of(a.name))
	}
}

func (s *site) expectParked(want int) {
	s.t.Helper()
	if _, status := s.leader(); status.Parked.Count != want || status.SetAside.Count > 0 {
		s.t.Fatalf("parked: %+v, set aside: %+v; want %d parked", status.Parked, status.SetAside, want)
	}
}

func (s *site) delivered() *alert {
	a := s.raise(selectedByAll)
	s.pass(moment)
	return a
}

func (s *site) filteredAlert() *alert {
	row := selectedByAll
	row.InMaintenance = true
	return s.raise(row)
}

func (s *site) parked() *alert {
	row := selectedByAll
	row.Description = poison
	a := s.raise(row)
	s.pass(moment)
	s.delivered()
	s.delivered()
	s.expectParked(1)
	return a
}

func TestARewindKeepsAlertsThatTheFilterNowExcludes(t *testing.T) {
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		open, closed, filtered := s.delivered(), s.delivered(), s.filteredAlert()
		s.do((*site).fade, open, closed)
		s.do(setState(scomtest.Closed), closed)
		s.pass(4 * time.Minute)
		s.delivered() // moves the cursor, so that the close is forgotten
		s.pass(time.Minute)
		_, err := s.nodes[0].api.Rewind(s.t.Context(), v1.RewindOrder{To: time.Now().Add(-6 * time.Hour)})
		s.must(err)
		s.pass(moment)
		s.do(setState(scomtest.Closed), open, filtered)
		s.expect(to[0], open, "open open open close")
		s.expect(to[0], closed, "open open close close")
		s.expect(to[0], filtered, "")
	})
}

func TestARollbackUndoesRenames(t *testing.T) {
	story(t, []*dialect{pager}, func(s *site, to []destination) {
		same, faded := s.delivered(), s.delivered()
		s.do((*site).fade, faded)
		for range 2 {
			apply((*site).rename)(s)
			s.pass(moment)
		}
		s.putSettings(s.nodes[0], "rollback", s.versions[0], 3)
		s.do(setState(scomtest.Closed), faded)
		s.expect(to[0], same, "open")
		s.expect(to[0], faded, "open open close")
	})
}

func TestSendSaysThatItsRequestFollowsARename(t *testing.T) {
	plainStory(t, 1, pager, nil, func(s *site, to destination) {
		a := s.filteredAlert()
		s.setFault(to, down)
		s.commands.Go(func() {
			sent, err := s.nodes[0].api.Send(s.t.Context(), v1.SendOrder{Alert: a.id, Destination: to.name})
			if err != nil || sent.Status != v1.SentWaiting || !strings.Contains(sent.Text, "renamed") {
				s.t.Errorf("got %+v, %v; want a request that waits under the new name", sent, err)
			}
		})
		<-time.After(time.Second) // the command waits for the delivery
		apply((*site).rename)(s)
		s.commands.Wait()
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expect(to, a, "open")
	})
}

func TestSendStillWaitsAfterARenameIsRolledBack(t *testing.T) {
	plainStory(t, 1, pager, nil, func(s *site, to destination) {
		a := s.delivered()
		s.setFault(to, down)
		s.commands.Go(func() {
			sent, err := s.nodes[0].api.Send(s.t.Context(), v1.SendOrder{Alert: a.id, Destination: to.name})
			if err != nil || sent.Status != v1.SentWaiting {
				s.t.Errorf("got %+v, %v; want a request that waits for the receiver", sent, err)
			}
		})
		<-time.After(time.Second) // the command waits for the delivery
		apply((*site).rename)(s)
		<-time.After(time.Second)
		s.putSettings(s.nodes[0], "rollback", s.versions[0], 2)
		s.commands.Wait()
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expect(to, a, "open open")
	})
}

func TestAfterALossOfDataClosesPassTheFilter(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, with := range []comeback{oldData, emptyData} {
		for _, behind := range []time.Duration{0, time.Hour} {
			t.Run(fmt.Sprintf("%s, the node's clock %v behind", with, behind), func(t *testing.T) {
				story(t, []*dialect{lam, tickets}, func(s *site, to []destination) {
					s.stepClock(behind)
					s.backUp(nil)
					early, late, filtered := s.delivered(), s.delivered(), s.filteredAlert()
					s.do((*site).fade, early, late)
					s.kill(s.nodes[0])
					s.do(setState(scomtest.Closed), early)
					s.startAfter(0, s.nodes[0], with)
					s.pass(moment)
					filteredSince := s.filteredAlert()
					s.do(setState(scomtest.Closed), late, filtered, filteredSince)
					s.do(setState(0), filtered)
					for _, d := range to {
						s.expect(d, early, "open open close")
						s.expect(d, late, "open open close")
						s.expect(d, filteredSince, "")
					}
					s.expect(to[0], filtered, "close")
					s.expect(to[1], filtered, "")
					s.expectParked(0)
				})
			})
		}
	}
}

func TestAnAlertWhoseAnswerWasLostIsClosedUnderAnotherFilter(t *testing.T) {
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		d := to[0]
		d.change(func() { d.fault = mute })
		a := s.delivered()
		apply(func(_ *site, d *destination) { d.filter = onlyErrors })(s)
		s.do((*site).fade, a)
		apply((*site).rename)(s) // ends the tries of the first version
		s.pass(moment)
		_, before := d.state(d.key(a))
		d.change(func() { d.fault = healthy })
		s.pass(moment)
		s.do(setState(scomtest.Closed), a)
		s.expect(d, a, strings.Repeat("open ", max(len(before), 1))+"close")
	})
}

func TestParkedRetryUsesThePresentMapping(t *testing.T) {
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		a := s.parked()
		apply(func(_ *site, d *destination) { d.shortText = true })(s)
		s.pass(moment)
		s.retryParked()
		s.pass(moment)
		s.expect(to[0], a, "open")
		s.expectParked(0)
	})
}

func TestAReopeningFollowsACloseThatOnlyARetryHasSeen(t *testing.T) {
	for _, changes := range []string{"state", "open-close", "all"} {
		adjustedStory(t, 1, table, func(d *destination) { d.changes, d.noRepeats = changes, true }, func(s *site, to destination) {
			a := s.parked()
			to.change(func() { to.firewall = false })
			<-time.After(2 * time.Second) // between two polls
			setState(scomtest.Closed)(s, a)
			s.retryParked()
			s.commands.Wait()
			s.do(setState(0), a)
			if _, got := to.state(to.key(a)); len(got) < 2 || got[len(got)-1].closes {
				s.fail(a.name, "with Changes %s, the reopening did not follow the close", changes)
			}
		})
	}
}

func TestACloseRemovesTheParkedAlert(t *testing.T) {
	for _, kind := range []*dialect{lam, tickets} {
		story(t, []*dialect{kind}, func(s *site, _ []destination) {
			s.do(setState(scomtest.Closed), s.parked())
			s.delivered()
			s.expectParked(0)
		})
	}
}

func TestAWrongAddressLosesNoCloseThroughARestart(t *testing.T) {
	story(t, []*dialect{tickets}, func(s *site, to []destination) {
		a, d := s.delivered(), to[0]
		d.change(func() { d.fault = notFound })
		s.do(setState(scomtest.Closed), a)
		s.pass(s.restart(s.nodes[0]) + moment)
		d.change(func() { d.fault = healthy })
		s.pass(time.Minute)
		s.expect(d, a, "open close")
	})
}

func TestARefusedCloseStopsNoOtherAlert(t *testing.T) {
	story(t, []*dialect{tickets}, func(s *site, to []destination) {
		s.do((*site).closeByHand, s.delivered())
		for range 3 {
			s.expect(to[0], s.delivered(), "open")
		}
		s.expectParked(1)
	})
}

func TestTheRetryOfACloseOpensNoExcludedAlert(t *testing.T) {
	story(t, []*dialect{tickets}, func(s *site, to []destination) {
		a := s.delivered()
		s.do((*site).closeByHand, a)
		s.delivered()
		s.expectParked(1)
		s.do((*site).fade, a)
		s.retryParked()
		s.pass(moment)
		s.expect(to[0], a, "open")
	})
}

func TestAVanishedAlertIsClosedUnderItsKey(t *testing.T) {
	testmain.SkipUnlessReal(t)
	story(t, []*dialect{lam, apex, pager, tickets, table}, func(s *site, to []destination) {
		a := s.delivered()
		s.do((*site).vanish, a)
		s.pass(vanishTime)
		for _, d := range to {
			s.expect(d, a, "open close")
		}
	})
}

func TestWhoGetsTheEchoOfARequest(t *testing.T) {
	const onlyClose, all = "open close", "open open close"
	for _, c := range []struct {
		kinds []*dialect
		want  []string
	}{
		{[]*dialect{lam}, []string{onlyClose}},
		{[]*dialect{apex}, []string{onlyClose}},
		{[]*dialect{pager}, []string{all}},
		{[]*dialect{lam, pager}, []string{onlyClose, all}},
		{[]*dialect{lam, apex}, []string{all, all}},
	} {
		story(t, c.kinds, func(s *site, to []destination) {
			a := s.delivered()
			for _, detail := range []string{"Resolved", "Closed"} {
				s.post(a, detail)
				s.pass(moment)
			}
			for i, d := range to {
				s.expect(d, a, c.want[i])
			}
		})
	}
}

func TestAnEchoThatReopensAnAlertIsSent(t *testing.T) {
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		a := s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.post(a, "Resolved")
		s.pass(moment)
		s.expect(to[0], a, "open close")
		s.post(a, "New")
		s.pass(moment)
		s.expect(to[0], a, "open close open")
	})
}
