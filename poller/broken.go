package poller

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
	// maxParkedPayload bounds what is kept of a row or event; the ledger compresses it.
	maxParkedPayload = 1 << 20
	// rememberRow is how long a row that was parked is remembered after SCOM last showed it.
	rememberRow = 30 * 24 * time.Hour
)

// broken parks a row that cannot be understood, once: not again after a person has removed the
// entry. For that, once it is parked, its key is recorded like an alert that is closed in the
// future. The delivered map forgets it when that time is past.
func (r *reader) broken(ctx context.Context, row alert.Row) error {
	key, now := rowKey(row), cmp.Or(r.clock.now(), alert.MillisOf(r.asked))
	if _, pending := r.inFlight.newest(key); pending {
		return nil
	}
	old, known := r.p.ledger.Sent(key)
	switch {
	case known && old.LastModified.Sub(now) > rememberRow/2:
		return nil
	case !known && !r.p.ledger.Parked(key):
		return r.out.park(ctx, r.count.broken, Parked{
			Key: key, Version: alert.Version{ID: row.ID}, Reason: "a row from SCOM cannot be decoded: " + row.Err.Error(), Payload: row.Raw,
		})
	case !known && !r.capacity.hasRoom():
		return nil
	}
	return r.out.handled(ctx, alert.Version{ID: key, LastModified: now.Add(rememberRow), State: alert.StateClosed})
}

// unencodable parks an alert that cannot be made into an event. It counts as handled: a newer
// version is tried again.
func (r *reader) unencodable(ctx context.Context, a *alert.Alert, v alert.Version, cause error) error {
	payload, err := json.Marshal(a)
	if err != nil {
		payload = []byte(a.Name)
	}
	r.repeats.forget(v.ID)
	r.unsent(a, alert.FateParked, cause.Error())
	if r.ordered.now == nil && r.p.ledger.Parked(versionKey(v)) { // for an order it is recorded again, which ends the order
		return nil
	}
	return r.out.park(ctx, r.count.broken, Parked{
		Key: versionKey(v), Version: v, Reason: "it cannot be converted to an event: " + cause.Error(), Payload: payload,
	})
}

// volatile columns change from poll to poll without the alert changing.
var volatile = regexp.MustCompile(`(?i)"(age|ageinmilliseconds|latency)"\s*:\s*("[^"]*"|[^,}\]]*)`)

// rowKey is the same for the same fault of the same row, however often it is shown.
func rowKey(row alert.Row) alert.ID {
	h := sha256.New()
	if row.ID.IsZero() {
		h.Write([]byte("row"))
		h.Write(volatile.ReplaceAll(row.Raw, nil))
	} else {
		h.Write(row.ID[:])
		h.Write([]byte(row.Err.Error()))
	}
	return alert.ID(h.Sum(nil)[:16])
}

// versionKey is the key of a parked version.
func versionKey(v alert.Version) alert.ID {
	var s strings.Builder
	s.WriteString(v.ID.String())
	fmt.Fprintf(&s, "/%d/%d", v.LastModified, v.State)
	h := sha256.Sum256([]byte(s.String()))
	return alert.ID(h[:16])
}
