package etcdnode

import (
	"errors"
	"fmt"
	"sync/atomic"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// proposal is a job for the writer: a command to commit, or a resignation.
type proposal struct {
	op      state.Op
	data    []byte              // the encoded command
	resign  *handoverValue      // set instead of op for a resignation
	claimed atomic.Bool         // for a resignation; set by the writer to begin it, or by the caller to withdraw it
	reply   chan proposalResult // capacity 1; receives the outcome once the writer has taken the proposal
	result  state.Result        // the draft's result, until the reply is sent
}

type proposalResult struct {
	result state.Result
	err    error
}

func newProposal(token state.Token, op state.Op) (*proposal, error) {
	data, err := state.Encode(state.Command{Token: token, Op: op})
	if err != nil {
		return nil, fmt.Errorf("propose: %w", err)
	}
	return &proposal{op: op, data: data, reply: make(chan proposalResult, 1)}, nil
}

// maxCommandsPerTxn limits how many commands share a transaction. Each has at most 64 KiB.
const maxCommandsPerTxn = 8

// runWriter is the goroutine that commits the term's commands. It writes waiting commands together.
// In between, it folds deltas and reverts external changes.
func (t *term) runWriter() {
	defer close(t.writerDone)
	moreRetired := t.writeRetired()
	for t.deadline.ctx.Err() == nil {
		var p *proposal
		if t.folding == nil {
			select {
			case p = <-t.proposals:
			case <-moreRetired:
				moreRetired = t.writeRetired()
				continue
			case <-t.revertSignal:
				t.revertExternalChanges()
				continue
			case <-t.deadline.ctx.Done():
				return
			}
		} else {
			select {
			case p = <-t.proposals:
			default:
			}
		}

		if p != nil {
			t.writeGrouped(p)
		}
		if t.folding == nil {
			t.folding = t.dueFold()
		}
		if t.folding != nil && t.deadline.ctx.Err() == nil {
			t.foldStep()
		}
	}
}

// writeGrouped writes p, together with any waiting commands that may share its transaction.
func (t *term) writeGrouped(p *proposal) {
	var group []*proposal
	for p != nil {
		if p.resign != nil || needsOwnTxn(p.op) {
			if len(group) > 0 {
				t.write(group, nil)
			}
			if p.resign != nil {
				if p.claimed.CompareAndSwap(false, true) {
					p.reply <- proposalResult{err: t.writeResignation(*p.resign)}
				}
				return
			}
			t.write([]*proposal{p}, nil)
			return
		}
		group = append(group, p)
		p = nil
		if len(group) < maxCommandsPerTxn {
			select {
			case p = <-t.proposals:
			default:
			}
		}
	}
	t.write(group, nil)
}

// needsOwnTxn reports whether op must not share a transaction. Only a few kinds may share one,
// because others can rewrite a whole pipeline, write many parts, or have long settings.
func needsOwnTxn(op state.Op) bool {
	switch op.(type) {
	case state.Commit, state.Accept, state.SetMaintenance, state.SetManagementGroup:
		return false
	}
	return true
}

// write commits the proposals together with the extra operations, and sends their replies. It ends
// the term if the commit fails.
func (t *term) write(proposals []*proposal, extra []txnOp) {
	var err error
	if t.deadline.ctx.Err() != nil {
		err = cluster.ErrTermOver
	} else if err = t.draft.catchUp(); err == nil {
		err = t.applyAndWrite(proposals, extra)
	}
	for _, p := range proposals {
		p.reply <- proposalResult{result: p.result, err: err}
	}
	if err != nil && !errors.Is(err, cluster.ErrTermOver) && t.deadline.ctx.Err() == nil {
		t.follower.log.Error("stepping down as leader: a commit could not be written", "error", err)
		t.deadline.stop(err) // the draft is now ahead of etcd
	}
}

func (t *term) applyAndWrite(proposals []*proposal, extra []txnOp) error {
	batch := writeBatch{term: t, extraOps: extra}
	for _, p := range proposals {
		res, parts, err := t.draft.state.Apply(0, 0, p.data)
		if err != nil {
			return err
		}
		p.result = res
		batch.add(p.op, parts)
	}
	return batch.write()
}
