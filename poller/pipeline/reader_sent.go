package pipeline

import (
	"hash/maphash"
	"time"

	"scomconnector/poller/alert"
)

// This file maintains what the reader remembers of the content of a sent alert (sentAlert).

// rememberIdentity stores the identity of an alert that the destination may have, unless one is
// stored already. It also adds the alert to the firingCache, which resends open alerts to a
// destination that would forget them.
func (r *reader) rememberIdentity(row *row) {
	r.pipeline.firing.remember(row.Alert, r.pipeline.encoder)
	if row.Closed() {
		row.watch.sent = nil
	} else if row.watch.sentOrZero().identity == "" && r.watched.identityBytes < maxIdentityBytes {
		if identity := r.pipeline.encoder.Identity(row.Alert); identity != "" {
			row.watch.ensureSent().identity = identity
		}
	}
}

// forgetIdentity lets updateWatch store the identity anew, because it may have changed.
func (w *watch) forgetIdentity() {
	if w.sent != nil {
		w.sent.identity = ""
	}
}

// previousTermGracePeriod is how long a new leader suppresses no repeats. During that time, an
// event from the previous leader may still reach the destination before the alert's next change is
// read. The destination may then have a version that this leader has never seen.
const previousTermGracePeriod = 2 * time.Minute

// repeatDetector recognizes an update that changes only the repeat count and need not be sent, by
// the checksum of the last sent row. The checksums are not replicated, and an update is always sent
// if this pipeline has none. So a repeat may be sent needlessly, but no other change is ever
// suppressed. A nil *repeatDetector suppresses nothing.
type repeatDetector struct {
	seed       maphash.Seed
	activeFrom time.Time // nothing is suppressed before this time
}

// newRepeatDetector returns the detector for a new term. first is true if no earlier term has
// completed the first read of all open alerts.
func newRepeatDetector(first bool) *repeatDetector {
	d := &repeatDetector{seed: maphash.MakeSeed()}
	if !first {
		d.activeFrom = time.Now().Add(previousTermGracePeriod)
	}
	return d
}

// remember stores the checksum of a row that the destination has, or is about to get.
func (d *repeatDetector) remember(row *row) {
	if d != nil && !row.Closed() {
		row.watch.ensureSent().checksum = d.checksum(row.Alert)
	}
}

// onlyRepeatCountChanged reports whether the row differs from the sent version only in its repeat
// count, and in the fields that SCOM changes along with it.
func (d *repeatDetector) onlyRepeatCountChanged(row *row) bool {
	if d == nil || row.ResolutionState != row.known.Last.State || time.Now().Before(d.activeFrom) {
		return false
	}
	return row.watch.sentOrZero().checksum == d.checksum(row.Alert)
}

// checksum covers all fields that SCOM returns, except the repeat count, the times, and the author
// of the last change.
func (d *repeatDetector) checksum(a *alert.Alert) uint64 {
	c := a.WithoutDerivedFields()
	c.RepeatCount = 0
	c.LastModifiedBy = ""
	c.LastModified = time.Time{}
	c.TimeAdded = time.Time{}
	c.TimeResolved = time.Time{}
	return maphash.Comparable(d.seed, c)
}
