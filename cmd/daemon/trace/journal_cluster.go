package trace

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace/journal"
)

// This file enters faults, terms, changes of the settings and weekly mutes in the journal. The leader
// reads terms, settings and mutes from the replicated state, so it also enters those that the journal
// has missed, for example in a crash.

// observation is one second's status, for a clusterJournal.
type observation struct {
	at     time.Time
	leader string
	faults []health.Fault
	mutes  []v1.Mute
}

// passToJournal does not wait, because the clusterJournal may be reading a slow disk.
func (r *Recorder) passToJournal(status *v1.Status, assessment health.Assessment) {
	select {
	case r.observations <- observation{at: time.Now(), leader: status.Leader, faults: assessment.Faults(), mutes: status.Mutes}:
	default:
	}
}

// clusterJournal is the state of the goroutine that enters the observations.
type clusterJournal struct {
	*Recorder
	timeline *journal.Timeline
	faults   *journal.Faults
	term     state.LeaderChange   // zero while this node does not lead
	ledUntil map[string]time.Time // when each node was last seen to lead
	settings time.Time            // of the newest version that is entered
}

// journalCluster turns the observations into entries, until ctx is done.
func (r *Recorder) journalCluster(ctx context.Context) {
	if r.Journal == nil {
		return
	}
	c := &clusterJournal{Recorder: r, faults: r.Journal.TrackFaults(r.Node.NodeID), ledUntil: map[string]time.Time{}}
	c.readTimeline(ctx)
	r.Journal.EndCrashedTerm(c.timeline, r.Node.NodeID, r.lastLed)
	for {
		select {
		case <-ctx.Done():
			c.endTerm(time.Now())
			return
		case seen := <-r.observations:
			c.observe(ctx, seen)
		}
	}
}

func (c *clusterJournal) observe(ctx context.Context, seen observation) {
	var term state.LeaderChange
	changes := c.terms()
	if len(changes) > 0 && changes[0].Node == c.Node.NodeID && c.Cluster.View().Leading {
		term = changes[0]
	}

	isLeading := term.Node != ""
	switch {
	case term != c.term:
		c.endTerm(seen.at)
		c.term = term
		c.faults = c.Journal.TrackFaults(c.Node.NodeID)
		if isLeading {
			c.beginTerm(ctx, changes, seen)
		} else {
			c.readTimeline(ctx)
		}
	case isLeading && c.hasNewActions.Swap(false): // a former leader may have left a fault open
		c.readTimeline(ctx)
	}
	c.ledUntil[seen.leader] = seen.at
	c.faults.Observe(seen.at, seen.faults)
	if !isLeading {
		return
	}

	c.enterSettings()
	for _, m := range seen.mutes {
		if m.Schedule != "" && m.Active {
			c.Journal.AddIfMissing(c.timeline, journal.MuteEntry(m, v1.WhyBegan, "", seen.at))
		}
	}
}

// terms lists the starts of terms, newest first. It leaves out those of a witness, which sends nothing
// and passes leadership on at once.
func (c *clusterJournal) terms() []state.LeaderChange {
	view := c.Cluster.View()
	return slices.DeleteFunc(c.state.LeaderChanges(), func(change state.LeaderChange) bool {
		member, _ := view.Member(change.Node)
		return member.Role == cluster.Witness
	})
}

func (c *clusterJournal) readTimeline(ctx context.Context) {
	flushCtx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	_ = c.flush(flushCtx)                   // without it an entry may be made twice, which a reader ignores
	c.timeline, _ = c.Journal.Timeline(ctx) // it fails only when the node stops
	c.faults.Inherit(c.timeline, c.term.Node != "")
}

// beginTerm enters this node's term, and the earlier terms and mutes that the journal lacks.
func (c *clusterJournal) beginTerm(ctx context.Context, changes []state.LeaderChange, seen observation) {
	var predecessorSeen time.Time
	if len(changes) > 1 && changes[1].Node != c.Node.NodeID {
		predecessorSeen = c.ledUntil[changes[1].Node]
	}
	c.Journal.Add(journal.TermEntry(c.term, true, predecessorSeen))

	copyCtx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	c.catchUp(copyCtx, nil)
	c.readTimeline(ctx)
	for _, change := range slices.Backward(changes[1:]) {
		c.Journal.AddIfMissing(c.timeline, journal.TermEntry(change, false, time.Time{}))
	}
	for _, m := range seen.mutes {
		if m.Schedule == "" {
			setAt := slices.MinFunc([]time.Time{m.From, seen.at}, time.Time.Compare)
			c.Journal.AddIfMissing(c.timeline, journal.MuteEntry(m, v1.WhySet, m.By, setAt))
		}
	}
	c.settings = time.Time{}
}

// endTerm enters the end of this node's term, if it has one. It was last seen up to a second ago.
func (c *clusterJournal) endTerm(now time.Time) {
	if c.term.Node == "" {
		return
	}
	end := slices.MinFunc([]time.Time{now, c.ledUntil[c.Node.NodeID].Add(time.Second)}, time.Time.Compare)
	if terms := c.terms(); len(terms) > 0 && terms[0] != c.term {
		next := terms[0]
		isSuccessor := next.Node == c.Node.NodeID || end.Sub(next.At).Abs() <= 2*time.Second // not the other side of a split pair
		if isSuccessor {
			end = next.At.Add(-time.Millisecond)
		}
	}
	c.Journal.EndTerm(c.Node.NodeID, slices.MaxFunc([]time.Time{end, c.term.At}, time.Time.Compare))
}

// enterSettings enters the versions of the settings that the journal lacks, once there is a new one.
func (c *clusterJournal) enterSettings() {
	if versions := c.state.ConfigVersions(); len(versions) == 0 || versions[0].At.Equal(c.settings) {
		return
	}
	renames, _ := c.Settings.History().Lineage()
	var previous state.ConfigVersion
	for _, version := range slices.Backward(c.state.ConfigHistory()) {
		if !c.timeline.HasVersion(version) {
			for _, e := range journal.SettingsEntries(version, previous) {
				c.Journal.AddIfMissing(c.timeline, e)
			}
		}
		for _, rename := range renames {
			if rename.SettingsVersion == version.Version {
				_, from, _ := strings.Cut(rename.From, "/")
				_, to, _ := strings.Cut(rename.To, "/")
				c.Journal.AddIfMissing(c.timeline, journal.RenameEntry(version, from, to))
			}
		}
		previous = version
	}
	c.settings = previous.At
}
