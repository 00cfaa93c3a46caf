// Package decide holds the rules for one alert at one destination. docs/design.md lists the main
// rules under "What is sent". Package pipeline applies the rules, and other packages in cmd, poller
// and publisher use them too. Read row.go first.
//
// The package has no clock, lock or I/O. The caller passes the alert's entry in the delivered map,
// which is the replicated list of sent alerts (Known), and the relevant times (Times). So
// history_test.go can try every history of an alert, while the randomised tests in test/convergence
// only sample them.
//
// A pipeline, which delivers alerts to one destination, calls the package at two points. When a row
// (one alert in a response) is read from SCOM, DecideRow compares the state that the destination
// should have with the state that it may have. When an event is about to be posted, the rules in
// post.go say whether it is still needed, and which mark must be committed first. A mark is a
// provisional entry in the delivered map, which ensures that a crash during the post loses nothing.
package decide
