package pipeline

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// maxParkedPayload limits the bytes kept of a parked row or event, before compression. To park is to
// store an item that cannot be delivered, for an operator to retry or remove.
const maxParkedPayload = 1 << 20

// parkUndecodable parks a row that cannot be decoded.
//
// SCOM keeps returning the row, and it must not be parked again after an operator has removed the
// entry. So once the row is parked, it gets a baseline under its key.
func (r *reader) parkUndecodable(ctx context.Context, row alert.Row) (err error) {
	key := rowKey(row)
	r.watched.edit(key, func(w *watch) {
		known := r.pipeline.ledger.Entry(key)
		w.addUncommitted(&known)
		if known != (ledger.Entry{}) || r.pipeline.ledger.IsParked(key) {
			next := ledger.Baseline{Kind: ledger.BaselineUndecodable, ExpiresAt: known.Baseline.ExpiresAt}
			r.updateBaseline(key, w, known.Baseline, next)
			return
		}
		err = r.batcher.park(ctx, r.counters.broken, ParkedEntry{
			Key:     key,
			Version: alert.Version{ID: row.ID},
			Reason:  "a row from SCOM cannot be decoded: " + row.Err.Error(),
			Payload: row.Raw,
		})
	})
	return err
}

// parkUnencodable parks an alert that cannot be converted to an event. This version
// then counts as handled, but a newer version of the alert is tried again.
func (r *reader) parkUnencodable(ctx context.Context, row *row, cause error) error {
	payload, err := json.Marshal(row.Alert)
	if err != nil {
		payload = []byte(row.Name)
	}
	if row.watch.sent != nil {
		row.watch.sent.checksum = 0
	}
	if r.pipeline.policy.TracksRepeats() {
		r.updateReminder(row)
	}
	r.recordUnsent(row.Alert, alert.OutcomeParked, cause.Error())
	// Park each version only once. The exception is an alert that an operator has requested with
	// the send command: that request is completed only by a commit, so the alert is parked again.
	v := row.Version()
	if r.query.requested == nil && r.pipeline.ledger.IsParked(versionKey(v)) {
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
