package preview

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher/normalise"
)

// effectCounter counts what would happen at once to the open alerts of one destination if the tried
// (proposed) settings replaced the settings in use.
type effectCounter struct {
	v1.SimulatedEffect
	lastAlerts []*alert.Alert     // see Forecast.MustBePredictedLast
	forecast   *pipeline.Forecast // predicts what the tried settings would send
	// forecastInUse predicts what the settings in use would send. It is nil if they send nothing to
	// this receiver, or if the SCOM groups that they select cannot be read.
	forecastInUse      *pipeline.Forecast
	trial              *Trial   // compares an alert's event under the two settings
	groups             []string // the Groups in the tried settings
	resendsAll         bool     // the destination is sent all its open alerts: periodically, or because it has a new receiver
	lacksAllAlerts     bool     // the destination has lost its open alerts, or never had them
	missedStateChanges bool     // the settings in use do not send changes of the resolution state, but the tried ones do

	// countsOnlyKept is set for a pager whose own settings stay the same. Its alerts may still move
	// to another pager.
	countsOnlyKept bool

	groupsInUse  []string
	shortensHold bool // the tried settings shorten HoldSeconds, the time for which a new alert waits before it is sent

	usesMaintenance bool // the tried Filter tests maintenance mode
	usedMaintenance bool // so does the Filter in use; equal to usesMaintenance for a new destination
}

// isReceiverUnserved reports whether the settings in use send nothing to the destination's receiver.
// from is the existing pipeline that the destination would continue.
func isReceiverUnserved(d settings.Destination, from settings.Origin) bool {
	return !from.RemovedAt.IsZero() || !d.SameReceiver(from.Destination) || !from.LastSettings.IsActiveAlertPolling
}

// affects reports whether the tried settings may change which alerts the destination gets, when it
// gets them, or the events that are made from them.
func (r *DryRun) affects(d settings.Destination, from settings.Origin) bool {
	old := from.Destination
	return from.Pipeline != d.Pipeline() || isReceiverUnserved(d, from) || d.SelectionText() != old.SelectionText() ||
		r.tried.SendPolicy(d) != from.LastSettings.SendPolicy(old) ||
		!slices.Equal(r.tried.DescribeMuteWindows(d), from.LastSettings.DescribeMuteWindows(old)) ||
		!reflect.DeepEqual(delivery.EventConfig(r.node, r.tried, r.triedGroup, d, 0),
			delivery.EventConfig(r.node, from.LastSettings, r.groupInUse, old, 0))
}

// changesPagers reports whether the tried settings change which pagers there are, or what they select.
func (r *DryRun) changesPagers() bool {
	selections := func(cfg *settings.Cluster) []string {
		pagers := lists.Filter(cfg.AlertPipelines(), func(d settings.Destination) bool { return d.LifeCycle().IsPager() })
		return lists.Map(pagers, settings.Destination.SelectionText)
	}
	return !slices.Equal(selections(r.inUse), selections(r.tried))
}

// encoderWithHandovers lets a forecast see the other pagers, as a running pipeline does.
type encoderWithHandovers struct {
	*normalise.Normaliser
	handovers func() *delivery.Handovers
}

func (e encoderWithHandovers) AwaitsHandover(a *alert.Alert) bool {
	return e.handovers().AwaitsHandover(a)
}

func (r *DryRun) withHandovers(n *normalise.Normaliser, history settings.History, d settings.Destination) pipeline.Encoder {
	handovers := func() *delivery.Handovers { return delivery.NewHandovers(r.state, history, d, r.triedGroup) }
	return encoderWithHandovers{Normaliser: n, handovers: sync.OnceValue(handovers)}
}

// newEffectCounter returns a counter for the destination. It returns nil if the destination is not
// affected, or if its alerts cannot be counted. It can return both a counter and a warning.
func (r *DryRun) newEffectCounter(d settings.Destination) (e *effectCounter, warning error) {
	from := r.origins.ByPipeline[d.Pipeline()]
	if r.state == nil || !r.tried.IsActiveAlertPolling {
		return nil, nil
	}
	isAffected := r.affects(d, from)
	hasReadGroups := r.groups.fault(d.Groups) == nil
	mayBeginToKeep := d.LifeCycle().IsPager() && r.changesPagers() && hasReadGroups
	if !isAffected && !mayBeginToKeep {
		return nil, nil
	}
	t, err := r.newTrial(d, from)
	if err != nil {
		return nil, err
	}
	if err := r.groups.fault(d.Groups); err != nil {
		return nil, fmt.Errorf("the alerts that would be sent now are not counted, because the Groups could not be read: %w", err)
	}

	t.proposed.UseTeamLedgers(delivery.NewTeamLedgers(r.state, r.tried, d, r.origins))
	cfg := delivery.PipelineConfig(r.tried, d, 0)
	mutes := r.triedMutes.ForDestination(d.Name, r.triedVersion)
	moves := d.DropsDuplicates() && !d.SameReceiver(from.Destination)
	e = &effectCounter{
		forecast:    delivery.NewForecast(r.state, from.Pipeline, cfg, r.withHandovers(t.proposed, r.history, d), mutes),
		trial:       t,
		groups:      d.Groups,
		groupsInUse: from.Destination.Groups,
		resendsAll:  cfg.LifeCycle.NeedsRefresh || moves,
	}
	e.countsOnlyKept = !isAffected
	e.Pager = d.LifeCycle().IsPager()
	e.lacksAllAlerts = isReceiverUnserved(d, from)
	cfgInUse := cfg
	if from.LastSettings != nil {
		cfgInUse = delivery.PipelineConfig(from.LastSettings, from.Destination, 0)
	}
	e.missedStateChanges = cfgInUse.Changes == decide.ChangesOpenClose && cfg.Changes != decide.ChangesOpenClose
	e.usesMaintenance = cfg.UsesMaintenance
	e.usedMaintenance = cfgInUse.UsesMaintenance
	// If the SCOM groups of the settings in use cannot be read, assume that those settings send
	// nothing. The tried settings may repair the groups, so every alert that they would send counts as
	// an effect of the change.
	if t.current != nil && !e.lacksAllAlerts && r.groups.fault(e.groupsInUse) == nil {
		t.current.UseTeamLedgers(delivery.NewTeamLedgers(r.state, from.LastSettings, from.Destination, settings.Origins{}))
		mutesInUse := r.mutesInUse.ForDestination(from.Destination.Name, r.triedVersion-1)
		encoderInUse := r.withHandovers(t.current, r.historyInUse, from.Destination)
		e.forecastInUse = delivery.NewForecast(r.state, from.Pipeline, cfgInUse, encoderInUse, mutesInUse)
		e.shortensHold = cfg.Hold < cfgInUse.Hold
	}
	if !isAffected {
		return e, nil
	}
	return e, r.groups.gap(d.Groups)
}

