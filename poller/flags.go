package poller

import (
	"strconv"
	"strings"
)

// A flag is a fact about a pipeline that must outlast its term. It is kept in the list of raised alarms, which every release stores and
// hands over in a merge, so it needs no format of its own. Commit.Raised sets it, and Commit.Cleared clears it.

// FlagPrefix begins the name of each flag, and of no alarm.
const FlagPrefix = "flag:"

// FlagReplay is set with a rewind, until a pipeline has caught up: the position alone does not say when the rewind was.
const FlagReplay = FlagPrefix + "replay"

// FlagNewFilter is set when the selection changes, until a reconcile has applied it to the open alerts and those are delivered.
const FlagNewFilter = FlagPrefix + "new-filter"

// FlagReconcileFails keeps Status.ReconcileFails for the next pipeline, since a restart does not repair the reconcile.
const FlagReconcileFails = FlagPrefix + "reconcile-fails"

// A CountFlag is the beginning of a flag that ends with a number, mostly of alerts that a new leader would need a reconcile to count.
type CountFlag string

const (
	// FlagVanished counts the vanished alerts that wait for an operator's confirmation, or whose closes wait after it. It does not say
	// which they are, so the next pipeline asks again.
	FlagVanished CountFlag = FlagPrefix + "vanished-"
	// FlagSkipped counts the open alerts that FirstStart now has skipped in a cluster that was rebuilt from a backup; 0: they have not
	// been counted yet. It ends when none is left, or an operator accepts that they are not sent.
	FlagSkipped CountFlag = FlagPrefix + "skipped-"
)

// With is the flag for n alerts.
func (f CountFlag) With(n int) string { return string(f) + strconv.Itoa(n) }

// In picks these flags from a pipeline's raised ones, and returns their highest count. A merge may have left several.
func (f CountFlag) In(raised []string) (flags []string, count int) {
	for _, flag := range raised {
		if number, is := strings.CutPrefix(flag, string(f)); is {
			n, _ := strconv.Atoi(number) // With wrote it
			flags, count = append(flags, flag), max(count, n)
		}
	}
	return flags, count
}
