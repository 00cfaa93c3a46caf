package convergence

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// A destination moves to another port of its host. Each port is a receiver of its own, with its own open alerts. The ports share their
// faults and their list of events, so that the other checks see one history.

// firstPort is the port of a destination that has not moved.
const firstPort = 80

// ports is the state of a receiver's ports, by destination.moves. receiver.mu guards it.
type ports struct {
	opened int // further ports that listen
	inUse  int // by the leader's settings at the last look. Between two requests, receiver.open belongs to it
	active int // receiver.open belongs to it
	others map[int]map[string]bool
	// movedAt is when a move was last ordered or seen.
	movedAt time.Time
	// left has the keys that were open at a port when another port was used, and that got no event at this port since.
	left map[int]map[string]bool
}

func (d destination) address() string { return fmt.Sprint(d.host, ":", firstPort+d.moves) }

// mayMove leaves out chats, which are not sent their alerts again, and the stand-ins that have one state for all ports.
func (d destination) mayMove() bool {
	return !d.isChat() && d.account == nil && d.dialect != alertmanager
}

// move gives the destination a new, empty receiver. Only a rollback, or a loss of data, returns to an earlier one.
func (s *site) move(d *destination) {
	if d.mayMove() && !d.removed {
		d.change(func() {
			d.ports.opened++
			d.moves = d.ports.opened
			d.ports.movedAt = time.Now()
		})
		go d.server.Serve(s.listen(d.address()))
	}
}

// usePort makes r.open the alerts of a port. r.mu is held.
func (r *receiver) usePort(port int) {
	p := &r.ports
	if p.others == nil {
		p.others, p.left = map[int]map[string]bool{}, map[int]map[string]bool{}
	}
	p.others[p.active] = r.open
	if p.others[port] == nil {
		p.others[port] = map[string]bool{}
	}
	p.active, r.open = port, p.others[port]
}

// leaveOtherPorts notes that the connector may send the next closes to the active port alone. r.mu is held.
func (r *receiver) leaveOtherPorts() {
	for port, open := range r.ports.others {
		if port != r.ports.active {
			r.ports.left[port] = maps.Clone(open)
		}
	}
}

// answerAtPort answers with the alerts of the request's port. r.mu is held.
func (r *receiver) answerAtPort(req *http.Request, body []byte) (status int, answer string) {
	port := firstPort
	if _, text, err := net.SplitHostPort(req.Host); err == nil {
		fmt.Sscan(text, &port)
	}
	r.usePort(port - firstPort)
	defer r.usePort(r.ports.inUse)
	r.leaveOtherPorts()
	return r.answer(req.Method, req.URL, body)
}

// followMoves has the checks look at the receivers that these settings name.
func (c config) followMoves() {
	for _, d := range c.active() {
		d.change(func() {
			if d.ports.inUse != d.moves {
				d.ports.movedAt = time.Now()
			}
			d.ports.inUse = d.moves
			d.usePort(d.moves)
			d.leaveOtherPorts()
		})
	}
}

// leftBehind reports whether the alert has stayed open at a receiver because the destination had another one for a while.
func (d difference) leftBehind() (left bool) {
	r := d.destination.receiver
	r.change(func() { left = r.ports.left[r.ports.inUse][d.destination.key(d.alert)] })
	return left && d.ended()
}

// awaitsResend reports whether a receiver may lack the alert, or its last changes, until a mute or maintenance mode ends. After a move
// back, the connector cannot tell that the receiver has the alert already.
func (d difference) awaitsResend() bool {
	r := d.destination.receiver
	muted := time.Since(d.mutedUntil(d.alert, r)) < unpolled
	isWithheld := muted || d.alert.now().InMaintenance
	if d.ended() || !isWithheld || len(d.received) == 0 {
		return false
	}
	var hasMoved bool
	r.change(func() { hasMoved = d.last().at.Before(r.ports.movedAt) })
	return hasMoved || d.lastOpenedElsewhere()
}

