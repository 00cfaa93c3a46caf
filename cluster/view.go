package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Member returns the member with this NodeID, as this node sees it.
func (v View) Member(nodeID string) (MemberView, bool) {
	for _, m := range v.Members {
		if m.NodeID == nodeID {
			return m, true
		}
	}
	return MemberView{}, false
}

// maxContactAge is how long a member counts as in contact after its last response. It spans several
// polls of the member's status.
const maxContactAge = 1500 * time.Millisecond

// InContact reports whether the member is in contact now.
func (m MemberView) InContact() bool {
	return m.Fault == "" && time.Since(m.LastContact) < maxContactAge
}

// Retirement says how a machine has left its cluster for good, and is empty if it has not. The
// values are stored, and are part of the API.
type Retirement string

// The ways in which a machine is retired.
const (
	Removed  Retirement = "removed"
	Replaced Retirement = "replaced"
)

// MarkRetired marks the member as retired. It does nothing if how is empty, if the member is
// already marked, or if it is in contact, which means that another machine has taken its place.
func (m *MemberView) MarkRetired(how Retirement) {
	if how != "" && m.Retired == "" && !m.InContact() {
		m.Retired = how
		m.Fault = "its machine was " + string(how)
	}
}

// BootstrapNode returns the NodeID of the only member that may form the cluster: the Primary, or
// else the first Secondary by name.
func BootstrapNode(members []Member) string {
	if len(members) == 0 {
		return ""
	}
	return slices.MinFunc(members, func(a, b Member) int { // the names of the roles sort in that order
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.NodeID, b.NodeID))
	}).NodeID
}

// AlarmKind classifies a fault in View.Alarm.
type AlarmKind int

// The kinds of faults in View.Alarm.
const (
	AlarmMemberMismatch AlarmKind = iota // a member's certificate, release, cluster or settings do not fit this node's
	AlarmClone                           // two processes use one name
	AlarmDiskSpace                       // a disk is nearly full
	AlarmSharedStore                     // ClaimDir or the etcd cannot be used
	AlarmData                            // stored data is damaged, or cannot be written
	numAlarmKinds
)

// AlarmCounts is the number of faults of each kind. Compare it to detect a new fault: the text of
// View.Alarm also changes when only a figure in it does, such as the free disk space.
type AlarmCounts [numAlarmKinds]int

// RaiseAlarm appends the non-empty faults to Alarm, and counts them.
func (v *View) RaiseAlarm(kind AlarmKind, faults ...string) {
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

// RaiseAlarmForOlderMembers names the members that must be upgraded, because they stop at the data
// that this node writes as the leader. A member that is refused as too old has an alarm of its own.
func (v *View) RaiseAlarmForOlderMembers() {
	for _, m := range v.Members {
		if v.Leading && m.IsOlder && m.Retired == "" && m.Unreachable.Cause != LinkRelease {
			v.RaiseAlarm(AlarmMemberMismatch,
				fmt.Sprintf("%s has the older release %s, which cannot follow this leader: upgrade it", m.Label(), m.Version))
		}
	}
}
