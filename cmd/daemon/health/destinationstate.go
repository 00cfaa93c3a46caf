package health

import (
	"cmp"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
)

// EvaluateDestinations derives each destination's state from the rest of the status, including the
// verdict.
func EvaluateDestinations(s *v1.Status) []v1.Destination {
	names := slices.Concat(lists.Map(s.LAMs, func(l v1.LAM) string { return l.Destination }),
		lists.Map(s.Pipelines, v1.Pipeline.Destination))
	var all []v1.Destination
	for _, name := range lists.Unique(names) {
		d := v1.Destination{Name: name}
		servers, pipelines := s.PartsOf(name)
		if len(servers) > 0 {
			d.Product = settings.ProductName(servers[0].Type)
		}
		d.Condition, d.State, d.Detail = destinationState(s, servers, sumProgress(pipelines))
		if back := s.SyncBackOf(name); back != nil && back.Uncompared > 0 {
			// First, because the Overview page clips the text.
			d.Detail = human.Join(" · ", "SyncBack: "+human.Number(back.Uncompared)+" left to compare", d.Detail)
		}
		all = append(all, d)
	}
	return all
}

// markPagers sets Pager, which only the settings show.
func markPagers(all []v1.Destination, cfg *settings.Cluster) {
	if cfg == nil {
		return
	}
	for _, d := range cfg.AllDestinations() {
		i := slices.IndexFunc(all, func(shown v1.Destination) bool { return shown.Name == d.Name })
		if i >= 0 && d.LifeCycle().IsPager() {
			all[i].Pager = true
		}
	}
}

// markAffectedPipelines sets Finding on each of the leader's pipelines that a finding affects. Some
// faults, such as a missing group, appear in no phase or counter.
func markAffectedPipelines(s *v1.Status, findings []finding) {
	for i := range s.Pipelines {
		p := &s.Pipelines[i]
		if j := slices.IndexFunc(findings, func(f finding) bool { return f.affects(p) }); j >= 0 && s.Leader == s.Node {
			p.Finding = findings[j].headline
		}
	}
}

// affects reports whether the pipeline's destination may differ from SCOM because of the finding.
func (f finding) affects(p *v1.Pipeline) bool {
	switch f.Cause {
	case alert.CauseNoAlertsVisible, alert.CausePollingOff:
		return !p.OfEvents()
	case alert.CauseDestinationUnusable:
		return f.server == p.Destination()
	case alert.CauseSyncBack, alert.CauseSyncBackFindsNothing, alert.CauseEndedButOpenInSCOM:
		return f.Subject == p.Destination()
	}
	return f.Subject == p.Name
}

// destinationState returns how a destination is displayed. Without a fault the state is "Up to
// date", "Connected" or "Idle". The pages display the three alike, but scripts may depend on them.
func destinationState(
	s *v1.Status, servers []v1.LAM, progress destinationProgress,
) (_ v1.Condition, state, detail string) {
	failing := slices.DeleteFunc(slices.Clone(servers), func(l v1.LAM) bool { return l.State != "failing" })
	last := "no alert sent yet"
	if !progress.lastSent.IsZero() {
		last = "last alert " + human.Ago(s.Time, progress.lastSent)
	} else if progress.everSent {
		last = "no alert since the restart"
	}
	if progress.queued > 0 {
		last = human.Number(progress.queued) + " queued · " + last
	}
	if progress.onHold > 0 {
		last = human.Number(progress.onHold) + " on hold · " + last
	}
	isDown := progress.phases[pipeline.PhaseDestinationDown] || progress.phases[phaseDestinationDown] ||
		slices.ContainsFunc(failing, func(l v1.LAM) bool { return l.InUse })

	switch {
	case isDown:
		return v1.ConditionFailing, "Down", progress.backlogText()
	case s.Leader == "":
		return v1.ConditionCaution, "Waiting", s.WhyUnknown()
	case !progress.running:
		return v1.ConditionUnknown, "Unknown", s.WhyUnknown()
	case progress.phases[pipeline.PhaseBlocked] || progress.phases[pipeline.PhaseStopped]:
		return v1.ConditionFailing, "Blocked", progress.backlogText()
	case progress.phases[pipeline.PhaseSCOMDown]:
		return v1.ConditionCaution, "Waiting for SCOM", last
	case progress.phases[pipeline.PhaseClusterDown]:
		return v1.ConditionCaution, "Waiting", "the cluster cannot store the cursor"
	case progress.phases[pipeline.PhaseRateLimited]:
		return v1.ConditionCaution, "Rate-limited", progress.backlogText()
	case progress.retrying:
		return v1.ConditionCaution, "Retrying", progress.backlogText()
	case progress.parked > 0:
		return v1.ConditionCaution, "Rejected", human.Number(progress.parked) + " parked"
	case progress.isCatchingUp():
		return v1.ConditionUnknown, "Catching up", progress.backlogText()
	case progress.finding != "":
		return v1.ConditionCaution, "Degraded", progress.finding
	case len(failing) > 0:
		return v1.ConditionCaution, "Connected", failing[0].Name + " is down"
	case s.Verdict.Level == v1.OK:
		return v1.ConditionOK, "Up to date", last
	case slices.ContainsFunc(servers, func(l v1.LAM) bool { return l.State == "ok" }):
		return v1.ConditionOK, "Connected", last
	}
	return v1.ConditionUnknown, "Idle", last
}

