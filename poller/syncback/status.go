package syncback

import (
	"cmp"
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
		if d.why == "" || w.hasEnded(d.Alert) {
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

func (w *Worker) notePoll(err error) {
	behind := slices.ContainsFunc(slices.Collect(maps.Values(w.queue)), func(q *queued) bool { return q.Urgent })
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.report
	// An alert that a ticket has reopened may look ended until the next poll of SCOM.
	maps.DeleteFunc(r.differences, func(id alert.ID, d difference) bool { return w.hasEnded(id) && time.Since(d.noted) > overdue })
	maps.DeleteFunc(w.reopened, func(_ string, id alert.ID) bool { return w.hasEnded(id) })
	if r.err = err; err != nil {
		r.failures++
		return
	}
	if r.failures = 0; !behind {
		r.current, r.started = time.Now(), true
	}
}

// retryAfter is the pause that the server has asked for, within reason.
func retryAfter(err error) time.Duration {
	if away, is := errors.AsType[*alert.Away](err); is && away.RateLimited {
		return min(away.RetryAfter, overlap)
	}
	return 0
}
