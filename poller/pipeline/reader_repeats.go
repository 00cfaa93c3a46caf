package pipeline

import (
	"hash/maphash"
	"time"

	"scomconnector/poller/alert"
)

// maxRepeatChecksums limits a repeatDetector's memory. At the limit all checksums are dropped, so a
// few updates that change only the repeat count are sent needlessly.
const maxRepeatChecksums = 500_000

// previousTermGracePeriod is how long a new leader suppresses no repeats. During that time, an
// event from the previous leader may still reach the destination before the alert's next change is
// read. The destination may then have a version that this leader has never seen.
const previousTermGracePeriod = 2 * time.Minute

// repeatDetector keeps checksums of the sent versions, to recognize an update that changes only the
// repeat count and need not be sent. The checksums are not replicated, so they last for one term of
// leadership. An update is always sent if this term has no checksum of the previous version. So a
// repeat may be sent needlessly, but no other change is ever suppressed. A nil *repeatDetector
// suppresses nothing.
type repeatDetector struct {
	seed       maphash.Seed
	checksums  map[alert.ID]uint64
	activeFrom time.Time // nothing is suppressed before this time
}

// newRepeatDetector returns the detector for a new term. first is true if no earlier term has
// completed the first read of all open alerts.
func newRepeatDetector(first bool) *repeatDetector {
	r := &repeatDetector{seed: maphash.MakeSeed(), checksums: make(map[alert.ID]uint64)}
	if !first {
		r.activeFrom = time.Now().Add(previousTermGracePeriod)
	}
	return r
}

// remember stores the checksum of the alert's last sent version.
func (r *repeatDetector) remember(a *alert.Alert) {
	if r == nil {
		return
	}
	if a.Closed() {
		delete(r.checksums, a.ID)
		return
	}
	if len(r.checksums) >= maxRepeatChecksums {
		clear(r.checksums)
	}
	r.checksums[a.ID] = r.checksum(a)
}

func (r *repeatDetector) forget(id alert.ID) {
	if r != nil {
		delete(r.checksums, id)
	}
}

// onlyRepeatCountChanged reports whether the alert differs from old, its sent version, only in its
// repeat count, and in the fields that SCOM changes along with it.
func (r *repeatDetector) onlyRepeatCountChanged(a *alert.Alert, old alert.Version) bool {
	if r == nil || a.ResolutionState != old.State || time.Now().Before(r.activeFrom) {
		return false
	}
	sum, ok := r.checksums[a.ID]
	return ok && sum == r.checksum(a)
}

// checksum covers all fields that SCOM returns, except the repeat count, the times, and the author
// of the last change.
func (r *repeatDetector) checksum(a *alert.Alert) uint64 {
	c := a.WithoutDerivedFields()
	c.RepeatCount = 0
	c.LastModifiedBy = ""
	c.LastModified = time.Time{}
	c.TimeAdded = time.Time{}
	c.TimeResolved = time.Time{}
	return maphash.Comparable(r.seed, c)
}
