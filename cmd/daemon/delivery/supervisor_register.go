package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// registerPipelines commits the names of the pipelines that the settings define. It skips the commit
// if this supervisor has registered the same names already, and no rename or deletion is due. A
// renamed pipeline keeps the delivery progress stored under its old name. The replicated state
// deletes a pipeline some time after it has dropped out of the registered names.
func (s *supervisor) registerPipelines(ctx context.Context, clients *clientSet) error {
	if op := s.renameDisplacedOp(clients); len(op.PreviousNames) > 0 {
		if res, err := s.term.Propose(ctx, op); err != nil || res.Err != nil {
			return errors.Join(err, res.Err)
		}
		s.registeredAt = time.Time{}
	}

	op := s.registerOp(clients)
	if !s.registeredAt.IsZero() && slices.Equal(op.Names, s.registeredNames) && len(op.PreviousNames) == 0 &&
		!s.isForgettingDue() {
		return nil
	}
	if res, err := s.term.Propose(ctx, op); err != nil || res.Err != nil {
		return errors.Join(err, res.Err)
	}
	s.registeredNames = op.Names
	s.registeredAt = op.At
	return nil
}

// origins finds, for each pipeline of the settings, the pipeline in the replicated state whose
// progress it continues. Their names differ after a rename.
func (r *Runner) origins(clients *clientSet) settings.Origins {
	return r.Settings.History().UpTo(clients.version).Origins(r.state.Pipelines())
}

// renameDisplacedOp returns the command that frees the names of removed pipelines for the other
// destinations that now use those names. It gives each such removed pipeline a substitute name. It
// cannot be part of the command from registerOp, because a command only moves stored progress from a
// name that it does not register to a name that it does.
func (s *supervisor) renameDisplacedOp(clients *clientSet) state.SetPipelines {
	op := state.SetPipelines{At: time.Now().UTC(), PreviousNames: map[string]string{}}
	displaced := s.origins(clients).Displaced
	for _, p := range s.state.Pipelines() {
		if name, ok := displaced[p.Name]; ok && !s.isRunning(p.Name) {
			op.Names = append(op.Names, name)
			op.PreviousNames[name] = p.Name
		} else if p.RemovedAt.IsZero() {
			op.Names = append(op.Names, p.Name)
		}
	}
	return op
}

// registerOp returns the command that registers the pipelines of the client set, with the previous
// names of renamed ones. A rename moves the pipeline's stored progress to the new name. So it is put
// off while the pipeline still runs, because the progress must include the pipeline's last commit.
func (s *supervisor) registerOp(clients *clientSet) state.SetPipelines {
	op := state.SetPipelines{At: time.Now().UTC(), PreviousNames: map[string]string{}}
	origins := s.origins(clients)
	for _, spec := range clients.specs {
		if _, occupied := origins.Displaced[spec.name]; occupied {
			continue
		}
		op.Names = append(op.Names, spec.name)
		if from, known := origins.ByPipeline[spec.name]; known && from.Pipeline != spec.name &&
			!s.isRunning(spec.name) && !s.isRunning(from.Pipeline) {
			op.PreviousNames[spec.name] = from.Pipeline
		}
	}
	return op
}

// minForgetInterval is the shortest time between two registrations whose only purpose is to make the
// replicated state delete removed pipelines.
const minForgetInterval = 10 * time.Minute

// isForgettingDue reports whether it is time to register the unchanged pipelines again. The
// replicated state deletes a removed pipeline only during a registration, and the settings may not
// change for weeks.
func (s *supervisor) isForgettingDue() bool {
	return time.Since(s.registeredAt) >= minForgetInterval &&
		slices.ContainsFunc(s.state.Pipelines(), func(p state.PipelineInfo) bool {
			return !p.RemovedAt.IsZero() && time.Since(p.RemovedAt) >= state.RemovedPipelineRetention
		})
}
