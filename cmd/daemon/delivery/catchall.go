package delivery

import (
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/source"
)

// A catch-all evaluates its teams' selections itself, and never waits for their pipelines. So a
// team's mute, hold or outage diverts nothing.

// WasSentToTeam returns a function that reports whether a team of the catch-all has been sent the
// alert, and so gets its changes whatever it selects now. An alert that was reopened after its end
// does not count.
func WasSentToTeam(st *state.State, catchAll settings.Destination, origins settings.Origins) func(team string, a *alert.Alert) bool {
	type teamLedger struct {
		pipeline, origin string
		lifeCycle        decide.LifeCycle
	}
	teams := map[string]teamLedger{}
	for _, d := range catchAll.Unless {
		teams[d.Name] = teamLedger{pipeline: d.Pipeline(), origin: origins.ByPipeline[d.Pipeline()].Pipeline, lifeCycle: d.LifeCycle()}
	}

	return func(name string, a *alert.Alert) bool {
		// A renamed team's entries keep the old name until its old pipeline has stopped. In this
		// order, they are found even if they move between the two reads.
		team := teams[name]
		var last ledger.Last
		if team.origin != team.pipeline {
			last = st.Entry(team.origin, a.ID).Last
		}
		if team.origin == team.pipeline || st.HasStarted(team.pipeline) {
			last = st.Entry(team.pipeline, a.ID).Last
		}

		isOpenAgain := a.FailedSinceResolved || alert.MillisOf(a.LastModified) > last.LastModified
		wasReopened := team.lifeCycle.IsEndState(last.State) && !team.lifeCycle.IsEndState(a.ResolutionState) && isOpenAgain
		return last.IsConfirmed() && !wasReopened
	}
}

// maxSCOMClockLag is how far SCOM's clock is assumed to be behind, before the first poll has read it.
const maxSCOMClockLag = time.Minute

// withGroupsOfTeams makes a source tell a catch-all which alerts are in its teams' SCOM groups.
func (c *clientSet) withGroupsOfTeams(inner pipeline.Source, st *state.State, spec *pipelineSpec, encoder *pipelineEncoder) pipeline.Source {
	groups := spec.destination.GroupsOfTeams()
	if len(groups) == 0 {
		return inner
	}
	position, _ := st.Pipeline(spec.name)
	decidedUpTo := position.Cursor
	if !position.Started && spec.pollerConfig.FirstStart == pipeline.FirstStartNow {
		decidedUpTo = alert.MillisOf(time.Now().Add(-maxSCOMClockLag))
	}
	policy := decide.Policy{Filter: encoder, LifeCycle: spec.destination.LifeCycle()}
	return &source.Membership{Source: inner, Groups: groups, Lists: c.computers, Matters: policy.MaySelect, DecidedUpTo: decidedUpTo}
}
