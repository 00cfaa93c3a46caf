// Package delivery runs the leader's work: one pipeline for each destination and stream, and the writeback of close requests.
//
// A feed is what one version of the settings describes: the client of SCOM's consoles and the destinations. It outlives a term, since
// sessions and the pauses after refused log-ons must last, and holds no position. Runner.Lead starts the feed's workers from the
// committed positions. When the settings, a secret or a cursor change, it lets them finish what is in flight and starts others, within
// the same term.
//
// The rest connects a pipeline's ports (poller/ports.go) to the cluster: the ledger, the outbox and the log-on book are views of the
// replicated state.
package delivery