// checkMoves demands, while the status is OK, that a new receiver has each alert that is open at an earlier one, whatever the Filter says.
func (s *site) checkMoves(c config) {
	for _, to := range c.active() {
		for _, a := range s.alerts {
			open, received := to.state(to.key(a))
			d := difference{site: s, config: c, alert: a, destination: to, received: received, text: notOpen}
			settled := time.Since(latest(s.applied, s.dataLost, a.changed(), s.split.after(a.changed()))) >= unpolled
			if open || !settled || d.ended() || a.groomed || a.looksOlder() || !d.confirmed() || !d.lastOpenedElsewhere() {
				continue
			}
			// A close has gone only to the new receiver, and the Filter decides anew about the reopened alert.
			wasReopened := slices.ContainsFunc(a.versions[max(a.index(d.last().modified), 0):], to.ends)
			if wasReopened && !to.selects(a.now()) {
				continue
			}
			if !d.allowed(nil) {
				s.fail(a.name, "the status is OK, but the destination has moved, and %s", d)
			}
		}
	}
}

// lastOpenedElsewhere reports whether the alert's last event went to another port, where the alert is open.
func (d difference) lastOpenedElsewhere() (elsewhere bool) {
	r, port := d.destination.receiver, d.last().port
	r.change(func() { elsewhere = port != r.ports.inUse && r.ports.others[port][d.last().key] })
	return elsewhere
}

func TestANewReceiverGetsTheOpenAlertsAndTheirClosesThroughAnOutageAndACrash(t *testing.T) {
	for _, kind := range []*dialect{lam, tickets, pagerDuty, serviceNow} {
		keys := sending{}
		if kind.vendor != nil {
			keys = *kind.vendor
		}
		keyedStory(t, 1, kind, keys, func(s *site, to destination) {
			stays, excluded, ends, never := s.delivered(), s.delivered(), s.delivered(), s.filteredAlert()
			s.do((*site).enterMaintenance, excluded)
			s.pass(5 * time.Minute)

			s.setFault(to, unavailable)
			apply((*site).move)(s)
			s.pass(moment)
			s.kill(s.nodes[0])
			s.do(setState(scomtest.Closed), ends)
			s.setFault(to, healthy)
			s.start(s.nodes[0])
			s.pass(time.Minute)
			s.expectOpen(to, excluded, false)
			s.do((*site).toggleMaintenance, excluded)
			s.pass(2 * time.Minute)
			for a, open := range map[*alert]bool{stays: true, excluded: true, ends: false, never: false} {
				s.expectOpen(to, a, open)
			}

			s.do(setState(scomtest.Closed), stays, excluded)
			s.expectOpen(to, stays, false)
			s.expectOpen(to, excluded, false)
		})
	}
}

func TestAfterAMoveBackAChangeInMaintenanceModeArrivesWhenThatEnds(t *testing.T) {
	keyedStory(t, 1, lam, sending{}, func(s *site, to destination) {
		a := s.delivered()
		s.do((*site).enterMaintenance, a)
		apply((*site).move)(s)
		s.pass(moment)
		s.putSettings(s.nodes[0], "rollback", s.versions[0], 2)
		s.pass(moment)
		s.do(setState(acknowledged), a)

		s.do((*site).toggleMaintenance, a)
		s.pass(2 * time.Minute)
		_, received := to.state(to.key(a))
		if last := received[len(received)-1]; last.port != 0 || !last.modified.Equal(a.now().LastModified) {
			s.fail(a.name, "the last event is %+v", last)
		}
	})
}

func TestANewReceiverGetsMutedAlertsAfterTheMuteOrOnAnOrder(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		keyedStory(t, 1, pagerDuty, *pagerDuty.vendor, func(s *site, to destination) {
			stays, ends := s.delivered(), s.delivered()
			s.muteFor(4*time.Minute, v1.MuteSelection{All: true})
			apply((*site).move)(s)
			s.pass(moment)
			s.kill(s.nodes[0])
			s.start(s.nodes[0])
			s.pass(time.Minute)
			s.expectOpen(to, stays, false)

			s.do(setState(scomtest.Closed), ends)
			if _, received := to.state(to.key(ends)); !received[len(received)-1].closes {
				s.fail(ends.name, "the mute has withheld the close")
			}
			if ordered {
				_, err := s.awaitWhole().api.SendOpen(s.t.Context(), v1.OpenOrder{Destination: to.name})
				s.must(err)
				s.pass(moment)
			} else {
				s.pass(3 * time.Minute)
			}
			s.expectOpen(to, stays, true)
			s.expectOpen(to, ends, false)
		})
	}
}
