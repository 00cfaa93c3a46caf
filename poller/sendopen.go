package poller

import (
	"context"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// SendOpen has each alert that is open at the destination announced again, as for a receiver that has none of them, and returns their
// number. The request is in the ledger once SendOpen has returned, so a later pipeline carries it out if this one ends. It is safe
// to call at any time. Errors as Ledger.Commit's.
func (p *Pipeline) SendOpen(ctx context.Context) (int, error) {
	var marks []alert.Version
	for _, v := range p.ledger.Open() {
		if p.policy.IsOpen(decide.Known{Last: v, Found: true}) {
			marks = append(marks, v.Due())
		}
	}
	if len(marks) == 0 {
		return 0, nil
	}
	defer p.marked.Store(true) // also after an error, which may have left some marks
	return len(marks), p.ledger.Commit(ctx, Commit{Handled: marks})
}
