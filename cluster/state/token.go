package state

import (
	"cmp"
	"errors"
	"fmt"
)

// Epoch counts the breaks in the history of a cluster, such as a forced takeover or a restore of
// etcd. Node distinguishes two epochs that have the same Number.
type Epoch struct {
	Number uint64 `json:"Number"`
	Node   string `json:"Node"`
}

// Compare orders epochs by number, then node.
func (e Epoch) Compare(f Epoch) int {
	return cmp.Or(cmp.Compare(e.Number, f.Number), cmp.Compare(e.Node, f.Node))
}

// Token identifies a term. Tokens are totally ordered, and each is owned by at most one node.
type Token struct {
	Epoch Epoch  `json:"Epoch"`
	Term  uint64 `json:"Term"`
}

// Compare orders tokens by epoch number, epoch node, term.
func (t Token) Compare(u Token) int {
	return cmp.Or(t.Epoch.Compare(u.Epoch), cmp.Compare(t.Term, u.Term))
}

// IsZero reports whether no term was ever begun.
func (t Token) IsZero() bool { return t == Token{} }

// String returns the term's name, as used in the log, the status and the pages.
func (t Token) String() string { return fmt.Sprintf("%d.%s.%d", t.Epoch.Number, t.Epoch.Node, t.Term) }

// The rejections of the state machine, which appear in Result.Err. A rejected command was
// committed, but changed nothing. A rejection that another node must recognise needs a code in
// package peer.
var (
	// ErrTermOver means that the command's token is not that of the current term.
	ErrTermOver = errors.New("term is over")
	// ErrStale means that the command expected a version or value that is no longer current.
	ErrStale = errors.New("the version has changed meanwhile")
	// ErrRewound means that the pipeline was rewound after the proposer read its position.
	ErrRewound = errors.New("the pipeline was rewound meanwhile")
	// ErrParkedFull means that a pipeline's parked entries, or the parked close requests, are at
	// their limit.
	ErrParkedFull = errors.New("parked entries are at their limit")
	// ErrOutboxFull means that the pending close requests are at their limit.
	ErrOutboxFull = errors.New("too many close requests wait already")
	// ErrFull means that the delivered map, or the number of pipelines, raised alarms, send
	// requests or maintenance flags, is at its limit.
	ErrFull = errors.New("a limit of the replicated state is reached")
	// ErrMaintenance means that a node in SetMaintenance.UnlessInMaintenance is in maintenance.
	ErrMaintenance = errors.New("another node is in maintenance already")
	// ErrNotFound means that the pipeline, entries or requests that the command names do not exist.
	ErrNotFound = errors.New("not found")
)
