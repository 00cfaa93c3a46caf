package delivery

import (
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/source"
)

// A catch-all evaluates its teams' selections itself, and never waits for their pipelines. So a
// team's mute, hold or outage diverts nothing.

// TeamLedgers implements normalise.TeamLedgers with the replicated state.
type TeamLedgers struct {
	state     *state.State
	catchAll  pipelineLedger
	teams     map[string]pipelineLedger
	createdAt alert.Millis
}

// pipelineLedger says where the state has a pipeline, and how to read its entries.
type pipelineLedger struct {
	name, origin string // they differ after a rename
	lifeCycle    decide.LifeCycle
	startsNow    bool // its FirstStart is "now"
	sendsSkipped bool
}

func newPipelineLedger(cfg *settings.Cluster, d settings.Destination, origins settings.Origins) pipelineLedger {
	policy := cfg.SendPolicy(d)
	return pipelineLedger{
		name:         d.Pipeline(),
		origin:       origins.ByPipeline[d.Pipeline()].Pipeline,
		lifeCycle:    d.LifeCycle(),
		startsNow:    policy.FirstStart == "now",
		sendsSkipped: policy.SendSkipped,
	}
}

// NewTeamLedgers returns the ledgers of the teams that the catch-all names.
func NewTeamLedgers(st *state.State, cfg *settings.Cluster, catchAll settings.Destination, origins settings.Origins) *TeamLedgers {
	l := &TeamLedgers{
		state:     st,
		catchAll:  newPipelineLedger(cfg, catchAll, origins),
		teams:     map[string]pipelineLedger{},
		createdAt: alert.MillisOf(time.Now()),
	}
	for _, d := range catchAll.Unless {
		l.teams[d.Name] = newPipelineLedger(cfg, d, origins)
	}
	return l
}

// Keeps reports whether the team has been sent the alert, and so gets its changes. A new fault is no
// such change, because a team is told of that only while it selects the alert.
func (l *TeamLedgers) Keeps(name string, a *alert.Alert) bool {
	team := l.teams[name]
	last := team.entry(l.state, a.ID).Last

	isOpenAgain := a.FailedSinceResolved || alert.MillisOf(a.LastModified) > last.LastModified
	wasReopened := team.lifeCycle.IsEndState(last.State) && !team.lifeCycle.IsEndState(a.ResolutionState) && isOpenAgain
	// The team may or may not have read the repeat yet.
	hasUnsentRepeat := last.Repeat.Unreported || a.RepeatCount > int64(last.Repeat.Count)
	failedAgain := last.Repeat.IsCounted && hasUnsentRepeat && a.ResolutionState == alert.StateNew
	return last.IsConfirmed() && !wasReopened && !failedAgain
}

// Skips reports whether the alert is older than the team, but not than the catch-all. If a mute or a
// summary has held it back there, a new team would otherwise take it from the only pager that sends it.
func (l *TeamLedgers) Skips(name string, a *alert.Alert) bool {
	team := l.teams[name]
	entry := team.entry(l.state, a.ID)
	if team.sendsSkipped || entry.Last.Exists() {
		return false
	}

	isUnread := entry.Baseline.Kind == ledger.NoBaseline
	isOlder := entry.Baseline.Kind == ledger.BaselineOlder || isUnread && alert.MillisOf(a.LastModified) < l.floor(team)
	return isOlder && alert.MillisOf(a.TimeAdded) >= l.floor(l.catchAll)
}

// entry returns the pipeline's entry of an alert. A renamed pipeline's entries keep the old name until
// the old pipeline has stopped. In this order, they are found even if they move between the two reads.
func (p pipelineLedger) entry(st *state.State, id alert.ID) (entry ledger.Entry) {
	if p.origin != p.name {
		entry = st.Entry(p.origin, id)
	}
	if p.origin == p.name || st.HasStarted(p.name) {
		entry = st.Entry(p.name, id)
	}
	return entry
}

// floor returns the time before which the pipeline's first start has skipped changes, or will skip them.
func (l *TeamLedgers) floor(p pipelineLedger) alert.Millis {
	for _, name := range []string{p.origin, p.name} {
		if position, _ := l.state.Pipeline(name); position.Started || position.Floor != 0 {
			return position.Floor
		}
	}
	if p.startsNow {
		return l.createdAt
	}
	return 0
}

// maxSCOMClockLag is how far SCOM's clock is assumed to be behind, before the first poll has read it.
const maxSCOMClockLag = time.Minute

// withGroupsOfTeams makes a source tell a catch-all which alerts are in its teams' SCOM groups.
func (c *clientSet) withGroupsOfTeams(inner mirror.Source, st *state.State, spec *pipelineSpec, encoder *pipelineEncoder) mirror.Source {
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
