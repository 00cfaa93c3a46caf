package ledger

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// Flags are the facts about a pipeline that survive a restart or a failover.
type Flags struct {
	// Replay is set when an operator moves the cursor back (a rewind), and cleared when a pipeline
	// has caught up again. The stored cursor alone does not show whether a rewind is recent.
	Replay bool
	// NewFilter is set when the settings Filter, Groups or Computers change. It is cleared once a
	// reconcile (the check of all open alerts) has applied the change to the open alerts, and they
	// are delivered.
	NewFilter bool
	// ReconcileFails is set while reconciles keep failing. It is stored because a restart does not
	// repair them.
	ReconcileFails bool
	// Faults are the current outages of SCOM and of the destination.
	Faults Faults
	// Vanished counts the alerts that have vanished from SCOM and wait for an operator's
	// confirmation, or are confirmed but not closed yet. Their IDs are not stored, so the next
	// pipeline needs a new confirmation.
	Vanished int
	// Restored is set if the destination has started with FirstStart "now" after a known loss of
	// data. It is cleared when an operator confirms the loss.
	Restored bool
	// Skipped is part of the stored format, in which it counts skipped alerts. Nothing acts on it.
	Skipped int
	// SelectionChecksum is the checksum of the Filter, Groups and Computers with which the pipeline
	// last started, or 0 if it had none of them.
	SelectionChecksum int
	// ClosesSince is the time since which closing an alert at the destination also closes it
	// in SCOM. It is set when "close" is added to the SyncBack setting of an existing destination.
	ClosesSince time.Time
	// KnownAlert is an alert that the destination's API has returned. Looking it up again tests the
	// credentials for that API.
	KnownAlert alert.ID
	// Consoles are the web consoles that are known to belong to the SCOM management group that is
	// being read.
	Consoles []string
	// Receivers holds the checksums of the address and key to which the open alerts were sent. It has
	// several elements only after a merge of two nodes' states.
	Receivers []string
	// Summaries stand for the alerts that are held back. A merge keeps only this side's, because the
	// other side's held alerts are judged here anew.
	Summaries []Summary
}

// MaxAlarmKindBytes is the maximum length of an alarm's kind. The kinds of open alarms are stored,
// and long ones are shortened to this length, so it must not change.
const MaxAlarmKindBytes = 63

// FlagEdit sets the flags that differ between From and To, and leaves the others alone. So several
// goroutines and nodes can edit different flags at the same time.
type FlagEdit struct{ From, To Flags }

// Edit returns the changes that edit makes to a copy of f, or nil if there are none. edit must not
// modify a list in place, and must leave an empty list nil.
func (f Flags) Edit(edit func(*Flags)) *FlagEdit {
	changes := FlagEdit{From: f, To: f}
	edit(&changes.To)
	if reflect.DeepEqual(changes.From, changes.To) {
		return nil
	}
	return &changes
}

// Apply makes the edit, which may be nil.
func (f *Flags) Apply(edit *FlagEdit) {
	if edit != nil {
		setChangedFields(reflect.ValueOf(f).Elem(), reflect.ValueOf(edit.From), reflect.ValueOf(edit.To))
	}
}

// setChangedFields sets each field of dst in which from and to differ. Each fault counts as a field.
func setChangedFields(dst, from, to reflect.Value) {
	for i := range dst.NumField() {
		if dst.Field(i).Type() == reflect.TypeFor[Faults]() {
			setChangedFields(dst.Field(i), from.Field(i), to.Field(i))
		} else if !reflect.DeepEqual(from.Field(i).Interface(), to.Field(i).Interface()) {
			dst.Field(i).Set(to.Field(i))
		}
	}
}

// Merge returns the flags of a pipeline after a node that had run alone with the flags other has
// rejoined. Work and faults that either side knows of remain.
func (f Flags) Merge(other Flags) Flags {
	f.Replay = f.Replay || other.Replay
	f.NewFilter = f.NewFilter || other.NewFilter
	f.ReconcileFails = f.ReconcileFails || other.ReconcileFails
	f.Restored = f.Restored || other.Restored
	f.Vanished = max(f.Vanished, other.Vanished)
	f.Skipped = max(f.Skipped, other.Skipped)
	f.SelectionChecksum = cmp.Or(f.SelectionChecksum, other.SelectionChecksum)
	f.KnownAlert = cmp.Or(f.KnownAlert, other.KnownAlert)
	f.Consoles = Union(f.Consoles, other.Consoles)
	f.Receivers = Union(f.Receivers, other.Receivers)
	if other.ClosesSince.After(f.ClosesSince) {
		f.ClosesSince = other.ClosesSince
	}
	for i, fault := range f.Faults.All() {
		if theirs := other.Faults.All()[i]; theirs.Lasted > fault.Lasted {
			*fault = *theirs
		}
	}
	return f
}

// Union returns the elements of the lists as a new sorted set, which is nil if it is empty.
func Union(lists ...[]string) []string {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
