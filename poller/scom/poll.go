package scom

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// poll queries this console. It logs on first if necessary, and retries once if the session has
// expired. An error is a *rest.Failure, or the error of row or of ctx.
func (c *console) poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	return c.withSession(ctx, c.sessions, func(s *session) (alert.Response, error) { return c.read(ctx, s, q, row) })
}

// withSession calls read with the manager's current session. If that session has expired, it calls
// read again with a new session. It does the same if the session may have caused read's error
// (session.suspect), provided that a renewal is due.
func (c *console) withSession(
	ctx context.Context, manager *sessionManager, read func(*session) (alert.Response, error),
) (alert.Response, error) {
	s, err := manager.getOrLogOn(ctx, nil)
	if err != nil {
		return alert.Response{}, err
	}
	result, err := read(s)
	if _, failed := errors.AsType[*rest.Failure](err); failed && s.suspect.Load() {
		switch renewed, logOnErr := manager.renew(ctx, s); {
		case renewed != nil:
			s = renewed
			result, err = read(s)
		case isLogOnRejection(logOnErr): // a rejected log-on explains more than the query's error
			err = logOnErr
		}
	}
	if err == nil {
		s.suspect.Store(false)
	}
	s.countTimeouts(err) // the next read renews the session, since its query may be a smaller one
	if errors.Is(err, errSessionExpired) {
		if s, err = manager.getOrLogOn(ctx, s); err != nil {
			return alert.Response{}, err
		}
		result, err = read(s)
		if errors.Is(err, errSessionExpired) {
			manager.drop(s)
			return alert.Response{}, c.sessionRejectedFailure(err)
		}
	}
	if callbackErr, ok := errors.AsType[rest.CallbackError](err); ok {
		return alert.Response{}, callbackErr.Err
	}
	return result, err
}

// isLogOnRejection reports whether err is, or wraps, a *RejectedError.
func isLogOnRejection(err error) bool {
	_, ok := errors.AsType[*RejectedError](err)
	return ok
}

// sessionRejectedFailure returns the failure for a session that was rejected right after it was opened.
func (c *console) sessionRejectedFailure(err error) *rest.Failure {
	f := &rest.Failure{Class: alert.FaultAuth, Down: true}
	if over, _ := errors.AsType[*sessionError](err); over != nil && over.status == http.StatusForbidden {
		f.Cause = alert.CauseMayNotRead
		f.Brief = "lets " + c.account.Name + " log on, but not read alerts"
		f.Err = fmt.Errorf("the logon was accepted, and then a query was rejected: may %s read alerts? %w",
			c.account.Name, err)
		return f
	}
	f.Cause = alert.CauseSessionLost
	f.Brief = "does not recognise the session that it has just opened"
	f.Err = fmt.Errorf("the session that was just opened is not recognised: does a load balancer send each request to a different web console? %w", err)
	return f
}

// errSessionExpired means that the console rejected the session, because it has expired or never
// had enough rights. It is always wrapped in a *sessionError.
var errSessionExpired = errors.New("session expired")

// sessionError is the HTTP status and message with which the console rejected a session.
type sessionError struct {
	status  int
	message string
}

func (e *sessionError) Error() string {
	return "it said " + rest.StatusText(e.status, e.message)
}
func (e *sessionError) Unwrap() error { return errSessionExpired }

// errNeedsTimeCheck aborts a response that cannot be trusted until the time check (timecheck.go)
// has verified that the console's times are UTC: either the last check had no alert to test with,
// or a row contradicts its result.
var errNeedsTimeCheck = errors.New("the console is not tested yet")

// read checks the console's time zone if that is due, sends q in session s, and passes the rows to
// row.
func (c *console) read(ctx context.Context, s *session, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if q.Provisional {
		if result, err := c.readProvisionally(ctx, s, q, row); !errors.Is(err, errNeedsTimeCheck) {
			return result, err
		}
	}
	for try := range 3 { // SCOM's very first alert may appear between the check and the query
		if err := c.checkTimesIfDue(ctx, s); err != nil {
			return alert.Response{}, err
		}
		if err := c.refreshStateNames(ctx, s, time.Hour); err != nil {
			return alert.Response{}, err
		}
		result, err := c.readChecked(ctx, s, q, try > 0, row)
		if !errors.Is(err, errNeedsTimeCheck) {
			return result, err
		}
	}
	return alert.Response{}, rest.Failf(alert.CauseBadResponse,
		"the times in its rows could not be tested: the alerts change too fast; retrying at the next poll")
}

