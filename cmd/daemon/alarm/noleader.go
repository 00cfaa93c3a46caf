package alarm

import (
	"cmp"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

const (
	noLeaderKind = "noleader"
	// minNoLeaderDelay is the shortest delay before the alarm, whatever OutageAlertAfter is. An
	// ordinary takeover may take that long.
	minNoLeaderDelay = 60 * time.Second
	// minStableTerm is how long a term that delivers nothing must last to end an outage. A shorter
	// term may end before its first post does.
	minStableTerm = 10 * time.Second
)

// outage tracks the time without a stable leader.
type outage struct {
	since           time.Time    // end of the last stable term; zero during a stable term
	leaderlessSince time.Time    // zero while there is a leader
	reason          string       // why there is no leader
	term            observedTerm // zero while there is no leader
}

// observedTerm records when a term was first seen, and how many events had been accepted by then.
// If this node is cut off from the leader, only the leader's name is current.
type observedTerm struct {
	leader   string
	token    state.Token
	seenAt   time.Time
	accepted uint64
}

// noLeaderAlarm returns the alarm that there is no leader, its clear, or neither while it is too
// early to tell.
func (w *Watcher) noLeaderAlarm(view cluster.View, in Settings) []alarm {
	if w.IsStopping() {
		return nil
	}
	search := w.FindLeader()
	leader := search.Leader
	if health.HasWorkingLeader(view) {
		leader = view.Leader
	}
	a := alarm{SelfEvent: alert.SelfEvent{Kind: noLeaderKind, Headline: alert.CauseNoLeader.Headline("", "")}}

	if leader != "" {
		if !w.observeLeader(leader, view.State) {
			return nil
		}
		a.Description = alert.CauseNoLeader.Wording().AlarmCleared.Fill(wording.Facts{})
		return []alarm{a}
	}

	lasted := w.observeNoLeader(view)
	mayFindLeader := search.InProgress && view.Stall.Text == "" // in a stall no leader can deliver
	if mayFindLeader || in.Cluster == nil || lasted < max(minNoLeaderDelay, in.Cluster.OutageAlertAfter) {
		return nil
	}
	a.Severity = critical
	a.Description = health.NoLeaderAlarmText(view, w.Node, w.outage.since)
	a.isMuted = w.mutedDestinations(in.Cluster)
	return []alarm{a}
}

// observeLeader reports whether the outage is over. It ends only once the term has lasted or has
// delivered. Otherwise a flapping leader would hide an outage of any length.
func (w *Watcher) observeLeader(leader string, st *state.State) (isStable bool) {
	o := &w.outage
	if !o.leaderlessSince.IsZero() {
		w.RecordNoLeader(o.leaderlessSince, time.Now(), o.reason)
		o.leaderlessSince = time.Time{}
	}

	current := observedTerm{leader: leader, token: st.Token(), seenAt: time.Now(), accepted: st.Totals().Accepted}
	if current.leader != o.term.leader || current.token != o.term.token {
		o.term = current
	}
	if current.seenAt.Sub(o.term.seenAt) < minStableTerm && current.accepted == o.term.accepted {
		return false
	}
	o.since = time.Time{}
	return true
}

// observeNoLeader returns how long the outage has lasted.
func (w *Watcher) observeNoLeader(view cluster.View) time.Duration {
	o := &w.outage
	o.term = observedTerm{}
	if o.leaderlessSince.IsZero() {
		o.leaderlessSince = time.Now()
		o.reason, _ = health.ExplainNoLeader(view)
	}
	o.since = cmp.Or(o.since, o.leaderlessSince)
	return time.Since(o.since)
}
