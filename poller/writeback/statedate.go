package writeback

import (
	"context"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

// MaxAcknowledgeLead bounds how far two actions on an alert can be read out of order. If a person
// resolves the alert at one destination, an acknowledgement made up to this much later at another
// destination may still be read first.
const MaxAcknowledgeLead = time.Minute

// stateQuery is the cache key for a call of Target.StateSetBetween. Its bounds are in whole
// seconds, like those in SCOM's criteria.
type stateQuery struct {
	state    uint8
	from, to int64
}

// stateSetBetween reports whether the alert still has its resolution state, and entered that state
// in the given period. It queries all alerts of the snapshot and caches the result, since most of
// them need the same period.
func (w *Writer) stateSetBetween(
	ctx context.Context, a *alert.Alert, snap snapshot, from, to alert.Millis,
) (bool, error) {
	query := stateQuery{state: a.ResolutionState, from: from.Time().Unix(), to: to.Time().Unix()}
	if _, cached := snap.stateQueries[query]; !cached {
		found, err := w.target.StateSetBetween(ctx, snap.ids, a.ResolutionState, from, to)
		if err != nil {
			return false, err
		}
		snap.stateQueries[query] = found
	}
	return slices.Contains(snap.stateQueries[query], a.ID), nil
}

// saveStateDate remembers when the alert's state was last set, because writing the acknowledgement
// q overwrites that date in SCOM. The change may have been a reopening. An older resolve that has
// not been read yet must then not close the alert. Only a date at most MaxAcknowledgeLead before
// q.At is saved. SCOM's rows do not contain the date, so it is found by a binary search with
// queries. A new leader lacks the date, so after a failover between the acknowledgement and the
// reading of the resolve, a reopened alert can be closed again.
func (w *Writer) saveStateDate(ctx context.Context, q Request, a *alert.Alert, snap snapshot) {
	acted := snap.scomTime(q.At).Add(-clockTolerance)
	raised := alert.MillisOf(a.TimeAdded).Add(time.Second)
	setWithin := func(seconds int) bool {
		from := max(raised, acted.Add(-time.Duration(seconds)*time.Second))
		if from >= acted || from > alert.MillisOf(a.LastModified) {
			return false
		}
		// Add a second, because a query truncates its bounds to whole seconds.
		set, err := w.stateSetBetween(ctx, a, snap, from, acted.Add(time.Second))
		return set && err == nil
	}

	const maxSeconds = int(MaxAcknowledgeLead / time.Second)
	if q.State != alert.StateAcknowledged || !setWithin(maxSeconds) {
		return
	}
	age := time.Duration(sort.Search(maxSeconds, setWithin)-1) * time.Second
	w.stateDates.set(a.ID, q.At.Add(-age))
}

// alertDates holds a date for each alert, by this node's clock, for at least oldResolveAge from that
// date. It is safe for concurrent use.
type alertDates struct {
	mu      sync.Mutex
	byAlert map[alert.ID]time.Time
	sweptAt time.Time
}

func (d *alertDates) set(id alert.ID, date time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.sweptAt) > time.Hour { // not for each date, because thousands of alerts may be closed at once
		d.sweptAt = time.Now()
		maps.DeleteFunc(d.byAlert, func(_ alert.ID, at time.Time) bool { return time.Since(at) > oldResolveAge })
	}
	d.byAlert[id] = date
}

func (d *alertDates) get(id alert.ID) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.byAlert[id]
}
