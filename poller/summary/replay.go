package summary

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// PastAlert is an alert that a destination's settings select.
type PastAlert struct {
	ID                 alert.ID
	Name, Host, Object string
	Severity           alert.Severity
	Priority           alert.Priority
	IsMonitorAlert     bool
	RaisedAt, ClosedAt alert.Millis // ClosedAt is zero while it is open
}

// pastChange is the moment at which a PastAlert is due, or closes.
type pastChange struct {
	*PastAlert
	at     alert.Millis
	closes bool
}

// CountNotifications returns how many alerts and summaries would have been opened at a destination with
// this Config.Limit and HoldSeconds.
func CountNotifications(history []PastAlert, limit int, hold time.Duration) int {
	r := replay{
		Tracker: NewTracker(Config{Limit: limit, Policy: &decide.Policy{Hold: hold}}, nil),
		holders: map[alert.ID]*Summary{},
		due:     map[alert.ID]pastChange{},
		opened:  map[*Summary]bool{},
	}
	var now alert.Millis
	for _, change := range changesOf(history, hold) {
		now = change.at
		r.advance(now)
		r.apply(change)
	}
	r.advance(now.Add(gatherTime))
	r.advance(now.Add(gatherTime + flapCalm))
	return r.sent + len(r.opened)
}

// changesOf returns the changes of the alerts, oldest first.
func changesOf(history []PastAlert, hold time.Duration) (changes []pastChange) {
	for i := range history {
		a := &history[i]
		if a.ClosedAt == 0 || a.ClosedAt >= a.RaisedAt.Add(hold) {
			changes = append(changes, pastChange{PastAlert: a, at: a.RaisedAt.Add(hold)})
		}
		if a.ClosedAt != 0 {
			changes = append(changes, pastChange{PastAlert: a, at: a.ClosedAt, closes: true})
		}
	}
	slices.SortStableFunc(changes, func(a, b pastChange) int {
		return cmp.Or(cmp.Compare(a.at, b.at), slices.Compare(a.ID[:], b.ID[:]))
	})
	return changes
}

// replay is a Tracker whose destination accepts everything at once.
type replay struct {
	*Tracker
	holders map[alert.ID]*Summary   // by member
	due     map[alert.ID]pastChange // of the members
	opened  map[*Summary]bool
	sent    int // alerts
}

func (r *replay) advance(now alert.Millis) {
	r.Advance(now)
	for _, s := range r.All() {
		if s.unproven && s.released {
			r.Forget(s)
			r.judgeAnew(s)
			continue
		}
		// A summary that is released now has been due before, if it has members.
		if s.IsDue(now) || s.released && (s.Flaps || len(s.members) > 0) {
			r.opened[s] = true
		}
		if s.released {
			r.sent += len(s.members)
			r.Forget(s)
		}
	}
}

// judgeAnew replays the members of a summary that was no storm.
func (r *replay) judgeAnew(s *Summary) {
	for id := range s.members {
		delete(r.holders, id)
		r.apply(r.due[id])
	}
}

func (r *replay) apply(change pastChange) {
	a := &alert.Alert{
		ID: change.ID, Name: change.Name, PrincipalName: change.Host, ObjectDisplayName: change.Object,
		Severity: change.Severity, Priority: change.Priority, IsMonitorAlert: change.IsMonitorAlert,
		TimeAdded: change.RaisedAt.Time(), LastModified: change.at.Time(),
	}
	switch holder := r.holders[a.ID]; {
	case !change.closes:
		if holder = r.join(Row{Alert: a, Now: change.at}); holder == nil {
			r.sent++
			return
		}
		holder.put(a.ID, member{})
		r.holders[a.ID] = holder
		r.due[a.ID] = change
	case holder != nil:
		holder.remove(a.ID, change.at)
	case a.IsMonitorAlert && change.at < change.RaisedAt.Add(r.Policy.Hold):
		a.ResolutionState = alert.StateClosed
		r.join(Row{Alert: a, Now: change.at})
	}
}
