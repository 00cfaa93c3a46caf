// Package history stores the state of delivery for each minute: whether alerts were delivered, how
// many, how late, and which node led. Package trace feeds it and builds the History page's data
// from it. Start with store.go.
//
// A Store has a ring buffer of 32 days for this node, and a copy of each other node's ring, each in
// a file of its own. Observe and the Count methods only change memory, and one goroutine writes to
// disk, so a slow or full disk delays nothing. Each row has its own checksum, so damage loses only
// the affected minutes. A crash loses up to ten seconds.
//
// Each node records its own counts and its own view of the cluster. Minutes merges them: it adds up
// the counts, and takes the level from the node that led, or else from a node that knew the leader.
package history
