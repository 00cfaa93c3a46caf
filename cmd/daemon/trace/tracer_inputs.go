package trace

import (
	"context"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
)

// traceInputs collects the state and the settings that package explain needs in addition to the
// record.
func (t *Tracer) traceInputs(ctx context.Context) explain.Inputs {
	status := t.status()
	history := t.settings.History()
	renames, added := history.Lineage()
	mutes := &muteResolver{list: t.mutes.List(), history: history}

	inputs := explain.Inputs{
		ManagementGroup: t.state.ManagementGroup(),
		DownServers:     status.NextTries,
		Entry:           t.state.Entry,
		Leaderless:      status.Leader == "",
		ParkedKey:       func(pipeline string, id alert.ID) (string, bool) { return parkedKey(t.state, pipeline, id) },
		Summarised:      func(id alert.ID) []v1.SummarisedAlert { return t.summarisedAlerts(ctx, id) },
		Lookup:          func(id alert.ID) explain.LookupResult { return t.lookup(ctx, lookupRequest{Key: id.String()}) },
		LookupWithRule: func(id alert.ID) explain.LookupResult {
			return t.lookup(ctx, lookupRequest{Key: id.String(), WithRule: true})
		},
		MuteOf: mutes.find,
	}
	inputs.Renames = lists.Map(renames, func(r settings.Rename) explain.Rename { return explain.Rename(r) })
	inputs.CloseRequests = lists.Map(t.state.Outbox(maxPendingCloses), requestEntry)

	cfg, err := t.settings.Get()
	if err != nil {
		return inputs
	}
	inputs.Account = scomAccount(cfg)
	inputs.WebConsole = cfg.WebConsoleLink()
	for _, d := range cfg.Pipelines() {
		name := d.Pipeline()
		position, _ := t.state.Pipeline(name)
		vanished := position.Flags.Vanished
		policy := reminderPolicy(cfg, d)
		live, _ := lists.Find(status.Pipelines, func(p v1.Pipeline) bool { return p.Name == name })
		inputs.Destinations = append(inputs.Destinations, explain.Destination{
			Pipeline:          name,
			IsLAM:             d.Type == settings.TypeLAM,
			MapsSignature:     d.Mapping["signature"] != "",
			Groups:            d.Groups,
			Selection:         d.SelectionText(),
			Cursor:            position.Cursor,
			Floor:             position.Floor,
			SendsRepeatCounts: cfg.SendPolicy(d).SendRepeatCounts,
			SendsSkipped:      cfg.SendPolicy(d).SendSkipped,
			Vanished:          vanished,
			AddedAt:           alert.MillisOf(added[name].At),
			Restored:          added[name].IsRestored(),
			IsPager:           d.LifeCycle().IsPager(),
			Pages:             d.Pages(),
			InterruptsPeople:  d.LifeCycle().InterruptsPeople(),
			EndsAtResolved:    d.LifeCycle().IsEndState(alert.StateResolved),
			NeedsRefresh:      d.LifeCycle().NeedsRefresh,
			LastPoll:          alert.MillisOf(live.LastPoll),
			RateLimited:       isRateLimited(live),
			WaitsForSCOM:      live.Phase == pipeline.PhaseSCOMDown,
			Behind:            live.Flow.Waiting > 0 && live.Flow.MoreWaiting,

			RemindInterval:             policy.RemindInterval,
			TracksRepeats:              policy.TracksRepeats(),
			AcknowledgedStopsReminders: policy.IsAcknowledgedByPerson(&alert.Alert{ResolutionState: alert.StateAcknowledged}),
		})
	}
	return inputs
}

// reminderPolicy returns the part of the destination's policy that governs reminders. It has no Filter.
func reminderPolicy(cfg *settings.Cluster, d settings.Destination) decide.Policy {
	sending := cfg.SendPolicy(d)
	return decide.Policy{
		LifeCycle:         d.LifeCycle(),
		Changes:           sending.Changes,
		RemindInterval:    sending.Remind,
		SyncsAcknowledged: sending.SyncsAcknowledged,
	}
}

// scomAccount returns the account with which SCOM is read. It returns "" if that is the service's
// own account, or if it differs between servers.
func scomAccount(cfg *settings.Cluster) string {
	if len(cfg.ScomServers) == 0 || cfg.ScomServers[0].UserId == "" {
		return ""
	}
	first := cfg.ScomServers[0]
	for _, other := range cfg.ScomServers {
		if other.UserId != first.UserId || other.Domain != first.Domain {
			return ""
		}
	}
	return strings.TrimPrefix(first.Domain+`\`+first.UserId, `\`)
}

// parkedKey returns the key of an alert's parked entry, if there is one.
func parkedKey(st *state.State, pipeline string, id alert.ID) (string, bool) {
	parked := st.ParkedList(pipeline)
	if i := slices.IndexFunc(parked, func(p state.Parked) bool { return p.Version.ID == id }); i >= 0 {
		return parked[i].Key.String(), true
	}
	return "", false
}

// isRateLimited reports whether a rate limit delays the pipeline. It ignores the ordinary pacing of
// requests, which the Alerts page would show as a fault.
func isRateLimited(p v1.Pipeline) bool {
	isOrdinaryPacing := p.Paced && p.Finding == ""
	return p.Phase == pipeline.PhaseRateLimited && !isOrdinaryPacing
}