// wasInGroups reports whether the alert is in the SCOM groups that the settings in use select.
func (e *effectCounter) wasInGroups(a *alert.Alert) bool {
	return a.Groups.IsSelectedBy(e.groupsInUse)
}

// isSentAnyway reports whether the settings in use would send the alert too, so that sending it is
// not an effect of the change. It is false if the tried settings shorten HoldSeconds, because they
// may then send the alert sooner.
func (e *effectCounter) isSentAnyway(a *alert.Alert) bool {
	if e.forecastInUse == nil || e.shortensHold {
		return false
	}
	prediction := e.forecastInUse.Predict(a, e.wasInGroups(a))
	opened := !prediction.Open && prediction.WouldSend
	return opened || prediction.FailsAgain
}

// isSummarisedAnyway reports whether the settings in use hold back the alert too.
func (e *effectCounter) isSummarisedAnyway(a *alert.Alert) bool {
	return e.forecastInUse != nil && e.forecastInUse.Predict(a, e.wasInGroups(a)).Summarised
}

// beginsToKeep reports whether the tried settings leave the destination the reminders of an alert
// that it does not select, and the settings in use do not.
func (e *effectCounter) beginsToKeep(a *alert.Alert, inGroups bool) bool {
	keeps := func(forecast *pipeline.Forecast, n *normalise.Normaliser, inGroups bool) bool {
		return forecast != nil && forecast.Reminds(a, inGroups) && (!inGroups || !n.Wants(a))
	}
	return keeps(e.forecast, e.trial.proposed, inGroups) && !keeps(e.forecastInUse, e.trial.current, e.wasInGroups(a))
}

// add counts the effect of the tried settings on one alert, or leaves that to result.
func (e *effectCounter) add(a *alert.Alert) {
	if e.forecast.MustBePredictedLast(a) {
		e.lastAlerts = append(e.lastAlerts, new(*a))
		return
	}
	e.count(a)
}

func (e *effectCounter) count(a *alert.Alert) {
	inGroups := a.Groups.IsSelectedBy(e.groups)
	prediction := e.forecast.Predict(a, inGroups)
	opened := !prediction.Open && prediction.WouldSend
	sent := opened || prediction.FailsAgain
	repeated := prediction.Open && e.resendsAll
	repeatIsNew := repeated && (e.lacksAllAlerts || e.trial.ChangesEvent(a))
	switch {
	case prediction.Open && !prediction.WouldSend && !repeatIsNew && e.beginsToKeep(a, inGroups):
		e.Kept++
	case e.countsOnlyKept:
	case prediction.Muted:
		e.Muted++
	case prediction.Summarised:
		if !e.isSummarisedAnyway(a) {
			e.Summarised++
		}
	case sent && e.isSentAnyway(a):
		e.Waiting++
	case sent, repeatIsNew:
		e.Opened++
	case !prediction.Open, prediction.WouldSend, e.resendsAll:
	case e.forecast.Reminds(a, inGroups) && (e.forecastInUse == nil || !e.forecastInUse.Reminds(a, e.wasInGroups(a))):
		e.Reminded++
	case !e.trial.proposed.MergesByKey(): // sending the alert again would not update its message, but add one
	case e.trial.ChangesEvent(a), e.missedStateChanges && a.ResolutionState != alert.StateNew:
		e.Outdated++
	}
}

// result returns the effect on all added alerts. Only now is it known which batches are too small for a
// summary, so that their alerts are sent by name.
func (e *effectCounter) result() *v1.SimulatedEffect {
	for _, a := range e.lastAlerts {
		e.count(a)
	}
	byName := e.forecast.CountSentByName()
	if e.forecastInUse != nil {
		byName -= e.forecastInUse.CountSentByName()
	}
	byName = min(max(byName, 0), e.Summarised)
	effect := e.SimulatedEffect
	effect.Opened += byName
	effect.Summarised -= byName
	return &effect
}
