package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

// Errors of Records.Trace.
var (
	// ErrTooManySearches means that the limit on concurrent searches is reached.
	ErrTooManySearches = newStatusError(http.StatusTooManyRequests, "two searches are already running",
		"try again in a few seconds")
	// ErrInvalidQuery means that the search is not valid. The wrapping error gives the reason.
	ErrInvalidQuery = newStatusError(http.StatusBadRequest, "the search is not valid",
		"enter part of a host, alert name or object, or an alert ID, and optionally a time such as 02:10 or 2026-01-31T02:10")
	// ErrNoRecord means that this node has no record to search. The wrapping error gives the reason
	// and, on a witness, the nodes to use instead.
	ErrNoRecord = newStatusError(http.StatusNotFound, "this node keeps no record of alerts", "search on another node")
)

// maxQueryLength limits the search text, in characters.
const maxQueryLength = 200

// trace serves, as JSON, the outcomes of the alerts that match a search.
func (s *server) trace(w http.ResponseWriter, r *http.Request) {
	q, err := parseTraceQuery(r.URL.Query())
	if err != nil {
		writeError(w, err)
		return
	}
	result, err := s.deps.Records.Trace(r.Context(), q)
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, result)
}

// parseTraceQuery reads a search from a URL's query. A time may be absolute, or a duration before
// now.
func parseTraceQuery(form url.Values) (v1.TraceQuery, error) {
	query := v1.TraceQuery{Text: strings.TrimSpace(form.Get("q")), What: form.Get("what"), Zone: form.Get("zone")}
	query.Destination = human.Clip(form.Get("destination"), maxQueryLength)
	query.Severity = form.Get("severity")
	query.AllDestinations = form.Get("allDestinations") == "true"
	query.Open = form.Get("open") == "true"
	if n := utf8.RuneCountInString(query.Text); n > maxQueryLength {
		return query, fmt.Errorf("%w: it has %d characters; the limit is %d", ErrInvalidQuery, n, maxQueryLength)
	}
	if query.What != "" && !slices.Contains(v1.Traces, query.What) {
		return query, fmt.Errorf("%w: what must be one of %s, not %q",
			ErrInvalidQuery, strings.Join(v1.Traces, ", "), human.Clip(query.What, 40))
	}
	if query.Severity != "" && !slices.Contains(v1.Severities, query.Severity) {
		return query, fmt.Errorf("%w: severity must be one of %s, not %q",
			ErrInvalidQuery, strings.Join(v1.Severities, ", "), human.Clip(query.Severity, 40))
	}

	for name, to := range map[string]*time.Time{"from": &query.From, "to": &query.To} {
		if text := form.Get(name); text != "" {
			at, err := typedtime.ZonedPast(text, time.Now())
			if err != nil {
				return query, fmt.Errorf("%w: %s: %w", ErrInvalidQuery, name, err)
			}
			*to = at.UTC()
		}
	}
	if text := form.Get("offset"); text != "" {
		var err error
		query.Offset, err = parseZoneOffset(text)
		if err != nil {
			return query, err
		}
	}
	return query, nil
}

// alertsPage shows the result of a search, or else the latest alerts.
func (s *server) alertsPage(w http.ResponseWriter, r *http.Request) {
	frame := s.lenientFrame(r)
	form := r.URL.Query()
	query, err := parseTraceQuery(form)
	if err == nil && query.Text == "" && !query.HasLimits() {
		text, err := s.latestAlerts(r.Context(), frame)
		writePage(w, http.StatusOK, text, err)
		return
	}

	view := page.Alerts{Frame: frame, Query: url.Values{}, Typed: human.Clip(form.Get("q"), maxQueryLength)}
	for _, name := range []string{"q", "what", "destination", "severity", "open", "from", "to", "zone", "offset"} {
		if text := form.Get(name); text != "" {
			view.Query.Set(name, human.Truncate(text, 4*maxQueryLength))
		}
	}
	if err == nil {
		query.AllDestinations = true
		view.Trace, err = s.deps.Records.Trace(r.Context(), inPageZone(query, view))
	}

	code := http.StatusOK
	view.NoRecord = errors.Is(err, ErrNoRecord)
	if err != nil {
		code, view.Outcome = errorOutcome(err)
	}
	text, err := s.pages.Alerts(view)
	writePage(w, code, text, err)
}

// latestAlerts renders the Alerts page without a search, or an update of that page.
func (s *server) latestAlerts(ctx context.Context, f page.Frame) (string, error) {
	view := page.Alerts{Frame: f}
	var err error
	view.Trace, err = s.deps.Records.Latest(ctx, inPageZone(v1.TraceQuery{}, view))
	if err != nil {
		_, view.Outcome = errorOutcome(err)
		view.NoRecord = errors.Is(err, ErrNoRecord)
	}
	return s.pages.Alerts(view)
}

// inPageZone sets the query's time zone to that of the page. The node's own zone is left unnamed,
// which selects time.Local with its daylight saving rules; its abbreviation would give only a fixed
// offset. A witness names its zone anyway, because it keeps no record of alerts and another node
// runs the search.
func inPageZone(q v1.TraceQuery, view page.Alerts) v1.TraceQuery {
	q.Zone, q.Offset = view.ZoneName()
	if view.Zone == time.Local && view.Role != "Witness" {
		q.Zone = ""
	}
	return q
}
