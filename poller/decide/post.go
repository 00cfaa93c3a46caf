package decide

import "scomconnector/poller/alert"

// BeforePost says in e what the destination has of its alert, and returns the mark that must be in the delivered map before e is
// posted, if it needs one. k is from the map alone, and has what became of the version before.
func (p *Policy) BeforePost(e *alert.Event, k Known) (mark alert.Version, needed bool) {
	if p.OnlyNews || p.Escalates {
		// An order, a rewind and an unconfirmed post open the alert again: a second notice is better than none.
		again := k.Last == e.Version || k.Last.State == alert.StateDue || k.Parked
		e.Follows, e.Previous = p.IsOpen(k) && !again, k.Last.State
		e.Escalated = e.Follows && p.escalates(e.State, e.Facts.Severity, k)
	}
	if !p.IsOpen(k) {
		return p.Attempt(e.Version, k)
	}
	// Without a mark, an alert that returns to its committed state after a crash would look unchanged, although the destination has
	// left that state. A pager undoes no acknowledgement, so there the mark would only page again.
	if p.SilentEnds {
		return e.Unsure(), !e.Follows || p.Ends(e.State)
	}
	return e.Unsure(), p.Changes.Partial() || p.OnlyNews && p.Ends(e.State)
}

// Attempt is the mark that says that the destination may have the alert that v opens, if the delivered map does not say so yet.
func (p *Policy) Attempt(v alert.Version, k Known) (mark alert.Version, needed bool) {
	switch {
	case p.Ends(v.State):
	case !k.Found:
		return v.Attempt(), true
	case !k.Last.IsAttempt() && p.Ends(k.Last.State): // an Attempt would not supersede it
		return v.Due(), true
	}
	return alert.Version{}, false
}

// SeverityAfter is the severity to record once e is accepted: the highest since the alert opened.
func (p *Policy) SeverityAfter(e *alert.Event, recorded alert.Severity) alert.Severity {
	switch {
	case p.Ends(e.State):
		return alert.SeverityUnknown
	case e.Follows:
		return max(recorded, e.Facts.Severity)
	}
	return e.Facts.Severity
}

// Withdrawn reports whether e is not posted any more. endSeen: a later version of its alert has ended.
func (p *Policy) Withdrawn(e *alert.Event, endSeen bool) bool {
	return p.SilentEnds && endSeen && !p.Ends(e.State) && !e.Ordered
}

// EndsWaiting reports whether a, which looks older than the version in flight, withdraws it without waiting to be verified. That version
// lies in the future, so SCOM's clock was set back. If the console is merely behind, a later poll shows it again.
func (p *Policy) EndsWaiting(a *alert.Alert, k Known, t *Times) bool {
	return p.SilentEnds && k.InFlight && p.Ends(a.ResolutionState) && t.Now != 0 && k.Last.LastModified.Sub(t.Now) > t.Elapsed+ClockError
}

// Needless reports whether e ends an alert that was never posted. k is from the delivered map alone.
func (p *Policy) Needless(e *alert.Event, k Known) bool {
	return p.SilentEnds && p.Ends(e.State) && !k.Found && !e.Untracked && !e.Ordered
}

// MarkClose says in the close of a how likely the destination is to have no open alert for it.
func MarkClose(e *alert.Event, a *alert.Alert, k Known, t *Times) {
	e.Precaution = !k.Found || k.Last.State == alert.StateClosed
	inDoubt := k.InFlight || k.Parked || k.Last.IsAttempt() || k.Last.State == alert.StateDue
	e.Doubtful = !e.Precaution && (inDoubt || t.beforeRecovery(a.ClosedAt()))
}
