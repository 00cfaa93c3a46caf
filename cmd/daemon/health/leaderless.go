package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// HasWorkingLeader reports whether there is a leader whose term has begun and that can deliver. A
// witness or a node in maintenance does not count, nor does any leader while the cluster cannot
// commit.
func HasWorkingLeader(v cluster.View) bool {
	if v.Stall.Text != "" || v.Leader == "" || v.State.Leader() != v.Leader || v.State.InMaintenance(v.Leader) {
		return false
	}
	m, ok := v.Member(v.Leader)
	return !ok || m.Role != cluster.Witness
}

// ExplainNoLeader returns why this node sees no leader, and the remedy, each as a clause.
func ExplainNoLeader(v cluster.View) (explanation, remedy string) {
	reason := noLeaderReasonOf(v)
	return reason.explanation, reason.remedy
}

// NoLeaderAlarmText returns the text of the alarm that no node has delivered since the given time.
func NoLeaderAlarmText(v cluster.View, node *settings.Node, since time.Time) string {
	explanation, remedy := ExplainNoLeader(v)
	for _, f := range flapFindings(v, node) {
		explanation += ". " + trimPeriod(f.text)
		remedy = f.remedy
	}
	return alert.CauseNoLeader.Wording().Alarm.Fill(wording.Facts{
		Time: human.UTC(since), Node: v.NodeID, Detail: explanation, Advice: remedy,
	})
}

// noLeaderReason explains why no leader delivers.
type noLeaderReason struct {
	dedupKey
	explanation, remedy string
}

// newNoLeaderReason pairs an explanation with advice. An empty explanation defaults to that of the
// impasse.
func newNoLeaderReason(explanation string, a cluster.Advice) noLeaderReason {
	return noLeaderReason{
		dedupKey:    dedupKey{impasse: a.Impasse},
		explanation: cmp.Or(explanation, explain(a.Impasse.Cause(), wording.Facts{})),
		remedy:      a.String(),
	}
}

// noLeaderReasonOf determines why no leader delivers. A cluster alarm that is not the cause, such
// as a nearly full disk, is appended to the explanation.
func noLeaderReasonOf(v cluster.View) noLeaderReason {
	census := takeCensus(v)
	leader, _ := v.Member(v.Leader)
	var reason noLeaderReason
	switch {
	case v.Stall.Text != "":
		return noLeaderReason{dedupKey: dedupKey{impasse: v.Stall.Impasse}, explanation: v.Stall.Text, remedy: v.Stall.Remedy}
	case leader.Unreachable.Cause == cluster.LinkRelease: // on etcd, it cannot hand over to this node
		return newNoLeaderReason(v.Alarm, cluster.Advice{Impasse: cluster.ImpasseOldRelease, Detail: leader.Unreachable.Remedy})
	case v.Leader != "":
		reason = census.reasonWithLeader(v.Leader)
	case v.Remedy != "":
		reason = noLeaderReason{
			dedupKey:    dedupKey{impasse: v.Impasse},
			explanation: trimPeriod(v.WaitingFor),
			remedy:      v.Remedy,
		}
	default:
		reason = census.reasonWithoutLeader(v.TakeoverPreview)
		reason.explanation = cmp.Or(trimPeriod(v.WaitingFor), reason.explanation)
	}

	switch {
	case census.linkAdvice.Impasse != "" && slices.Contains(noContactImpasses, reason.impasse):
		reason = newNoLeaderReason(v.Alarm, census.linkAdvice)
	case v.Leader == "" && v.WaitingIsAlarm:
		reason.explanation = v.Alarm
	case v.Alarm != "":
		reason.explanation = wording.AlsoAlarm.Fill(wording.Facts{Subject: reason.explanation, Detail: v.Alarm})
	}
	reason.absentNodes = fmt.Sprint(census.unreachable, census.inMaintenance)
	reason.alarms = v.AlarmCounts
	return reason
}

// linkImpasses maps the faults that keep running nodes apart to their impasses.
var linkImpasses = map[cluster.LinkCause]cluster.Impasse{
	cluster.LinkCertificate: cluster.ImpasseCertificate,
	cluster.LinkRelease:     cluster.ImpasseOldRelease,
}

// noContactImpasses lists the impasses whose remedy is wrong if a fault in linkImpasses keeps the
// nodes apart.
var noContactImpasses = []cluster.Impasse{
	cluster.ImpasseNodesDown, cluster.ImpasseLeaderLost, cluster.ImpasseTakeoverDue, cluster.ImpasseNoElection,
	cluster.ImpasseDataLost, cluster.ImpasseClaimLost, cluster.ImpasseClaimOutdated,
}

// memberCensus summarizes which members are available, as one node sees it.
type memberCensus struct {
	self                    cluster.Member
	unreachable             []string // labels, with hosts
	inMaintenance           []string // reachable, but in maintenance
	hasEligible             bool     // a node that may lead is reachable
	voters, reachableVoters int
	unlisted                []string       // voters that are not in Members
	linkAdvice              cluster.Advice // set if a fault in linkImpasses prevents a connection to a member
}

// needsUnlisted reports whether the listed members lack a majority. That does not happen during an
// ordinary start.
func (r memberCensus) needsUnlisted() bool {
	return len(r.unlisted) > 0 && 2*len(r.unlisted) >= r.voters
}

