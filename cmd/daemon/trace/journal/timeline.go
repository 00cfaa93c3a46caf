package journal

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Timeline holds all actions of the journal, which are few. What depends on several nodes is worked
// out here and never stored, so that it is corrected when a node's entries arrive late.
type Timeline struct {
	actions []Entry // oldest first
	renames []Entry
	terms   []term
	corrupt int               // blocks that could not be read
	known   map[actionKey]int // positions in actions
}

// actionKey identifies an entry that any leader can make from the replicated state.
type actionKey struct {
	at                        alert.Millis
	kind                      v1.JournalKind
	why, subject, destination string
}

// keyOf returns the zero key for an entry that only one node can make.
func keyOf(e *Entry) actionKey {
	switch {
	case e.Kind == v1.KindSettings, e.Kind == v1.KindFailover && e.Why != v1.WhyEnded:
		return actionKey{at: e.At, kind: e.Kind, why: e.Why, subject: e.Subject, destination: e.Destination}
	case e.Kind == v1.KindMute && (e.Why == v1.WhySet || e.Why == v1.WhyBegan):
		return actionKey{kind: e.Kind, subject: e.Subject}
	}
	return actionKey{}
}

// Timeline reads the actions.
func (j *Journal) Timeline(ctx context.Context) (*Timeline, error) {
	t := &Timeline{known: map[actionKey]int{}}
	var err error
	t.corrupt, err = record.InOrder(ctx, []*record.Record{j.actions}, 0, math.MaxInt64, func(stored *record.Entry, node string) bool {
		t.add(decode(stored, node))
		return true
	})
	t.findTerms(j)
	return t, err
}

// add reports whether the entry is new. Of two entries about one term, it keeps the leader's own.
func (t *Timeline) add(e Entry) (isNew bool) {
	key := keyOf(&e)
	position, isKnown := t.known[key]
	switch {
	case e.Kind == "":
		return false
	case isKnown:
		if t.actions[position].Result == resultUnrecorded {
			t.actions[position] = e
		}
		return false
	case key != actionKey{}:
		t.known[key] = len(t.actions)
	}
	t.actions = append(t.actions, e)
	if e.Why == v1.WhyRenamed {
		t.renames = append(t.renames, e)
	}
	return true
}

// AddIfMissing adds an entry that was made from the replicated state, unless the timeline has it or
// it has expired.
func (j *Journal) AddIfMissing(t *Timeline, e Entry) {
	if time.Since(e.At.Time()) < Retention && t.add(e) {
		j.Add(e)
	}
}

// renameDelay is how long a pipeline can still send under its old name.
const renameDelay = time.Minute

// currentName returns the latest name of the destination that had this name at the given time.
func (t *Timeline) currentName(name string, at alert.Millis) string {
	for i := range t.renames {
		if rename := &t.renames[i]; name == rename.Lines && at < rename.At.Add(renameDelay) {
			name = rename.Destination
		}
	}
	return name
}

// rename gives the entry the latest names of its destinations.
func (t *Timeline) rename(e *Entry) {
	if len(t.renames) == 0 {
		return
	}
	e.Destination = t.currentName(e.Destination, e.At)
	if !e.Alert.IsZero() && e.Lines != "" {
		e.Lines = strings.Join(lists.Map(strings.Split(e.Lines, "\n"), func(name string) string { return t.currentName(name, e.At) }), "\n")
	}
}

// openEntries holds the mutes that nobody has ended, and the faults that last.
type openEntries map[string]Entry // by Subject

func (open openEntries) observe(e Entry) {
	_, isKnown := open[e.Subject]
	switch {
	case e.Kind != v1.KindMute && e.Kind != v1.KindFault:
	case e.Why == v1.WhyEnded:
		delete(open, e.Subject)
	case e.Kind == v1.KindMute || !isKnown: // a new leader may have missed a fault's beginning
		open[e.Subject] = e
	}
}

// openAt returns the entries that are open just before the given time.
func (t *Timeline) openAt(at alert.Millis) openEntries {
	open := openEntries{}
	for _, e := range t.actions {
		if e.At < at {
			open.observe(e)
		}
	}
	return open
}

// HasVersion reports whether a version of the settings is entered.
func (t *Timeline) HasVersion(version state.ConfigVersion) bool {
	at := alert.MillisOf(version.At)
	return slices.ContainsFunc(t.actions, func(e Entry) bool { return e.At == at && e.Kind == v1.KindSettings })
}
