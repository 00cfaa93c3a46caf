package scom

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// A listing is a query for the open or the closed alerts, or for a part of them. It runs beside the
// polls, and may be slow or too large for a console whose polls work. So it is an optional read
// (optionalread.go). It is not hedged, which would double its load on SCOM's database.

// listingFailureMaxAge is how long listings avoid a console at which a listing has failed.
const listingFailureMaxAge = 10 * time.Minute

func isListing(q alert.Query) bool { return q.Slow && (q.Open || q.Closed) }

// pollListing runs a listing on behalf of Poll. inUse is the console that serves the polls.
func (c *Client) pollListing(
	ctx context.Context, inUse *console, q alert.Query, row func(alert.Row) error,
) (result alert.Response, err error) {
	began := time.Now()
	con := c.consoleForListing(inUse)
	err = con.readOptional(ctx, func(ctx context.Context, con *console, s *session) (err error) {
		result, err = con.read(ctx, s, q, row)
		return err
	})
	f, failed := errors.AsType[*rest.Failure](err)
	switch {
	case failed && f.Cause.IsAboutGroups():
		return c.pollGroupElsewhere(auth.WithOptional(ctx), con, f, q, row)
	case failed:
		con.health.recordListingFailure()
		fault := con.toFault(f)
		fault.AllConsolesFailed = !c.consoleForListing(c.inUse()).health.recentListingFailure().IsZero()
		fault.Recovered = c.currentRecoverySignal()
		return alert.Response{}, fault
	}
	result.Preparation = time.Since(began) - result.Duration
	return result, err
}

// consoleForListing returns inUse, unless a listing has failed there more recently than at a
// standby that seems to work.
func (c *Client) consoleForListing(inUse *console) *console {
	standby := c.hedgeTarget(inUse)
	if standby != nil && !standby.health.needsProbeQuery() &&
		standby.health.recentListingFailure().Before(inUse.health.recentListingFailure()) {
		return standby
	}
	return inUse
}

// sendListingToSDK sends a listing in a separate session, because SCOM's SDK serves one query of a
// session at a time. For the same reason listings take turns here, where no timeout runs.
func (qr *querier) sendListingToSDK(ctx context.Context, body []byte, row func(alert.Row) error) (alert.Response, error) {
	select {
	case qr.console.listingTurn <- struct{}{}:
		defer func() { <-qr.console.listingTurn }()
	case <-ctx.Done():
		return alert.Response{}, ctx.Err()
	}
	return qr.console.withSession(ctx, qr.console.listingSessions, func(s *session) (alert.Response, error) {
		return qr.sendInSession(ctx, s, body, row)
	})
}
