package daemon

import (
	"cmp"
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
	"scomconnector/publisher"
)

const (
	// noLeaderKind is part of the signature, by which a destination identifies the alarm.
	noLeaderKind = "noleader"
	// minNoLeaderDelay is the shortest delay before the alarm, whatever OutageAlertAfter is. An
	// ordinary takeover may take that long.
	minNoLeaderDelay = 60 * time.Second
	// noLeaderRepeatInterval is how often a node repeats the alarm.
	noLeaderRepeatInterval = 15 * time.Minute
	// minStableTerm is how long a term that delivers nothing must last to end an outage. A shorter
	// term may end before its first post does.
	minStableTerm = 10 * time.Second
	// noLeaderRetryDelay is how long after the start of a post to a destination it may be retried.
	// noLeaderPostTimeout bounds a post.
	noLeaderRetryDelay  = 30 * time.Second
	noLeaderPostTimeout = time.Minute
)

// noLeaderAlarm raises and clears the alarm that there is no leader. No pipeline runs without a
// leader, so the node posts the alarm itself. It is not safe for concurrent use.
type noLeaderAlarm struct {
	opts             Options
	cluster          cluster.Coordinator
	settings         *settings.Current
	settingsFile     *settingsFile
	publisherMetrics *publisher.Metrics
	stopping         *atomic.Bool
	log              hclog.Logger
	recorder         *trace.Recorder
	leaderFinder     *leaderFinder
	file             alarmFile // stores recipients
	mutes            alarmMutes

	term            observedTerm // zero while there is no leader
	leaderlessSince time.Time    // zero while there is a leader
	outageSince     time.Time    // end of the last stable term; zero during a stable term
	recipients      alarmRecipients
	reason          string               // why there is no leader
	lastAttemptAt   map[string]time.Time // by destination
}

// observedTerm records when a term was first seen, and how many events had been accepted by then.
// If this node is cut off from the leader, only the leader's name is current.
type observedTerm struct {
	leader   string
	token    state.Token
	seenAt   time.Time
	accepted uint64
}

// alarmRecipients lists the destinations that may have the alarm. It is saved, so that the node can
// clear the alarm after a restart. Another node clears it only if that node has raised it too.
// Otherwise, if this node stays down, or has missed a new address or key, a person must close the
// alarm.
type alarmRecipients struct {
	Cluster    string               `json:"cluster"` // the cluster's name in the alarm's signature
	NotifiedAt map[string]time.Time `json:"at"`      // by destination; zero if only attempted
}

func newNoLeaderAlarm(n *node) *noLeaderAlarm {
	return &noLeaderAlarm{
		opts:             n.opts,
		cluster:          n.coord,
		settings:         n.settings,
		publisherMetrics: n.publisherMetrics,
		stopping:         &n.stopping,
		log:              n.log,
		recorder:         n.recorder,
		lastAttemptAt:    map[string]time.Time{},
		leaderFinder:     n.leaderFinder,
		settingsFile:     n.settingsFile,
		file:             newAlarmFile(n.opts, noLeaderFileName),
		mutes:            alarmMutes{store: n.delivery.Mutes, file: newAlarmFile(n.opts, alarmMutesFileName), log: n.log},
	}
}

// run raises and clears the alarm until ctx ends.
func (a *noLeaderAlarm) run(ctx context.Context) {
	if a.opts.Node.Role == cluster.Witness {
		return // it has no destinations
	}
	if err := a.file.read(&a.recipients); err != nil {
		a.log.Warn("it is not known whether a destination received the no-leader alarm; clear that alert by hand if it is open",
			"error", err)
	}
	a.mutes.load()

	for range retry.Every(ctx, time.Second) {
		view := a.cluster.View()
		search := a.leaderFinder.result()
		switch {
		case a.stopping.Load():
		case health.HasWorkingLeader(view):
			a.mutes.save()
			a.onLeaderPresent(ctx, view.Leader, view.State)
		case search.Leader != "":
			a.onLeaderPresent(ctx, search.Leader, view.State)
		default:
			a.onLeaderAbsent(ctx, view, search.InProgress && view.Stall.Text == "") // in a stall no leader can deliver
		}
	}
}

