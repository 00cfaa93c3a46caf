// Package delivery runs the leader's work, which three kinds of worker do. A pipeline sends SCOM's
// alerts or events to one destination. A SyncBack reads from a destination which alerts people have
// closed or acknowledged there. The writeback carries out close requests in SCOM. The node in
// cmd/daemon creates one Runner, and calls Runner.Lead for each term in which it leads. Read
// supervisor_lead.go first.
//
// A clientSet holds the clients for SCOM and the destinations that one version of the settings
// describes. It outlives a term, so that sessions stay open and the clients still pause after a
// rejected logon. It holds no delivery progress, and it reuses the unchanged clients of the previous
// set.
//
// In each term, a supervisor starts the workers. Each pipeline resumes at its committed cursor, the
// time up to which it has delivered all changes. A plan holds all the inputs of one worker. When the
// settings or a secret change, or an operator moves a cursor back, the plans are made again. A
// worker whose plan differs finishes its request and is replaced. All others keep running.
//
// Most other types connect the interfaces of a pipeline (poller/pipeline/ports.go) to SCOM and the cluster.
// source.go assembles the source from which a pipeline reads. The types ledger, outbox and
// logonStore are views of the replicated state.
//
// Runner.TestSettings tests the new addresses and secrets of settings before they are applied.
package delivery
