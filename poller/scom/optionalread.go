package scom

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// Two kinds of query have never been tried on a real console: for computers, and for the alerts of
// the agents' watchers, which are the SCOM objects that report dead servers. The polls must not
// depend on these queries, which are therefore called "optional reads". They share the session of
// the polls, but their errors never change the console's health, or switch to another console. They
// replace the session only if it has expired for the polls too. Listings (listing.go) are optional
// reads as well.

// optionalRead performs an optional read. It must send its requests with the given ctx, which marks
// them as optional.
type optionalRead func(ctx context.Context, con *console, s *session) error

// readOptional runs read at the console in use. It returns the console that was queried last.
func (c *Client) readOptional(ctx context.Context, read optionalRead) (*console, error) {
	con := c.inUse()
	err := con.readOptional(ctx, read)
	if _, failed := errors.AsType[*rest.Failure](err); failed && c.inUse() != con {
		// The polls have switched consoles meanwhile.
		con = c.inUse()
		err = con.readOptional(ctx, read)
	}
	return con, err
}

// readOptional runs read at this console. It logs on only if there is no session, or the session
// has expired. Errors are as for poll.
func (c *console) readOptional(ctx context.Context, read optionalRead) (err error) {
	if c.client.lifetime.ctx.Err() != nil {
		return ErrClosed
	}
	s := c.sessions.peek()
	if s == nil {
		if s, err = c.sessions.getOrLogOn(ctx, nil); err != nil {
			return err
		}
	}
	ctx = auth.WithOptional(ctx)
	if err := c.admit(ctx); err != nil {
		return err
	}
	err = read(ctx, c, s)
	if errors.Is(err, errSessionExpired) && c.isSessionExpired(ctx, s) {
		if s, err = c.sessions.getOrLogOn(ctx, s); err != nil {
			return err
		}
		err = read(ctx, c, s)
	}
	if errors.Is(err, errSessionExpired) {
		return rest.Failf(alert.CauseSessionLost, "the query was refused: %w", err)
	}
	if callbackErr, ok := errors.AsType[rest.CallbackError](err); ok {
		return callbackErr.Err
	}
	return err
}

// isSessionExpired reports whether the console rejects the session even for a minimal query, so
// that the next poll would log on anyway.
func (c *console) isSessionExpired(ctx context.Context, s *session) bool {
	_, err := c.querier(s).sendQuery(ctx, rest.NoAlertsCriteria, alert.Query{}, skipRow)
	return errors.Is(err, errSessionExpired)
}

// pollWatchers queries the alerts of the agents' watchers, which report dead servers, on behalf of
// Poll.
func (c *Client) pollWatchers(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	began := time.Now()
	responses := make([]alert.Response, len(c.consoles))
	read := func(ctx context.Context, con *console, claim func() error) error {
		return con.readOptional(ctx, newWatchersRead(q, withClaim(claim, row), &responses[con.index]))
	}
	con, err := c.readWatchersHedged(ctx, read)
	if _, failed := errors.AsType[*rest.Failure](err); failed && c.inUse() != con {
		// The polls have switched consoles meanwhile.
		con, err = c.readWatchersHedged(ctx, read)
	}
	if err != nil {
		return alert.Response{}, con.asFault(err)
	}
	result := responses[con.index]
	result.Preparation = time.Since(began) - result.Duration
	return result, nil
}

// readWatchersHedged runs read at the console in use, and also at a second console if the response
// is late. It uses no second console if the previous query for the watchers was slow, because this
// query may be slow at all consoles even while the polls are fast.
func (c *Client) readWatchersHedged(ctx context.Context, read consoleRead) (*console, error) {
	began := time.Now()
	con := c.inUse()
	defer func() { c.watchersSlow.Store(time.Since(began) >= c.cfg.HedgeDelay) }()
	if c.watchersSlow.Load() {
		return con, read(ctx, con, alwaysClaim)
	}
	return c.readHedged(auth.WithOptional(ctx), con, read)
}

// newWatchersRead returns a read that sends q without its group, and stores the response in result.
func newWatchersRead(q alert.Query, row func(alert.Row) error, result *alert.Response) optionalRead {
	q.Group = ""
	return func(ctx context.Context, con *console, s *session) (err error) {
		*result, err = con.read(ctx, s, q, row)
		return err
	}
}
