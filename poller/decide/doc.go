// Package decide holds the rules for one alert at one destination. docs/design.md has the main ones, under "What is sent".
//
// It has no clock, lock or I/O: the caller passes the alert's entry in the delivered map (Known) and the times that matter (Times). So
// history_test.go can try every history of an alert, where the convergence test only samples them.
//
// The pipeline asks twice. When a row is read, Row works out what the destination should have, and compares that with what it may have.
// When an event's turn has come, the rules in post.go say whether it is still needed, and what must be recorded first, so that a
// crash during the post loses nothing.
package decide
