package poller

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// parkAgain is the pause after an entry for which there was no room.
const parkAgain = 10 * time.Second

// parking is the sender's state while the parked entries are at their limit.
type parking struct {
	rows []Parked  // broken rows for which there is no room; they hold the cursor
	full bool      // there was no room for the last entry
	next time.Time // no entry is parked before
}

// park records entries, and their versions as handled. It returns those for which there is no room.
// The caller must keep them, or they are lost.
func (s *sender) park(ctx context.Context, ps []Parked) (left []Parked, err error) {
	if time.Now().Before(s.parking.next) {
		return ps, nil
	}
	c := Commit{Parked: slices.Clone(ps)}
	for _, p := range ps {
		if p.Version.LastModified != 0 {
			c.Handled = append(c.Handled, p.Version)
		}
	}
	for {
		err := s.commit(ctx, c)
		switch {
		case err == nil:
			s.parking.full = false
			s.inFlight.unpark(ps)
			s.inFlight.landed(c.Handled)
			return nil, nil
		case errors.Is(err, ErrTooLarge) && len(ps) > 1:
			return s.parkEach(ctx, ps)
		case errors.Is(err, ErrTooLarge) && len(c.Parked[0].Payload) > 0:
			// Its payload does not fit into one command even compressed.
			s.log.Warn("a parked entry is too large; truncating it", "alert", ps[0].Version.ID.String(), "error", err)
			c.Parked[0].Payload = c.Parked[0].Payload[:len(c.Parked[0].Payload)/2]
		case errors.Is(err, ErrParkedFull), errors.Is(err, ErrTooLarge):
			s.parking.full, s.parking.next = true, time.Now().Add(parkAgain)
			return ps, nil
		default:
			return ps, err
		}
	}
}

// parkEach parks entries one by one, so that only the one that is too large is shortened.
func (s *sender) parkEach(ctx context.Context, ps []Parked) (left []Parked, err error) {
	for i := range ps {
		more, err := s.park(ctx, ps[i:i+1])
		if left = append(left, more...); err != nil {
			return append(left, ps[i+1:]...), err
		}
	}
	return left, nil
}

// parkRows parks the broken rows for which there was no room.
func (s *sender) parkRows(ctx context.Context) (err error) {
	if len(s.parking.rows) > 0 {
		s.parking.rows, err = s.park(ctx, s.parking.rows)
	}
	return err
}

// settled are the unrecorded versions that make their alerts' parked entries needless: the accepted ones, and closes that needed no
// delivery. They come after those entries, whatever SCOM's clock said, so they are given the latest time.
func (s *sender) settled() []alert.Version {
	s.overtaking = append(s.overtaking[:0], s.sent...)
	for _, v := range s.quiet {
		if v.State == alert.StateClosed {
			s.overtaking = append(s.overtaking, v)
		}
	}
	for i := range s.overtaking {
		s.overtaking[i].LastModified = math.MaxInt64
	}
	return s.overtaking
}

// unpark removes the entries of these versions and of older ones. It is repeated like commit.
func (s *sender) unpark(ctx context.Context, delivered []alert.Version) error {
	return s.until(ctx, func(ctx context.Context) error { return s.p.ledger.Unpark(ctx, delivered) })
}
