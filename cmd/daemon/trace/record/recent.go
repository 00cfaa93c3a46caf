package record

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// Recent returns the n alerts that SCOM changed last, newest first, in the pipelines whose names
// have the prefix. Each comes with the entries about its last change. If that change is a minor
// update, the newest receipt is included too.
//
// No change is later than the end time of its block, so blocks that end before the oldest of the n
// changes are skipped. Unlike Search, Recent thus usually reads one or two blocks, however large
// the record is. Only the search for receipts goes further back.
func (r *Record) Recent(ctx context.Context, n int, prefix string) SearchResult {
	result := SearchResult{Coverage: r.coverage()}
	var decoder blockDecoder
	for _, src := range r.sources(0, 0) {
		entries := src.tail
		if entries == nil { // a tail has no reliable end time, so it is always read
			oldestKept := alert.Millis(math.MinInt64)
			if len(result.Alerts) == n {
				oldestKept = result.Alerts[n-1].Match.LastModified
			}
			if src.to < oldestKept {
				continue
			}
			if ctx.Err() != nil {
				result.StoppedAt = max(result.StoppedAt, src.to, 1)
				continue
			}
			var err error
			entries, err = decoder.decodeChangedSince(&src, oldestKept)
			if err != nil && fileExists(src.path) {
				result.CorruptBlocks++
			}
		}
		for i := len(entries) - 1; i >= 0; i-- {
			// A send request has its own time in place of the alert's version.
			if e := &entries[i]; !e.ID.IsZero() && e.Outcome != alert.OutcomeSendRequested &&
				strings.HasPrefix(e.Pipeline, prefix) {
				result.Alerts = keepNewest(result.Alerts, n, e)
			}
		}
	}

	r.addReceipts(ctx, result.Alerts)
	for _, a := range result.Alerts {
		slices.Reverse(a.Entries)
		slices.SortStableFunc(a.Entries, func(a, b Entry) int { return cmp.Compare(a.At, b.At) })
	}
	return result
}

// decodeChangedSince returns the block's entries whose LastModified is not before since. After a
// change of the settings, many new blocks are only about old changes.
func (d *blockDecoder) decodeChangedSince(src *entrySource, since alert.Millis) ([]Entry, error) {
	h := &src.blockHeader
	b, err := d.readBlock(src)
	if err != nil {
		return nil, err
	}
	if err := d.readColumns(h, b); err != nil {
		return nil, err
	}
	times, timesErr := d.numbers(h, atColumn)
	ages, agesErr := d.numbers(h, ageColumn)
	if err := cmp.Or(timesErr, agesErr); err != nil {
		return nil, err
	}

	isRecent := func(i int, _ textRow) bool { return alert.Millis(times[i]-ages[i]) >= since }
	for i := range h.count {
		if isRecent(i, textRow{}) {
			return d.decodeEntries(h, b, isRecent)
		}
	}
	return nil, nil
}

// IsMinorUpdate reports whether the entry is a change of an open alert that was too small to be
// sent: a repeat, or a kind of change that the destination does not get.
func (e *Entry) IsMinorUpdate() bool {
	return (e.Outcome == alert.OutcomeRepeat || e.Outcome == alert.OutcomeUnchanged) && e.State < alert.StateResolved
}

// addReceipts adds the newest receipt of each alert that has a minor update, until ctx is done.
// Only a receipt shows that the destination has the alert.
func (r *Record) addReceipts(ctx context.Context, alerts []Alert) {
	collected := collector{indexByID: map[alert.ID]int{}}
	var updates []Entry
	for i, a := range alerts {
		for _, e := range a.Entries {
			if e.IsMinorUpdate() {
				collected.indexByID[a.ID] = i
				updates = append(updates, e)
			}
		}
	}

	var decoder blockDecoder
	for _, src := range r.sources(0, 0) {
		if len(updates) == 0 || ctx.Err() != nil {
			return
		}
		entries, _, _ := r.readRemaining(&decoder, &src, &collected) // a broken block confirms nothing
		for _, e := range slices.Backward(entries) {
			if !e.IsReceipt() {
				continue
			}
			if i := slices.IndexFunc(updates, func(update Entry) bool {
				return update.ID == e.ID && update.Pipeline == e.Pipeline
			}); i >= 0 {
				a := &alerts[collected.indexByID[e.ID]]
				a.Entries = append(a.Entries, e)
				updates = slices.Delete(updates, i, i+1)
			}
		}
	}
}

// NewestFirst compares versions in the order of Recent.
func NewestFirst(a, b alert.Version) int {
	if a.LastModified != b.LastModified {
		return cmp.Compare(b.LastModified, a.LastModified)
	}
	return slices.Compare(a.ID[:], b.ID[:])
}

// maxEntriesPerChange limits the entries that Recent keeps for one change, which can be sent again
// any number of times.
const maxEntriesPerChange = 1000

// keepNewest adds an entry to a sorted list of at most n alerts. It drops the entry if the list is
// full of newer changes, or holds a newer change of the same alert.
func keepNewest(alerts []Alert, n int, e *Entry) []Alert {
	if len(alerts) == n && NewestFirst(e.Version, alerts[n-1].Match.Version) > 0 {
		return alerts
	}
	if i := slices.IndexFunc(alerts, func(a Alert) bool { return a.ID == e.ID }); i >= 0 {
		a := &alerts[i]
		if e.LastModified == a.Match.LastModified && len(a.Entries) < maxEntriesPerChange {
			a.Entries = append(a.Entries, *e)
		}
		if e.LastModified <= a.Match.LastModified {
			return alerts
		}
		alerts = slices.Delete(alerts, i, i+1)
	}
	i, _ := slices.BinarySearchFunc(alerts, e.Version, func(a Alert, v alert.Version) int {
		return NewestFirst(a.Match.Version, v)
	})
	alerts = slices.Insert(alerts, i, Alert{ID: e.ID, Match: *e, Entries: []Entry{*e}})
	return alerts[:min(len(alerts), n)]
}
