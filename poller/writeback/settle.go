package writeback

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// maxSettled bounds one Settle: even with the longest reasons it is far smaller than a command may
// be.
const maxSettled = 32

// settle records how requests ended. It repeats that until it succeeds or the term is over: what
// was written must not be written again. A refusal for which the parked requests have no room is
// kept and recorded later.
func (w *Writer) settle(ctx context.Context, settled []Settlement) error {
	var good, refused []Settlement
	for _, s := range settled {
		if s.Outcome == Refused {
			refused = append(refused, s)
		} else {
			good = append(good, s)
		}
	}
	if len(good) > 0 {
		if err := w.record(ctx, good); err != nil {
			return err
		}
	}
	full := false
	for len(refused) > 0 {
		n := min(maxSettled, len(refused))
		if full {
			n = 1 // one more may still fit
		}
		err := w.record(ctx, refused[:n])
		if errors.Is(err, ErrParkedFull) && n > 1 {
			full = true
			continue
		}
		if errors.Is(err, ErrParkedFull) {
			w.keep(refused[0])
		} else if err != nil {
			return err
		} else if w.board.block("") {
			w.log.Info("rejected close requests can be parked again")
		}
		refused = refused[n:]
	}
	return nil
}

// keep holds a refusal that cannot be parked now.
func (w *Writer) keep(s Settlement) {
	p := w.progressOf(s.ID)
	p.verdict, p.after = &s, time.Now().Add(fullAgain)
	w.board.note(s.ID, "SCOM rejects it, and the parked requests are at their limit: "+s.Reason)
	const text = "SCOM rejects close requests, and the limit of parked ones is reached: review them with `scomconnector parked list`, then retry or remove them"
	if w.board.block(text) {
		w.log.Error("a rejected close request cannot be parked", "why", text)
	}
}

// record commits settlements. The caller handles ErrParkedFull.
func (w *Writer) record(ctx context.Context, settled []Settlement) error {
	err := w.persist(ctx, "the outcome of close requests", func() error {
		return retry.Record(ctx, func(ctx context.Context) error { return w.outbox.Settle(ctx, settled) })
	})
	if err != nil {
		return err
	}
	for _, s := range settled {
		w.metrics.settled.WithLabelValues(s.label()).Inc()
		w.forget(s.ID)
		w.board.note(s.ID, "")
	}
	return nil
}

// begin records that these are about to be written, unless the outbox knows. A change of fields
// leaves no mark, so for those it records what the alert was like before this very try.
func (w *Writer) begin(ctx context.Context, todo []Request, now view) error {
	var begun []Begun
	for _, q := range todo {
		b := Begun{ID: q.ID}
		if a := now.alerts[q.Alert]; a != nil {
			b.Seen = alert.MillisOf(a.LastModified)
		}
		if !q.Doubtful || len(q.Fields) > 0 && !w.progressOf(q.ID).fieldsDone && q.Seen != b.Seen {
			begun = append(begun, b)
		}
	}
	if len(begun) == 0 {
		return nil
	}
	return w.persist(ctx, "the start of close requests", func() error { return w.outbox.Begin(ctx, begun) })
}

// persist repeats a commit until it succeeds or its error is final, and shows why it fails.
func (w *Writer) persist(ctx context.Context, what string, commit func() error) error {
	failed := false
	err := retry.UntilRecorded(ctx, commit, final, func(err error) {
		w.board.ledger("the cluster does not record " + what + ": " + err.Error())
		if !failed { // later tries may fail in other words
			w.log.Error("the cluster does not record it; retrying", "what", what, "error", err)
		}
		failed = true
	})
	if err != nil {
		return err
	}
	w.board.ledger("")
	if failed {
		w.log.Info("the cluster records it again", "what", what)
	}
	return nil
}
