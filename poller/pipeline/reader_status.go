package pipeline

import (
	"cmp"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

// upToDate reports whether the reader has caught up with SCOM, and every row fitted into the
// delivered map, the size-limited store of sent versions.
func (r *reader) upToDate() bool {
	return r.window.Progress().UpToDate && r.capacity.oldestOverflow == 0
}

// isInStep reports whether the reader can share its next poll with other pipelines. That requires
// that the reader is up to date, and that no slow destination has delayed its last step, which
// began at start.
func (r *reader) isInStep(start time.Time) bool {
	return r.upToDate() && !r.retries.failing() && r.query.timing.Served() &&
		time.Since(start)-r.query.timing.Took < maxInStepDelay
}

// catchUpProgress returns the time up to which SCOM has been read, or zero if the
// reader is up to date.
func (r *reader) catchUpProgress() alert.Millis {
	if r.upToDate() {
		return 0
	}
	return max(r.window.Progress().ReadUpTo, r.window.Position().Cursor)
}

// reportPhase describes the planned query in the pipeline's status.
func (r *reader) reportPhase(plan window.Plan) {
	live := &r.pipeline.live
	switch plan.Kind {
	case window.KindProbe: // a test query keeps the phase of the query that failed
	case window.KindDate, window.KindFirstRead:
		if r.window.Position().Started {
			return
		}
		if r.pipeline.cfg.Stream == StreamEvents {
			live.setPhase(PhaseFirstRead, "")
			return
		}
		live.setPhase(PhaseFirstRead, "all open alerts")
	case window.KindFirstReadPart:
		live.setPhase(PhaseFirstRead, fmt.Sprintf("open alerts last modified before %s, %d parts left",
			shortTime(cmp.Or(plan.Query.To, r.clock.now())), plan.SlicesLeft))
	case window.KindSlice:
		if plan.SlicesLeft < 2 {
			live.setPhase(PhaseCatchingUp, "since "+shortTime(plan.Query.From))
			return
		}
		live.setPhase(PhaseCatchingUp, fmt.Sprintf("%s to %s, %d slices left",
			shortTime(plan.Query.From), shortTime(plan.Query.To), plan.SlicesLeft))
	case window.KindLastSlice:
		live.setPhase(PhaseCatchingUp, "since "+shortTime(plan.Query.From)+", last slice")
	default:
		live.setPhase(PhasePolling, "")
	}
}

func shortTime(m alert.Millis) string { return m.Time().Format("Jan 2 15:04:05 UTC") }
