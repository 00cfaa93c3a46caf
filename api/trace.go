package api

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// Errors of Records.Trace.
var (
	// ErrBusy: other searches are under way.
	ErrBusy = newRefusal(http.StatusTooManyRequests, "two searches are under way", "try again in a few seconds")
	// ErrQuestion: the wrapping says what is wrong with what was typed.
	ErrQuestion = newRefusal(http.StatusBadRequest, "the question cannot be understood",
		"type a part of a host or of a name, or an id, and a time such as 02:10 or 2026-01-31T02:10")
	// ErrNoRecord: the wrapping says why, and whom to ask instead.
	ErrNoRecord = newRefusal(http.StatusNotFound, "this node keeps no record of alerts", "ask another node: the status page has links to them")
)

// maxQuestion bounds what may be typed, in characters.
const maxQuestion = 200

// trace says what became of alerts.
func (s *server) trace(w http.ResponseWriter, r *http.Request) {
	q, err := traceQuery(r.URL.Query())
	if err != nil {
		refuse(w, err)
		return
	}
	t, err := s.deps.Records.Trace(r.Context(), q)
	if err != nil {
		refuse(w, err)
		return
	}
	answerJSON(w, http.StatusOK, t)
}

// traceQuery reads a question from an address. Times are absolute, or how long ago.
func traceQuery(form url.Values) (v1.TraceQuery, error) {
	q := v1.TraceQuery{Text: strings.TrimSpace(form.Get("q")), What: form.Get("what"), Zone: form.Get("zone")}
	if n := utf8.RuneCountInString(q.Text); n > maxQuestion {
		return q, fmt.Errorf("%w: it has %d characters; accepted are up to %d", ErrQuestion, n, maxQuestion)
	}
	if q.What != "" && !slices.Contains(v1.Traces, q.What) {
		return q, fmt.Errorf("%w: what must be one of %s, not %q", ErrQuestion, strings.Join(v1.Traces, ", "), human.Clip(q.What, 40))
	}
	for name, to := range map[string]*time.Time{"from": &q.From, "to": &q.To} {
		if text := form.Get(name); text != "" {
			at, err := v1.Moment(text, time.Now())
			if err != nil {
				return q, fmt.Errorf("%w: %s: %w", ErrQuestion, name, err)
			}
			*to = at
		}
	}
	if text := form.Get("offset"); text != "" {
		var err error
		if q.Offset, err = zoneOffset(text); err != nil {
			return q, err
		}
	}
	return q, nil
}

// alertsPage is the same for people.
func (s *server) alertsPage(w http.ResponseWriter, r *http.Request) {
	v := page.Search{Frame: s.lenientFrame(r), Typed: human.Clip(r.URL.Query().Get("q"), maxQuestion)}
	q, err := traceQuery(r.URL.Query())
	name, seconds := v.Time.In(v.Zone).Zone()
	q.Zone, q.Offset = name, seconds/60
	if err == nil && (q.Text != "" || q.What != "" || !q.From.IsZero() || !q.To.IsZero()) {
		v.Trace, err = s.deps.Records.Trace(r.Context(), q)
	}
	code := http.StatusOK
	if err != nil {
		code, v.Outcome = refusedOutcome(err)
	}
	text, err := s.pages.Search(v)
	showPage(w, code, text, err)
}