// onLeaderPresent handles a tick with a leader. The outage and the alarm end only once the term has
// lasted or has delivered. Otherwise a flapping leader would hide an outage of any length.
func (a *noLeaderAlarm) onLeaderPresent(ctx context.Context, leader string, st *state.State) {
	if !a.leaderlessSince.IsZero() {
		a.recorder.RecordNoLeader(a.leaderlessSince, time.Now(), a.reason)
		a.leaderlessSince = time.Time{}
	}

	current := observedTerm{leader: leader, token: st.Token(), seenAt: time.Now(), accepted: st.Totals().Accepted}
	if current.leader != a.term.leader || current.token != a.term.token {
		a.term = current
	}
	if current.seenAt.Sub(a.term.seenAt) < minStableTerm && current.accepted == a.term.accepted {
		return
	}

	if !a.outageSince.IsZero() {
		a.outageSince = time.Time{}
		clear(a.lastAttemptAt)
	}
	a.clear(ctx)
}

// onLeaderAbsent handles a tick without a leader. searching means that another node may still turn
// out to lead.
func (a *noLeaderAlarm) onLeaderAbsent(ctx context.Context, view cluster.View, searching bool) {
	a.term = observedTerm{}
	if a.leaderlessSince.IsZero() {
		a.leaderlessSince = time.Now()
		a.reason, _ = health.ExplainNoLeader(view)
	}
	if a.outageSince.IsZero() {
		a.outageSince = a.leaderlessSince
		clear(a.lastAttemptAt)
	}

	lasted := time.Since(a.outageSince)
	if lasted < minNoLeaderDelay || searching {
		return
	}
	// Without settings there are no destinations, and only the status and the log report the
	// outage.
	if cfg := a.usableSettings(); cfg != nil && lasted >= cfg.OutageAlertAfter {
		a.raise(ctx, cfg, view)
	}
}

// raise posts the alarm to each destination that gets alarms and has not received this one
// recently, unless it is muted there.
func (a *noLeaderAlarm) raise(ctx context.Context, cfg *settings.Cluster, view cluster.View) {
	var due []settings.Destination
	isFirstAttempt := map[string]bool{}
	for _, dest := range cfg.AllDestinations() {
		if !dest.GetsAlarms() {
			continue
		}
		last, known := a.recipients.NotifiedAt[dest.Name]
		notifiedRecently := known && !last.IsZero() && time.Since(last) < noLeaderRepeatInterval
		if notifiedRecently || time.Since(a.lastAttemptAt[dest.Name]) < noLeaderRetryDelay {
			continue
		}
		if a.mutes.covers(cfg, dest.Name) {
			continue
		}

		if a.recipients.Cluster == "" {
			a.recipients = alarmRecipients{
				Cluster:    cfg.ClusterName(a.managementGroup(), a.opts.Node.Primary()),
				NotifiedAt: map[string]time.Time{},
			}
		}
		if !known { // save before posting, because the outcome may stay unknown
			a.recipients.NotifiedAt[dest.Name] = time.Time{}
			a.save()
		}
		due = append(due, dest)
		isFirstAttempt[dest.Name] = !known
	}

	for _, d := range a.post(ctx, cfg, due, 5, health.NoLeaderAlarmText(view, a.opts.Node, a.outageSince)) {
		a.recipients.NotifiedAt[d.Name] = time.Now().UTC()
		a.save()
		if isFirstAttempt[d.Name] {
			a.log.Warn("sent the no-leader alarm to a destination", "destination", d.Name)
		}
	}
}

