package history

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Fault is a period in which delivery was degraded or stopped, or no node ran.
type Fault struct {
	From, To time.Time
	Level    Level
	Seconds  int
	Causes   []Cause // distinct, in the order of their appearance
	Late     int     // the late deliveries that are attributed to the fault
	MaxDelay time.Duration
}

// Cause is one reason for a fault, with the minute in which it appeared.
type Cause struct {
	From time.Time
	Text string
}

// maxCauses limits the causes of one fault to a number that is still readable.
const maxCauses = 8

func (f *Fault) hasCause(text string) bool {
	return slices.ContainsFunc(f.Causes, func(c Cause) bool { return c.Text == text })
}

// lateAttributionWindow is how long after a fault late deliveries are still attributed to it.
const lateAttributionWindow = 30 * time.Minute

// FindFaults returns the faults in a run of consecutive minutes. Faults that stopped delivery come
// first, and each kind is sorted newest first.
func FindFaults(minutes []Minute) []Fault {
	var faults []Fault
	lastFaulty := -2 // index of the last minute that belonged to a fault
	for i := range minutes {
		minute := &minutes[i]
		if minute.Level == OK {
			continue
		}
		seconds := 60
		switch minute.Level {
		case Stopped:
			seconds = minute.StoppedSeconds
		case Degraded:
			seconds = minute.DegradedSeconds
		}

		// A fault continues across a single good minute.
		causes := strings.Split(minute.Cause, CauseSeparator)
		n := len(faults) - 1
		continues := n >= 0 && i-lastFaulty <= 2 && faults[n].Level == minute.Level
		hasNewCause := continues && minute.Level == Degraded && !faults[n].hasCause(causes[0])
		if !continues || hasNewCause {
			faults = append(faults, Fault{From: minute.At, Level: minute.Level})
		}

		f := &faults[len(faults)-1]
		f.To = minute.At.Add(time.Minute)
		f.Seconds += seconds
		lastFaulty = i
		for _, text := range causes {
			if !f.hasCause(text) && len(f.Causes) < maxCauses {
				f.Causes = append(f.Causes, Cause{From: minute.At, Text: text})
			}
		}
	}

	attributeLateDeliveries(faults, minutes)
	slices.SortStableFunc(faults, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(levelRank[a.Level], levelRank[b.Level]), b.From.Compare(a.From))
	})
	return faults
}

// attributeLateDeliveries adds each minute's late deliveries to the last fault that began before
// them, unless that fault ended lateAttributionWindow or more earlier. Both lists are oldest first.
func attributeLateDeliveries(faults []Fault, minutes []Minute) {
	next := 0
	for i := range minutes {
		m := &minutes[i]
		for next < len(faults) && !faults[next].From.After(m.At) {
			next++
		}
		if m.Late == 0 || next == 0 {
			continue
		}
		if f := &faults[next-1]; m.At.Sub(f.To) < lateAttributionWindow {
			f.Late += m.Late
			f.MaxDelay = max(f.MaxDelay, m.MaxDelay)
		}
	}
}

// levelRank is the order in which FindFaults lists the levels.
var levelRank = map[Level]int{Stopped: 0, Unknown: 0, Degraded: 1}
