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
// [Assumptions] lists the connector's assumptions that have none of the sources below, with the
// switches for each plausible alternative.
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
//
// # Sources
//
// Names of the form OWNER/NAME are repositories on GitHub.
//
//   - Routes and responses: https://learn.microsoft.com/rest/api/operationsmanager, from
//     MicrosoftDocs/opsmgr-docs-rest-apis at b264f00.
//   - What clients send and expect: opslogix/SCOM-Alerts-Manager at cf86628,
//     opslogix/SCOM-Data-Source-Grafana at fa0dac6, and ansible-collections/microsoft.scom at d88fd89.
//   - The logons that Active Directory counts: Microsoft's TechNet wiki, article 32490.
//   - A group's computers, versions, and refused closes: manage-create-web-dashboard-custom.md,
//     whats-new-om-*.md and manage-alert-created-by-monitor.md in MicrosoftDocs/SystemCenterDocs.
//   - The watchers' paths: the monitors GatewayMSAvailability and CollectionMSAvailability on
//     https://systemcenter.wiki.
package scomtest
