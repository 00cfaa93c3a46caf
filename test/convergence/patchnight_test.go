package convergence

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// night is a pair whose Primary runs alone first, and whose Secondary then runs alone with the older copy. No operator takes over.
type night struct {
	*site
	to destination
}

// patchNight runs a pair with availability and one LAM that gets only errors.
func patchNight(t *testing.T, tell func(n night)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		d := destination{receiver: s.newReceiver("lam", lam), name: "lam", filter: onlyErrors}
		s.pairTakeover = "availability"
		s.install(2, config{repeats: true, destinations: []destination{d}})
		defer s.close()
		s.start(s.nodes[0])
		s.start(s.nodes[1])
		s.pass(moment)
		tell(night{s, d})
	})
}

func (n night) losesSecondary() {
	n.kill(n.nodes[1])
	n.pass(moment)
}

func (n night) swaps() {
	n.kill(n.nodes[0])
	n.start(n.nodes[1])
	n.pass(70 * time.Second)
	if _, status := n.leader(); status.Leader != "secondary" || !strings.Contains(status.Changes[0].Reason, "availability") {
		n.t.Fatalf("leader %q after %+v, want the Secondary by itself", status.Leader, status.Changes)
	}
}

func (n night) reunites() {
	n.start(n.nodes[0])
	n.pass(moment)
}

// change puts other settings into use on the node that leads.
func (n night) change(change func(*site, *destination)) config {
	leader, _ := n.leader()
	c, inUse := n.settingsAt(leader, 0)
	c.destinations = slices.Clone(c.destinations)
	change(n.site, &c.destinations[0])
	n.putSettings(leader, "apply", c, inUse)
	n.pass(moment)
	return c
}

func (n night) expectSettings(want config, warned bool) {
	n.t.Helper()
	leader, status := n.leader()
	if got, _ := n.settingsAt(leader, 0); got.label() != want.label() {
		n.t.Errorf("in use: got %s, want %s", got, want)
	}
	if got := slices.ContainsFunc(status.Warnings, func(w string) bool { return strings.Contains(w, "config rollback") }); got != warned {
		n.t.Errorf("warnings: got %q, want one about the other version: %t", status.Warnings, warned)
	}
}

// The severity has fallen, so no precaution finds these closes.
func TestAlertsThatOnlyTheReturningNodeSentAreClosed(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, renamedBy := range []string{"nobody", "primary", "primary, twice", "secondary"} {
		t.Run("renamed by "+renamedBy, func(t *testing.T) {
			patchNight(t, func(n night) {
				shared := n.delivered()
				n.losesSecondary()
				early, late := n.delivered(), n.delivered()
				n.do((*site).fade, early, late)
				for range map[string]int{"primary": 1, "primary, twice": 2}[renamedBy] {
					n.change((*site).rename)
				}
				n.swaps()
				if renamedBy == "secondary" {
					n.change((*site).rename)
				}
				n.do(setState(scomtest.Closed), shared, early)
				n.pass(4 * time.Minute)
				n.delivered() // moves the cursor, so that the closes are forgotten
				n.pass(time.Minute)
				n.reunites()
				n.expect(n.to, early, "open open close")
				n.do(setState(scomtest.Closed), late)
				n.expect(n.to, late, "open open close")
				n.expect(n.to, shared, "open close close") // a merge sends the closes since the split again
			})
		})
	}
}

func TestARollbackOnOneSideWinsAndChangesOnBothAreShown(t *testing.T) {
	testmain.SkipUnlessReal(t)
	filter := func(f filter) func(*site, *destination) { return func(_ *site, d *destination) { d.filter = f } }
	for _, both := range []bool{false, true} {
		patchNight(t, func(n night) {
			n.change(filter(notInMaintenance))
			n.losesSecondary()
			want := n.change(filter(onlyErrors))
			n.swaps()
			if both {
				want = n.change(filter(filters[0]))
			}
			n.reunites()
			n.expectSettings(want, both)
			n.expectSettings(n.change(func(_ *site, d *destination) { d.shortText = true }), false)
		})
	}
}

func TestACloseThatTheReturningNodeAcceptedIsCarriedOut(t *testing.T) {
	patchNight(t, func(n night) {
		a := n.delivered()
		n.losesSecondary()
		n.console.SetFaults(scomtest.Faults{Status: 503})
		for len(n.requests) == 0 { // until it is posted to the node that runs
			n.post(a, "Closed")
		}
		n.kill(n.nodes[0])
		n.console.SetFaults(scomtest.Faults{})
		n.swaps()
		n.reunites()
		n.checkRequests()
	})
}

func TestChangesArriveWhenThePauseOfLogOnsEnds(t *testing.T) {
	for rejectsFor, pause := range map[time.Duration]time.Duration{0: 20 * time.Second, 90 * time.Second: 10 * time.Minute} {
		t.Run(pause.String(), func(t *testing.T) {
			story(t, []*dialect{lam}, func(s *site, to []destination) {
				a := s.delivered()
				s.excused.add(rejectsFor + pause + recovery)
				s.console.SetFaults(scomtest.Faults{WrongPassword: true})
				s.console.DropSessions()
				s.do(setState(scomtest.Closed), a)
				s.pass(rejectsFor)
				s.console.Heal()
				s.pass(pause + prompt)
				s.expect(to[0], a, "open close")
			})
		})
	}
}
