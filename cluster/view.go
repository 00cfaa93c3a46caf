package cluster

import "time"

// Member returns the member with this NodeID, as this node sees it.
func (v View) Member(nodeID string) (MemberView, bool) {
	for _, m := range v.Members {
		if m.NodeID == nodeID {
			return m, true
		}
	}
	return MemberView{}, false
}

// fresh is how long ago a member in contact was last heard of: some heartbeats.
const fresh = 1500 * time.Millisecond

// Present reports whether the member is in contact now.
func (m MemberView) Present() bool { return m.Fault == "" && time.Since(m.LastContact) < fresh }

// AlarmKind is a kind of fault in View.Alarm.
type AlarmKind int

// The kinds.
const (
	AlarmMember AlarmKind = iota // a member's certificate, cluster or settings do not fit this node's
	AlarmClone                   // two processes use one name
	AlarmSpace                   // a disk is nearly full
	AlarmShared                  // ClaimDir or the etcd cannot be used
	AlarmData                    // stored data is damaged, or cannot be written
	alarmKinds
)

// AlarmCounts is the number of faults of each kind. Unlike their text, it stays the same while only figures change.
type AlarmCounts [alarmKinds]int

// Raise adds faults to Alarm. It skips empty ones.
func (v *View) Raise(kind AlarmKind, faults ...string) {
	for _, fault := range faults {
		if fault == "" {
			continue
		}
		if v.Alarm != "" {
			v.Alarm += "; "
		}
		v.Alarm += fault
		v.AlarmCounts[kind]++
	}
}