// destinationProgress sums up the pipelines of one destination.
type destinationProgress struct {
	running  bool            // some pipeline is running
	retrying bool            // some pipeline retries rejected events
	everSent bool            // the destination has accepted an event, under any leader
	finding  string          // headline of the first finding that affects a pipeline
	phases   map[string]bool // the pipelines' current phases
	lastSent time.Time

	lag         time.Duration
	lagKnown    bool
	waiting     int  // undelivered changes, without the queued ones
	moreWaiting bool // SCOM may hold changes that were not read yet
	queued      int  // changes that wait only for the configured rate limit
	onHold      int  // alerts that HoldSeconds delays
	parked      int
}

func sumProgress(pipelines []v1.Pipeline) destinationProgress {
	hasAlerts := slices.ContainsFunc(pipelines, func(p v1.Pipeline) bool { return p.Phase != "" && !p.OfEvents() })
	sum := destinationProgress{lagKnown: true, phases: map[string]bool{}}
	for _, p := range pipelines {
		if p.Paced && p.Finding == "" && p.Phase == pipeline.PhaseRateLimited { // the configured limit is no fault
			p.Phase = pipeline.PhaseCatchingUp
			if p.Flow.Waiting <= maxRoutineQueue {
				sum.queued += p.Flow.Waiting
				p.Phase = pipeline.PhaseIdle
				p.Flow = v1.Flow{}
			}
		}

		sum.finding = cmp.Or(sum.finding, p.Finding)
		sum.everSent = sum.everSent || p.Sent > 0
		sum.running = sum.running || p.Phase != ""
		sum.phases[p.Phase] = true
		sum.waiting += p.Flow.Waiting
		sum.onHold += p.OnHold
		sum.parked += p.Parked
		sum.lastSent = later(sum.lastSent, p.LastAlert)

		// Events are polled less often. If there is a pipeline of alerts too, their lag counts only
		// outside the routine phases.
		routine := p.Phase == pipeline.PhaseIdle || p.Phase == pipeline.PhasePolling
		ignoresLag := p.OfEvents() && hasAlerts && routine
		if p.Phase != "" && !ignoresLag {
			sum.lagKnown = sum.lagKnown && p.LagKnown
			sum.moreWaiting = sum.moreWaiting || p.Flow.MoreWaiting
			sum.lag = max(sum.lag, time.Duration(min(p.LagSeconds, 1e9)*float64(time.Second)))
		}
		sum.retrying = sum.retrying || p.Retrying > 0
	}
	return sum
}

func (p destinationProgress) isCatchingUp() bool {
	isReading := p.phases[pipeline.PhaseFirstRead] || p.phases[pipeline.PhaseCatchingUp]
	isLate := p.waiting > 0 && p.lag >= maxRoutineDelay
	return isReading || !p.lagKnown || p.moreWaiting || isLate
}

// backlogText describes how many changes wait, and for how long.
func (p destinationProgress) backlogText() string {
	switch {
	case !p.running:
		return "backlog unknown"
	case !p.lagKnown:
		return "SCOM has not been read completely yet"
	case p.waiting == 0 && p.moreWaiting && p.lag < maxRoutineDelay:
		return "changes may be waiting in SCOM"
	case p.waiting == 0 && p.moreWaiting:
		return "SCOM was read up to " + human.Duration(p.lag) + " ago"
	case p.waiting == 0:
		return "nothing waiting"
	case p.moreWaiting:
		return human.Number(p.waiting) + " waiting, and more may be in SCOM · oldest " + human.Duration(p.lag)
	}
	return human.Number(p.waiting) + " waiting · oldest " + human.Duration(p.lag)
}
