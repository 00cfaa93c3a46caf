package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

// termLedger is one pipeline's part of the replicated state, and implements pipeline.Ledger. Above all it
// holds the cursor (the time up to which all changes are delivered) and the last sent version of
// each alert. It is valid until the leader's term ends or an operator rewinds the pipeline, that is,
// moves its cursor back.
type termLedger struct {
	term              cluster.Term
	state             *state.State
	pipeline          string
	rewinds           uint64    // how often the cursor had been moved back when the ledger was created
	lastUnplannedTerm time.Time // when a leader's term last began without a planned handover
}

func newLedger(term cluster.Term, st *state.State, pipeline string) *termLedger {
	p, _ := st.Pipeline(pipeline)
	l := &termLedger{term: term, state: st, pipeline: pipeline, rewinds: p.Rewinds}
	for _, c := range st.LeaderChanges() { // newest first
		l.lastUnplannedTerm = c.At
		if !cluster.Cause(c.Cause).IsHandover() {
			break
		}
	}
	return l
}

// LastDataLoss returns when the cluster may last have forgotten which alerts it has sent.
//
// Every term that began without a planned handover counts as a possible loss, because nodes that
// were all restored from backups look like nodes that were only restarted. A merge (see LastMerge)
// counts too, because a stored merge may lack the alerts that the rejoining node had sent alone.
func (l *termLedger) LastDataLoss() time.Time {
	if merged := l.LastMerge(); merged.After(l.lastUnplannedTerm) {
		return merged
	}
	return l.lastUnplannedTerm
}

// LastMerge returns the time of the last merge, in which a node that had run alone rejoined and
// added its sent alerts. It is the time of the newest note, because every merge ends by committing a
// note for operators.
func (l *termLedger) LastMerge() time.Time {
	if notes := l.state.Notes(); len(notes) > 0 {
		return notes[0].At
	}
	return time.Time{}
}

// Position returns how far the pipeline has delivered.
func (l *termLedger) Position() pipeline.Position {
	p, _ := l.state.Pipeline(l.pipeline)
	return pipeline.Position{Started: p.Started, Cursor: p.Cursor, Floor: p.Floor, EvaluatedUpTo: p.EvaluatedUpTo, Rewound: p.Rewinds > 0}
}

// Entry returns the alert's entry in the delivered map.
func (l *termLedger) Entry(id alert.ID) ledger.Entry { return l.state.Entry(l.pipeline, id) }

// Open yields the alerts that were sent and have not been closed since.
func (l *termLedger) Open() iter.Seq[ledger.Last] { return l.state.OpenAlerts(l.pipeline) }

// Flags returns the pipeline's flags.
func (l *termLedger) Flags() ledger.Flags {
	p, _ := l.state.Pipeline(l.pipeline)
	return p.Flags
}

// RemainingCapacity returns for how many more alerts a sent version can be stored.
func (l *termLedger) RemainingCapacity() int { return l.state.RemainingCapacity(l.pipeline) }

// IsParked reports whether the entry is parked, that is, set aside for an operator as undeliverable.
func (l *termLedger) IsParked(key alert.ID) bool { return l.state.HasParked(l.pipeline, key) }

// ParkedEntry returns the undeliverable event or row that was set aside under this key.
func (l *termLedger) ParkedEntry(key alert.ID) (pipeline.ParkedEntry, bool) {
	e, ok := l.state.ParkedEntry(l.pipeline, key)
	if !ok {
		return pipeline.ParkedEntry{}, false
	}
	var err error
	if e.Payload, err = state.Inflate(e.Payload); err != nil {
		e.Payload = nil // the poller then reports that the entry cannot be sent
	}
	return pipeline.ParkedEntry(e), true
}

// Unpark removes the parked entries (undeliverable events, set aside for an operator) that are
// obsolete because the same or a newer version of their alert has been delivered.
func (l *termLedger) Unpark(ctx context.Context, delivered []alert.Version) error {
	keys := l.state.OutdatedParkedKeys(l.pipeline, delivered)
	if len(keys) == 0 {
		return nil
	}
	err := l.propose(ctx, state.Unpark{Pipeline: l.pipeline, Keys: keys})
	if errors.Is(err, state.ErrNotFound) {
		return nil
	}
	return err
}

// Alarm returns the recorded state of the alarm of this kind.
func (l *termLedger) Alarm(kind string) (raised, unconfirmed bool) {
	p, _ := l.state.Pipeline(l.pipeline)
	return slices.Contains(p.Raised, kind), slices.Contains(p.Unconfirmed, kind)
}

