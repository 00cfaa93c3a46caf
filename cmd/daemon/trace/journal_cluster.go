package trace

import (
	"context"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// This file enters faults, failovers and changes of the settings in the journal. The leader takes the
// last two from the replicated state, so that it also enters those that a crash has left out.

// observation is one second's status, for journalCluster.
type observation struct {
	at         time.Time
	faults     []health.Fault
	leaderless period // the last one
}

type period struct{ from, until time.Time }

// passToJournal does not wait, because journalCluster may be reading a slow disk.
func (r *Recorder) passToJournal(assessment health.Assessment, leaderlessSeconds int) {
	now := time.Now()
	if leaderlessSeconds > 1 { // a handover takes less
		r.leaderless = period{from: now.Add(-time.Duration(leaderlessSeconds) * time.Second), until: now}
	}
	select {
	case r.observations <- observation{at: now, faults: assessment.Faults(), leaderless: r.leaderless}:
	default:
	}
}

// journalCluster enters what the observations show, until ctx is done.
func (r *Recorder) journalCluster(ctx context.Context) {
	var entered []journal.Entry // about settings and failovers
	var faults *journal.Faults
	var wasLeading bool
	var lastState [2]time.Time
	for r.Journal != nil {
		var seen observation
		select {
		case <-ctx.Done():
			return
		case seen = <-r.observations:
		}

		isLeading := r.Cluster.View().Leading
		if faults == nil || isLeading != wasLeading {
			entered, faults = r.resumeJournal(ctx, isLeading)
			wasLeading = isLeading
			lastState = [2]time.Time{}
		}
		faults.Observe(seen.at, seen.faults)

		changes, versions := r.state.LeaderChanges(), r.state.ConfigVersions()
		if !isLeading || len(changes) == 0 || len(versions) == 0 {
			continue
		}
		newestTerm := slices.MaxFunc(changes, func(a, b state.LeaderChange) int { return a.At.Compare(b.At) })
		if current := [...]time.Time{newestTerm.At, versions[0].At}; current != lastState {
			lastState = current
			entered = r.addMissing(entered, append(r.failoverEntries(changes, newestTerm, seen.leaderless), r.settingsEntries()...))
		}
	}
}

// resumeJournal reads what the journal already has. A new leader first fetches the other nodes' parts.
func (r *Recorder) resumeJournal(ctx context.Context, isLeading bool) ([]journal.Entry, *journal.Faults) {
	copyCtx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	if isLeading {
		r.copyHistoriesNow(copyCtx)
		r.catchUp(copyCtx, nil)
	} else {
		_ = r.flush(copyCtx) // without it, a fault's beginning may be entered twice
	}
	entered, openFaults, _ := r.Journal.Actions(ctx) // it fails only when the node stops
	return entered, r.Journal.TrackFaults(r.Node.NodeID, isLeading, openFaults)
}

// addMissing adds the candidates that are neither entered nor expired, and returns all that are entered then.
func (r *Recorder) addMissing(entered, candidates []journal.Entry) []journal.Entry {
	earlier := entered
	for _, e := range candidates {
		isSame := func(other journal.Entry) bool {
			return other.At == e.At && other.Kind == e.Kind && other.Subject == e.Subject
		}
		if !slices.ContainsFunc(earlier, isSame) && time.Since(e.At.Time()) < journal.Retention {
			r.Journal.Add(e)
			entered = append(entered, e)
		}
	}
	return entered
}

func (r *Recorder) settingsEntries() (entries []journal.Entry) {
	var previous state.ConfigVersion
	for _, version := range slices.Backward(r.state.ConfigHistory()) {
		entries = append(entries, journal.SettingsEntries(version, previous)...)
		previous = version
	}
	return entries
}

// failoverEntries describe the terms. Only for the newest is the time without a leader known.
func (r *Recorder) failoverEntries(changes []state.LeaderChange, newest state.LeaderChange, leaderless period) (entries []journal.Entry) {
	for _, change := range changes {
		e := journal.Entry{At: alert.MillisOf(change.At), Kind: v1.KindFailover, Subject: change.Node, Text: change.Node + " leads"}
		if change == newest && change.Cause != string(cluster.CauseFormed) {
			e.From = alert.MillisOf(r.leaderlessSince(change.At, leaderless))
			e.Until = e.At
		}
		if e.From < e.Until {
			e.Text += ", after " + human.Duration(e.Until.Sub(e.From)) + " without a leader"
		}
		e.Text = human.Join(": ", e.Text, v1.OneLine(change.Reason))
		entries = append(entries, e)
	}
	return entries
}

// maxTermDelay is how long after an election its term can begin, as when a witness passes it on.
const maxTermDelay = 15 * time.Second

// leaderlessSince returns since when no node had led before a term. The history adds the minutes in
// which this node was not running.
func (r *Recorder) leaderlessSince(term time.Time, observed period) time.Time {
	since := term
	if term.Sub(observed.until) < maxTermDelay && observed.from.Before(term) {
		since = observed.from
	}
	if began := r.history.Since(); !began.IsZero() {
		for _, minute := range slices.Backward(r.history.Minutes(began, since)) {
			if len(minute.Leaders) > 0 {
				break
			}
			since = minute.At
		}
	}
	return since
}
