// Package syncback compares the alerts that a destination was sent with the states that it shows, and makes close requests of the differences.
//
// It polls, because a cloud service can seldom reach a node. It stores no states: a new leader looks each open alert up. A vendor's list only
// says where to look first, so the cost depends on our alerts, and not on the size of the account. A request's ID follows from the state, so
// the outbox takes a repeated one only once.
//
// Three checks keep an alert from being changed by mistake:
//
//   - A request is written only while the destination shows the state that it was made of, and that state is a person's (confirm.go).
//   - The Worker takes only alerts that were sent to this destination, and whose end was not.
//   - Package writeback leaves an alert alone if its state in SCOM has changed since the person acted. That check is made just
//     before the write, since a request may wait for hours.
//
// So a resolve that SCOM has not followed yet is dropped with a rewind, or when SyncBack is removed. Beyond the 1,000 requests that the
// outbox remembers, the closes of a burst can be skipped.
package syncback
