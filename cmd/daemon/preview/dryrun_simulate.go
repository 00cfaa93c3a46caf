package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

// errEnoughAlerts aborts a query once MaxAlerts rows have been read.
var errEnoughAlerts = errors.New("there are enough alerts")

// Leader lends its session at SCOM. A delivery.Runner implements it.
type Leader interface {
	Session() (delivery.Session, error)
}

// Simulate runs a dry run of the settings in text, using the leader's session at SCOM.
func Simulate(ctx context.Context, leader Leader, text []byte, query v1.SimulateQuery) (v1.Simulation, error) {
	session, err := leader.Session()
	if err != nil {
		return v1.Simulation{}, err
	}
	cfg, faults := settings.ParseCluster(settings.ClusterFileName, settings.Unmasked(text, session.State.Config().Text),
		settings.Options{Dir: session.Node.Dir})
	if err := faults.Err(); err != nil {
		return v1.Simulation{}, err
	}

	inUse, err := session.Settings.Get()
	if err != nil {
		inUse = session.OpenedWith // the leader continues with them
	}

	group := session.State.ManagementGroup()
	history := session.Settings.History().With(cfg)
	run := DryRun{
		node:         session.Node,
		scom:         session.SCOM,
		alerts:       session.Alerts,
		computers:    session.Computers,
		inUse:        inUse,
		tried:        cfg,
		origins:      session.Settings.OriginsOf(cfg),
		state:        session.State,
		history:      history,
		historyInUse: session.Settings.History(),
		triedGroup:   cmp.Or(cfg.ManagementGroup, group),
		triedMutes:   mute.NewList(session.State.Mutes(), history),
		triedVersion: history[0].Number,
		mutesInUse:   mute.NewList(session.State.Mutes(), session.Settings.History()),
	}
	// The name of the management group (the SCOM installation) is unknown until the first
	// destination is added, because only a running pipeline commits it. So query SCOM for it.
	if run.triedGroup == "" {
		if err := run.findManagementGroup(ctx); err != nil {
			return v1.Simulation{}, fmt.Errorf("SCOM does not respond: %w", err)
		}
	}
	run.groupInUse = cmp.Or(group, session.OpenedWith.ManagementGroup, run.triedGroup)
	return run.Simulate(ctx, query)
}

// Simulate compares how the settings in use and the tried (proposed) settings treat SCOM's alerts.
// It reads the open alerts and those that changed in the last day, up to MaxAlerts, and then
// does the same for SCOM's events. If query names an alert, it reads only that alert.
func (r *DryRun) Simulate(ctx context.Context, query v1.SimulateQuery) (v1.Simulation, error) {
	simulation := v1.Simulation{Hours: LookbackHours}
	trials, err := r.newTrials(r.tried.AlertPipelines())
	if err != nil {
		return simulation, err
	}
	q := alert.Query{
		Open:          true,
		OpenOrChanged: true,
		From:          alert.MillisOf(time.Now().Add(-LookbackHours * time.Hour)),
	}
	source := r.newSource()
	for _, t := range trials {
		source.encoders = append(source.encoders, t.Encoders()...)
		t.EnableListing(query.List, query.Alert != "", MaxListedAlerts/len(trials))
	}
	if query.Alert != "" {
		id, err := alert.ParseID(query.Alert)
		if err != nil {
			return simulation, err
		}
		q = alert.Query{IDs: []alert.ID{id}}
	}

	orphans, err := r.newOrphanCounter()
	if err != nil {
		return simulation, err
	}
	source.encoders = append(source.encoders, orphans.encoders...)
	r.readAllGroups(ctx, q)
	destinations := r.tried.AlertPipelines()
	examples := make([]*Example, len(trials))
	effects := make([]*effectCounter, len(trials))
	warnings := make([]error, len(trials))
	for i, d := range destinations {
		if query.Alert == "" {
			effects[i], warnings[i] = r.newEffectCounter(d)
			examples[i] = r.exampleFor(d)
		}
		if effects[i] != nil {
			source.encoders = append(source.encoders, effects[i].trial.Encoders()...)
		}
	}

	if err := r.refreshMaintenance(ctx, effects); err != nil {
		return simulation, fmt.Errorf("SCOM does not respond: %w", err)
	}

	seen := map[alert.ID]bool{} // SCOM may return a row twice
	response, err := source.Poll(ctx, q, func(row alert.Row) error {
		if row.Alert == nil || seen[row.Alert.ID] { // Alert is nil if the row cannot be decoded
			return nil
		}
		seen[row.Alert.ID] = true
		if simulation.Tried == MaxAlerts {
			return errEnoughAlerts
		}
		simulation.Tried++
		if !row.Alert.Closed() {
			simulation.Open++
		}
		orphans.add(row.Alert)
		for i, t := range trials {
			t.Add(row.Alert)
			if effects[i] != nil {
				effects[i].add(row.Alert)
			}
			examples[i].Add(row.Alert, row.Alert.Groups.IsSelectedBy(destinations[i].Groups))
		}
		return nil
	})

	simulation.Orphans = orphans.result
	simulation.More = errors.Is(err, errEnoughAlerts)
	if err != nil && !simulation.More {
		return simulation, fmt.Errorf("SCOM does not respond: %w", err)
	}
	if query.Alert != "" && simulation.Tried == 0 {
		return simulation, errors.New("SCOM shows no alert with the id " + query.Alert)
	}
	for i, d := range destinations {
		result := trials[i].Result()
		result.Message = examples[i].Message()
		_, known := r.origins.ByPipeline[d.Pipeline()]
		result.StartsNow = !known && r.tried.SendPolicy(d).FirstStart == "now"
		if e := effects[i]; e != nil && (!e.countsOnlyKept || e.Kept > 0) {
			result.Effect = e.result()
		}
		if warnings[i] != nil {
			result.Warnings = append(result.Warnings, human.Sentence(warnings[i].Error()))
		}
		if gap := r.groups.gap(d.GroupsOfTeams()); gap != nil {
			result.Warnings = append(result.Warnings, human.Sentence("The figures include alerts of the teams in Unless: "+gap.Error()))
		}
		if source.affects(trials[i].Encoders()...) {
			result.Warnings = append(result.Warnings, source.warning())
		}
		if fault := response.HostStatus.ListFault; fault != "" && delivery.PipelineConfig(r.tried, d, 0).UsesHost {
			result.Warnings = append(result.Warnings,
				human.Sentence("The servers of SQL instances are guessed, without SCOM's list of computers: "+fault))
		}
		if len(d.Groups) > 0 {
			result.Warnings = append(result.Warnings, "The figures for the last day ignore Groups: they count the alerts of all groups.")
		}
		simulation.Destinations = append(simulation.Destinations, result)
	}
	if query.Alert == "" {
		simulation.Events, err = r.simulateEvents(ctx, query.List)
	}
	return simulation, err
}

