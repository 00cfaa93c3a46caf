package pipeline

import (
	"cmp"
	"fmt"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/window"
)

// upToDate reports whether the reader has caught up with SCOM, and every row fitted into the
// delivered map, the size-limited store of sent versions.
func (r *reader) upToDate() bool {
	return r.feed.Progress().UpToDate && r.capacity.oldestOverflow == 0
}

// catchUpProgress returns the time up to which SCOM has been read, or zero if the
// reader is up to date.
func (r *reader) catchUpProgress() alert.Millis {
	if r.upToDate() {
		return 0
	}
	return max(r.feed.Progress().ReadUpTo, r.feed.Bookmark().Cursor)
}

// phaseOf describes what is being read for the pipeline.
func (p *Pipeline) phaseOf(activity mirror.Activity) (phase, progress string) {
	plan := activity.Plan
	since := "since " + shortTime(plan.Query.From)
	switch {
	case activity.IsSweeping:
		return PhaseReconciling, ""
	case activity.IsIdle:
		return PhaseIdle, ""
	case plan.Kind == window.KindFirstReadPart:
		return PhaseFirstRead, fmt.Sprintf("open alerts last modified before %s, %d parts left",
			shortTime(cmp.Or(plan.Query.To, p.mirror.Clock().Now())), plan.SlicesLeft)
	case activity.IsFirst && p.cfg.Stream == StreamEvents:
		return PhaseFirstRead, ""
	case activity.IsFirst:
		return PhaseFirstRead, "all open alerts"
	case plan.Kind == window.KindLastSlice:
		return PhaseCatchingUp, since + ", last slice"
	case plan.Kind == window.KindSlice && plan.SlicesLeft < 2:
		return PhaseCatchingUp, since
	case plan.Kind == window.KindSlice:
		return PhaseCatchingUp, fmt.Sprintf("%s to %s, %d slices left", shortTime(plan.Query.From), shortTime(plan.Query.To), plan.SlicesLeft)
	}
	return PhasePolling, ""
}

func shortTime(m alert.Millis) string { return m.Time().Format("Jan 2 15:04:05 UTC") }
