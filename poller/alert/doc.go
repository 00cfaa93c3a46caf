// Package alert holds the value types that all packages share: an alert as SCOM returns it, its
// versions, queries and responses, and the events that are sent to destinations. Read alert.go
// first.
//
// It only parses and formats these values, and imports only the standard library and poller/kit. So
// packages that must not import each other (poller, scom, publisher, state) can exchange them.
package alert