// readChecked is one attempt of the method read, after the time check. If isRetry is set, a row
// that is unreadable or outside q's range does not trigger another time check.
func (c *console) readChecked(
	ctx context.Context, s *session, q alert.Query, isRetry bool, row func(alert.Row) error,
) (_ alert.Response, err error) {
	check := s.lastTimeCheck()
	qr := &querier{dialect: check.dialect, console: c, session: s}
	resolved := q
	if q.Group != "" {
		resolved.Group, err = qr.groupID(ctx, q.Group)
		if err != nil {
			return alert.Response{}, err
		}
	}
	unknown := &unknownStateCollector{session: s, row: row}
	times := c.newResponseTimes()
	result, err := qr.query(ctx, resolved, func(r alert.Row) error {
		retestsUnreadable := !isRetry && !check.unreadable
		if !check.usable && (r.Alert != nil || retestsUnreadable) {
			s.scheduleTimeCheck(r.ID)
			return errNeedsTimeCheck
		}
		if outsideRange(q, r.Alert) {
			if !isRetry && s.recheckAfterOutOfRange() { // the response may also be missing rows
				return errNeedsTimeCheck
			}
			return nil
		}
		if r.Alert != nil {
			times.recordRow(sampleOf(r.Alert), qr.serverDate)
		}
		return unknown.processRow(r)
	})
	s.recordGroupResult(q, result.Rows, err)
	err = qr.detectUnknownGroup(ctx, q, err)
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.Class == alert.FaultCriteria && !q.Watchers {
		s.scheduleTimeCheck(alert.ID{})
	}
	if err != nil {
		return alert.Response{}, err
	}
	// Do not record the times from a query for dead servers. If such a query failed, it would leave
	// a gap in the recorded times, which would look like a change that the polls have missed.
	if !q.Watchers {
		if suspect := c.recordTimes(times, q, result.ServerDate); !suspect.IsZero() {
			s.scheduleTimeCheck(suspect)
		}
	}
	if err := c.findUnknownStates(ctx, s, unknown); err != nil {
		return alert.Response{}, err
	}
	c.recordRowCount(s, q, result.Rows)
	return result, nil
}

// postAlertQuery posts a query to data/alert, and returns the open response if its status is 200.
func (c *console) postAlertQuery(ctx context.Context, s *session, body []byte) (*streamedResponse, error) {
	stream, err := c.do(ctx, request{method: "POST", path: rest.PathAlerts, body: body, session: s, repeatable: true})
	optional := auth.IsOptional(ctx)
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.NotFromSCOM && !optional {
		// A log-on page, or a redirect to one, may mean that the session has expired.
		s.markSuspect()
	}
	if err != nil {
		return nil, err
	}
	if !optional {
		c.health.recordLatency(stream.latency)
	}
	if stream.StatusCode == http.StatusOK {
		return stream, nil
	}
	defer stream.close()
	resp, err := c.readResponse(ctx, stream)
	if err != nil {
		return nil, err
	}
	err = queryError(resp, "query")
	if !errors.Is(err, errSessionExpired) && !optional {
		c.markSuspectUnlessProxyError(s, resp)
	}
	return nil, err
}

// queryError converts a response with an error status to an error. query names the query in the
// error's text.
func queryError(resp response, query string) error {
	message := rest.ErrorSummary(resp.body)
	switch {
	case rest.IsSessionExpired(resp.status, message):
		return &sessionError{status: resp.status, message: resp.errorText}
	case rest.IsCriteriaRejected(resp.status, message):
		err := fmt.Errorf("the console rejected the %s: %s", query, rest.StatusText(resp.status, resp.errorText))
		return &rest.Failure{Class: alert.FaultCriteria, Cause: alert.CauseQueryRejected, Rejected: true, Err: err}
	}
	f := statusFailure(resp)
	if rest.ClassifyError(message) == rest.NoPermission {
		f.Cause = alert.CauseMayNotRead
	}
	notFoundWithMessage := resp.status == http.StatusNotFound && resp.errorText != ""
	f.Rejected = resp.status == http.StatusBadRequest || resp.status == http.StatusInternalServerError ||
		notFoundWithMessage
	return f
}

