package ledger

import (
	"slices"
	"strconv"
	"strings"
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
	// Moved is set while open alerts wait to be sent to a new address or key. Nobody has ordered that
	// resend, so it yields to mutes and maintenance mode.
	Moved bool
	// ReconcileFails is set while reconciles keep failing. It is stored because a restart does not
	// repair them.
	ReconcileFails bool
	// Faults are the current outages of SCOM and of the destination.
	Faults Faults
	// Vanished counts the alerts that have vanished from SCOM and wait for an operator's
	// confirmation, or are confirmed but not closed yet. Their IDs are not stored, so the next
	// pipeline needs a new confirmation.
	Vanished int
	// Restored is set if the cluster was rebuilt from a backup, and alerts that were already open
	// were not sent because the setting FirstStart is "now". It is cleared when no such alert is
	// left, or an operator accepts that they are not sent.
	Restored bool
	// Skipped counts the alerts that were skipped after a restore, and is stored only with
	// Restored. It is 0 until they have been counted.
	Skipped int
	// SelectionChecksum is the checksum of the Filter, Groups and Computers with which the pipeline
	// last started, or 0 if it had none of them.
	SelectionChecksum int
	// ClosesSince is the Unix time since which closing an alert at the destination also closes it
	// in SCOM. It is set when "close" is added to the SyncBack setting of an existing destination.
	ClosesSince int
	// KnownAlert is an alert that the destination's API has returned. Looking it up again tests the
	// credentials for that API.
	KnownAlert alert.ID
	// Consoles are the web consoles that are known to belong to the SCOM management group that is
	// being read.
	Consoles []string
	// Receivers holds the checksums of the address and key to which the open alerts were sent. It has
	// several elements only after a merge of two nodes' states.
	Receivers []string
}

// flagPrefix distinguishes flags from the kinds of alarms, which are stored in the same set.
const flagPrefix = "flag:"

// These flags have no value. A pipeline reads them individually, and clears the first two once
// their work is done (see Flags.Replay and Flags.NewFilter).
const (
	FlagReplay         = flagPrefix + "replay"
	FlagNewFilter      = flagPrefix + "new-filter"
	FlagMoved          = flagPrefix + "moved"
	FlagReconcileFails = flagPrefix + "reconcile-fails"
	flagPostsFail      = flagPrefix + "posts-fail"
)

// These flags are followed by a value.
const (
	flagVanished       = flagPrefix + "vanished-"
	flagSkipped        = flagPrefix + "skipped-"
	flagSelection      = flagPrefix + "selection-"
	flagClosesSince    = flagPrefix + "closes-since-"
	flagKnownAlert     = flagPrefix + "shown-"
	flagConsole        = flagPrefix + "console-"
	flagReceiver       = flagPrefix + "receiver-"
	flagPollLasted     = flagPrefix + "unread-for-"
	flagPostLasted     = flagPrefix + "away-for-"
	flagConnectLasted  = flagPrefix + "cut-for-"
	flagPollDetails    = flagPrefix + "poll:"
	flagPostDetails    = flagPrefix + "post:"
	flagConnectDetails = flagPrefix + "cut:"
)

// DecodeFlags decodes a pipeline's stored set of strings. If a merge of two nodes' states has left
// several numbers for one flag, the highest counts.
func DecodeFlags(set []string) Flags {
	f := Flags{
		Replay:            slices.Contains(set, FlagReplay),
		NewFilter:         slices.Contains(set, FlagNewFilter),
		Moved:             slices.Contains(set, FlagMoved),
		ReconcileFails:    slices.Contains(set, FlagReconcileFails),
		Vanished:          maxFlagValue(set, flagVanished),
		Restored:          len(flagValues(set, flagSkipped)) > 0,
		Skipped:           maxFlagValue(set, flagSkipped),
		SelectionChecksum: maxFlagValue(set, flagSelection),
		ClosesSince:       maxFlagValue(set, flagClosesSince),
		Consoles:          flagValues(set, flagConsole),
		Receivers:         flagValues(set, flagReceiver),
	}
	f.Faults = Faults{
		Poll:    decodeFault(set, flagPollLasted, flagPollDetails),
		Post:    decodeFault(set, flagPostLasted, flagPostDetails),
		Connect: decodeFault(set, flagConnectLasted, flagConnectDetails),
	}
	if slices.Contains(set, flagPostsFail) { // it may have been stored without a duration
		f.Faults.Post.Lasted = max(f.Faults.Post.Lasted, time.Second)
	}
	if ids := flagValues(set, flagKnownAlert); len(ids) > 0 {
		f.KnownAlert, _ = alert.ParseID(ids[0]) // valid, because Flags.encode wrote it
	}
	return f
}

// encode returns the values of each flag by its name. A flag that is not set has no values.
func (f Flags) encode() map[string][]string {
	values := map[string][]string{
		FlagReplay:         when(f.Replay, ""),
		FlagNewFilter:      when(f.NewFilter, ""),
		FlagMoved:          when(f.Moved, ""),
		FlagReconcileFails: when(f.ReconcileFails, ""),
		flagPostsFail:      when(f.Faults.Post.IsActive(), ""),
		flagVanished:       when(f.Vanished > 0, strconv.Itoa(f.Vanished)),
		flagSkipped:        when(f.Restored, strconv.Itoa(f.Skipped)),
		flagSelection:      when(f.SelectionChecksum > 0, strconv.Itoa(f.SelectionChecksum)),
		flagClosesSince:    when(f.ClosesSince > 0, strconv.Itoa(f.ClosesSince)),
		flagKnownAlert:     when(!f.KnownAlert.IsZero(), f.KnownAlert.String()),
		flagConsole:        f.Consoles,
		flagReceiver:       f.Receivers,
	}
	f.Faults.Poll.encode(values, flagPollLasted, flagPollDetails)
	f.Faults.Post.encode(values, flagPostLasted, flagPostDetails)
	f.Faults.Connect.encode(values, flagConnectLasted, flagConnectDetails)
	return values
}

// when returns the values of a flag that has at most one.
func when(set bool, value string) []string {
	if !set {
		return nil
	}
	return []string{value}
}

// EditFlags applies edit to the flags in set, and returns the strings to add and to remove.
// Unchanged and unknown flags are in neither list.
func EditFlags(set []string, edit func(*Flags)) (add, remove []string) {
	f := DecodeFlags(set)
	before := f.encode()
	edit(&f)
	for name, wanted := range f.encode() {
		if slices.Equal(wanted, before[name]) {
			continue
		}
		for _, v := range wanted {
			add = append(add, name+v)
		}
		for _, v := range flagValues(set, name) {
			if !slices.Contains(wanted, v) {
				remove = append(remove, name+v)
			}
		}
	}
	slices.Sort(add)
	slices.Sort(remove)
	return add, remove
}

// flagValues returns the values that set has for the named flag.
func flagValues(set []string, name string) (all []string) {
	for _, s := range set {
		if v, ok := strings.CutPrefix(s, name); ok {
			all = append(all, v)
		}
	}
	return all
}

// maxFlagValue returns the highest number that set has for the named flag, or 0.
func maxFlagValue(set []string, name string) (result int) {
	for _, v := range flagValues(set, name) {
		n, _ := strconv.Atoi(v) // valid, because Flags.encode wrote it
		result = max(result, n)
	}
	return result
}