// Commit stores the pipeline's progress, in as many commands as it needs. The cursor is in the last
// command. So a crash between two commands leaves the cursor behind the committed alerts, and never
// ahead of them.
func (l *termLedger) Commit(ctx context.Context, c pipeline.Commit) error {
	op := state.Commit{
		Pipeline:      l.pipeline,
		Start:         c.FirstReadDone,
		Cursor:        c.Cursor,
		Floor:         c.Floor,
		EvaluatedUpTo: c.EvaluatedUpTo,
		SetBack:       c.SetBackTo,
		Forget:        c.ForgetBefore,
		Sent:          c.Sent,
		Handled:       c.Handled,
		Overwrites:    c.Overwrites,
		Baselines:     c.Baselines,
		Raised:        c.Raised,
		Cleared:       c.Cleared,
		Unconfirmed:   c.Unconfirmed,
		Flags:         c.Flags,
		Rewinds:       l.rewinds,
	}
	for _, p := range c.Parked {
		packed, err := state.Deflate(p.Payload)
		if err != nil {
			return err
		}
		p.Payload = packed
		op.Parked = append(op.Parked, state.Parked(p))
	}

	pieces, err := state.SplitCommit(l.term.Token, op)
	if errors.Is(err, state.ErrTooLarge) {
		return fmt.Errorf("%w: %w", pipeline.ErrTooLarge, err)
	}
	if err != nil {
		return fmt.Errorf("commit of %s: %w", l.pipeline, err)
	}
	for _, piece := range pieces {
		if err := l.propose(ctx, piece); errors.Is(err, pipeline.ErrRewound) {
			return cmp.Or(l.commitOpenedAlerts(ctx, c.Sent), err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// commitOpenedAlerts records which of the sent alerts are open at the destination. It is called when
// their usual commit has failed because an operator has just moved the cursor back. The state then
// lists a newly opened alert only as posted without confirmation. The Filter still applies to such
// an unconfirmed alert, and could exclude its updates. So this method marks each one as open and due
// to be sent again, which is also what the operator intends.
func (l *termLedger) commitOpenedAlerts(ctx context.Context, sent []ledger.Last) error {
	var marks []ledger.Last
	for _, last := range sent {
		if l.Entry(last.ID).Last.Delivery == ledger.Attempted && !last.IsClosed() {
			marks = append(marks, last.InDoubt(last.Version))
		}
	}
	if len(marks) == 0 {
		return nil
	}
	return newLedger(l.term, l.state, l.pipeline).Commit(ctx, pipeline.Commit{Handled: marks})
}

// propose commits op in the ledger's term, and translates the cluster's errors into the poller's.
func (l *termLedger) propose(ctx context.Context, op state.Op) error {
	res, err := l.term.Propose(ctx, op)
	err = cmp.Or(err, res.Err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrTermOver):
		return pipeline.ErrTermOver
	case errors.Is(err, cluster.ErrUnknownOutcome):
		return pipeline.ErrUnknownOutcome
	case errors.Is(err, state.ErrRewound):
		return pipeline.ErrRewound
	case errors.Is(err, state.ErrParkedFull):
		return pipeline.ErrParkedFull
	}
	return fmt.Errorf("commit of %s: %w", l.pipeline, err)
}

// sendRequests implements pipeline.SendRequests. It lists the alerts that operators want sent to one
// destination regardless of its Filter.
type sendRequests struct {
	*termLedger
	recorder *trace.PipelineRecorder
}

// Changed returns a channel that is closed when the next send request is added.
func (s sendRequests) Changed() <-chan struct{} { return s.state.SendRequestsChanged() }

// List returns the requested alerts, and adds the requests to the node's local history of alerts.
func (s sendRequests) List() (ids []alert.ID) {
	for _, request := range s.state.SendRequests(s.pipeline) {
		ids = append(ids, request.Alert)
		s.recorder.RecordSendRequest(request)
	}
	return ids
}

// Cancel removes the send requests for these alerts.
func (s sendRequests) Cancel(ctx context.Context, ids []alert.ID) error {
	return s.propose(ctx, state.CancelSend{Pipeline: s.pipeline, Alerts: ids})
}

// NewForecast returns a forecast of what a pipeline would send with cfg, if it continued the progress
// that st holds for the named pipeline.
func NewForecast(st *state.State, name string, cfg pipeline.Config, encoder pipeline.Encoder, mutes *mute.Set) *pipeline.Forecast {
	return pipeline.NewForecast(cfg, encoder, &termLedger{state: st, pipeline: name}, asPollerMutes(mutes))
}
