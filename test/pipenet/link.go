package pipenet

import (
	"bytes"
	"context"
	"time"
)

// SetRoundTrip sets the round-trip time between two hosts, also for open connections. 0 removes the
// delay. Written data arrives after half of that time. A dial takes two round trips: one for TCP,
// and one for the TLS that simulated nodes leave out.
func (n *Net) SetRoundTrip(a, b string, roundTrip time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.roundTrip[[2]string{a, b}] = roundTrip
	n.roundTrip[[2]string{b, a}] = roundTrip
	n.notify()
}

// BlockDials makes dials in one direction hang until UnblockDials, like a new firewall rule. Open
// connections, and dials in the other direction, still work.
func (n *Net) BlockDials(from, to string) { n.setBlocked(from, to, true) }

// UnblockDials reverses BlockDials.
func (n *Net) UnblockDials(from, to string) { n.setBlocked(from, to, false) }

func (n *Net) setBlocked(from, to string, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[[2]string{from, to}] = on
	n.notify()
}

// simulateHandshake waits for the two round trips of a dial, or until ctx ends.
func simulateHandshake(ctx context.Context, roundTrip time.Duration) error {
	if roundTrip > 0 {
		select {
		case <-time.After(2 * roundTrip):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// packet is the data of one buffered write.
type packet struct {
	data      []byte
	arrivesAt time.Time
}

// sendPacket queues a copy of p, which the reader can read after the link's delay. The caller must
// hold s.mu.
func (s *stream) sendPacket(p []byte) {
	if len(p) == 0 {
		return
	}
	s.inFlight = append(s.inFlight, packet{data: bytes.Clone(p), arrivesAt: time.Now().Add(s.delay)})
	time.AfterFunc(s.delay, func() { s.update(func() {}) })
}

// hasArrivedPacket reports whether the oldest packet can be read. The caller must hold s.mu.
func (s *stream) hasArrivedPacket() bool {
	return len(s.inFlight) > 0 && !s.inFlight[0].arrivesAt.After(time.Now())
}

// readPacket reads from the oldest packet. The caller must hold s.mu.
func (s *stream) readPacket(p []byte) int {
	first := &s.inFlight[0]
	n := copy(p, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		s.inFlight = s.inFlight[1:]
	}
	return n
}
