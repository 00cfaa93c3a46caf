package poller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/retry"
)

// Resent is the result of sending a parked event again.
type Resent struct {
	// Outcome is Delivered or Overtaken if the entry was removed, or StillRefused if it stays parked,
	// with the new answer.
	Outcome ResendOutcome
	LAM     string // of StillRefused: who refuses it, and with what
	Status  int
	Answer  string
}

// ResendOutcome is how it ended.
type ResendOutcome uint8

// The outcomes.
const (
	Delivered    ResendOutcome = iota + 1
	Overtaken                  // a newer version of the alert was delivered before: nothing was sent
	StillRefused               // a LAM refuses it again
)

// Errors of Resend after which the entry, if there is one, is unchanged: no LAM has taken it. Any
// other error means that the pipeline is over; the next one may be asked.
var (
	ErrNotParked = errors.New("it is not parked")
	ErrNoEvent   = errors.New("there is no whole event in it that could be sent")
	ErrAway      = errors.New("the destination takes nothing at present")
)

// resend is a parked event on its way to the sender. The sender sets the result and closes done.
type resend struct {
	key    alert.ID
	resent Resent
	err    error
	done   chan struct{}
}

// Resend sends a parked event again, between two batches. Versions of one alert stay in order: if a
// newer one was delivered, the event is not sent, and one that is still to come follows it. Resend
// blocks until a LAM has answered, ctx ends, or the pipeline has ended (ErrTermOver). After a crash
// between a LAM's answer and its record, the entry is still parked.
func (p *Pipeline) Resend(ctx context.Context, key alert.ID) (Resent, error) {
	if s := p.Status(); !s.LAMAwaySince.IsZero() {
		return Resent{}, fmt.Errorf("%w: %s", ErrAway, s.LastError)
	}
	r := &resend{key: key, done: make(chan struct{})}
	select {
	case p.resends <- r:
	case <-p.over:
		return Resent{}, ErrTermOver
	case <-ctx.Done():
		return Resent{}, fmt.Errorf("%w: it has not finished the batch under way", ErrAway)
	}
	select {
	case <-r.done:
		return r.resent, r.err
	case <-ctx.Done():
		return Resent{}, ctx.Err()
	}
}

// resend handles r. It returns an error only if the pipeline ends.
func (s *sender) resend(ctx context.Context, r *resend) error {
	defer close(r.done)
	if r.resent, r.err = s.sendAgain(ctx, r.key); over(r.err) || errors.Is(r.err, retry.ErrEnded) {
		return r.err
	}
	return nil
}

func (s *sender) sendAgain(ctx context.Context, key alert.ID) (Resent, error) {
	e, parked := s.p.ledger.Entry(key)
	switch sent, known := s.p.ledger.Sent(e.Version.ID); {
	case !parked:
		return Resent{}, ErrNotParked
	case known && sent.Supersedes(e.Version), s.inFlight.overtaken(e.Version):
		return Resent{Outcome: Overtaken}, s.unpark(ctx, key)
	case e.LAM == "" || !json.Valid(e.Payload):
		return Resent{}, ErrNoEvent
	}
	d := s.p.sink.Publish(ctx, []alert.Event{{Version: e.Version, Body: e.Payload}})
	switch {
	case len(d.Refusals) > 0:
		s.lamAnswered(false)
		return s.refusedAgain(ctx, e, d.Refusals[0])
	case len(d.Verdicts) != 1 || d.Verdicts[0] != alert.Accepted:
		if ctx.Err() != nil {
			return Resent{}, retry.ErrEnded
		}
		if d.Err != nil {
			return Resent{}, fmt.Errorf("%w: %w", ErrAway, d.Err)
		}
		return Resent{}, ErrAway
	}
	s.taken++
	s.delivered(&alert.Event{Version: e.Version}, d.LAM, s.clock.now(), alert.MillisOf(time.Now()))
	s.count.sent.Inc()
	s.lamAnswered(true)
	s.log.Info("a parked event was sent again, and is accepted", "alert", e.Version.ID.String())
	return Resent{Outcome: Delivered}, s.unpark(ctx, key)
}

// refusedAgain records the new answer with the entry. If that fails, the old answer is good enough.
func (s *sender) refusedAgain(ctx context.Context, e Parked, why alert.Refusal) (Resent, error) {
	e.At, e.LAM, e.Status, e.Answer = time.Now().UTC(), why.LAM, why.Status, why.Answer
	err := retry.Record(ctx, func(ctx context.Context) error { return s.p.ledger.Commit(ctx, Commit{Parked: []Parked{e}}) })
	if err != nil && !over(err) {
		s.log.Warn("the new answer to a parked event cannot be recorded", "alert", e.Version.ID.String(), "error", err)
		err = nil
	}
	return Resent{Outcome: StillRefused, LAM: why.LAM, Status: why.Status, Answer: why.Answer}, err
}

// unpark removes an entry. Its event was sent, or is not needed, so this is repeated like commit.
func (s *sender) unpark(ctx context.Context, key alert.ID) error {
	return s.until(ctx, func(ctx context.Context) error { return s.p.ledger.Unpark(ctx, key) })
}
