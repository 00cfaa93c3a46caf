package scom

import (
	"context"
	"errors"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// dialect holds the details of querying and parsing that differ between consoles. The time check
// (timecheck.go) chooses it.
type dialect struct {
	dateForm      string   // format of dates in query criteria
	utcColumnOnly bool     // take the modification time only from the column lastmodifiedutc
	columns       []string // columns to request; the slice is replaced, never modified
}

// hasUTCColumn reports whether the server offers the column lastmodifiedutc.
func (s *session) hasUTCColumn() bool {
	return slices.ContainsFunc(s.offeredColumns, func(name string) bool {
		return strings.EqualFold(strings.TrimSpace(name), "lastmodifiedutc")
	})
}

// initialDialect returns the dialect that a time check tries first. It requests only the UTC
// variants of the time columns, which keeps responses short.
func (s *session) initialDialect(dateForm string) dialect {
	return dialect{
		dateForm:      dateForm,
		utcColumnOnly: s.hasUTCColumn() || s.offeredColumns == nil,
		columns:       rest.ChooseColumns(s.offeredColumns, false),
	}
}

// querier sends queries in one session and one dialect. It is not safe for concurrent use.
type querier struct {
	dialect
	console    *console
	session    *session
	serverDate alert.Millis // the console's clock according to the current response; zero if unknown
}

// querier returns a querier with the session's current dialect.
func (c *console) querier(s *session) *querier {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &querier{dialect: s.timeCheck.dialect, console: c, session: s}
}

// timesAreUTC reports whether the times in rows are known to be UTC, as all times from the SDK are.
// If so, a wrong offset that the time check finds must come from how the console parses the dates
// in query criteria.
func (qr *querier) timesAreUTC() bool { return qr.utcColumnOnly || qr.session.sdkVersion != "" }

// query sends q, with q.Group passed to the console unchanged. An error from row is returned as a
// rest.CallbackError.
func (qr *querier) query(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if q.DateOnly {
		if result, err := qr.console.readDate(ctx, qr.session); !errors.Is(err, errClockNeedsQuery) {
			return result, err
		}
	}
	switch {
	case len(q.IDs) > 0 && q.Watchers:
		return qr.queryByIDs(ctx, q, rest.WatchersCriteria, row)
	case len(q.IDs) > 0:
		return qr.queryByIDs(ctx, q, "", row)
	case q.Watchers:
		return qr.sendQuery(ctx, rest.Criteria(q, qr.dateForm)+" AND "+rest.WatchersCriteria, q, row)
	}
	return qr.sendQuery(ctx, rest.Criteria(q, qr.dateForm), q, row)
}

// queryByIDs queries the alerts q.IDs that also meet extraCriteria, which may be empty.
func (qr *querier) queryByIDs(
	ctx context.Context, q alert.Query, extraCriteria string, row func(alert.Row) error,
) (alert.Response, error) {
	if len(q.IDs) > alert.MaxQueryIDs {
		return alert.Response{}, rest.Failf(alert.CauseQueryRejected, "query for %d ids: the limit is %d", len(q.IDs),
			alert.MaxQueryIDs)
	}
	return qr.sendQuery(ctx, rest.IDCriteria(q.IDs, extraCriteria), q, row)
}

// sendQuery sends criteria with q.Group, and passes all rows of the response to row.
func (qr *querier) sendQuery(ctx context.Context, criteria string, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	body, err := rest.AlertRequest(criteria, q.Group, qr.columns)
	if err != nil {
		return alert.Response{}, rest.Failf(alert.CauseQueryRejected, "compose the query: %w", err)
	}
	if isListing(q) && qr.session.sdkVersion != "" {
		return qr.sendListingToSDK(ctx, body, row)
	}
	return qr.sendInSession(ctx, qr.session, body, row)
}

func (qr *querier) sendInSession(ctx context.Context, s *session, body []byte, row func(alert.Row) error) (alert.Response, error) {
	stream, err := qr.console.postAlertQuery(ctx, s, body)
	if err != nil {
		return alert.Response{}, err
	}
	defer stream.close()
	qr.serverDate = serverDateOf(stream)
	return qr.console.readRows(ctx, s, stream, row, func(r *rest.RowsReader) {
		r.UseAlerts(qr.session.stateNames(), qr.utcColumnOnly)
	})
}

// queryTimesOnly is like query, but requests only IDs and times. It is for rows that are not delivered.
func (qr *querier) queryTimesOnly(ctx context.Context, q alert.Query, row func(alert.Row) error) error {
	all := qr.columns
	defer func() { qr.columns = all }()
	qr.columns = slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return name != "id" && !slices.Contains([]string{"lastmodified", "timeadded"}, strings.TrimSuffix(name, "utc"))
	})
	_, err := qr.query(ctx, q, row)
	return err
}

func skipRow(alert.Row) error { return nil }

// errEnoughRows stops reading a response whose remaining rows are not needed.
var errEnoughRows = errors.New("enough")

// rejectsOnlyThisQuery reports whether err is the rejection of a query by a console that otherwise
// works. It sends a minimal query to find out. The error alone cannot tell a bad query from a
// broken console: the HTTP status is undocumented, and the message is in the server's language.
func (qr *querier) rejectsOnlyThisQuery(ctx context.Context, err error) bool {
	if !rest.IsRejected(err) {
		return false
	}
	_, err = qr.sendQuery(ctx, rest.NoAlertsCriteria, alert.Query{}, skipRow)
	if err == nil && !auth.IsOptional(ctx) {
		qr.session.suspect.Store(false) // the error is explained, so no new log-on is needed
	}
	return err == nil
}
