package syncback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// overdue is how long a person's action may stay unread while the status is OK.
const overdue = time.Minute

// Status is how a Worker is doing.
type Status struct {
	Destination string
	Fault       string      // why actions are not read; empty: they are
	Cause       alert.Cause // of Fault, if known
	Since       time.Time
	Warnings    []string
}

// report is what Status is made of.
type report struct {
	current     time.Time // when a poll last left nothing urgent unread
	started     bool      // one has
	err         error     // of the last poll
	failures    int       // in a row
	hidden      bool      // see checkSample
	differences map[alert.ID]difference
}

// difference is an action that SCOM has not followed. It lasts while its alert is open.
type difference struct {
	Request
	why   string
	noted time.Time
}

// Status may be called at any time.
func (w *Worker) Status() Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.report
	s := Status{Destination: w.cfg.Destination, Since: r.current, Warnings: w.warnings()}
	switch late := time.Since(r.current) > overdue; {
	case r.failures > 1, late && r.err != nil: // after a single failure, the next poll is still in time
		s.Fault = r.err.Error()
		if away, is := errors.AsType[*alert.Away](r.err); is {
			s.Fault, s.Cause = away.Said, away.Cause
			if away.What != "" {
				s.Fault = human.Join(": ", "it "+away.What, away.Said)
			}
		}
	case late:
		s.Fault = "it responds too slowly, or has too many changes"
	}
	return s
}

// warnings name the newest difference of each action. w.mu is held.
func (w *Worker) warnings() (all []string) {
	count, newest := map[Action]int{}, map[Action]difference{}
	for _, d := range w.report.differences {
		if w.hasEnded(d.Alert) {
			continue
		}
		count[d.Action]++
		if n := newest[d.Action]; cmp.Or(d.At.Compare(n.At), cmp.Compare(d.ID, n.ID)) > 0 {
			newest[d.Action] = d
		}
	}
	what := map[Action]string{Close: "ended there, but still open in SCOM", Acknowledge: "acknowledged there, but not in SCOM", Ticket: "with a ticket problem"}
	for _, action := range slices.Sorted(maps.Keys(count)) {
		d := newest[action]
		all = append(all, fmt.Sprintf("destination %s: %s %s. The latest is %s: %s",
			w.cfg.Destination, human.Count(count[action], "alert", "alerts"), what[action], d.Alert, d.why))
	}
	if w.report.hidden {
		all = append(all, fmt.Sprintf("destination %s: SyncBack finds none of the latest open alerts in %s, so SCOM cannot follow them. "+
			"Check that the credentials may read them, and that event rules keep their key and details. Those from before SyncBack was set may not count",
			w.cfg.Destination, w.cfg.Product))
	}
	return all
}

func (w *Worker) hasEnded(id alert.ID) bool {
	v, found := w.Ledger.Sent(id)
	return !found || w.Ledger.Ends(v.State)
}

func (w *Worker) notePoll(err error) {
	behind := slices.ContainsFunc(slices.Collect(maps.Values(w.queue)), func(q *queued) bool { return q.Urgent })
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.report
	// An alert that a ticket has reopened may look ended until the next poll of SCOM.
	maps.DeleteFunc(r.differences, func(id alert.ID, d difference) bool { return w.hasEnded(id) && time.Since(d.noted) > overdue })
	if r.err = err; err != nil {
		r.failures++
		return
	}
	if r.failures = 0; !behind {
		r.current, r.started = time.Now(), true
	}
}

// noteResult remembers why SCOM has not followed a request, or that it has.
func (w *Worker) noteResult(r Request, problem string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch old := w.report.differences[r.Alert]; {
	case old.ID == r.ID, old.Action == Close && r.Action != Close:
	case old.Action == r.Action && r.At.Before(old.At): // a new leader reads the newest first
	case problem != "":
		w.report.differences[r.Alert] = difference{r, problem, time.Now()}
		if r.Action != Ticket { // an old console rejects each ticket
			w.Log.Warn("SCOM does not follow the destination", "alert", r.Alert.String(), "action", r.Action, "from", r.From, "why", problem)
		}
	case old.Action == r.Action && r.Action != Ticket:
		delete(w.report.differences, r.Alert)
	}
}

// failure is why SCOM has not followed this very request; empty if that is not known.
func (w *Worker) failure(r Request) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d := w.report.differences[r.Alert]; d.ID == r.ID {
		return d.why
	}
	return ""
}

// noteOpen ends the difference of an alert that is open at the destination again.
func (w *Worker) noteOpen(id alert.ID, at time.Time) {
	const precision = 2 * time.Second
	w.mu.Lock()
	defer w.mu.Unlock()
	if d := w.report.differences[id]; d.Action == Close && d.At.Sub(at) < precision {
		delete(w.report.differences, id)
	}
}

// retryAfter is the pause that the server has asked for, within reason.
func retryAfter(err error) time.Duration {
	if away, is := errors.AsType[*alert.Away](err); is && away.RateLimited {
		return min(away.RetryAfter, overlap)
	}
	return 0
}

// sample is some alerts that the API must show once they have been processed.
type sample struct {
	alerts []alert.Version
	due    time.Time
	failed bool // at its last check
}

const (
	sampleSize  = 5
	sampleAfter = time.Minute
)

// checkSample looks for sent alerts, because a key of another account, or a user without a role, gets empty lists and no error.
func (w *Worker) checkSample(ctx context.Context) error {
	if time.Now().Before(w.sample.due) {
		return nil
	}
	hidden := false
	for _, v := range w.sample.alerts {
		shown, err := w.cfg.Source.Shows(ctx, w.API, w.Ledger.Prefix()+v.ID.String())
		if err != nil {
			w.sample.failed = true
			return err
		}
		if hidden = !shown; shown {
			break
		}
	}
	if w.sample.failed && !hidden { // the lists were incomplete meanwhile
		w.readFrom(time.Now().Add(-lookback))
	}
	open := slices.DeleteFunc(w.Ledger.Open(), func(v alert.Version) bool {
		return v.IsAttempt() || v.State == alert.StateDue || w.Ledger.Ends(v.State)
	})
	slices.SortFunc(open, func(a, b alert.Version) int { return cmp.Compare(b.LastModified, a.LastModified) })
	w.sample = sample{alerts: slices.Clone(open[:min(len(open), sampleSize)]), due: time.Now().Add(sampleAfter), failed: hidden}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.hidden = hidden
	return nil
}
