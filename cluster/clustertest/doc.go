// Package clustertest runs a whole cluster inside one test, injects faults, and checks the
// guarantees of cluster.Coordinator. The tests of raftnode, etcdnode and pki use it. Start with
// cluster.go.
//
// New returns a cluster of in-memory raftnode nodes for use inside a testing/synctest bubble, where
// hours of failovers take a second. NewWithBackend does the same for another Backend. The Cluster
// records each lead, that is, each call of the function that it passes to a node's Run. It fails
// the test if two leads overlap or a token goes backwards. AllowOverlap permits overlaps between
// different epochs.
//
// A node can be killed, stopped, cut off, wiped, or replaced by an older copy. Its disk can fail,
// its access to the claims can be cut, its clock can jump, and its process can be suspended
// (Pause). A bubble cannot stop the goroutines of a suspended process, but none of its packets or
// writes get through, and its lead is ignored.
//
// In a Site, machines keep their IDs, and can be copied, removed and replaced. A false retirement
// fails the test. Turnover makes such changes at random.
//
// RunConformance and RunRetirement are the suites that each backend must pass.
package clustertest
