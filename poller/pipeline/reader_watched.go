package pipeline

import (
	"time"
	"unique"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

const (
	// maxOptionalWatches limits the alerts that are watched only to count them, or to recognise their
	// close. Further alerts are not counted.
	maxOptionalWatches = 500_000
	// maxIdentityBytes limits the memory of identities. If an alert's identity does not fit and SCOM
	// deletes the alert, an operator must close it at the destination.
	maxIdentityBytes = 32 << 20
	// dropInterval is how often the watches of alerts that SCOM no longer returns are dropped.
	dropInterval = time.Hour
)

// watch is all that the reader remembers of one alert beside its ledger.Entry. It is not stored: the
// next pipeline rebuilds it from its first reconcile, so counts can be missing for about two minutes.
type watch struct {
	seenAt alert.Millis // when SCOM last returned the alert, by this node's clock
	withheld
	// closedAt is the LastModified of a close that the delivered map does not have. Either that map
	// is full (see overflow), or closeHidden is set.
	closedAt alert.Millis

	sent     *sentAlert       // nil unless the destination may have the alert
	reread   *reread          // nil unless the alert is to be read again by ID
	lookup   *lookup          // nil unless its rule or monitor is being fetched
	baseline *ledger.Baseline // nil unless a new baseline is not committed yet
}

// withheld says why an alert is not sent, for the counts in the status.
type withheld struct {
	muteID       unique.Handle[string] // the mute that the alert or its reminder waits for
	filtered     bool                  // the Filter has excluded it, and has not passed it since
	older        bool                  // it predates a first start with FirstStart "now"
	acknowledged bool                  // it was Acknowledged or Scheduled before a pager had it
	closeHidden  bool                  // see decide.Decision.HidesClose
}

// sentAlert is the part of a watch that only some settings need, and only until the alert is closed.
type sentAlert struct {
	// identity is the data by which the destination identifies the alert, if the Mapping builds its key
	// from more than the ID. Once SCOM has deleted the alert, its close could not be built otherwise.
	identity string
	checksum uint64 // of the last sent row, or zero; see repeatDetector
	reminder reminder
}

// isNeeded reports whether the pipeline would decide differently without the watch.
func (w *watch) isNeeded() bool {
	return w.sent != nil || w.reread != nil || w.lookup != nil || w.baseline != nil
}

// isOptional reports whether the watch exists, but counts against maxOptionalWatches.
func (w *watch) isOptional() bool {
	hasContent := w.withheld != withheld{} || w.closedAt != 0
	return hasContent && !w.isNeeded()
}

// isOnlyFiltered reports whether the watch says no more than that the Filter has excluded the alert.
func (w *watch) isOnlyFiltered() bool { return *w == filteredWatch(w.seenAt) }

func filteredWatch(seenAt alert.Millis) watch { return watch{seenAt: seenAt, filtered: true} }

// sentOrZero returns a copy of w.sent, for reading.
func (w *watch) sentOrZero() sentAlert {
	if w.sent == nil {
		return sentAlert{}
	}
	return *w.sent
}

// ensureSent returns w.sent, for writing.
func (w *watch) ensureSent() *sentAlert {
	if w.sent == nil {
		w.sent = new(sentAlert)
	}
	return w.sent
}

// watched holds the reader's watches, which are its only memory by alert: the lists of rereads,
// lookups and reminders point to them. A watch is changed only through edit, which keeps the counts.
type watched struct {
	pipeline *Pipeline
	byAlert  map[alert.ID]*watch
	// onlyFiltered has a short form of each watch that isOnlyFiltered, in place of the watch. With many
	// teams, nearly all watches are of this kind, and the garbage collector skips a map without pointers.
	onlyFiltered  map[alert.ID]filteredRow
	spare         *watch // an empty watch; most rows leave it empty, and so allocate nothing
	optionalCount int
	identityBytes int
	droppedAt     time.Time
}

// filteredRow is the last row of an alert that is only filtered out.
type filteredRow struct {
	seenAt   alert.Millis
	checksum uint64 // see mirror.Row; zero if the next row must be evaluated in any case
}

func newWatched(p *Pipeline) watched {
	return watched{pipeline: p, byAlert: map[alert.ID]*watch{}, onlyFiltered: map[alert.ID]filteredRow{}}
}

// get returns a copy of the alert's watch, or the zero value.
func (ws *watched) get(id alert.ID) watch {
	if last, known := ws.onlyFiltered[id]; known {
		return filteredWatch(last.seenAt)
	}
	if w := ws.byAlert[id]; w != nil {
		return *w
	}
	return watch{}
}

// edit calls change with the alert's watch, which may be empty, and keeps the watch unless it is
// empty afterwards.
func (ws *watched) edit(id alert.ID, change func(*watch)) {
	w, wasWhole := ws.byAlert[id]
	wasOnlyFiltered := false
	if !wasWhole {
		w = ws.takeSpare()
		var last filteredRow
		last, wasOnlyFiltered = ws.onlyFiltered[id]
		w.seenAt = last.seenAt
		w.filtered = wasOnlyFiltered
	}
	before := w.counts()
	change(w)

	fits := wasWhole || wasOnlyFiltered || !ws.isFull()
	keeps := w.isNeeded() || fits && w.isOptional()
	if !keeps {
		*w = watch{}
	}
	ws.recount(id, before, w.counts())

	isOnlyFiltered := w.isOnlyFiltered()
	if isOnlyFiltered {
		ws.onlyFiltered[id] = filteredRow{seenAt: w.seenAt}
	} else if wasOnlyFiltered {
		delete(ws.onlyFiltered, id)
	}

	isWhole := keeps && !isOnlyFiltered
	if isWhole && !wasWhole {
		ws.byAlert[id] = w
	} else if wasWhole && !isWhole {
		delete(ws.byAlert, id)
	}
	if !isWhole {
		*w = watch{}
		ws.spare = w
	}
}

// setChecksum remembers the alert's row until the next edit, if the alert is only filtered out.
func (ws *watched) setChecksum(id alert.ID, checksum uint64) {
	if last, known := ws.onlyFiltered[id]; known {
		ws.onlyFiltered[id] = filteredRow{seenAt: last.seenAt, checksum: checksum}
	}
}

// renewIfUnchanged reports whether setChecksum has remembered this row. If so, it sets seenAt.
func (ws *watched) renewIfUnchanged(id alert.ID, checksum uint64, seenAt alert.Millis) bool {
	if checksum == 0 || ws.onlyFiltered[id].checksum != checksum {
		return false
	}
	ws.onlyFiltered[id] = filteredRow{seenAt: seenAt, checksum: checksum}
	return true
}

func (ws *watched) takeSpare() *watch {
	w := ws.spare
	ws.spare = nil
	if w == nil {
		return new(watch)
	}
	return w
}

func (ws *watched) isFull() bool { return ws.optionalCount >= maxOptionalWatches }

// watchCounts is what one watch contributes to the totals.
type watchCounts struct {
	withheld
	optional      bool
	identityBytes int
}

func (w *watch) counts() watchCounts {
	return watchCounts{withheld: w.withheld, optional: w.isOptional(), identityBytes: len(w.sentOrZero().identity)}
}

// recount updates the totals after the alert's watch has changed.
func (ws *watched) recount(id alert.ID, before, after watchCounts) {
	if before == after {
		return
	}
	ws.optionalCount += difference(before.optional, after.optional)
	ws.identityBytes += after.identityBytes - before.identityBytes
	live := &ws.pipeline.live
	live.filtered.Add(int64(difference(before.filtered, after.filtered)))
	live.skipped.Add(int64(difference(before.older, after.older)))
	live.acknowledged.Add(int64(difference(before.acknowledged, after.acknowledged)))
	if before.muteID != after.muteID {
		ws.pipeline.shared.muted.move(id, before.muteID, after.muteID)
	}
}

// difference returns by how much a count changes when a condition changes.
func difference(before, after bool) int {
	switch {
	case before == after:
		return 0
	case after:
		return 1
	}
	return -1
}

// uncountUnseenSince stops counting alerts as skipped or muted if SCOM has not returned them since t.
func (ws *watched) uncountUnseenSince(t time.Time) {
	for id, w := range ws.byAlert {
		if w.seenAt < alert.MillisOf(t) {
			ws.edit(id, (*watch).uncount)
		}
	}
}

// unmuteAll withdraws this pipeline's alerts from the counts of the mutes, which outlive it.
func (ws *watched) unmuteAll() {
	for id := range ws.byAlert {
		ws.edit(id, func(w *watch) { w.muteID = unique.Handle[string]{} })
	}
}

// uncount stops counting the alert as skipped or muted.
func (w *watch) uncount() {
	w.withheld = withheld{filtered: w.filtered, closeHidden: w.closeHidden}
}

// dropUnseen drops the watches of alerts that no query will return again, unless the destination may still
// have them, or work on them is pending.
func (ws *watched) dropUnseen() {
	if time.Since(ws.droppedAt) < dropInterval {
		return
	}
	ws.droppedAt = time.Now()
	oldest := alert.MillisOf(ws.droppedAt.Add(-dropInterval - 3*ws.pipeline.cfg.ReconcileInterval))
	for id, w := range ws.byAlert {
		if w.seenAt < oldest {
			ws.forgetUnlessOpen(id)
		}
	}
	for id, last := range ws.onlyFiltered {
		if last.seenAt < oldest {
			ws.forgetUnlessOpen(id)
		}
	}
}

// forgetUnlessOpen reduces the alert's watch to its pending work, unless the destination may have the
// alert open.
func (ws *watched) forgetUnlessOpen(id alert.ID) {
	if ws.pipeline.ledger.Entry(id).Last.MayBeOpen() {
		return
	}
	ws.edit(id, func(w *watch) {
		if w.filtered { // the status counts it since the pipeline's start, so make up for what edit subtracts
			ws.pipeline.live.filtered.Add(1)
		}
		*w = watch{reread: w.reread, lookup: w.lookup, baseline: w.baseline}
	})
}
