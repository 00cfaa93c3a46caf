package scom

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// A slow console may take up to Config.FirstByteTimeout to respond, and a console that hangs looks
// the same at first. So a read that has waited for Config.HedgeDelay is hedged: it is also sent to
// another console, and the first response wins. Writes are never hedged.

const (
	// slowStateDuration is how long a console counts as slow after a slow response. It is longer
	// than the slowest response plus the pause before the next poll, so the state lasts until that
	// poll.
	slowStateDuration = 3 * time.Minute
	// fastPollsToClearSlow is how many fast polls clear the slow state earlier. One is not enough:
	// a busy database may still be fast for small time ranges.
	fastPollsToClearSlow = 10
)

// consoleRead reads from one console. Before it passes on any result, it must call the function
// claim, which makes this console the winner. If claim returns an error, another console has
// responded first, and the read must stop.
type consoleRead func(ctx context.Context, con *console, claim func() error) error

// alwaysClaim is the claim function of a read that is not hedged.
func alwaysClaim() error { return nil }

// withClaim wraps row so that rows are passed on only if this console has responded first.
func withClaim(claim func() error, row func(alert.Row) error) func(alert.Row) error {
	return func(r alert.Row) error {
		if err := claim(); err != nil {
			return err
		}
		return row(r)
	}
}

// errOvertaken stops a read because another console has responded first.
var errOvertaken = errors.New("another console has answered first")

// hedgedRead is one read at up to two consoles.
type hedgedRead struct {
	read   consoleRead
	winner atomic.Pointer[console]
}

// hedgeLeg is the part of a hedgedRead that runs at one console.
type hedgeLeg struct {
	console *console
	cancel  context.CancelFunc
	latency time.Duration // time until the first row, or an empty response; zero unless this leg won
	err     error
}

// readHedged reads from con, and also from a second console if con is late. It returns the console
// whose result counts.
func (c *Client) readHedged(ctx context.Context, con *console, read consoleRead) (*console, error) {
	if len(c.consoles) == 1 {
		return con, read(ctx, con, alwaysClaim)
	}
	h := &hedgedRead{read: read}
	firstCtx, cancelFirst := context.WithCancel(ctx)
	defer cancelFirst()
	secondCtx, cancelSecond := context.WithCancel(ctx)
	defer cancelSecond()
	first := &hedgeLeg{console: con, cancel: cancelFirst}
	second := &hedgeLeg{cancel: cancelSecond}

	secondDone := make(chan struct{})
	timer := time.AfterFunc(c.cfg.HedgeDelay, func() {
		defer close(secondDone)
		if h.winner.Load() != nil {
			return
		}
		second.console = c.hedgeTarget(con)
		if second.console != nil {
			h.run(secondCtx, second, first)
		}
	})
	h.run(firstCtx, first, second)
	if !timer.Stop() {
		<-secondDone
	}
	if auth.IsOptional(ctx) { // a query for dead servers leaves both consoles' health unchanged
		if second.console != nil && h.winner.Load() == second.console {
			return second.console, second.err
		}
		return con, first.err
	}
	if first.latency > c.cfg.HedgeDelay {
		con.health.recordSlow()
	}
	if second.console == nil {
		return con, first.err
	}
	if h.winner.Load() == second.console {
		c.switchToWinner(first, second)
		return second.console, second.err
	}
	if f, failed := errors.AsType[*rest.Failure](second.err); !failed {
		second.console.health.recordSlow() // the second console was no faster
	} else if !f.Cause.IsAboutGroups() {
		_ = c.recordFailure(second.console, f, time.Now()) // the caller gets the result of the console in use
	}
	return con, first.err
}

// run reads at the console of own, and cancels the other leg as soon as own has a row or a complete
// response.
func (h *hedgedRead) run(ctx context.Context, own, other *hedgeLeg) {
	began := time.Now()
	claimed := false
	claim := func() error {
		if claimed {
			return nil
		}
		claimed = h.winner.CompareAndSwap(nil, own.console)
		if !claimed {
			return errOvertaken
		}
		own.latency = time.Since(began)
		other.cancel()
		return nil
	}
	own.err = h.read(ctx, own.console, claim)
	if own.err == nil { // a response without rows has not called claim yet
		own.err = claim()
	}
}

// hedgeTarget returns the console that should also get a read that is late at con, or nil. It skips
// a slow console if con is slow too: they share one database, so a second query would only add
// load.
func (c *Client) hedgeTarget(con *console) (best *console) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, other := range c.consoles {
		bothSlow := con.health.isSlow() && other.health.isSlow()
		available := other.usable() && !c.selection.candidates[other.index].notBefore.After(now) &&
			other.currentAdmission() != foreign
		if other == con || bothSlow || !available {
			continue
		}
		if best == nil || best.health.needsProbeQuery() && !other.health.needsProbeQuery() {
			best = other
		}
	}
	return best
}

// switchToWinner switches to the second console, which has responded first. If the second console
// was fast, the first console's delay is recorded as a failure. Otherwise both count as slow.
func (c *Client) switchToWinner(first, second *hedgeLeg) {
	f, failed := errors.AsType[*rest.Failure](first.err)
	if second.latency > c.cfg.HedgeDelay {
		first.console.health.recordSlow()
		second.console.health.recordSlow()
	} else if !failed {
		f = &rest.Failure{
			Class: alert.FaultTimeout,
			Cause: alert.CauseSlow,
			Down:  true,
			Err:   &rest.Timeout{Text: stageNoResponse, After: c.cfg.HedgeDelay},
		}
	}
	if f != nil {
		_ = c.recordFailure(first.console, f, time.Now()) // the caller gets the second console's response instead
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.selection.current != second.console.index {
		c.switchTo(second.console.index, "switching to another web console")
	}
}
