package scom

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// A standby console is not polled while another console works. If the standby belonged to another
// management group, nobody would notice that the alerts of that group are never read. So each
// standby is compared with the console in use, until both have returned the same alert.

// compareInterval is how often the standby consoles are checked. A comparison is repeated at the
// same interval until it finds a shared alert.
const compareInterval = 5 * time.Minute

// Comparison is the result of comparing the alerts of two consoles.
type Comparison int

// The results of a comparison.
const (
	BothEmpty       Comparison = iota // neither console has alerts
	OneEmpty                          // one console has no alerts, and does not find the other's alert by its ID
	SameAlerts                        // one console has an alert of the other
	DifferentAlerts                   // both have alerts, and neither has the other's
)

// CompareAt compares the alerts of consoles i and j, which are indexes into the result of Status.
// Errors are as for PollAt.
func (c *Client) CompareAt(ctx context.Context, i, j int) (Comparison, error) {
	comparison, err := compareAlerts(ctx, c.consoles[i], c.consoles[j])
	return comparison, c.consoles[j].asFault(err)
}

// compareAlerts queries each console for an alert of the other. It tries both directions, since one
// console's account may see only part of the management group.
func compareAlerts(ctx context.Context, a, b *console) (Comparison, error) {
	empty := 0
	for _, pair := range [][2]*console{{a, b}, {b, a}} {
		id, err := pair[0].anyAlertID(ctx)
		if err != nil {
			return BothEmpty, err
		}
		if id.IsZero() {
			empty++
		} else if same, err := pair[1].returnsAnyAlert(ctx, id); same || err != nil {
			return SameAlerts, err
		}
	}
	return [...]Comparison{DifferentAlerts, OneEmpty, BothEmpty}[empty], nil
}

// anyAlertID returns the ID of any alert at this console, or zero if it has none.
func (c *console) anyAlertID(ctx context.Context) (alert.ID, error) {
	var id alert.ID
	_, err := c.withSession(ctx, c.sessions, func(s *session) (alert.Response, error) {
		t := timeChecker{querier: *c.querier(s)}
		found, err := t.samplesInBestColumns(ctx)
		if len(found.alerts) > 0 {
			id = found.alerts[0].id
		}
		return alert.Response{}, err
	})
	return id, err
}

// returnsAnyAlert reports whether the console has one of these alerts, open or closed.
func (c *console) returnsAnyAlert(ctx context.Context, ids ...alert.ID) (found bool, err error) {
	if len(ids) == 0 {
		return false, nil
	}
	_, err = c.withSession(ctx, c.sessions, func(s *session) (alert.Response, error) {
		return c.querier(s).query(ctx, alert.Query{IDs: ids}, func(r alert.Row) error {
			found = found || slices.Contains(ids, r.ID)
			return nil
		})
	})
	return found, err
}

// compareIfDue compares the standby consoles in the background, if that is due. It is called after
// a successful poll. Only the cluster's leader polls, so no other node compares.
func (c *Client) compareIfDue(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nextComparisonAt.IsZero() { // delay the first comparison, so that the initial read of the alerts goes first
		c.nextComparisonAt = now.Add(c.cfg.ProbeInterval)
	}
	if c.cfg.OpenAlerts == nil || c.comparing || now.Before(c.nextComparisonAt) {
		return
	}
	inUse := c.consoles[c.selection.current]
	c.comparing = c.lifetime.start(func(ctx context.Context) { c.compareStandbys(ctx, inUse) }) == nil
}

// compareStandbys goes through the consoles that are not in use. It compares a console with inUse
// if that is still needed, and otherwise checks the console's health. A console with a higher
// priority than inUse gets only the health check, because its management group is verified when the
// client fails back to it.
func (c *Client) compareStandbys(ctx context.Context, inUse *console) {
	var wg sync.WaitGroup
	for _, standby := range c.consoles {
		switch {
		case standby.index > inUse.index && inUse.currentAdmission() == admitted && standby.needsComparison():
			c.compareStandby(ctx, inUse, standby)
		case standby != inUse:
			wg.Go(func() { c.checkStandby(ctx, standby) })
		}
	}
	wg.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.comparing = false
	c.nextComparisonAt = time.Now().Add(compareInterval)
}

// needsComparison reports whether the console still has to be compared with the console in use, and
// may be logged on to in the background for that purpose.
func (c *console) needsComparison() bool {
	c.mu.Lock()
	settled := c.alertsMatched || c.wrongGroupReason != ""
	c.mu.Unlock()
	return !settled && c.logOnPause() == 0
}

// compareStandby compares standby with the console in use, and records its admission state, or its
// failure to log on.
func (c *Client) compareStandby(ctx context.Context, inUse, standby *console) {
	_, err := standby.sessions.getOrLogOn(ctx, nil)
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		c.recordStandbyFailure(standby, f)
	}
	if err != nil || standby.logOnPause() > 0 { // a failed renewal returns the old session
		return
	}
	switch comparison, err := compareAlerts(ctx, inUse, standby); {
	case err != nil:
		c.log.Debug("a standby console could not be compared with the one in use",
			"console", standby.conf.Name, "error", err)
		c.checkStandby(ctx, standby)
	case comparison == SameAlerts:
		standby.setAdmission(admitted)
		standby.mu.Lock()
		defer standby.mu.Unlock()
		standby.alertsMatched = true
	case comparison == DifferentAlerts:
		standby.denyAdmission(foreign)
	case comparison == OneEmpty:
		standby.denyAdmission(unverified)
	}
}

// denyAdmission marks the console as unverified or foreign, and reports that in its status.
func (c *console) denyAdmission(s admissionState) {
	c.setAdmission(s)
	c.recordFailure(s.asFailure(), time.Now())
}
