package scom

import (
	"context"
	"errors"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Besides alerts, SCOM stores events, such as entries of Windows event logs. They can be read only
// through SCOM's SDK, not from an ordinary web console. The server that is queried for events may
// therefore differ from the console in use for alerts. For that reason a failed query for events
// never switches the console in use.

// PollEvents queries events, and returns them as alerts that are already closed. It uses the
// console in use if that provides events, and otherwise the first console that does. Errors are as
// for Poll.
func (c *Client) PollEvents(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if err := ctx.Err(); err != nil {
		return alert.Response{}, err
	}
	recovered := c.currentRecoverySignal()
	con, err := c.selectForEvents(ctx, time.Now())
	if err != nil {
		return alert.Response{}, err
	}
	result, err := con.pollEvents(ctx, q, row)
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		fault := con.toFault(f)
		fault.AllConsolesFailed = true
		fault.RetryAfter = f.RetryAfter
		fault.Recovered = recovered
		return alert.Response{}, fault
	}
	return result, err
}

// PollEventsAt queries one console for events; i is an index into the result of Status. It is for
// diagnosing the consoles one by one.
func (c *Client) PollEventsAt(ctx context.Context, i int, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	con := c.consoles[i]
	result, err := con.pollEvents(ctx, q, row)
	return result, con.asFault(err)
}

// selectForEvents returns the console to query for events, and logs on there if necessary.
func (c *Client) selectForEvents(ctx context.Context, now time.Time) (*console, error) {
	c.mu.Lock()
	order := []*console{c.consoles[c.selection.current]}
	for i, con := range c.consoles {
		if i != c.selection.current && !c.selection.candidates[i].notBefore.After(now) {
			order = append(order, con)
		}
	}
	c.mu.Unlock()
	var first *alert.Fault
	for _, con := range order {
		if !con.usable() {
			if _, f := con.account.Pause(); f != nil {
				first = preferredFault(first, con.toFault(f))
			}
			continue
		}
		s, err := con.sessions.getOrLogOn(ctx, nil)
		if err == nil && s.sdkVersion != "" {
			err = con.admit(ctx)
		}
		if f, ok := errors.AsType[*rest.Failure](err); ok {
			first = preferredFault(first, con.toFault(f))
			continue
		}
		if err != nil {
			return nil, err
		}
		if s.sdkVersion != "" {
			return con, nil
		}
		first = preferredFault(first, con.toFault(noEventsFailure()))
	}
	if first == nil { // a log-on pause has just ended
		return order[0], nil
	}
	first.AllConsolesFailed = true
	first.Recovered = c.currentRecoverySignal()
	return nil, first
}

// preferredFault chooses which of two consoles' faults to report. It returns first, unless first is
// nil or only says that its console provides no events. The fault of a console that provides events
// but fails is more useful.
func preferredFault(first, next *alert.Fault) *alert.Fault {
	if first == nil || first.Cause == alert.CauseNoEvents {
		return next
	}
	return first
}

func noEventsFailure() *rest.Failure {
	f := rest.Failf(alert.CauseNoEvents, "it is a web console, and only SCOM's SDK provides events")
	f.Brief = "is a web console, which has no events"
	return f
}

// pollEvents queries this console for events, and retries once if the session has expired.
func (c *console) pollEvents(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	alertSession, err := c.sessions.getOrLogOn(ctx, nil)
	if err != nil {
		return alert.Response{}, err
	}
	if alertSession.sdkVersion == "" {
		return alert.Response{}, noEventsFailure()
	}
	err = c.checkTimesIfDue(ctx, alertSession) // events use the same date format as alerts
	if errors.Is(err, errSessionExpired) {     // the next poll for alerts opens a new session
		err = rest.Failf(alert.CauseSessionLost, "test its dates: %w", err)
	}
	if err != nil {
		return alert.Response{}, err
	}
	dateForm := alertSession.lastTimeCheck().dateForm
	inRange := func(r alert.Row) error {
		if outsideRange(q, r.Alert) {
			alertSession.recheckAfterOutOfRange()
			return nil
		}
		return row(r)
	}
	result, err := c.withSession(ctx, c.eventSessions, func(s *session) (alert.Response, error) {
		return c.readEvents(ctx, s, dateForm, q, inRange)
	})
	alertSession.recordGroupResult(q, 0, err)
	return result, c.querier(alertSession).detectUnknownGroup(ctx, q, err)
}

// readEvents sends one query for events, with dates in dateForm, and passes its rows to row.
func (c *console) readEvents(
	ctx context.Context, s *session, dateForm string, q alert.Query, row func(alert.Row) error,
) (alert.Response, error) {
	body, err := rest.EventRequest(rest.EventCriteria(q, dateForm), q.Group)
	if err != nil {
		return alert.Response{}, rest.Failf(alert.CauseQueryRejected, "compose the query: %w", err)
	}
	stream, err := c.do(ctx, request{
		method:     http.MethodPost,
		path:       rest.PathEvents,
		body:       body,
		session:    s,
		repeatable: true,
	})
	if err != nil {
		return alert.Response{}, err
	}
	defer stream.close()
	if stream.StatusCode != http.StatusOK {
		resp, err := c.readResponse(ctx, stream)
		if err != nil {
			return alert.Response{}, err
		}
		// Unlike a failed poll for alerts, this error does not mark the session for renewal.
		return alert.Response{}, queryError(resp, "query for events")
	}
	return c.readRows(ctx, s, stream, row, (*rest.RowsReader).UseEvents)
}
