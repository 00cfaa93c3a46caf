package record

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// dayOf returns the number of the UTC day since 1970.
func dayOf(at alert.Millis) int64 { return int64(at) / (24 * time.Hour).Milliseconds() }

// prune deletes segments that are older than Retention, and then the oldest segments while the
// record exceeds MaxBytes.
//
// The clocks of virtual machines can jump by years, and stay wrong for days. So a segment expires
// only if as many newer days as Retention covers have entries too. A segment that is dated in the
// future counts as being as old as the segment written after it.
func (r *Record) prune(now time.Time) {
	logs := r.allLogs()
	nowMillis := alert.MillisOf(now)
	cutoff := nowMillis - alert.Millis(r.cfg.Retention.Milliseconds())
	days := map[int64]bool{}
	for _, l := range logs {
		l.sealExpiredTail(cutoff)
		l.snapshot.Load().collectDays(nowMillis, days)
	}

	for {
		var oldestLog *nodeLog
		var size int64
		var oldestTime alert.Millis
		for _, l := range logs {
			v := l.snapshot.Load()
			size += v.segmentBytes()
			if len(v.segments) == 0 {
				continue
			}
			if t := v.oldestSegmentTime(nowMillis); oldestLog == nil || t < oldestTime {
				oldestLog = l
				oldestTime = t
			}
		}

		expired := oldestTime < cutoff && countDaysAfter(days, oldestTime) >= int(r.cfg.Retention/(24*time.Hour))
		mustDrop := expired || size > r.cfg.MaxBytes
		if oldestLog == nil || !mustDrop || !oldestLog.dropOldestSegment() {
			return
		}
	}
}

// MayBeFull reports whether the record may have deleted entries to stay within MaxBytes. It is then
// smaller than that limit by one segment at most, which can exceed maxSegmentBytes by a block.
func (r *Record) MayBeFull() bool {
	var size int64
	for _, l := range r.allLogs() {
		size += l.snapshot.Load().segmentBytes()
	}
	return size > r.cfg.MaxBytes-maxSegmentBytes-maxSegmentBytes/4
}

// Since returns the time of the oldest entry. A full record ignores the tails, because the few
// entries of a standby can be far older than those that were deleted.
func (r *Record) Since() time.Time {
	oldest := alert.MillisOf(time.Now())
	mayBeFull := r.MayBeFull()
	for _, l := range r.allLogs() {
		v := l.snapshot.Load()
		for i := 0; i < len(v.tail) && !mayBeFull; i++ {
			oldest = min(oldest, v.tail[i].At)
		}
		if segments := lists.Filter(v.segments, func(s segment) bool { return len(s.blocks) > 0 }); len(segments) > 0 {
			// After a step of the clock, the first segment may not be the oldest.
			earliest := slices.MinFunc(segments, func(a, b segment) int { return cmp.Compare(a.blocks[0].from, b.blocks[0].from) })
			oldest = min(oldest, segments[0].firstTime(), earliest.firstTime())
		}
	}
	return oldest.Time()
}

func countDaysAfter(days map[int64]bool, at alert.Millis) (n int) {
	for day := range days {
		if day > dayOf(at) {
			n++
		}
	}
	return n
}

// collectDays adds to days the days that have entries, up to now.
func (v *logSnapshot) collectDays(now alert.Millis, days map[int64]bool) {
	for i := range v.segments {
		if at := v.segments[i].newestTime(); at <= now {
			days[dayOf(at)] = true
		}
	}
	if n := len(v.tail); n > 0 && v.tail[n-1].At <= now {
		days[dayOf(v.tail[n-1].At)] = true
	}
}

// oldestSegmentTime returns the time of the newest entry in the oldest segment. It skips segments
// that are dated after now, and returns now if all are.
func (v *logSnapshot) oldestSegmentTime(now alert.Millis) alert.Millis {
	for i := range v.segments {
		if at := v.segments[i].newestTime(); at <= now {
			return at
		}
	}
	return now
}

// entriesToSeal returns how many entries of the tail should become a block now, or 0 to wait for
// more. A block ends with its day, so that each day can be deleted when it expires.
func (v *logSnapshot) entriesToSeal() int {
	n := len(v.tail)
	if n == 0 {
		return 0
	}
	for first := dayOf(v.tail[0].At); dayOf(v.tail[n-1].At) != first; {
		n--
	}
	if n == len(v.tail) && n < entriesPerBlock {
		return 0
	}
	return min(n, entriesPerBlock)
}

// sealExpiredTail seals a tail whose last entry is older than cutoff, since only segments are
// deleted.
func (l *nodeLog) sealExpiredTail(cutoff alert.Millis) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.snapshot.Load(); len(v.tail) > 0 && v.tail[len(v.tail)-1].At < cutoff {
		_ = l.seal(min(len(v.tail), maxBlockEntries)) // after a failure, the next prune tries again
	}
}