func takeCensus(v cluster.View) memberCensus {
	var census memberCensus
	for _, m := range v.Members {
		if m.NodeID == v.NodeID {
			census.self = m.Member
		}
		if m.IsCandidate() {
			census.voters++
			if m.Role == "" {
				census.unlisted = append(census.unlisted, m.Label())
			}
		}
		if impasse, ok := linkImpasses[m.Unreachable.Cause]; ok {
			census.linkAdvice = cluster.Advice{Impasse: impasse, Detail: m.Unreachable.Remedy}
		}

		if m.Retired != "" {
			continue // starting it would not help
		}
		if m.NodeID != v.NodeID && !m.InContact() {
			census.unreachable = append(census.unreachable, m.Label())
			continue
		}

		if m.IsCandidate() {
			census.reachableVoters++
		}
		switch {
		case m.Role == cluster.Witness:
		case v.State.InMaintenance(m.NodeID), m.NodeID == v.NodeID && v.TakeoverPreview.InMaintenance:
			census.inMaintenance = append(census.inMaintenance, m.NodeID)
		default:
			census.hasEligible = true
		}
	}
	return census
}

// reasonWithLeader explains why an elected leader does not deliver. With a leader, the end of a
// maintenance can be committed.
func (r memberCensus) reasonWithLeader(leader string) noLeaderReason {
	switch {
	case slices.Contains(r.inMaintenance, leader), !r.hasEligible && len(r.inMaintenance) > 0:
		return newNoLeaderReason(noEligibleText(r.unavailableText()), cluster.Advice{
			Impasse:         cluster.ImpasseMaintenance,
			MaintenanceNode: r.inMaintenance[0],
			ActOn:           r.self,
		})
	case !r.hasEligible:
		return newNoLeaderReason(noEligibleText(wording.OnlyWitness.Fill(wording.Facts{})), cluster.Advice{
			Impasse:   cluster.ImpasseNodesDown,
			DownNodes: r.unreachable,
		})
	}
	// A witness leads until another node has caught up.
	return newNoLeaderReason(explain(cluster.ImpasseTransient.Cause(), wording.Facts{Leader: leader}),
		cluster.Advice{Impasse: cluster.ImpasseTransient})
}

// noEligibleText explains that none of the reachable nodes may lead.
func noEligibleText(why string) string {
	return explain(cluster.ImpasseMaintenance.Cause(), wording.Facts{Detail: why})
}

// maxElectionTime is how long an election may take before it counts as a fault.
const maxElectionTime = 10 * time.Second

// reasonWithoutLeader explains why there is no leader at all, if the backend offers no remedy. A
// takeover also ends a maintenance.
func (r memberCensus) reasonWithoutLeader(takeover cluster.TakeoverPreview) noLeaderReason {
	majority := 2*r.reachableVoters > r.voters
	switch {
	case !takeover.AutomaticAt.IsZero() && time.Now().Before(takeover.AutomaticAt):
		return newNoLeaderReason(r.unavailableText(), cluster.Advice{
			Impasse:    cluster.ImpasseTakeoverDue,
			ActOn:      r.self,
			TakeoverAt: takeover.AutomaticAt,
			Detail:     ", if it reaches SCOM and a destination",
		})
	case majority && time.Since(takeover.LastLeaderContact) < maxElectionTime:
		return newNoLeaderReason("", cluster.Advice{Impasse: cluster.ImpasseTransient, Detail: "this takes a second or two"})
	case majority, len(r.unreachable) == 0:
		return newNoLeaderReason("", cluster.Advice{Impasse: cluster.ImpasseNoElection})
	case takeover.Possible && slices.Contains(r.inMaintenance, r.self.NodeID): // `maintenance leave` needs a majority
		return newNoLeaderReason(noEligibleText(r.unavailableText()), cluster.Advice{
			Impasse:         cluster.ImpasseLeaderLost,
			DownNodes:       r.unreachable,
			ActOn:           r.self,
			MaintenanceNode: r.self.NodeID,
		})
	case takeover.Possible:
		return newNoLeaderReason(r.unavailableText(), cluster.Advice{
			Impasse:   cluster.ImpasseLeaderLost,
			DownNodes: r.unreachable,
			ActOn:     r.self,
		})
	case r.needsUnlisted():
		return newNoLeaderReason("", cluster.Advice{Impasse: cluster.ImpasseVoteNeeded, DownNodes: r.unlisted})
	}
	return newNoLeaderReason(r.unavailableText(), cluster.Advice{
		Impasse:   cluster.ImpasseNodesDown,
		DownNodes: r.unreachable,
	})
}

// unavailableText describes which nodes cannot lead, and why.
func (r memberCensus) unavailableText() string {
	var all []string
	if len(r.inMaintenance) > 0 {
		all = append(all, wording.NodesInMaintenance.Fill(nodeFacts(r.inMaintenance)))
	}
	if len(r.unreachable) > 0 {
		all = append(all, wording.NodesDown.Fill(nodeFacts(r.unreachable)))
	}
	return cmp.Or(strings.Join(all, ", and "), wording.NoLeaderKnown.Fill(wording.Facts{}))
}

func nodeFacts(ids []string) wording.Facts {
	return wording.Facts{Node: strings.Join(ids, " and "), Count: len(ids)}
}
