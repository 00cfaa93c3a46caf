package clustertest

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// Lead records one call of the function that a node's Run calls for each term.
type Lead struct {
	Node  string
	Token state.Token
	Term  cluster.Term
	Began time.Time
	Ended time.Time // zero while the lead continues
}

// stepDownTimeout is how long a resumed node may keep leading a term that it lost while it was
// suspended. It allows for raft's next lease check, which is overdue by then.
const stepDownTimeout = 100 * time.Millisecond

// leadMonitor checks the guarantees of Run. There is one lead at a time in the whole cluster, and
// each has a greater token than all before, unless the same node continues its own term.
type leadMonitor struct {
	tb             testing.TB
	mu             sync.Mutex // guards all below
	leads          []*Lead
	overlapAllowed bool            // leads of different epochs may overlap
	exempt         map[string]bool // nodes that are suspended, or were until a moment ago
	pauseCount     int             // numbers the pauses of all nodes
	lastPause      map[string]int  // the number of each node's last pause
	work           func(ctx context.Context, nodeID string, term cluster.Term) error
}

// Leads returns every lead so far, in the order in which they began.
func (c *Cluster) Leads() []Lead {
	c.monitor.mu.Lock()
	defer c.monitor.mu.Unlock()
	var list []Lead
	for _, l := range c.monitor.leads {
		list = append(list, *l)
	}
	return list
}

// SetWork makes every later lead call f, instead of waiting for the end of its term.
func (c *Cluster) SetWork(f func(ctx context.Context, nodeID string, term cluster.Term) error) {
	c.monitor.mu.Lock()
	defer c.monitor.mu.Unlock()
	c.monitor.work = f
}

// lead is the function that each node runs in its terms. It records and checks the lead.
func (w *leadMonitor) lead(ctx context.Context, nodeID string, term cluster.Term) error {
	l := &Lead{Node: nodeID, Token: term.Token, Term: term, Began: time.Now()}
	w.mu.Lock()
	w.checkTokenOrder(l)
	w.leads = append(w.leads, l)
	w.checkNoOverlap()
	work := w.work
	w.mu.Unlock()

	ended := make(chan struct{})
	context.AfterFunc(ctx, func() {
		w.recordEnd(l)
		close(ended)
	})
	var err error
	if work != nil {
		err = work(ctx, nodeID, term)
		w.recordEnd(l)
		return err
	}
	select {
	case <-ended:
	case <-term.Finish:
		w.recordEnd(l)
	}
	return nil
}

// hasBegun reports whether the node's lead was called in that term. The node's view shows that it
// leads slightly earlier.
func (w *leadMonitor) hasBegun(nodeID string, token state.Token) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.leads, func(l *Lead) bool { return l.Node == nodeID && l.Token == token })
}

// checkTokenOrder compares the new lead's token with those of all earlier leads. The caller holds
// w.mu.
func (w *leadMonitor) checkTokenOrder(l *Lead) {
	for _, earlier := range w.leads {
		diff := earlier.Token.Compare(l.Token)
		mustBeOrdered := earlier.Token.Epoch == l.Token.Epoch || !w.overlapAllowed
		switch {
		case diff == 0 && earlier.Node != l.Node:
			w.tb.Errorf("%s leads term %v, which was %s's", l.Node, l.Token, earlier.Node)
		case earlier.Ended.IsZero() && earlier.Node == l.Node:
			w.tb.Errorf("%s leads term %v while it still leads term %v", l.Node, l.Token, earlier.Token)
		case diff > 0 && !w.exempt[l.Node] && mustBeOrdered:
			w.tb.Errorf("%s leads term %v after %s led term %v", l.Node, l.Token, earlier.Node, earlier.Token)
		}
	}
}

// checkNoOverlap fails the test if two running leads overlap without permission. The caller holds
// w.mu.
func (w *leadMonitor) checkNoOverlap() {
	var live []*Lead
	for _, l := range w.leads {
		if !l.Ended.IsZero() || w.exempt[l.Node] {
			continue
		}
		for _, o := range live {
			if !w.overlapAllowed || o.Token.Epoch == l.Token.Epoch {
				w.tb.Errorf("%s leads term %v while %s still leads term %v", l.Node, l.Token, o.Node, o.Token)
			}
		}
		live = append(live, l)
	}
}

func (w *leadMonitor) recordEnd(l *Lead) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.Ended.IsZero() {
		l.Ended = time.Now()
	}
}

// recordCrash ends the leads of a killed process, which can have no further effect.
func (w *leadMonitor) recordCrash(nodeID string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.leads {
		if l.Node == nodeID && l.Ended.IsZero() {
			l.Ended = time.Now()
		}
	}
	delete(w.exempt, nodeID)
}

func (w *leadMonitor) setOverlapAllowed(allowed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.overlapAllowed = allowed
	w.checkNoOverlap()
}

func (w *leadMonitor) recordPause(nodeID string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pauseCount++
	w.exempt[nodeID] = true
	w.lastPause[nodeID] = w.pauseCount
}

// recordResume ends the node's exemption after stepDownTimeout, unless the node is paused again by
// then.
func (w *leadMonitor) recordResume(nodeID string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	pause := w.lastPause[nodeID]
	time.AfterFunc(stepDownTimeout, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.lastPause[nodeID] == pause && w.exempt[nodeID] {
			delete(w.exempt, nodeID)
			w.checkNoOverlap()
		}
	})
}