// clear posts the clear to each destination that may have the alarm.
func (a *noLeaderAlarm) clear(ctx context.Context) {
	if len(a.recipients.NotifiedAt) == 0 {
		return
	}
	cfg := a.usableSettings()
	if cfg == nil {
		return
	}

	var due []settings.Destination
	pending := map[string]bool{} // recipients that are still in the settings and not yet cleared
	for _, d := range cfg.AllDestinations() {
		if at, ok := a.recipients.NotifiedAt[d.PreviousName]; ok {
			a.recipients.NotifiedAt[d.Name] = at
		}
		if _, ok := a.recipients.NotifiedAt[d.Name]; ok {
			pending[d.Name] = true
			if time.Since(a.lastAttemptAt[d.Name]) >= noLeaderRetryDelay {
				due = append(due, d)
			}
		}
	}

	for _, d := range a.post(ctx, cfg, due, 0, alert.CauseNoLeader.Wording().AlarmCleared.Fill(wording.Facts{})) {
		delete(pending, d.Name)
	}

	before := len(a.recipients.NotifiedAt)
	maps.DeleteFunc(a.recipients.NotifiedAt, func(name string, _ time.Time) bool { return !pending[name] })
	if len(a.recipients.NotifiedAt) == before {
		return
	}
	if len(a.recipients.NotifiedAt) == 0 {
		a.recipients = alarmRecipients{}
	}
	a.save()
}

// usableSettings returns the settings in use, or their copy in DataDir while a restarted node's
// state is older. Before the cluster has settings, it returns those of the local file. It returns
// nil if the settings cannot be parsed.
func (a *noLeaderAlarm) usableSettings() *settings.Cluster {
	saved := a.settingsFile.lastKnown()
	if version := a.cluster.View().State.ConfigVersionNumber(); version > 0 && version >= saved.Version {
		cfg, err := a.settings.Get()
		if err != nil {
			return nil
		}
		return cfg
	}

	name := settings.InUseName
	text := saved.Text
	if saved.Version == 0 {
		name = a.opts.ClusterFile
		text = a.opts.ClusterText
	}
	if len(text) == 0 {
		return nil
	}
	cfg, faults := settings.ParseCluster(name, text, settings.Options{Dir: a.opts.Node.Dir})
	if len(faults) > 0 {
		return nil
	}
	return cfg
}

// post sends the alarm or its clear, and returns the destinations that accepted it.
func (a *noLeaderAlarm) post(
	ctx context.Context, cfg *settings.Cluster, to []settings.Destination, severity int, text string,
) (accepted []settings.Destination) {
	sender := alarmSender{
		opts:             a.opts,
		publisherMetrics: a.publisherMetrics,
		managementGroup:  a.managementGroup(),
		clusterName:      a.recipients.Cluster,
		sourceNode:       a.opts.Node.NodeID,
	}
	began := time.Now()
	event := alert.SelfEvent{
		Kind:        noLeaderKind,
		Severity:    severity,
		Headline:    alert.CauseNoLeader.Headline("", ""),
		Description: text,
	}
	for i, err := range sender.sendAll(ctx, noLeaderPostTimeout, cfg, to, event) {
		a.lastAttemptAt[to[i].Name] = began
		if err == nil {
			accepted = append(accepted, to[i])
			continue
		}
		a.log.Warn("the no-leader alarm or its clear was not delivered to a destination; retrying",
			"destination", to[i].Name, "error", err)
	}
	return accepted
}

func (a *noLeaderAlarm) managementGroup() string {
	return cmp.Or(a.cluster.View().State.ManagementGroup(), a.settingsFile.lastKnown().ManagementGroup)
}

// save writes the recipients to disk. A failure is only logged, so that the alarm is still raised.
func (a *noLeaderAlarm) save() {
	if err := a.file.write(a.recipients, len(a.recipients.NotifiedAt)); err != nil {
		a.log.Warn("the state of the no-leader alarm cannot be saved; after a restart of this node it may not be cleared",
			"error", err)
	}
}
