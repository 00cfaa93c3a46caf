// Package graze reads alerts through Moogsoft's Graze API. The commands doctor and simulate use it
// to check what Moogsoft has stored. A running node does not query Graze. Start with graze.go.
//
// A LAM responds with 200 on receipt, before it maps an event, so only Graze shows the stored
// result. The client never writes. It sends one request at a time, with pauses, because Moogsoft
// warns that getAlertIds loads its database.
//
// The package was written from Moogsoft's reference, and has not been tested against a real
// Moogsoft.
package graze
