package pipeline

import (
	"math"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// uncommittedWork is the work that is done at the destination, or needs no post, and awaits the next
// commit. If the node crashes first, the next pipeline does that work again.
type uncommittedWork struct {
	sent           []ledger.Last   // versions that the destination has accepted
	recordOnly     []ledger.Last   // versions that needed no post, and accepted reminders
	ends           postedEnds      // the posted closes and resolves among the two lists above
	supersedingBuf []alert.Version // reused by supersedingVersions
	corrections    []ledger.Last   // see batch.corrections
}

// postedEnds are the uncommitted versions that end an alert (close or resolve it), and that the
// destination has accepted or did not need.
type postedEnds struct {
	versions  []alert.Version
	lastMerge time.Time // Ledger.LastMerge before the first of the versions was posted
}

// marksAfterMerge returns marks: entries for the delivered map that cause the uncommitted closes
// and resolves to be sent again. Marks are needed if two nodes that worked apart have merged their
// states since the post, because the other node may have opened these alerts after the post. The
// merge itself marks only the closes and resolves that are already committed. It also adds every
// alert that was open on the other node to the delivered map.
func (u *uncommittedWork) marksAfterMerge(p *Pipeline) (marks []ledger.Last) {
	if len(u.ends.versions) == 0 || p.ledger.LastMerge().Equal(u.ends.lastMerge) {
		return nil
	}
	for _, v := range u.ends.versions {
		// Mark only alerts that the map has as open. A mark counts as "open", so marking any other
		// alert would get it sent even if the Filter excludes it.
		if last := p.known(v.ID).Last; last.Exists() && !p.policy.IsEndState(last.State) {
			marks = append(marks, last.InDoubt(v))
		}
	}
	return marks
}

// supersedingVersions returns the uncommitted versions that make their alerts' parked entries
// (events set aside for an operator) obsolete: accepted versions, and closes that needed no
// delivery. These versions are newer than the parked entries, whatever SCOM's clock said, so each
// is returned with the latest possible LastModified.
func (u *uncommittedWork) supersedingVersions(committed Ledger) []alert.Version {
	u.supersedingBuf = u.supersedingBuf[:0]
	for i := range u.sent {
		u.supersedingBuf = append(u.supersedingBuf, u.sent[i].Version)
	}
	for _, last := range u.recordOnly {
		if !last.IsClosed() {
			continue
		}
		// An unsent edit of an alert that was already closed makes no parked entry obsolete. The
		// parked entry may be the alert's close itself. The destination still needs that close,
		// even if the delivered map has forgotten the alert.
		if committed.Entry(last.ID).Last.MayBeOpen() || slices.Contains(u.ends.versions, last.Version) {
			u.supersedingBuf = append(u.supersedingBuf, last.Version)
		}
	}
	for i := range u.supersedingBuf {
		u.supersedingBuf[i].LastModified = math.MaxInt64
	}
	return u.supersedingBuf
}

// onCommitted empties the uncommitted lists once the ledger has their versions, and removes those
// versions from the set in flight.
func (u *uncommittedWork) onCommitted(f *inFlight) {
	f.removeCommitted(u.sent)
	f.removeCommitted(u.recordOnly)
	u.sent = u.sent[:0]
	u.recordOnly = u.recordOnly[:0]
	u.ends.versions = u.ends.versions[:0]
}