// timeReservedForResult is how long before a dry run's deadline it stops reading SCOM's events, so
// that the results for the alerts are still returned in time.
const timeReservedForResult = 5 * time.Second

// simulateEvents is like Simulate for SCOM's events of the last day. It reads them hour by hour,
// the latest first, because there may be more than can be read in time. A failure to read them is
// reported in the result, and does not fail the dry run of the alerts.
func (r *DryRun) simulateEvents(ctx context.Context, list bool) (*v1.SimulatedEvents, error) {
	destinations := r.tried.EventPipelines()
	if len(destinations) == 0 {
		return nil, nil
	}
	trials, err := r.newTrials(destinations)
	if err != nil {
		return nil, err
	}
	examples := make([]*Example, len(trials))
	for i, t := range trials {
		t.EnableListing(list, false, maxListedEvents/len(trials))
		examples[i] = r.exampleFor(destinations[i])
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-timeReservedForResult))
		defer cancel()
	}

	out := &v1.SimulatedEvents{Destinations: []v1.SimulatedDestination{}}
	now := time.Now()
	seen := map[alert.ID]bool{} // SCOM compares whole seconds, so adjacent hours overlap
	for hour := range LookbackHours {
		q := alert.Query{From: alert.MillisOf(now.Add(-time.Duration(hour+1) * time.Hour))}
		if hour > 0 { // the latest hour has no end, because SCOM's clock may be ahead
			q.To = alert.MillisOf(now.Add(-time.Duration(hour) * time.Hour))
		}
		_, err = r.scom.PollEvents(ctx, q, func(row alert.Row) error {
			if row.Alert == nil || seen[row.Alert.ID] {
				return nil
			}
			if out.Tried == MaxAlerts {
				return errEnoughAlerts
			}
			seen[row.Alert.ID] = true
			out.Tried++
			for i, t := range trials {
				t.Add(row.Alert)
				examples[i].Add(row.Alert, true)
			}
			return nil
		})
		if err != nil {
			break
		}
	}

	out.More = err != nil && out.Tried > 0
	if err != nil && !out.More {
		out.Fault = v1.OneLine(err.Error())
	}
	for i, t := range trials {
		result := t.Result()
		result.Message = examples[i].Message()
		out.Destinations = append(out.Destinations, result)
	}
	return out, nil
}

// newTrials calls newTrial for each of the given destinations of the tried settings.
func (r *DryRun) newTrials(destinations []settings.Destination) ([]*Trial, error) {
	var all []*Trial
	for _, d := range destinations {
		t, err := r.newTrial(d, r.originInUse(d))
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// originInUse returns the destination's counterpart in the settings in use, or the zero value if
// there is none.
func (r *DryRun) originInUse(d settings.Destination) settings.Origin {
	if from := r.origins.ByPipeline[d.Pipeline()]; from.RemovedAt.IsZero() {
		return from
	}
	return settings.Origin{}
}

// exampleFor returns a collector that picks one example of the destination's messages. It returns
// nil if the tried settings do not change the form of those messages.
func (r *DryRun) exampleFor(d settings.Destination) *Example {
	if !r.origins.HasNewMessages(d) {
		return nil
	}
	from := r.originInUse(d)
	t, err := r.newTrial(d, from)
	if err != nil { // newTrials has already reported the error
		return nil
	}
	return NewExample(t, from.Destination, d)
}

// newTrial returns a trial, which compares the destination's events under the tried settings with
// those of its predecessor, from. It compiles its own encoders. If it shared those of a running
// pipeline, its failed expressions would appear in that pipeline's error count.
func (r *DryRun) newTrial(d settings.Destination, from settings.Origin) (*Trial, error) {
	tried, err := normalise.Compile(delivery.EventConfig(r.node, r.tried, r.triedGroup, d, normalise.MaxEventBytes))
	if err != nil {
		return nil, err
	}
	r.filterResults.Share(tried)
	var inUse *normalise.Normaliser
	if from.LastSettings != nil {
		inUse, err = normalise.Compile(delivery.EventConfig(r.node, from.LastSettings, r.groupInUse, from.Destination, normalise.MaxEventBytes))
		if err != nil {
			return nil, err
		}
		r.filterResults.Share(inUse)
	}
	compare := NewTrial
	if d.Stream == settings.StreamEvents {
		compare = NewEventTrial
	}
	t := compare(d.Name, inUse, tried)
	t.SetPolicy(delivery.PipelineConfig(r.tried, d, 0).Policy(tried))
	return t, nil
}
