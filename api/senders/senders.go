// Package senders tracks the clients whose close requests were rejected, so that the status shows a
// misconfigured sender. Package daemon creates the Tracker, and package api records each request in
// it. Read senders.go first.
//
// The nodes copy the entries from each other, so they survive the restart of one node. They are not
// in the replicated state, because any client can cause rejections, and must not cause a commit
// with each.
package senders

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

const (
	// maxBlockedAge is how long a sender counts as blocked after its last rejection.
	maxBlockedAge = time.Hour
	// authChallengeDelay is how long a sender may take to repeat a request with its token. With
	// Basic authentication, the first attempt has none.
	authChallengeDelay = 2 * time.Second
	// maxSenders limits the entries for rejected senders, and those for accepted senders.
	maxSenders = 100
	// maxListedSenders limits the senders in the status.
	maxListedSenders = 10
)

// Tracker holds one node's record of rejected and accepted close requests. It is safe for
// concurrent use.
type Tracker struct {
	node    string
	isOpen  func(alert.ID) bool
	counter *prometheus.CounterVec

	mu       sync.Mutex // guards the fields below
	rejected map[route]entry
	accepted map[string]time.Time // by address: when this node last accepted a request
	requests map[alert.ID]Request
}

// route pairs a sender's address with a node. Only that node counts the route's rejections.
type route struct{ address, node string }

// entry records the rejections on one route. Blocked means that a request for an open alert was
// rejected for lack of a valid token, and that no node has accepted a request from the sender
// since. lastAt and visibleAt use this machine's monotonic clock.
type entry struct {
	v1.RefusedSender
	lastAt    time.Time
	visibleAt time.Time // end of authChallengeDelay
	// blockedAtNode is like Blocked, but only an acceptance by the rejecting node clears it.
	blockedAtNode bool
}

func (e entry) isBlocked() bool { return e.Blocked && time.Since(e.lastAt) < maxBlockedAge }

// ignoringOtherNodes returns the entry as if no other node had accepted a request.
func (e entry) ignoringOtherNodes() entry {
	e.Blocked = e.blockedAtNode
	return e
}

// New returns a Tracker for the node. isOpen reports whether an alert is open at a destination.
func New(node string, isOpen func(alert.ID) bool, reg prometheus.Registerer) *Tracker {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "scomconnector_close_refused_total",
		Help: "Close requests that this node has refused, by cause.",
	}, []string{"cause"})
	for _, cause := range v1.CloseRefusals() {
		counter.WithLabelValues(string(cause))
	}
	reg.MustRegister(counter)
	return &Tracker{
		node:     node,
		isOpen:   isOpen,
		counter:  counter,
		rejected: map[route]entry{},
		accepted: map[string]time.Time{},
		requests: map[alert.ID]Request{},
	}
}

// RecordRejected implements api.SenderTracker.
func (t *Tracker) RecordRejected(address string, cause v1.CloseRefusal, alertIDs []alert.ID) {
	t.counter.WithLabelValues(string(cause)).Inc()
	// A malformed request had a valid token.
	losesClose := cause != v1.RefusedMalformed && slices.ContainsFunc(alertIDs, t.isOpen)

	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(alertIDs, t.isOpen); i >= 0 { // a request is for one alert
		t.recordRequest(alertIDs[i], true)
	}

	e := t.rejected[route{address: address, node: t.node}]
	now := time.Now()
	if losesClose && !e.ignoringOtherNodes().isBlocked() && cause == v1.RefusedMissingToken {
		e.visibleAt = now.Add(authChallengeDelay)
	}
	if !losesClose && e.ignoringOtherNodes().isBlocked() {
		cause = e.Cause // keep the cause that must be fixed
	}

	e.RefusedSender = v1.RefusedSender{
		Address: address,
		Node:    t.node,
		Cause:   cause,
		Count:   e.Count + 1,
		Last:    now.UTC(),
		Blocked: losesClose || e.isBlocked(),
	}
	e.blockedAtNode = losesClose || e.ignoringOtherNodes().isBlocked()
	e.lastAt = now
	t.put(e)
}

// RecordAccepted implements api.SenderTracker.
func (t *Tracker) RecordAccepted(address string, id alert.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recordRequest(id, false)
	t.accepted[address] = time.Now()
	t.unblock(address, time.Now(), true)
	if len(t.accepted) > maxSenders {
		delete(t.accepted, slices.MinFunc(slices.Collect(maps.Keys(t.accepted)), func(a, b string) int {
			return t.accepted[a].Compare(t.accepted[b])
		}))
	}
}

// RejectedSenders lists the latest rejected senders, blocked ones first, each with the rejections
// of all nodes. If tokensDiffer, an acceptance by one node does not unblock the sender at another.
func (t *Tracker) RejectedSenders(tokensDiffer bool) []v1.RefusedSender {
	t.mu.Lock()
	defer t.mu.Unlock()
	entries := slices.Collect(maps.Values(t.rejected))
	if tokensDiffer {
		for i, e := range entries {
			entries[i] = e.ignoringOtherNodes()
		}
	}
	slices.SortFunc(entries, byImportance)

	var all []v1.RefusedSender
	for _, e := range entries {
		if i := slices.IndexFunc(all, func(s v1.RefusedSender) bool { return s.Address == e.Address }); i >= 0 {
			all[i].Count += e.Count
			if e.lastAt.After(all[i].Last) {
				all[i].Last = e.lastAt.UTC()
			}
		} else if len(all) < maxListedSenders {
			e.Blocked = e.isBlocked() && !time.Now().Before(e.visibleAt)
			e.Last = e.lastAt.UTC()
			all = append(all, e.RefusedSender)
		}
	}
	return all
}

// byImportance orders blocked senders first, then the newest, so that a scan from many addresses
// cannot displace a blocked sender.
func byImportance(a, b entry) int {
	switch {
	case a.isBlocked() == b.isBlocked():
		return cmp.Or(b.lastAt.Compare(a.lastAt), cmp.Compare(a.Address, b.Address), cmp.Compare(a.Node, b.Node))
	case a.isBlocked():
		return -1
	}
	return 1
}

// put stores an entry, and evicts the least important one beyond maxSenders. t.mu must be held.
func (t *Tracker) put(e entry) {
	t.rejected[route{address: e.Address, node: e.Node}] = e
	if len(t.rejected) > maxSenders {
		evicted := slices.MaxFunc(slices.Collect(maps.Values(t.rejected)), func(a, b entry) int {
			return byImportance(a.ignoringOtherNodes(), b.ignoringOtherNodes())
		})
		delete(t.rejected, route{address: evicted.Address, node: evicted.Node})
	}
}

// unblock clears the sender's rejections up to an accepted request. here means that this node
// accepted it. t.mu must be held.
func (t *Tracker) unblock(address string, acceptedAt time.Time, here bool) {
	for r, e := range t.rejected {
		if r.address == address && !acceptedAt.Before(e.lastAt) {
			e.Blocked = false
			if here && r.node == t.node {
				e.blockedAtNode = false
			}
			t.rejected[r] = e
		}
	}
}
