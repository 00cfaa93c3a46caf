// Package scom is the client for SCOM's web consoles (REST API, SCOM 1801 or later). It polls
// alerts, events and computers, looks up rules, writes changes back, and fails over between
// consoles. The leader's pipelines call it through cmd/daemon/delivery, and commands such as doctor
// use it directly. Start with client.go, which has Client and Poll.
//
//	client, err := scom.New(scom.Config{Consoles: []scom.Console{{
//		URL: "https://scom1.contoso.com/OperationsManager", Domain: "CONTOSO", User: "svc", Password: secret,
//	}}}, log)
//	defer client.Close()
//	response, err := client.Poll(ctx, alert.Query{From: cursor}, func(r alert.Row) error { ... })
//
// Nothing here was checked against a live SCOM, and Microsoft's documentation is thin. So wherever
// a wrong guess could lose an alert, the client tests SCOM's behaviour with queries (timecheck.go,
// querier.go, resolutionstates.go, groups.go). Package rest has the wire format, and package auth
// the log-ons.
//
// # Consoles
//
// Web consoles cannot be load-balanced, because each keeps its own sessions. So the client holds a
// list, of which one console is in use (selection.go). After no response or a server error, it
// switches to the next console at once. After broken responses or rejected queries, it switches
// when MaxPollRetryAttempt polls have failed. A late read is also sent to a second console
// (hedge.go). A listing of the open alerts neither delays the polls nor causes a switch (listing.go).
//
// The other consoles are checked (standby.go) and probed (prober.go). The client fails back to a
// console with a higher priority once that has passed its probes for some minutes. An operator can
// have all consoles retried at once (retrynow.go).
//
// All consoles must belong to one management group. A console of another group is recognised by the
// name that it reports (managementgroup.go), or by its alerts (admission.go, admission_compare.go).
// It gets no other queries.
//
// Package lockout decides how long log-ons pause after a failure. An error that names an outage does
// not count as a failed log-on (rest.ClassifyLogOn): a service that is still starting must not keep
// the client from trying the next console.
//
// Secrets are redacted from a console's texts before these reach the log, the pages or the
// replicated state (secrets.go).
//
// # Rules
//
// The rule or monitor of an alert is looked up only on demand, and cached (workflow.go).
//
// # Computers
//
// The list of computers (computers.go) and the alerts about dead servers are optional reads: their
// errors do not affect the polls (optionalread.go).
//
// # Changes
//
// Changes (write.go) use the same session and log-on pauses as the polls. The client does not retry
// a failed change. The fault says whether the change may have been made, and the caller decides.
//
// # Versions and clocks
//
// Features that some versions of SCOM lack are detected at each log-on, and reported in the status
// (features.go). Nothing depends on a version number.
//
// Cursors use only SCOM's clock. Response.ServerDate is the Date header, less the whole seconds
// that the console took to respond, since the rows may have been read as soon as the request
// arrived.
//
// # Sources
//
// The client's assumptions about other systems come from Microsoft's documentation:
//
//   - A web console must not be behind a load balancer. On a server of its own, it needs
//     constrained delegation in Mixed mode: "How to Install the Operations Manager Web console".
//   - Criteria accept operators such as =, <> and >=, IN only for IDs, and dates in GMT without a
//     zone: KB 2702651, "Regular expression support in Operations Manager".
//   - Resolution states have numbers from 0 to 255, of which a site may name 2 to 254:
//     "Get-SCOMAlertResolutionState".
//   - IIS closes idle connections after two minutes, and authenticates a connection with NTLM once.
//     By default it requires no channel binding, which this client cannot provide: the IIS
//     configuration reference on limits, windowsAuthentication and extendedProtection.
//   - IIS returns 503 for a stopped application pool, without calling the application: "Stopping an
//     Application Pool".
//   - The meaning of a KDC's error codes, and that Windows itself requests forwardable tickets: the
//     description of event 4768.
package scom
