// Package decide holds the rules for one alert at one destination. docs/design.md lists the main
// rules under "What is sent". Package pipeline applies the rules, and previews them. Read decide.go
// first, and then row.go.
//
// The package has no clock, lock or I/O. The caller passes the alert's ledger.Entry with the facts
// about its row (Known), and the relevant times (Times). So history_test.go can try every history of
// an alert, while the randomised tests in test/convergence only sample them.
//
// A pipeline, which delivers alerts to one destination, calls the package at two points. When a row
// (one alert in a response) is read from SCOM, Decide returns an action and the next entry. When an
// event is about to be posted, the rules in post.go say whether it is still needed, and which mark
// must be committed first. A mark is a provisional version in the entry, whose ledger.Delivery
// ensures that a crash during the post loses nothing.
package decide