// readRows reads the response to its end, and passes each row to row. configure prepares the reader
// for alerts or for events.
func (c *console) readRows(
	ctx context.Context, s *session, stream *streamedResponse, row func(alert.Row) error,
	configure func(*rest.RowsReader),
) (alert.Response, error) {
	start := time.Now().Add(-stream.latency)
	reader := c.client.readers.Get().(*rest.RowsReader)
	configure(reader)
	n, err := reader.Read(stream, row)
	c.client.readers.Put(reader)
	if _, fromCallback := errors.AsType[rest.CallbackError](err); fromCallback {
		return alert.Response{ServerDate: serverDateOf(stream)}, err
	}
	if err != nil {
		message, isMessage := errors.AsType[rest.MessageError](err)
		if isMessage {
			err = rest.MessageError(c.client.redact(string(message)))
		}
		noRows := isMessage || errors.Is(err, rest.ErrHTML)
		if noRows && !auth.IsOptional(ctx) {
			s.markSuspect()
		}
		return alert.Response{}, c.classifyBodyError(ctx, stream, err)
	}
	return alert.Response{
		Rows:       n,
		Bytes:      stream.bytesRead,
		Duration:   time.Since(start),
		Console:    c.conf.Name,
		ServerDate: serverDateOf(stream),
	}, nil
}

// serverDateOf returns the console's clock from the Date header, or zero if that is missing. The header
// gives the time at which the response was sent, but SCOM may have read the rows as soon as the
// request arrived. So the latency is subtracted, in whole seconds. Otherwise a polling cursor could
// skip changes that were made in between.
func serverDateOf(stream *streamedResponse) alert.Millis {
	date, err := http.ParseTime(stream.Header.Get("Date"))
	if err != nil {
		return 0
	}
	return alert.MillisOf(date.Add(-stream.latency.Truncate(time.Second)))
}

// classifyBodyError converts an error from reading a response body to a failure. It distinguishes a
// truncated response from an invalid one.
func (c *console) classifyBodyError(ctx context.Context, stream *streamedResponse, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, timedOut := errors.AsType[*rest.Timeout](context.Cause(stream.ctx)); timedOut {
		return c.classifyIOError(ctx, stream.ctx, err, false)
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok &&
		!strings.Contains(err.Error(), "unexpected EOF") {
		return unreadableResponse("broken JSON after %d bytes: %w", stream.bytesRead, syntax.Err)
	}
	if strings.Contains(err.Error(), "unexpected EOF") {
		return unreadableResponse("the response was cut after %d bytes", stream.bytesRead)
	}
	message, _ := errors.AsType[rest.MessageError](err)
	return withOutageCause(rest.Failf(alert.CauseBadResponse, "after %d bytes: %w", stream.bytesRead, err), string(message))
}

// unreadableResponse returns the failure for a response that began, but cannot be read to its end.
func unreadableResponse(format string, args ...any) *rest.Failure {
	f := rest.Failf(alert.CauseBadResponse, format, args...)
	f.Class = alert.FaultResponse
	return f
}

// If an account's role in SCOM is limited to some groups of computers, the account gets empty
// responses for all other groups, and no error. To the poller that looks like a SCOM in which
// nothing happens. So a console that returns no alerts for a while is checked again.

// noAlertsInterval is how long a console may return no alerts before the time check is repeated,
// which also finds out whether the account can see any alert. A console that has no alerts at all
// gets a warning in the status after the same time.
const noAlertsInterval = 10 * time.Minute

// recordRowCount records the number of rows in a response, and schedules a time check after
// noAlertsInterval without rows.
func (c *console) recordRowCount(s *session, q alert.Query, rows int) {
	c.mu.Lock()
	if rows > 0 {
		c.noAlertsSince = time.Time{}
	}
	due := rows == 0 && len(q.IDs) == 0 && !c.lastAlertAt.IsZero() && time.Since(c.lastAlertAt) >= noAlertsInterval
	if rows > 0 || due || c.lastAlertAt.IsZero() {
		c.lastAlertAt = time.Now()
	}
	c.mu.Unlock()
	if due {
		s.scheduleTimeCheck(alert.ID{}) // the check records if there are no alerts at all
	}
}

// recordNoAlerts records that the account can see no alert at all.
func (c *console) recordNoAlerts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noAlertsSince = cmp.Or(c.noAlertsSince, time.Now())
}
