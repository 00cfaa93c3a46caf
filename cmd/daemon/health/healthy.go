package health

import (
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

// healthyFinding returns the verdict that applies if there are no findings.
func healthyFinding(in verdictInput) finding {
	notice := ""
	// The leader's report may have the same notice, unless the leader was restarted.
	if in.View.Notice != "" && !strings.Contains(in.leaderReport.Text, in.View.Notice) {
		notice = " " + in.View.Notice
	}

	if !in.View.Leading {
		suffix := "; " + wording.SeeLeader.Fill(wording.Facts{})
		if in.leaderReport.from != "" {
			suffix = " " + wording.LeaderReports.Fill(wording.Facts{Detail: in.leaderReport.Explanation})
		}
		f := followerFinding(in.View, suffix)
		f.Key = relayedKey(f.Cause, in.View.Leader, in.leaderReport.Cause)
		f.since = in.leaderReport.Since
		f.text += notice
		return f
	}

	key, facts := leaderState(in)
	f := finding{Key: key, level: v1.OK}.withWording(facts)
	f.text += eventsLagText(in.events)
	if !in.Failback.DueAt.IsZero() {
		f.text += " " + wording.FailbackDue.Fill(wording.Facts{
			Node: in.Failback.To,
			Time: in.Failback.DueAt.UTC().Format("15:04:05 UTC"),
		})
	}
	for _, m := range in.View.Members {
		if in.View.State.InMaintenance(m.NodeID) {
			f.text += " " + wording.OtherInMaintenance.Fill(wording.Facts{Node: m.NodeID})
		}
	}
	f.text += notice
	return f
}

// healthyFindingForLog returns the healthy state without the leader's report, which the leader logs
// itself.
func healthyFindingForLog(healthy finding, in verdictInput) finding {
	if in.View.Leading {
		return healthy
	}
	return followerFinding(in.View, ".")
}

// followerFinding returns the healthy state of a node that does not deliver. suffix ends its
// sentence.
func followerFinding(v cluster.View, suffix string) finding {
	f := finding{Key: Key{Cause: alert.CauseStandby}, level: v1.OK}
	switch self, _ := v.Member(v.NodeID); {
	case v.Leader == "":
		f.Cause = alert.CauseNoLeaderYet
	case v.Leader == v.NodeID:
		f.Key = leaderChangingKey
	case self.Role == cluster.Witness:
		f.Cause = alert.CauseWitness
	case v.State.InMaintenance(v.NodeID):
		f.Cause = alert.CauseInMaintenance
	}
	f = f.withWording(wording.Facts{Leader: v.Leader, Detail: suffix})
	if f.Key != leaderChangingKey {
		f.Subject = v.Leader // after the wording, because the headline is about this node
	}
	return f
}

// maxRoutineDelay is how long an alert may be in flight while the verdict still reports that all
// have arrived. Without it, a hung destination would go unnoticed for longer.
const maxRoutineDelay = 10 * time.Second

// leaderState returns the state of a leader that has no findings.
func leaderState(in verdictInput) (Key, wording.Facts) {
	for _, p := range in.main {
		if p.LastPoll.IsZero() && p.LastSent.IsZero() { // SCOM has not responded yet, in any phase
			return startingKey, wording.Facts{Detail: wording.WaitsForSCOM.Fill(wording.Facts{})}
		}
	}
	if len(in.main) == 0 {
		return startingKey, wording.Facts{}
	}

	if why := behindReason(in); why != "" {
		return catchingUpKey, wording.Facts{Detail: why}
	}
	onlyNew := slices.ContainsFunc(in.Pipelines, Pipeline.hidesSkipped)
	except := human.Join(", and ", withheldText(in.main), exceptMuted(in.Mutes))
	return deliveringKey, wording.Facts{
		OnlyNew:  onlyNew,
		Filtered: len(in.filters) > 0,
		NotLAM:   hasNonLAMDestination(in.Settings),
		Detail:   except,
	}
}

// behindReason explains why some changes are, or may be, not delivered yet. It returns "" if there
// is at most a routine delay.
func behindReason(in verdictInput) string {
	in.main = slices.DeleteFunc(slices.Clone(in.main), func(p pipeline.Status) bool { return routinelyQueued(p) > 0 })
	for _, p := range in.main {
		if p.Phase == pipeline.PhaseCatchingUp || p.Phase == pipeline.PhaseFirstRead {
			return p.Phase + " " + p.Progress + "."
		}
	}
	for _, p := range in.main {
		if p.RateLimitedBy != "" {
			return explain(rateLimitCause(p), wording.Facts{Server: p.RateLimitedBy, Detail: backlogText(p)})
		}
		if p.Undelivered > 0 && p.Lag >= maxRoutineDelay {
			return wording.InFlight.Fill(wording.Facts{
				Count:    p.Undelivered,
				NotLAM:   hasNonLAMDestination(in.Settings),
				Duration: human.Duration(p.Lag),
			})
		}
	}
	for _, p := range in.main {
		if p.Starting || hasPassed(p.BehindAt) {
			return wording.MayBeBehind.Fill(wording.Facts{Subject: p.Name, Detail: delayText(p)})
		}
	}
	return ""
}
