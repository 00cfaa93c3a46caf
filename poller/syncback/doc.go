// Package syncback asks a destination what people have done there, and makes close requests of it.
//
// It polls, because a cloud service can seldom reach a node. There is no stored cursor: a new leader reads the last day again.
// A request's ID follows from its change, so the outbox takes a repeated one only once.
//
// Three checks keep an alert from being closed by mistake:
//
//   - The Source reports a close only if a person has made it, and the alert is not open there again. A close that has waited
//     is read once more before it is written (confirm.go).
//   - The Worker takes only alerts that were sent to this destination, and whose end was not.
//   - Package writeback leaves an alert alone if its state in SCOM has changed since the person acted. That check is made just
//     before the write, since a request may wait for hours.
package syncback
