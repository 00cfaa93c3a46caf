package pipeline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

const (
	// maxParkedPayload limits the bytes kept of a parked row or event, before compression. To park
	// is to store an item that cannot be delivered, for an operator to retry or remove.
	maxParkedPayload = 1 << 20
	// parkedRowTTL is the lifetime of the marker that remembers a parked row, and of a baseline.
	// Both are renewed if SCOM returns the row in the second half of that time.
	parkedRowTTL = 30 * 24 * time.Hour
)

// parkUndecodable parks a row that cannot be decoded.
//
// SCOM keeps returning the row, and it must not be parked again after an operator has removed the
// entry. So once the row is parked, a marker is stored under its key in the delivered map (the
// replicated map of handled versions). The marker is a fake alert that closes parkedRowTTL in the
// future, so the map expires it like any other closed alert.
func (r *reader) parkUndecodable(ctx context.Context, row alert.Row) error {
	key := rowKey(row)
	now := cmp.Or(r.clock.now(), alert.MillisOf(r.query.start))
	if _, pending := r.inFlight.newest(key); pending {
		return nil
	}
	marker, found := r.pipeline.ledger.Sent(key)
	switch {
	case found && marker.LastModified.Sub(now) > parkedRowTTL/2:
		return nil // the marker needs no renewal yet
	case !found && !r.pipeline.ledger.IsParked(key):
		return r.batcher.park(ctx, r.counters.broken, ParkedEntry{
			Key:     key,
			Version: alert.Version{ID: row.ID},
			Reason:  "a row from SCOM cannot be decoded: " + row.Err.Error(),
			Payload: row.Raw,
		})
	case !found && !r.capacity.reserve():
		return nil
	}
	return r.batcher.addRecordOnly(ctx,
		alert.Version{ID: key, LastModified: now.Add(parkedRowTTL), State: alert.StateClosed})
}

// parkUnencodable parks an alert that cannot be converted to an event. This version
// then counts as handled, but a newer version of the alert is tried again.
func (r *reader) parkUnencodable(ctx context.Context, a *alert.Alert, v alert.Version, cause error) error {
	payload, err := json.Marshal(a)
	if err != nil {
		payload = []byte(a.Name)
	}
	r.repeats.forget(v.ID)
	r.recordUnsent(a, alert.OutcomeParked, cause.Error())
	// Park each version only once. The exception is an alert that an operator has requested with
	// the send command: that request is completed only by a commit, so the alert is parked again.
	if r.sendRequests.querying == nil && r.pipeline.ledger.IsParked(versionKey(v)) {
		return nil
	}
	return r.batcher.park(ctx, r.counters.broken, ParkedEntry{
		Key:     versionKey(v),
		Version: v,
		Reason:  "it cannot be converted to an event: " + cause.Error(),
		Payload: payload,
	})
}

// volatileColumns matches the columns that change between polls although the alert does not.
var volatileColumns = regexp.MustCompile(`(?i)"(age|ageinmilliseconds|latency)"\s*:\s*("[^"]*"|[^,}\]]*)`)

// rowKey returns the key under which an undecodable row is parked. It is stable across
// polls for the same row and error.
func rowKey(row alert.Row) alert.ID {
	h := sha256.New()
	if row.ID.IsZero() {
		h.Write([]byte("row"))
		h.Write(volatileColumns.ReplaceAll(row.Raw, nil))
	} else {
		h.Write(row.ID[:])
		h.Write([]byte(row.Err.Error()))
	}
	return alert.ID(h.Sum(nil)[:16])
}

// versionKey returns the key under which a version of an alert is parked.
func versionKey(v alert.Version) alert.ID {
	var s strings.Builder
	s.WriteString(v.ID.String())
	fmt.Fprintf(&s, "/%d/%d", v.LastModified, v.State)
	h := sha256.Sum256([]byte(s.String()))
	return alert.ID(h[:16])
}
