// Package syncback copies people's actions at a destination, such as a pager, back to SCOM. It
// reads the destination's state of each alert that was sent there, and turns the differences into
// requests, usually to close the alert. Package cmd/daemon/delivery runs its Worker, and packages
// in publisher implement its Source. Read worker.go first.
//
// It polls, because a cloud service can seldom reach a node. It stores no states, so a new leader
// looks up each open alert. A vendor's list of changes only decides which alerts are looked up
// first. The cost therefore depends on the number of our alerts, and not on the size of the
// account. A request's ID is derived from the state, so the outbox (the replicated queue of writes
// to SCOM) accepts a repeated request only once.
//
// Three checks keep an alert from being changed by mistake:
//
//   - A request is written only while the destination still shows the state that caused it, and
//     only if a person set that state (confirm.go).
//   - The Worker follows only alerts that were sent to this destination, and that the connector
//     has not closed or resolved there itself.
//   - Package writeback leaves an alert alone if its state in SCOM has changed since the person
//     acted. That check is made just before the write, since a request may wait for hours.
//
// These checks drop a resolve that has not been written to SCOM yet if an operator has the alerts
// sent again (a rewind), or removes the setting SyncBack. The outbox remembers only 1,000 completed
// requests, so in a larger burst some closes can be skipped.
package syncback
