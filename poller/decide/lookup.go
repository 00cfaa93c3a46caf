package decide

import (
	"time"

	"scomconnector/poller/alert"
)

const (
	// LookupWait is how long LookUp lasts, apart from Known.Uncounted.
	LookupWait = time.Minute
	// staysNew is the age up to which an alert counts as new. It covers a failover or a restart, but not the backlog of a long outage.
	staysNew = 10 * time.Minute
)

// FilterFunc is a function as a Filter.
type FilterFunc func(*alert.Alert) bool

// Wants implements Filter.
func (f FilterFunc) Wants(a *alert.Alert) bool { return f(a) }

// withoutWorkflow has a row wait for its look-up if d, or its event, depends on that. d takes an undecided Filter for true.
// An alert that is sent that way stays open at the destination until it ends in SCOM, whatever the look-up shows later.
func (p *Policy) withoutWorkflow(a *alert.Alert, k Known, t *Times, d Decision) Decision {
	undecided, ended, inTime := p.Undecided(a, k, t), p.Ends(a.ResolutionState), k.Waited-k.Uncounted < LookupWait
	closeIsRead := p.IsChat() || p.ReadsEnds && !p.MayBeUntracked(a, t)
	switch {
	case d.Action == Skipped && undecided: // only selected alerts count as skipped
		return Decision{Action: LookUpFirst}
	case d.Fate == alert.FateMuted && undecided && !ended && inTime: // likewise as held back, unless the look-up fails
		return Decision{Action: LookUp}
	case d.Action != Send, !undecided && (ended || !k.MappingLacks):
		return d
	case ended && closeIsRead: // people would read the closes of all other teams
		return Decision{Action: LookUpFirst}
	case !undecided && !inTime: // the alert is wanted, and only its Mapping lacks a field
		return d
	case !ended && !p.IsOpen(k) && !k.Last.IsAttempt() && !p.wasNew(a, k, t):
		return Decision{Action: LookUpFirst}
	case inTime:
		return Decision{Action: LookUp}
	}
	return d
}

// Undecided reports whether the decision about a row depends on fields that its Filter lacks.
func (p *Policy) Undecided(a *alert.Alert, k Known, t *Times) bool {
	strict := *p
	strict.Filter = p.Surely
	return k.FilterLacks && strict.row(a, k, t) != p.row(a, k, t)
}

// wasNew reports whether a was new when its wait began. An old alert that has changed is not: it has probably been filtered out before.
func (p *Policy) wasNew(a *alert.Alert, k Known, t *Times) bool {
	raised, unseenFrom := alert.MillisOf(a.TimeAdded), t.Began
	if t.Resumed && !t.Replay {
		unseenFrom = max(t.Judged+1, t.Floor)
	}
	return raised >= min(unseenFrom, t.Began) && !t.inFuture(raised) && t.Now.Sub(raised) < staysNew+p.Hold+k.Waited
}

// Misses reports whether a row that is sent has gone without fields that its selection or, if it is open, its event needs.
func (p *Policy) Misses(a *alert.Alert, k Known) bool {
	ended := p.Ends(a.ResolutionState)
	selects := !k.Found || !ended && !p.IsOpen(k)
	return k.MappingLacks && !ended || k.FilterLacks && selects && !p.Surely.Wants(a)
}
