package writeback

import (
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
)

// Status is the health of a Writer.
type Status struct {
	// Error says in plain words why no request is being carried out, or else why one request is
	// overdue. It is empty if there is no fault.
	Error string
	Cause alert.Cause // the cause of Error, if SCOM is at fault
	Since time.Time   // when Error began
	// Blocked says why rejected requests cannot be parked (set aside for an operator), and gives
	// the remedy. It is empty if they can. Other requests are still carried out.
	Blocked string
}

// Status returns the Writer's health. It is safe to call at any time.
func (w *Writer) Status() Status {
	st := &w.status
	st.mu.Lock()
	defer st.mu.Unlock()
	s := Status{Error: st.error, Cause: st.cause, Blocked: st.blocked}
	if st.commitError != "" {
		s.Error = st.commitError
		s.Cause = ""
	}
	if !st.since.IsZero() {
		s.Since = st.since.UTC()
	}
	if s.Error != "" {
		return s
	}

	for id, since := range st.notedAt {
		if time.Since(since) >= overdueAge && (s.Since.IsZero() || since.Before(s.Since)) {
			s.Error = st.notes[id]
			s.Since = since.UTC()
		}
	}
	return s
}

// overdueAge is how long a request may be retried before the Status reports it. It is longer than
// absenceTimeout and resetTimeout.
const overdueAge = 15 * time.Minute

// Explain returns a text for each request that says why it still waits. waiting must list the
// outbox from its oldest request on. It is safe to call at any time.
func (w *Writer) Explain(waiting []Request) []string {
	status := w.Status()
	st := &w.status
	st.mu.Lock()
	defer st.mu.Unlock()
	earlier := make(map[alert.ID]int, len(waiting))
	texts := make([]string, len(waiting))
	for i, q := range waiting {
		n := earlier[q.Alert]
		earlier[q.Alert]++
		switch note := st.notes[q.ID]; {
		case n > 0:
			texts[i] = fmt.Sprintf("waiting behind %d of the same alert", n)
		case note != "":
			texts[i] = note
		case status.Error != "" && !status.Since.IsZero():
			since := status.Since
			if q.At.After(since) { // the request arrived during the outage
				since = q.At.UTC()
			}
			texts[i] = "waiting for SCOM since " + since.Format("Jan 2 15:04:05 UTC")
		default:
			texts[i] = "next in line"
		}
	}
	return texts
}

// statusState holds the data for Status and Explain.
type statusState struct {
	mu          sync.Mutex
	error       string
	cause       alert.Cause          // the cause of error
	since       time.Time            // when the current run of faults began
	blocked     string               // see Status.Blocked
	commitError string               // why commits to the outbox fail
	notes       map[string]string    // why each request waits, by request ID
	notedAt     map[string]time.Time // when each request got its first note
}

// setFault stores why no request is being carried out, and reports whether the text is new.
func (st *statusState) setFault(text string, cause alert.Cause, now time.Time) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	isNew := st.error != text
	if st.error == "" {
		st.since = now
	}
	st.error = text
	st.cause = cause
	return isNew
}

// clearFault clears the stored fault. It returns the time at which the faults began, or zero if
// there was no fault.
func (st *statusState) clearFault() time.Time {
	st.mu.Lock()
	defer st.mu.Unlock()
	since := st.since
	st.error = ""
	st.cause = ""
	st.since = time.Time{}
	return since
}

func (st *statusState) setBlocked(text string) bool { return st.setText(&st.blocked, text) }
func (st *statusState) setCommitError(text string)  { st.setText(&st.commitError, text) }

// setText sets one of the text fields, and reports whether its value has changed.
func (st *statusState) setText(field *string, text string) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	isNew := *field != text
	*field = text
	return isNew
}

// setNote stores why one request waits. An empty text removes the note.
func (st *statusState) setNote(id, text string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if text == "" {
		delete(st.notes, id)
		delete(st.notedAt, id)
		return
	}
	if st.notes == nil {
		st.notes = make(map[string]string)
		st.notedAt = make(map[string]time.Time)
	}
	if st.notes[id] == "" {
		st.notedAt[id] = time.Now()
	}
	st.notes[id] = text
}

// Metrics are the Prometheus series that all Writers of a process share.
type Metrics struct{ completed *prometheus.CounterVec }

// outcomeNames holds the metric's label for each Outcome.
var outcomeNames = map[Outcome]string{
	RequestDone:        "closed",
	RequestAlreadyDone: "already_closed",
	RequestRejected:    "refused",
	RequestSkipped:     "skipped",
}

// unknownAlertLabel is the metric's label for closes of alerts that SCOM does not know. It
// separates them from closes of alerts that were already closed.
const unknownAlertLabel = "unknown_alert"

func (s RequestResult) metricLabel() string {
	if s.Outcome == RequestAlreadyDone && s.Reason != "" {
		return unknownAlertLabel
	}
	return outcomeNames[s.Outcome]
}

// NewMetrics registers the series, all at zero. If reg is nil, they are counted but not exported.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{completed: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "scomconnector_outbox_settled_total",
		Help: "Settled close requests: SCOM has carried it out, already had that state, does not know the alert, or rejects it permanently. " +
			"One from SyncBack, or one whose rule has failed again, may be skipped."}, []string{"outcome"})}
	for _, o := range outcomeNames {
		m.completed.WithLabelValues(o)
	}
	m.completed.WithLabelValues(unknownAlertLabel)
	if reg != nil {
		reg.MustRegister(m.completed)
	}
	return m
}
