// Package cluster defines how the rest of the program uses the cluster: it finds the leader,
// proposes changes to the replicated state, and hands leadership over. Its main user is cmd/daemon.
// Start with Coordinator in cluster.go.
//
// Coordinator has two backends, raftnode and etcdnode. Both pass the conformance suite in
// clustertest.
package cluster
