package journal

import (
	"math"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

const (
	// settleTime is how long a fault must last, or be over, before that is entered. The entry has the
	// time of the change itself.
	settleTime = 10 * time.Second
	// inheritedSettleTime gives a node that has just begun time to find an earlier fault again.
	inheritedSettleTime = 2 * time.Minute
)

// Faults enters the beginning and the end of the faults that one node observes. It is not safe for
// concurrent use.
type Faults struct {
	journal *Journal
	node    string
	since   time.Time
	tracked map[string]*trackedFault // by Entry.Subject
}

type trackedFault struct {
	beginning Entry
	isEntered bool
	goneAt    time.Time // zero while it is observed
	settlesIn time.Duration
}

// TrackFaults returns a Faults that knows no fault yet.
func (j *Journal) TrackFaults(node string) *Faults {
	return &Faults{journal: j, node: node, since: time.Now(), tracked: map[string]*trackedFault{}}
}

// Inherit continues the open faults that this node must end: its own, and on the leader also the
// cluster's. One that the node never observes ends when the tracking began.
func (f *Faults) Inherit(timeline *Timeline, isLeader bool) {
	for subject, e := range timeline.openAt(math.MaxInt64) {
		isResponsible := e.Host == f.node || e.Host == "" && isLeader
		if e.Kind != v1.KindFault || !isResponsible || f.tracked[subject] != nil {
			continue
		}
		goneAt := max(alert.MillisOf(f.since), e.At.Add(time.Millisecond)).Time()
		f.tracked[subject] = &trackedFault{beginning: e, isEntered: true, goneAt: goneAt, settlesIn: inheritedSettleTime}
	}
}

// Observe compares the current faults with the entered ones.
func (f *Faults) Observe(now time.Time, current []health.Fault) {
	isCurrent := map[string]bool{}
	for _, fault := range current {
		e := f.beginningOf(fault, now)
		isCurrent[e.Subject] = true
		if f.tracked[e.Subject] == nil {
			f.tracked[e.Subject] = &trackedFault{beginning: e}
		}
	}

	for subject, fault := range f.tracked {
		switch {
		case isCurrent[subject]:
			fault.goneAt = time.Time{}
			fault.settlesIn = settleTime
			if !fault.isEntered && now.Sub(fault.beginning.At.Time()) >= settleTime {
				fault.isEntered = true
				f.journal.Add(fault.beginning)
			}
		case !fault.isEntered:
			delete(f.tracked, subject)
		case fault.goneAt.IsZero():
			fault.goneAt = now
		case now.Sub(fault.goneAt) >= fault.settlesIn:
			end := fault.beginning
			end.Why = v1.WhyEnded
			end.At = alert.MillisOf(fault.goneAt)
			end.Until = end.At
			f.journal.Add(end)
			delete(f.tracked, subject)
		}
	}
}

// beginningOf returns the entry of a fault that begins now. Its Host is the node, if it is that node's own.
func (f *Faults) beginningOf(fault health.Fault, now time.Time) Entry {
	at := alert.MillisOf(now)
	e := Entry{
		At: at, From: at, Kind: v1.KindFault, Why: v1.WhyBegan, Destination: fault.Destination,
		Subject: fault.ID, Text: human.Clip(fault.Text, maxTextLength),
	}
	if fault.IsOfNode {
		e.Host = f.node
		e.Subject += " on " + f.node
	}
	if fault.StopsDelivery {
		e.Result = v1.ResultOutage
	}
	return e
}
