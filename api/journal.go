package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
	"unicode/utf8"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// ErrInvalidPeriod means that a query of the journal is not valid. The wrapping error gives the reason.
var ErrInvalidPeriod = newStatusError(http.StatusBadRequest, "the query is not valid",
	"write a time as 02:00, 2026-01-31, \"2026-01-31 02:00\" or 7d, and a month as 2026-01 or last")

const (
	journalPath = "/api/v1/journal"
	reportPath  = "/api/v1/report"
)

// parseJournalQuery is the inverse of v1.JournalQuery.Values.
func parseJournalQuery(form url.Values) (q v1.JournalQuery, err error) {
	for name, field := range map[string]*string{
		"from": &q.From, "to": &q.To, "month": &q.Month, "destination": &q.Destination, "q": &q.Text, "after": &q.After, "zone": &q.Zone,
	} {
		*field = form.Get(name)
		if n := utf8.RuneCountInString(*field); n > maxQueryLength {
			return v1.JournalQuery{}, fmt.Errorf("%w: %s has %d characters; the limit is %d", ErrInvalidPeriod, name, n, maxQueryLength)
		}
	}
	if text := form.Get("limit"); text != "" {
		if q.Limit, err = strconv.Atoi(text); err != nil || q.Limit < 1 || q.Limit > v1.MaxJournalLimit {
			return q, fmt.Errorf("%w: limit must be from 1 to %d", errBadRequest, v1.MaxJournalLimit)
		}
	}
	if format := form.Get("format"); format != "" && format != "csv" {
		return q, fmt.Errorf("%w: format=%s; it can be csv", errBadRequest, human.Clip(format, 40))
	}
	if text := form.Get("offset"); text != "" {
		q.Offset, err = parseZoneOffset(text)
	}
	return q, err
}

// journalQueryOf returns a request's query in the reader's zone, and a frame in that zone.
func (s *server) journalQueryOf(r *http.Request) (v1.JournalQuery, page.Frame, error) {
	frame, zoneErr := s.frame(r)
	q, err := parseJournalQuery(r.URL.Query())
	q.Zone, q.Offset = frame.ZoneName()
	return q, frame, cmp.Or(err, zoneErr)
}

// readJournal calls read, which needs a record. A witness has none, and asks the leader at path.
func readJournal[T any](
	ctx context.Context, s *server, path string, q v1.JournalQuery, read func(context.Context, v1.JournalQuery) (T, error),
) (T, error) {
	result, err := read(ctx, q)
	if errors.Is(err, ErrNoRecord) && s.deps.Status().Role == "Witness" {
		return readFromLeader[T](ctx, s, path+"?"+q.Values().Encode(), writeTimeout)
	}
	return result, err
}

// forWitness returns the leader's handler for readJournal.
func forWitness[T any](read func(Records, context.Context, v1.JournalQuery) (T, error), s *server) writeHandler {
	return func(r *http.Request, _ string) (writeResult, error) {
		q, err := parseJournalQuery(r.URL.Query())
		if err != nil {
			return writeResult{}, err
		}
		result, err := read(s.deps.Records, r.Context(), q)
		return writeResult{body: result}, err
	}
}

func (s *server) listJournal(ctx context.Context, q v1.JournalQuery) (v1.Journal, error) {
	return readJournal(ctx, s, journalPath, q, s.deps.Records.ListJournal)
}

func (s *server) sumJournal(ctx context.Context, q v1.JournalQuery) (v1.Report, error) {
	return readJournal(ctx, s, reportPath, q, s.deps.Records.Report)
}

// journal serves a page of the journal as JSON, or all of it as CSV.
func (s *server) journal(w http.ResponseWriter, r *http.Request) {
	q, frame, err := s.journalQueryOf(r)
	var listed v1.Journal
	switch {
	case err != nil:
	case wantsCSV(r):
		s.exportJournal(w, r, q, frame.Zone)
		return
	default:
		listed, err = s.listJournal(r.Context(), q)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, listed)
}

// exportPageTimeout is how long a client may take for each page of an export.
const exportPageTimeout = time.Minute

func (s *server) exportJournal(w http.ResponseWriter, r *http.Request, q v1.JournalQuery, zone *time.Location) {
	hasBegun := false
	pages := v1.JournalPages(q, func(q v1.JournalQuery) (v1.Journal, error) {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(exportPageTimeout)) // otherwise the server's limit applies
		listed, err := s.listJournal(r.Context(), q)
		if err == nil && !hasBegun {
			hasBegun = true
			setCSVHeaders(w, "journal")
		}
		return listed, err
	})
	switch err := v1.WriteJournalCSV(w, pages, zone); {
	case err != nil && hasBegun:
		panic(http.ErrAbortHandler) // so that the client does not take a part for the whole
	case err != nil:
		writeError(w, err)
	}
}

// report serves the sums of the journal, as JSON or CSV.
func (s *server) report(w http.ResponseWriter, r *http.Request) {
	q, frame, err := s.journalQueryOf(r)
	var report v1.Report
	if err == nil {
		report, err = s.sumJournal(r.Context(), q)
	}
	switch {
	case err != nil:
		writeError(w, err)
	case wantsCSV(r):
		setCSVHeaders(w, "report")
		_ = report.WriteCSV(w, frame.Zone) // the reader is gone
	default:
		writeJSON(w, http.StatusOK, report)
	}
}

func wantsCSV(r *http.Request) bool { return r.URL.Query().Get("format") == "csv" }

func setCSVHeaders(w http.ResponseWriter, name string) {
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="scomconnector-`+name+`.csv"`)
}

func (s *server) journalPage(w http.ResponseWriter, r *http.Request) {
	q, frame, err := s.journalQueryOf(r)
	view := page.Journal{Frame: frame, Asked: q}
	if err == nil {
		view.Journal, err = s.listJournal(r.Context(), q)
	}
	code := http.StatusOK
	if err != nil {
		code, view.Outcome = errorOutcome(err)
	}
	text, err := s.pages.Journal(view)
	writePage(w, code, text, err)
}
