package clustertest

import (
	"context"
	"errors"
	"sync"
	"time"

	"scomconnector/cluster/raftnode/claims"
)

// Claims simulates the file share on which the nodes of a pair claim epochs, with injectable faults
// for each node's access. It is safe for concurrent use.
type Claims struct {
	mu      sync.Mutex // guards all below
	byEpoch map[uint64]claims.Claim
	faults  map[string]shareFaults // by NodeID
}

// shareFaults are the faults injected into one node's access to the claims.
type shareFaults struct {
	unreachable    bool
	losesResponses bool
	delay          time.Duration
}

func newClaims() *Claims {
	return &Claims{byEpoch: map[uint64]claims.Claim{}, faults: map[string]shareFaults{}}
}

// SetUnreachable makes the node's accesses hang until their deadline, without any effect.
func (c *Claims) SetUnreachable(nodeID string, on bool) {
	c.updateFaults(nodeID, func(f *shareFaults) { f.unreachable = on })
}

// LoseResponses makes the node's claims take effect, but loses their responses. Reads are not
// affected.
func (c *Claims) LoseResponses(nodeID string, on bool) {
	c.updateFaults(nodeID, func(f *shareFaults) { f.losesResponses = on })
}

// SetDelay delays each of the node's accesses. A claim that misses its deadline still takes effect.
func (c *Claims) SetDelay(nodeID string, by time.Duration) {
	c.updateFaults(nodeID, func(f *shareFaults) { f.delay = by })
}

func (c *Claims) updateFaults(nodeID string, update func(*shareFaults)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	faults := c.faults[nodeID]
	update(&faults)
	c.faults[nodeID] = faults
}

func (c *Claims) faultsOf(nodeID string) shareFaults {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults[nodeID]
}

func (c *Claims) arbiterFor(nodeID string) claims.Arbiter {
	return nodeClaims{Claims: c, nodeID: nodeID}
}

// nodeClaims is the claims.Arbiter of one node.
type nodeClaims struct {
	*Claims
	nodeID string
}

var errShareTimeout = errors.New("the share does not answer")

// Claim claims the epoch unless it has an owner, and returns the owner.
func (c nodeClaims) Claim(ctx context.Context, epoch uint64, by claims.Claim) (claims.Claim, error) {
	faults := c.faultsOf(c.nodeID)
	if err := faults.awaitShare(ctx, func() { c.claimIfFree(epoch, by) }); err != nil {
		return claims.Claim{}, err
	}
	owner := c.claimIfFree(epoch, by)
	if faults.losesResponses {
		<-ctx.Done()
		return claims.Claim{}, errShareTimeout
	}
	return owner, nil
}

// Owner returns the claim for the epoch, if there is one.
func (c nodeClaims) Owner(ctx context.Context, epoch uint64) (claims.Claim, bool, error) {
	if err := c.faultsOf(c.nodeID).awaitShare(ctx, func() {}); err != nil {
		return claims.Claim{}, false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	owner, found := c.byEpoch[epoch]
	return owner, found, nil
}

func (c *Claims) claimIfFree(epoch uint64, by claims.Claim) claims.Claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, found := c.byEpoch[epoch]; !found {
		c.byEpoch[epoch] = by
	}
	return c.byEpoch[epoch]
}

// awaitShare simulates the time that an access takes. If ctx ends during the delay, onLate runs
// when the delay is over.
func (f shareFaults) awaitShare(ctx context.Context, onLate func()) error {
	if f.unreachable {
		<-ctx.Done()
		return errShareTimeout
	}
	if f.delay == 0 {
		return ctx.Err()
	}

	start := time.Now()
	timer := time.NewTimer(f.delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		time.AfterFunc(f.delay-time.Since(start), onLate)
		return errShareTimeout
	}
}
