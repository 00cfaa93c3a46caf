package daemon

import (
	"context"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/record"
)

const (
	// copyEvery is how often the other nodes are asked for what they have noted, and copyMore how soon for the rest of it: at
	// most 2 MiB a second.
	copyEvery = 2 * time.Second
	copyMore  = 250 * time.Millisecond
	// copyLate is after how long without an answer a search says that something may be missing.
	copyLate = 5 * copyEvery
)

// shared is what a node gives of its record.
type shared struct {
	Blocks []byte `json:"blocks"`
	More   bool   `json:"more"`
	Kept   bool   `json:"kept"` // it keeps a record
}

func (n *node) shareRecord(after uint64) shared {
	blocks, more := n.record.After(after)
	return shared{blocks, more, n.record != nil}
}

// copies says when each other node last gave all that it had. The zero value is ready.
type copies struct {
	mu    sync.Mutex // guards whole
	whole map[string]time.Time
}

// copyRecords keeps copies of what the other nodes have noted, so that it can be looked up when one of them is lost.
func (n *node) copyRecords(ctx context.Context) {
	if n.record == nil {
		return
	}
	pause := copyEvery
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = copyEvery
		for _, m := range n.otherKeepers() {
			if !m.Present() {
				continue
			}
			more, err := n.copyRecord(ctx, m.NodeID)
			if err != nil { // out of contact, or of an older version: a search says what is missing
				n.log.Debug("no copy of a record", "member", m.NodeID, "error", err)
			}
			if more {
				pause = copyMore
			}
		}
	}
}

// copyRecord fetches the next part of a member's record, and reports whether there is more.
func (n *node) copyRecord(ctx context.Context, member string) (more bool, err error) {
	began := time.Now()
	s, err := ask[shared](ctx, n, member, question{Ask: askRecord, After: n.record.Next(member)})
	if err == nil {
		err = n.record.Take(member, s.Blocks)
	}
	if err != nil || s.More {
		return err == nil, err
	}
	n.copies.mu.Lock()
	defer n.copies.mu.Unlock()
	if n.copies.whole == nil {
		n.copies.whole = map[string]time.Time{}
	}
	n.copies.whole[member] = began
	return false, nil
}

// otherKeepers are the other members that keep a record.
func (n *node) otherKeepers() []cluster.MemberView {
	var all []cluster.MemberView
	for _, m := range n.coord.View().Members {
		if m.NodeID != n.opts.Node.NodeID && m.Role != cluster.Witness {
			all = append(all, m)
		}
	}
	return all
}

// missing says which nodes' newest entries are not here.
func (n *node) missing() []record.Missing {
	var all []record.Missing
	for _, m := range n.otherKeepers() {
		n.copies.mu.Lock()
		at := n.copies.whole[m.NodeID]
		n.copies.mu.Unlock()
		if time.Since(at) < copyLate {
			continue
		}
		if at.IsZero() { // not since this process started
			at = n.record.Newest(m.NodeID)
		}
		all = append(all, record.Missing{Node: m.NodeID, After: at})
	}
	return all
}
