// Package scomtest simulates SCOM's web consoles. Any number of consoles serve the alerts of one
// management group over the REST interface, each with its own sessions and fault switches. The
// demo, package sdktest, and tests in cmd, poller/scom and test use it. Read group.go first.
//
//	group := scomtest.New(scomtest.Options{Version: "2022"})
//	console := group.Console(scomtest.ConsoleOptions{})
//	console.Serve(listener) // or mount it: a Console is an http.Handler
//	defer console.Close()
//	id := group.Raise(scomtest.Alert{Name: "Health Service Heartbeat Failure", Severity: scomtest.Error})
//	console.SetFaults(scomtest.Faults{Hang: true})
//
// The simulator follows Microsoft's documentation and the reports of public clients. It shares no type
// with the connector's client, so that a misreading in one is not repeated in the other. Where nothing
// is documented, it takes the stricter or more awkward reading: it rejects dates with a fraction and
// requests without a CSRF header, returns rows in random order and some of them twice, and makes an
// empty column null, empty or absent, depending on the row.
//
// docs/development/testing.md links to the sources. [Assumptions] lists the connector's assumptions
// that have no source, with the switches for each plausible alternative.
//
// In SCOM, a row may become visible long after its LastModified. [Options.LateCommit] and
// [Group.RaiseLate] create such rows. [Group.ReturnedVersions] and [Group.ConfirmedVersions] list
// every version that a response contained, so that a test can require that each was delivered.
//
// LastModified is not a version number: [Group.StepClock] makes a later version look older,
// [Faults.Lag] returns an older version again, and [Group.SetMembers] changes a query's result without
// changing any LastModified. [Group.PastVersions] has the true order.
//
// All randomness comes from [Options.Seed]. Timestamps come from [Options.Now], and waits use package
// time. Both are simulated inside a testing/synctest bubble.
package scomtest
