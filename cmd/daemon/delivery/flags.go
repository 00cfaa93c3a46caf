package delivery

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"

	"scomconnector/cluster/state"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

// setFlags edits a pipeline's flags: the facts about it that the replicated state keeps across
// restarts and failovers. It proposes nothing if the edit changes nothing.
func (r *Runner) setFlags(
	ctx context.Context, propose func(context.Context, state.Op) (state.Result, error),
	pipeline string, edit func(*ledger.Flags),
) error {
	p, _ := r.state.Pipeline(pipeline)
	op := state.Commit{Pipeline: pipeline, Rewinds: p.Rewinds, Flags: p.Flags.Edit(edit)}
	if op.Flags == nil {
		return nil
	}
	if res, err := propose(ctx, op); err != nil || res.Err != nil {
		return fmt.Errorf("record the flags of %s: %w", pipeline, cmp.Or(err, res.Err))
	}
	return nil
}

// flags returns the facts about a pipeline that the replicated state keeps; see setFlags.
func (r *Runner) flags(pipeline string) ledger.Flags {
	p, _ := r.state.Pipeline(pipeline)
	return p.Flags
}

// flagChangedSelection makes a pipeline evaluate the open alerts again if the settings that select
// its alerts have changed. It compares them with a checksum in the replicated state, so it also
// detects a change that was made under another leader.
func (s *supervisor) flagChangedSelection(ctx context.Context, spec *pipelineSpec) error {
	p, _ := s.state.Pipeline(spec.name)
	sum := int(crc32.ChecksumIEEE([]byte(spec.destination.SelectionText())) >> 1)
	if sum == s.flags(spec.name).SelectionChecksum || spec.isEventStream() {
		return nil
	}
	return s.setFlags(ctx, s.term.Propose, spec.name, func(f *ledger.Flags) {
		f.SelectionChecksum = sum
		f.NewFilter = f.NewFilter || p.Started
	})
}

// updateFlags commits what the running pipelines have observed, such as outages, so that later
// leaders know it.
func (s *supervisor) updateFlags(ctx context.Context) {
	for _, w := range s.published {
		if w.pipeline == nil || w.retired {
			continue
		}
		status := w.pipeline.Status()
		err := s.setFlags(ctx, s.term.Propose, w.name, func(f *ledger.Flags) {
			f.Faults.Update(status.Faults)
			f.Vanished = max(status.Vanished, status.VanishedConfirmed)
			f.ReconcileFails = status.ReconcileFails
			// Store which consoles (SCOM servers) belong to the management group. A console proves
			// that by returning known alerts, and those alerts may be gone after a restart.
			f.Consoles = s.clientSet.scom.Admissions(f.Consoles)
		})
		// A merge of two nodes' states may have added alerts that went to another receiver.
		if err := cmp.Or(err, s.resendAfterMove(ctx, w)); err != nil { // the next call retries
			s.Log.Debug("a flag was not recorded", "error", err)
		}
	}
}

// admittedConsoles returns the consoles (SCOM servers) that, according to any pipeline's flags,
// belong to the management group (the SCOM installation).
func (r *Runner) admittedConsoles() (all []string) {
	for _, p := range r.state.Pipelines() {
		if p.RemovedAt.IsZero() { // the flags of a removed pipeline are outdated
			all = append(all, p.Flags.Consoles...)
		}
	}
	return all
}

// flagRestored sets the flag Restored if a pipeline is about to skip the open alerts because its
// cluster was rebuilt from a backup. A pipeline that was added after the restore is an ordinary new
// destination, and is not flagged.
func (s *supervisor) flagRestored(ctx context.Context, clients *clientSet, spec *pipelineSpec) error {
	p, _ := s.state.Pipeline(spec.name)
	if p.Started || s.flags(spec.name).Restored || spec.isEventStream() ||
		spec.pollerConfig.FirstStart != pipeline.FirstStartNow {
		return nil
	}
	if !s.versionThatAdded(clients, spec).IsRestored() {
		return nil
	}
	return s.setFlags(ctx, s.term.Propose, spec.name, func(f *ledger.Flags) { f.Restored = true })
}

// ConfirmRestore commits that an operator knows of the loss of data, and that the alerts which are
// still skipped need not be sent. It returns their number, summed over the destinations, and whether
// there was anything to confirm. It leaves out a pipeline that has yet to read the open alerts.
func (r *Runner) ConfirmRestore(ctx context.Context) (skipped int, confirmed bool, err error) {
	r.mu.Lock()
	running := r.pipelines
	r.mu.Unlock()
	for _, w := range running {
		if !r.flags(w.name).Restored || !w.recorder.HasReconciled() {
			continue
		}
		if err := r.setFlags(ctx, r.Cluster.Propose, w.name, func(f *ledger.Flags) { f.Restored = false }); err != nil {
			return skipped, confirmed, err
		}
		skipped += w.pipeline.Status().Skipped
		confirmed = true
	}
	return skipped, confirmed, nil
}
