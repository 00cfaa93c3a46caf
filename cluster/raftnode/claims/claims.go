// Package claims decides which node of a pair continues alone: the node that first claims the next
// epoch, in a place that both can reach. raftnode uses it if PairTakeover is "claim". Start with
// Arbiter in claims.go; share.go implements it on a shared folder.
package claims

import (
	"context"
	"fmt"
	"time"
)

// Claim records which node continues alone in an epoch.
type Claim struct {
	ClusterID string `json:"ClusterID"`
	NodeID    string `json:"NodeID"`
	// Incarnation identifies the data folder that made the claim. A node that was wiped since does
	// not own it.
	Incarnation string `json:"Incarnation"`
	// ID is random. An older copy of that folder does not have it, and so does not own the claim.
	ID string    `json:"ID"`
	At time.Time `json:"At"`
}

// Arbiter stores one claim per epoch, in a place that both nodes can reach. A claim never changes,
// expires or is deleted. The methods may be called concurrently.
type Arbiter interface {
	// Claim stores by unless the epoch is already claimed, and returns the epoch's claim. After an
	// error the claim may or may not have been stored, so call Owner.
	Claim(ctx context.Context, epoch uint64, by Claim) (owner Claim, err error)
	// Owner returns the epoch's claim. found is false if no node has made one.
	Owner(ctx context.Context, epoch uint64) (owner Claim, found bool, err error)
}

// SameOwner reports whether the two claims are equal except for their time.
func (c Claim) SameOwner(other Claim) bool {
	c.At = time.Time{}
	other.At = time.Time{}
	return c == other
}

// CheckCluster returns an error if a node of another cluster made the claim.
func (c Claim) CheckCluster(clusterID string) error {
	if c.ClusterID == clusterID {
		return nil
	}
	return fmt.Errorf(
		"this folder is used by another cluster, %s, whose node %s has made a claim here: "+
			"give each cluster a ClaimDir of its own, or delete the claim files of a cluster that no longer exists",
		c.ClusterID, c.NodeID)
}
