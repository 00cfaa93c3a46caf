package decide

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// story is a sequence of rows of one alert. Only the entry that Decide returns passes from one row to
// the next, so a story also holds if the pipeline restarts between any two rows.
type story struct {
	receiver    string  // a pager if empty
	filter      string  // none if empty
	changes     Changes // ChangesState if empty
	noReminders bool
	monitor     bool
	unsent      bool               // otherwise the destination was sent the alert when it was raised
	edit        func(*ledger.Last) // changes the entry of that first version
	rows        []storyRow
}

// storyRow is one row of a story, with its expected decision.
type storyRow struct {
	minute      int // of the last change, counted from when the alert was raised
	repeats     int64
	state       uint8
	maintenance bool
	critical    bool
	byPerson    bool  // otherwise SCOM has made the last change
	known       Known // its Entry is ignored
	want        Decision
}

// stories is the table of one test, by the name of each story.
type stories map[string]story

// Decisions that many stories expect.
var (
	isSent      = Decision{Action: Send}
	isReminder  = Decision{Action: Send, Reminder: RemindNow}
	isDuplicate = Decision{Action: Duplicate}
	isEdit      = unsentRepeat(alert.NoRepeatCause)
)

func unsentRepeat(cause alert.RepeatCause) Decision {
	return Decision{Action: RecordOnly, Outcome: alert.OutcomeUnchanged, RepeatCause: cause}
}

func (all stories) check(t *testing.T) {
	t.Helper()
	for _, fault := range all.faults(func(*Known, *Times) {}) {
		t.Error(fault)
	}
}

// faults returns the first wrong decision of each story. blank may hide an input from the rules.
func (all stories) faults(blank func(*Known, *Times)) (faults []string) {
	for name, s := range all {
		if fault := s.fault(blank); fault != "" {
			faults = append(faults, name+": "+fault)
		}
	}
	return faults
}

func (s story) fault(blank func(*Known, *Times)) string {
	p := s.policy()
	var entry ledger.Entry
	if !s.unsent {
		entry.Last = p.Opened(s.alertOf(storyRow{}))
	}
	if s.edit != nil {
		s.edit(&entry.Last)
	}
	for i, row := range s.rows {
		a := s.alertOf(row)
		known := row.known
		known.Entry = entry
		times := &Times{QueryStart: alert.MillisOf(a.LastModified)}
		blank(&known, times)
		got, next := p.Decide(p.ReopenIfFailed(a, known, times), known, times)
		if got != row.want {
			return fmt.Sprintf("row %d gives %+v, want %+v", i+1, got, row.want)
		}
		entry = next
	}
	return ""
}

func (s story) policy() *Policy {
	p := &Policy{
		LifeCycle: receivers[cmp.Or(s.receiver, "pager")],
		Filter:    filters[cmp.Or(s.filter, "none")],
		Changes:   cmp.Or(s.changes, ChangesState),
		Selective: true,
	}
	if s.filter == "scheduled" {
		p.Filter = FilterFunc(func(a *alert.Alert) bool { return a.ResolutionState == alert.StateScheduled })
	}
	if !s.noReminders && !p.IsChat() {
		p.RemindInterval = time.Hour
	}
	return p
}

func (s story) alertOf(row storyRow) *alert.Alert {
	a := &alert.Alert{
		ID:              alert.ID{1},
		IsMonitorAlert:  s.monitor,
		Severity:        alert.Warning,
		ResolutionState: row.state,
		InMaintenance:   row.maintenance,
		RepeatCount:     row.repeats,
		TimeAdded:       raised.Time(),
		LastModified:    raised.Add(time.Duration(row.minute) * time.Minute).Time(),
		LastModifiedBy:  scomAccount,
	}
	if row.critical {
		a.Severity = alert.Error
	}
	if row.byPerson {
		a.LastModifiedBy = "ann"
	}
	return a
}
