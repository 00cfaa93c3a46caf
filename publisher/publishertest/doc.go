// Package publishertest simulates the destinations to which the connector sends. Tests, the test
// rig and the demo use it. Start with receiver.go.
//
// By default a Receiver is a Moogsoft LAM: an HTTP server that accepts
// {"auth_token":...,"events":[...]} and records the events in order. Faults makes it fail in the
// ways that real LAMs and their proxies have been seen to fail. With a dialect, the same Receiver
// simulates a webhook, APEX AIOps, PagerDuty, ServiceNow, Jira Service Management, Slack, Teams,
// Google Chat, Mattermost, ntfy, or Azure Monitor with its logon server. Alertmanager has a
// separate simulator. Moogsoft turns a LAM's events into alerts, and serves them as the Graze API
// does.
//
// The simulators are independent of the client that they test. The LAM's responses follow
// Moogsoft's documentation and clients that others have published. Where these do not give the
// exact JSON, it returns the minimum that they agree on: a status, and an object with "success" and
// "message".
package publishertest
