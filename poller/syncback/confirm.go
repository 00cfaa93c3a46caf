package syncback

import (
	"context"
	"slices"
	"time"
)

// confirmedFor is how long a close may be written after it was read. While SCOM is down, a person may reopen the incident.
const confirmedFor = 30 * time.Second

// withdrawn is the objection to a close that its destination no longer shows.
const withdrawn = "the destination no longer shows this close, or its SyncBack was removed"

// confirmation is the last reading of a close that waits in the outbox.
type confirmation struct {
	update    Update
	at        time.Time
	objection string
	needed    bool // the writeback waits for a newer one
}

// Confirmed reports whether the close request with this ID may be written now, or why it never may. With neither, ask again later.
// It may be called at any time.
func Confirmed(workers []*Worker, id string) (ok bool, objection string) {
	// Read this first, so that a close that is found meanwhile does not count as withdrawn.
	starting := slices.ContainsFunc(workers, (*Worker).isStarting)
	for _, w := range workers {
		if c, known := w.confirmationOf(id); known {
			return !c.needed && c.objection == "", c.objection
		}
	}
	if starting {
		return false, ""
	}
	return false, withdrawn
}

func (w *Worker) isStarting() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.report.started
}

func (w *Worker) confirmationOf(id string) (c confirmation, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c, known = w.closes[id]; known {
		c.needed = c.objection == "" && time.Since(c.at) > confirmedFor
		w.closes[id] = c
	}
	return c, known
}

func (w *Worker) confirm(id string, u Update, objection string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closes[id] = confirmation{update: u, at: time.Now(), objection: objection}
}

func (w *Worker) needsConfirmation(id string) (Update, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closes[id].update, w.closes[id].needed
}

// confirmAgain reads the closes again that the writeback waits for.
func (w *Worker) confirmAgain(ctx context.Context, until time.Time) error {
	for id := range w.waiting {
		u, needed := w.needsConfirmation(id)
		if !needed || time.Now().After(until) {
			continue
		}
		if _, err := w.read(ctx, u); err != nil {
			return err
		}
		if _, needed = w.needsConfirmation(id); needed {
			w.confirm(id, u, withdrawn)
		}
	}
	return nil
}
