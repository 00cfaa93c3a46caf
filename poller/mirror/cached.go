package mirror

import (
	"context"
	"time"

	"scomconnector/poller/alert"
)

// maxStoreLag is how long before the last poll a change may be dated, and still be missing from the
// Store. That poll has taken some time, and SCOM returns some rows late.
const maxStoreLag = time.Minute

// Cached is a Source for previews, which takes the open alerts from a Store if that has them all.
// Their InMaintenance may date from the last pass.
type Cached struct {
	Source         // reads the same SCOM as Mirror, and all its alerts
	Mirror *Mirror // nil if there is none
}

// Poll uses the Store for a query with OpenOrChanged. It still reads the closed alerts from SCOM, and
// the latest changes, because the operator may have just made them.
func (c Cached) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	q.Slow = q.Open // so that no poll waits for it
	if c.Mirror == nil || !q.OpenOrChanged || q.Group != "" || q.Watchers {
		return c.Source.Poll(ctx, q, row)
	}
	open, coverage := c.Mirror.OpenAlerts()
	if coverage != CoversAll {
		return c.Source.Poll(ctx, q, row)
	}

	isReturned := map[alert.ID]bool{}
	_, err := c.Source.Poll(ctx, alert.Query{From: c.Mirror.storedUpTo()}, func(r alert.Row) error {
		isReturned[r.ID] = true
		return row(r)
	})
	if err != nil {
		return alert.Response{}, err
	}
	for a := range open {
		if isReturned[a.ID] {
			continue
		}
		if err := row(alert.Row{Alert: a, ID: a.ID}); err != nil {
			return alert.Response{}, err
		}
	}
	// This query comes last, so that it has the alerts that have left the Store meanwhile.
	return c.Source.Poll(ctx, alert.Query{Closed: true, From: q.From, To: q.To, Slow: true}, row)
}

// storedUpTo returns the time up to which the Store has SCOM's changes. A poll must have succeeded.
func (m *Mirror) storedUpTo() alert.Millis {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.clock.At(m.live.polledAt).Add(-maxStoreLag)
}
