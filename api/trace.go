package api

import (
	"context"
	"encoding/json"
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

const tracePath = "/api/v1/trace"

// trace serves, as JSON, the outcomes of the alerts that match a search.
func (s *server) trace(w http.ResponseWriter, r *http.Request) {
	q, err := parseTraceQuery(r.URL.Query())
	if err != nil {
		writeError(w, err)
		return
	}
	result, err := s.search(r.Context(), q)
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, result)
}

// search searches this node's record. A witness has none, and uses the leader's.
func (s *server) search(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	result, err := s.deps.Records.Trace(ctx, q)
	if !errors.Is(err, ErrNoRecord) || s.deps.Status().Role != "Witness" {
		return result, err
	}
	encoded, err := marshalJSON(q)
	if err != nil {
		return result, err
	}
	return readFromLeader[v1.Trace](ctx, s, tracePath+"?query="+url.QueryEscape(string(encoded)), writeTimeout)
}

// searchRecord runs on the leader.
func (s *server) searchRecord(r *http.Request, _ string) (writeResult, error) {
	var q v1.TraceQuery
	if err := json.Unmarshal([]byte(r.URL.Query().Get("query")), &q); err != nil {
		return writeResult{}, fmt.Errorf("%w: %w", ErrInvalidQuery, err)
	}
	result, err := s.deps.Records.Trace(r.Context(), q)
	return writeResult{body: result}, err
}

// parseTraceQuery reads a search from a URL's query. A time may be absolute, or a duration before
// now.
func parseTraceQuery(form url.Values) (v1.TraceQuery, error) {
	query := v1.TraceQuery{Text: strings.TrimSpace(form.Get("q")), What: form.Get("what"), Zone: form.Get("zone")}
	query.Destination = human.Clip(form.Get("destination"), maxQueryLength)
	query.AllDestinations = form.Get("allDestinations") == "true"
	query.Open = form.Get("open") == "true"
	if n := utf8.RuneCountInString(query.Text); n > maxQueryLength {
		return query, fmt.Errorf("%w: it has %d characters; the limit is %d", ErrInvalidQuery, n, maxQueryLength)
	}
	if query.What != "" && !slices.Contains(v1.Traces, query.What) {
		return query, fmt.Errorf("%w: what must be one of %s, not %q",
			ErrInvalidQuery, strings.Join(v1.Traces, ", "), human.Clip(query.What, 40))
	}
	var err error
	if query.Severity, err = parseSeverity(form.Get("severity")); err != nil {
		return query, err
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
		query.Offset, err = parseZoneOffset(text)
		if err != nil {
			return query, err
		}
	}
	return query, nil
}

// searchPage shows the result of a search of the record.
func (s *server) searchPage(w http.ResponseWriter, r *http.Request) {
	form := r.URL.Query()
	query, err := parseTraceQuery(form)
	view := page.Search{Frame: s.lenientFrame(r), Typed: human.Clip(form.Get("q"), maxQueryLength)}
	view.Query = url.Values{}
	for _, name := range []string{"q", "what", "destination", "severity", "open", "from", "to", "zone", "offset"} {
		if text := form.Get(name); text != "" {
			view.Query.Set(name, human.Truncate(text, 4*maxQueryLength))
		}
	}
	if err == nil {
		query.AllDestinations = true
		view.Trace, err = s.search(r.Context(), inPageZone(query, view.Frame))
	}

	code := http.StatusOK
	view.NoRecord = errors.Is(err, ErrNoRecord)
	if err != nil {
		code, view.Outcome = errorOutcome(err)
	}
	text, err := s.pages.Search(view)
	writePage(w, code, text, err)
}

// inPageZone sets the query's time zone to that of the page. The node's own zone is left unnamed,
// which selects time.Local with its daylight saving rules; its abbreviation would give only a fixed
// offset. A witness names its zone anyway, because it keeps no record of alerts and another node
// runs the search.
func inPageZone(q v1.TraceQuery, view page.Frame) v1.TraceQuery {
	q.Zone, q.Offset = view.ZoneName()
	if view.Zone == time.Local && view.Role != "Witness" {
		q.Zone = ""
	}
	return q
}
