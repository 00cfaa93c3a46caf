package record

import (
	"context"
	"hash/maphash"
	"time"

	"scomconnector/poller/alert"
)

const (
	// maxLatestChanges limits the distinct changes that ForEachLatest visits.
	maxLatestChanges = 1_000_000
	// latestTimeout limits the duration of ForEachLatest.
	latestTimeout = time.Second
)

// ForEachLatest calls each with the newest entry for each change and pipeline, among the entries
// written since the given time. It skips markers, reminders, close requests, send requests and
// unreadable blocks. It returns false if there were too many changes, or it took too long.
func (r *Record) ForEachLatest(ctx context.Context, since alert.Millis, each func(*Entry)) (complete bool) {
	if r == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, latestTimeout)
	defer cancel()

	type change struct {
		alert.Version
		pipeline string
	}
	seen := map[uint64]struct{}{}
	seed := maphash.MakeSeed()
	var decoder blockDecoder
	for _, src := range r.sources(since, 0) {
		if ctx.Err() != nil || len(seen) > maxLatestChanges {
			return false
		}
		entries := src.tail
		if entries == nil {
			b, err := decoder.readBlock(&src)
			if err == nil {
				entries, err = decoder.decode(&src.blockHeader, b)
			}
			if err != nil {
				continue
			}
		}

		for i := len(entries) - 1; i >= 0; i-- {
			e := &entries[i]
			if e.At < since || e.ID.IsZero() || e.Outcome == alert.OutcomeClosed ||
				e.Outcome == alert.OutcomeCloseRejected || e.Outcome == alert.OutcomeSendRequested {
				continue
			}
			if e.Reminder { // it would hide the delivery of the same version
				continue
			}
			sum := maphash.Comparable(seed, change{Version: e.Version, pipeline: e.Pipeline})
			if _, duplicate := seen[sum]; !duplicate {
				seen[sum] = struct{}{}
				each(e)
			}
		}
	}
	return true
}
