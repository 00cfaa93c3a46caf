package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// Refreshed is the result of a query by ID.
type Refreshed struct {
	Rows  []*Row        // valid even after an error
	Pause time.Duration // how long SCOM should be spared the next such query
}

// Refresh reads alerts by ID, for this feed only. Feeds that request the same alerts at the same time
// share the query. So that no new alert waits for it, meanwhile gets the items of polls until it ends.
func (f *Feed) Refresh(ctx context.Context, q alert.Query, meanwhile func(Item)) (Refreshed, error) {
	m := f.mirror
	polled := map[alert.ID]*Row{} // of the requested alerts
	for _, id := range q.IDs {
		polled[id] = nil
	}
	done := m.startRefresh(ctx, f, q)
	for {
		select {
		case <-ctx.Done():
			return Refreshed{}, ctx.Err()
		case <-f.ready:
			f.passOnPoll(polled, meanwhile)
		case shared := <-done:
			if shared.Shared && errors.Is(shared.Err, context.Canceled) { // the feed that sent it has stopped
				done = m.startRefresh(ctx, f, q)
				continue
			}
			refreshed, _ := shared.Val.(Refreshed)
			refreshed.Rows = f.takeRefreshed(refreshed.Rows, polled)
			return refreshed, shared.Err
		}
	}
}

// passOnPoll passes the next item of a poll to meanwhile, and updates the rows of the alerts in polled.
func (f *Feed) passOnPoll(polled map[alert.ID]*Row, meanwhile func(Item)) {
	f.mirror.mu.Lock()
	item := f.nextOfPolls()
	f.mirror.mu.Unlock()
	if item == nil {
		return
	}
	retry.Wake(f.ready) // more may be queued

	if rows, ok := item.(*Rows); ok {
		for _, r := range rows.Rows {
			if _, isRequested := polled[r.ID]; isRequested {
				polled[r.ID] = r
			}
		}
	}
	meanwhile(item)
}

// takeRefreshed replaces each row by the other version that a poll has returned meanwhile, if there is
// one. The feed must not go back to an earlier version, and a later one comes with the next poll.
func (f *Feed) takeRefreshed(rows []*Row, polled map[alert.ID]*Row) []*Row {
	rows = slices.Clone(rows)
	for i, r := range rows {
		if other := polled[r.ID]; other != nil && other.Version != r.Version {
			rows[i] = other
		}
	}
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	f.noteOvertaking(rows)
	return rows
}

// Refresh reads at most alert.MaxQueryIDs alerts again, so that the Store has their present state.
func (m *Mirror) Refresh(ctx context.Context, ids []alert.ID) (Refreshed, error) {
	return m.refresh(ctx, m.store, alert.Query{IDs: ids})
}

func (m *Mirror) startRefresh(ctx context.Context, f *Feed, q alert.Query) <-chan singleflight.Result {
	return m.refreshes.DoChan(fmt.Sprint(q.InGroups, q.IDs), func() (any, error) { return m.refresh(ctx, f, q) })
}

// refresh sends the query, and charges it to its owner.
func (m *Mirror) refresh(ctx context.Context, owner any, q alert.Query) (refreshed Refreshed, err error) {
	// A console that ignores the condition returns all its alerts.
	isUnasked := func(r *Row) bool { return !r.ID.IsZero() && !slices.Contains(q.IDs, r.ID) }
	res, err := m.query(ctx, request{Query: q, publish: func(rows []*Row, _ int) {
		refreshed.Rows = append(refreshed.Rows, slices.DeleteFunc(rows, isUnasked)...)
	}})
	refreshed.Pause = m.pauseAfterBacklog(owner, res.took)
	return refreshed, err
}
