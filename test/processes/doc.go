// Package processes tests the real program as processes of the operating system, in real time.
//
// Here belong tests of signals, crashes, full disks and cut links, of clusters on raft and on an etcd, and of upgrades from each release.
// SCOM and the destinations are simulated. A test that needs no process belongs in test/simulated, which is faster and more exact.
package processes
