package pipeline

import (
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/mirror"
)

// SCOM's database is the only queue that has no limit. So the reader leaves rows undecided while the
// destination cannot take them (it is paused), or if they do not fit into the delivered map. It keeps a
// bookmark, and later has the feed yield these rows again, which is a replay. By then, mutes and
// summaries may apply to them.

// replay is the reader's state for that.
type replay struct {
	from *mirror.Bookmark // where the undecided rows begin; nil if there are none
	// isPaused is set if no rows are decided until the replay. pausedAt is when that began.
	isPaused bool
	pausedAt time.Time
	// dueAt is when a full delivered map is tried again. It is zero until a poll has reached the present.
	dueAt   time.Time
	beganAt time.Time // of the running replay; zero if there is none

	hasCounted  bool // liveStatus.waiting may have rows
	missedSweep bool // a sweep was only counted
}

// isBlocked reports whether the sender cannot accept events now. Some destinations cancel a queued event
// when its alert closes. Their rows are decided during an outage too, for as long as the pacer has room.
func (r *reader) isBlocked() bool {
	return !r.pipeline.policy.WithdrawsWaiting() && !r.batcher.gate.isOpen()
}

// isPaused reports whether rows are only counted.
func (r *reader) isPaused() bool { return r.replay.isPaused || r.isBlocked() }

// pauseIfStuck pauses the reader if err says that the sender takes no more events.
func (r *reader) pauseIfStuck(err error) {
	if errors.Is(err, errStuck) {
		r.pause()
	}
}

// pause makes the reader count rows until the replay.
func (r *reader) pause() {
	r.keepBookmark()
	if !r.replay.isPaused {
		r.replay.isPaused = true
		r.replay.pausedAt = time.Now()
	}
}

// keepBookmark notes that some rows since the last poll are undecided.
func (r *reader) keepBookmark() {
	if r.replay.from == nil {
		r.replay.from = new(r.bookmark)
	}
}

// countWaiting updates the list of waiting changes, and decides nothing.
func (r *reader) countWaiting(rows []*mirror.Row) {
	r.pause()
	r.replay.hasCounted = true
	if r.query.IsSweep() {
		r.missSweep()
	}
	for _, packed := range rows {
		if a := packed.Unpack(&r.unpacked).Alert; a != nil && r.wouldSend(a) {
			r.pipeline.live.waiting.put(packed)
		} else {
			r.pipeline.live.waiting.remove(packed.ID)
		}
	}
}

// wouldSend reports whether the row would be sent now, or after its hold or the lookup of its rule.
func (r *reader) wouldSend(a *alert.Alert) bool {
	r.query.updateElapsed(alert.MillisOf(a.LastModified))
	candidate := row{Alert: a, watch: new(r.watched.get(a.ID))}
	r.gatherInputs(&candidate)
	decision, _ := r.pipeline.policy.Decide(a, candidate.known, &r.query.times)
	return decision.Action == decide.Send || decision.Action == decide.Hold || decision.Action == decide.AwaitLookupBriefly
}

// missSweep notes that the running sweep must be repeated after the replay.
func (r *reader) missSweep() {
	r.pause()
	r.replay.missedSweep = true
	r.lastRows.ofSweep = nil
	r.reconciler.abandonSweep()
}

// replayIfDue returns the feed to the bookmark, once the undecided rows have a chance. After a pause it
// waits until the sender is idle, so that the reader is not stuck again after one batch.
func (r *reader) replayIfDue() {
	s := &r.replay
	waiting, _ := r.batcher.pacer.count()
	mayResume := s.isPaused && waiting < r.pipeline.cfg.MaxBatchEvents
	mayHaveCapacity := !s.isPaused && !s.dueAt.IsZero()
	if s.from == nil || !mayResume && !mayHaveCapacity || time.Now().Before(s.dueAt) || r.isBlocked() {
		return
	}

	if s.isPaused { // no lookups have run, so that time does not count towards their timeouts
		for _, l := range r.lookups.list {
			l.startedAt = time.Now().Add(-max(l.elapsed()-time.Since(s.pausedAt), 0))
		}
	}
	r.feed.ReturnTo(*s.from)
	if s.missedSweep {
		r.feed.RequestSweep()
	}
	r.bookmark = *s.from
	r.polling = nil
	r.capacity.oldestOverflow = 0
	r.capacity.full = false
	*s = replay{beganAt: time.Now(), hasCounted: s.hasCounted}
}

// reportCounted tells the status whether the count of waiting changes is exact after this poll.
func (r *reader) reportCounted(poll *mirror.Polled) {
	live := &r.pipeline.live
	if r.replay.hasCounted && !r.replay.isPaused && r.upToDate() { // SCOM no longer returns the rest
		r.replay.hasCounted = false
		live.waiting.clear()
	}

	var until time.Time
	isSweepCounted := !r.awaitsReconcile() || r.replay.missedSweep
	if r.upToDate() && isSweepCounted && r.handledMutes.isCurrent(r.pipeline.alertMutes()) {
		until = poll.StartedAt.Add(poll.Interval + maxPollAndDeliveryDelay)
	}
	live.mu.Lock()
	defer live.mu.Unlock()
	live.countedUntil = until
}
