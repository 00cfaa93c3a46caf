package senders

import (
	"maps"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
)

// Snapshot is a Tracker's data as nodes exchange it in JSON. For the senders it holds ages rather
// than times, because the nodes' clocks may differ.
type Snapshot struct {
	Rejected []snapshotEntry          `json:"refused,omitempty"`
	Accepted map[string]time.Duration `json:"accepted,omitempty"` // age of the last accepted request, by address
	Requests []Request                `json:"requests,omitempty"` // with absolute times, which do not drift when passed on
}

type snapshotEntry struct {
	v1.RefusedSender
	Age    time.Duration `json:"age"`
	AtNode bool          `json:"atNode,omitempty"` // see entry.blockedAtNode
}

// Snapshot returns the data for another node's Merge.
func (t *Tracker) Snapshot() Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	snapshot := Snapshot{Accepted: map[string]time.Duration{}, Requests: slices.Collect(maps.Values(t.requests))}
	for _, e := range t.rejected {
		if !time.Now().Before(e.visibleAt) {
			snapshot.Rejected = append(snapshot.Rejected, snapshotEntry{
				RefusedSender: e.RefusedSender,
				Age:           time.Since(e.lastAt),
				AtNode:        e.blockedAtNode,
			})
		}
	}
	for address, at := range t.accepted {
		snapshot.Accepted[address] = time.Since(at)
	}
	return snapshot
}

// Merge adds another node's Snapshot, which was requested at requestedAt. A rejection gets its
// earliest possible time, so that passing it on does not renew it. An acceptance gets its latest
// possible time, because a rejected Moogsoft script tries the next node within milliseconds.
func (t *Tracker) Merge(snapshot Snapshot, requestedAt time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range snapshot.Requests {
		t.storeIfNewer(r)
	}

	for _, theirs := range snapshot.Rejected {
		ours, known := t.rejected[route{address: theirs.Address, node: theirs.Node}]
		switch last := requestedAt.Add(-theirs.Age); {
		case ours.Count == theirs.Count && ours.Last.Equal(theirs.Last): // the same rejection
			ours.Blocked = ours.Blocked && theirs.Blocked
			ours.blockedAtNode = ours.blockedAtNode && theirs.AtNode
			t.put(ours)
		case !known || last.After(ours.lastAt):
			t.put(entry{RefusedSender: theirs.RefusedSender, lastAt: last, blockedAtNode: theirs.AtNode})
		}
	}

	for address, age := range snapshot.Accepted {
		t.unblock(address, time.Now().Add(-age), false)
	}
	for address, at := range t.accepted {
		t.unblock(address, at, true)
	}
}
