// Package graze reads alerts through Moogsoft's Graze API.
//
// A LAM answers 200 on receipt, before it maps an event, so only Graze shows what Moogsoft has stored. The client never writes. It asks
// one request at a time with a pause, since Moogsoft warns that getAlertIds loads its database. Only commands use it; a node never does.
//
// It was written from Moogsoft's reference, and has not met a real Moogsoft.
package graze
