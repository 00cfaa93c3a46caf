package syncback

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// Request is a close request for one change.
type Request struct {
	ID      string
	Alert   alert.ID
	Action  Action
	Ticket  string
	Comment string    // for the alert's history
	From    string    // who acted, and where
	At      time.Time // when

	doubted bool // its result was noted when it was made
}

// Outbox is the replicated outbox, bound to the term.
type Outbox interface {
	// Accept adds a request, unless its ID is known. It returns the ID under which it is carried out.
	Accept(ctx context.Context, r Request) (id string, err error)
	// Result reports whether a request has left the outbox, and what went wrong, if anything.
	Result(id string) (problem string, settled bool)
	// Oldest is the earliest time of the waiting requests; the present if there is none.
	Oldest() time.Time
}

// idPrefix cannot begin the ID of another request, which is hexadecimal.
const idPrefix = "sb"

// IsRequest reports whether a Worker has made the request with this ID.
func IsRequest(id string) bool { return strings.HasPrefix(id, idPrefix) }

// read follows the changes of an update. complete is false if it is worth reading again.
func (w *Worker) read(ctx context.Context, u Update) (complete bool, err error) {
	if _, open, sure := w.lookUp(u.Key); u.Key != "" && !open {
		return sure, nil
	}
	changes, complete, err := u.Read(ctx)
	if err != nil {
		return false, err
	}
	for _, c := range changes {
		id, open, sure := w.lookUp(c.Key)
		if !open {
			complete = complete && sure
		} else if err := w.follow(ctx, id, c, u); err != nil {
			return false, err
		}
	}
	return complete, nil
}

// lookUp reports whether a key is that of an alert that was opened at the destination. sure is false while an event may be under way.
func (w *Worker) lookUp(key string) (id alert.ID, open, sure bool) {
	text, ours := strings.CutPrefix(key, w.Ledger.Prefix())
	id, err := alert.ParseID(text)
	if !ours || err != nil {
		return id, false, true
	}
	v, found := w.Ledger.Sent(id)
	sure = found && v.State != alert.StateDue
	return id, sure && !w.Ledger.Ends(v.State), sure
}

func (w *Worker) follow(ctx context.Context, id alert.ID, c Change, u Update) error {
	if c.Action == Open {
		w.noteOpen(id, c.At)
	}
	if !slices.Contains(w.cfg.Actions, c.Action) || c.Action == Ticket && c.Ended && w.cfg.SendsFields {
		return nil
	}
	r := w.requestOf(id, c)
	for w.wasReopened(r.ID) {
		c.ID += "+" // so this is another close
		r = w.requestOf(id, c)
	}
	if earlier, waits := w.waiting[r.ID]; waits && !earlier.doubted {
		c.Doubt = "" // a job has edited the alert since a person closed it
	}
	if why := w.failure(r); why != "" {
		if _, settled := w.Outbox.Result(r.ID); settled {
			return nil
		}
		c.Doubt = why
	}
	// A close in doubt is requested too, and skipped. The next leader then knows that a person's later note on that alert is no close.
	if c.Action == Close {
		w.confirm(r.ID, u, c.Doubt)
	}
	accepted, err := w.Outbox.Accept(ctx, r)
	if err != nil {
		return fmt.Errorf("the close request for alert %s was not accepted: %w", id, err)
	}
	if accepted != r.ID { // an earlier request asks the same
		w.forget(r.ID)
		w.confirm(accepted, u, c.Doubt)
		r.ID = accepted
	}
	if r.doubted = c.Doubt != ""; r.doubted {
		w.noteResult(r, c.Doubt)
	}
	w.waiting[r.ID] = r
	return nil
}

// wasReopened reports whether the alert of a close request was open at the destination after that close.
func (w *Worker) wasReopened(id string) bool {
	problem, _ := w.Outbox.Result(id)
	_, reopened := w.reopened[id]
	return reopened || problem == withdrawn
}

func (w *Worker) requestOf(id alert.ID, c Change) Request {
	// All destinations share the outbox, and two servers can have the same IDs, such as an instance and its clone.
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %s %q %q", w.cfg.Server, c.Action, c.Key, c.ID))
	who, number := w.plain(c.Who), w.plain(c.Number)
	r := Request{ID: idPrefix + hex.EncodeToString(sum[:7]), Alert: id, Action: c.Action, At: c.At}
	r.From = fmt.Sprintf("%s (%s)", human.Join(" in ", who, w.cfg.Product), human.Join(", ", "destination "+w.cfg.Destination, number))
	// The comment lacks the number, so that one write closes all that a person has resolved together. The time keeps the outbox from
	// taking a close after a reopening for one from before that still waits.
	origin := w.cfg.Product + " by " + who + " at " + human.UTC(c.At)
	switch c.Action {
	case Close:
		r.Comment = "Resolved in " + origin
	case Acknowledge:
		r.Comment = "Acknowledged in " + origin
	default:
		r.Ticket = number
	}
	return r
}

// plain is a vendor's name or number as one short line.
func (w *Worker) plain(text string) string {
	const maxBytes = 100
	words := strings.FieldsFunc(w.API.Hide(text), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return human.Truncate(strings.Join(words, " "), maxBytes)
}

// collect notes the results of the requests that have left the outbox.
func (w *Worker) collect() {
	for id, r := range w.waiting {
		problem, settled := w.Outbox.Result(id)
		if settled {
			w.forget(id)
		}
		if settled && !r.doubted && problem != withdrawn {
			w.noteResult(r, problem)
		}
	}
}

func (w *Worker) forget(id string) {
	delete(w.waiting, id)
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.closes, id)
}
