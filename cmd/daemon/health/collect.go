package health

import (
	"cmp"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

// collectFindings returns all findings. Of two equally bad findings, the earlier becomes the
// verdict. m.mu must be held.
func (m *Monitor) collectFindings(s *v1.Status, in verdictInput) []finding {
	out := storeFindings(s, in)
	out = append(out, flapFindings(in.View, in.Node)...)
	out = append(out, in.membershipFindings()...)
	out = append(out, in.cutOffFindings()...)
	out = append(out, m.leadershipFindings(s, in)...)
	if in.SettingsErr != nil {
		out = append(out, localNotReadyFinding(in.SettingsErr))
	}
	if in.View.Leading && in.PipelineBlocker.Cause != "" {
		out = append(out, in.PipelineBlocker.finding())
	}
	out = append(out, in.deliveryFindings()...)
	gradeOutages(in.Settings, out)
	out = append(out, eventFindings(in.events, in.main)...)
	out = append(out, logonFindings(in.RejectedAccounts)...)
	if in.View.Leading {
		out = append(out, in.dataLossFindings()...) // before the skipped alerts, which are its result
		out = append(out, skippedFindings(in)...)
		out = append(out, noAlertsFindings(in.Settings, in.Consoles)...)
	}
	out = append(out, standbyFindings(s, in)...)
	out = append(out, standbyCutOffFindings(s, in.View.Leading)...)
	out = append(out, in.leaderReport.findings()...)
	out = append(out, clusterFindings(s, in)...)
	out = append(out, m.backlogFindings(in)...)
	out = append(out, in.httpsFindings()...)
	out = append(out, in.tokenFindings()...)
	out = append(out, in.senderFindings(slices.ContainsFunc(s.LAMs, v1.LAM.IsLAM))...)
	out = append(out, in.lostCloseFindings()...)
	out = append(out, maintenanceFindings(in.View)...)
	out = append(out, in.editedFileFindings()...)
	out = append(out, linkFindings(s, in.View)...)
	out = append(out, in.Untold.findings()...) // late, because it may last for days, and has its alarm
	if loss := in.View.Loss; loss.Text != "" { // last, so that it hides no current fault; it is also a warning
		f := finding{Key: Key{Cause: alert.CauseStateLost}, level: v1.Degraded, loggedElsewhere: true} // the cluster logs it
		out = append(out, f.withWording(wording.Facts{Detail: human.Sentence(loss.Text), Advice: loss.Remedy}))
	}

	for i := range out {
		f := &out[i]
		f.addURLLogField(s)
		// The texts may quote servers and alerts.
		f.headline = v1.OneLine(f.headline)
		f.text = v1.OneLine(f.text)
		f.remedy = v1.OneLine(f.remedy)
	}
	return out
}

// minFreeBytes is the disk space that a node needs for its snapshots, its log and a storm of
// alerts.
const minFreeBytes = 512 << 20

// storeFindings reports a failed store, or a lack of space in DataDir.
func storeFindings(s *v1.Status, in verdictInput) []finding {
	if fault := in.Cluster.StoreFault; fault != "" {
		f := finding{Key: Key{Area: AreaNode, Cause: alert.CauseStoreFailed}, level: v1.Stopped}
		if in.View.Leader != "" && !in.View.Leading { // the cluster continues without this node
			f.level = v1.Degraded
			f.Cause = alert.CauseStandbyStoreFailed
		}
		return []finding{f.withWording(wording.Facts{Leader: in.View.Leader, Detail: fault})}
	}
	if free := s.Store.FreeBytes; free >= 0 && free < minFreeBytes {
		return []finding{degradedFinding(Key{
			Area:  AreaNode,
			Cause: alert.CauseDiskLow,
		}, wording.Facts{Count: int(free >> 20)})}
	}
	return nil
}

// leadershipFindings returns at most one finding, about whether a node leads and can commit. m.mu
// must be held.
func (m *Monitor) leadershipFindings(s *v1.Status, in verdictInput) []finding {
	view := in.View
	f := finding{Key: Key{Area: AreaNode}, level: v1.Degraded}
	// A follower may still name the last leader without being able to verify it. Package cluster
	// logs that state.
	hasFollowed := m.sawLeader && !view.Leading
	facts := wording.Facts{Advice: view.Remedy}
	switch {
	case view.Stall.Text != "":
		f.Cause = alert.CauseEtcdNotWritable
		f.level = v1.Stopped
		f.since = view.Stall.Since
		f.impasse = view.Stall.Impasse
		facts = wording.Facts{Detail: human.Sentence(view.Stall.Text), Advice: view.Stall.Remedy}
	case !HasWorkingLeader(view) && !view.Leading && m.expectsLeader(view):
		return []finding{noLeaderFinding(s, in)}
	case view.Alarm != "":
		f.Cause = alert.CauseClusterAlarm
		f.alarms = view.AlarmCounts
		facts.Detail = human.Sentence(view.Alarm)
	case hasFollowed && view.WaitingFor != "":
		f.Cause = alert.CauseLeaderUnknown
		f.loggedElsewhere = true
		f.impasse = view.Impasse
		facts.Detail = human.Sentence(view.WaitingFor)
	case hasFollowed && view.Leader == view.NodeID:
		f.Cause = alert.CauseBetweenTerms
		f.loggedElsewhere = true
	default:
		return nil
	}
	return []finding{f.withWording(facts)}
}

// expectsLeader reports whether the lack of a working leader is a fault, and not part of an
// ordinary start. m.mu must be held.
func (m *Monitor) expectsLeader(view cluster.View) bool {
	if time.Since(m.startedAt) > gracePeriod {
		return true
	}
	return view.Leader == "" && (m.sawLeader || takeCensus(view).needsUnlisted())
}

// addURLLogField adds the URL of the finding's server to its log fields.
func (f *finding) addURLLogField(s *v1.Status) {
	console, _ := lists.Find(s.SCOM, func(c v1.Console) bool { return f.Area == AreaSCOM && c.Name == f.server })
	endpoint, _ := lists.Find(s.LAMs, func(l v1.LAM) bool { return f.Area == AreaDestination && l.Name == f.server })
	if url := cmp.Or(console.URL, endpoint.URL); url != "" {
		f.logFields = append([]any{"url", url}, f.logFields...)
	}
}

// pipelineFinding returns a worded finding of level Degraded about one pipeline.
func pipelineFinding(p pipeline.Status, cause alert.Cause, facts wording.Facts) finding {
	return degradedFinding(Key{Area: AreaOther, Cause: cause, Subject: p.Name}, facts)
}

func pipelineFindings(p pipeline.Status) []finding {
	var out []finding
	if p.Blocked != "" {
		f := finding{Key: Key{Area: AreaOther, Cause: alert.CauseBlocked, Subject: p.Name}, level: v1.Stopped}
		f.reason = p.BlockedCause
		out = append(out, f.withWording(wording.Facts{Detail: p.Blocked, Advice: p.BlockedRemedy}))
	}
	out = append(out, outageFindings(p)...)

	if p.Vanished > 0 {
		out = append(out, pipelineFinding(p, alert.CauseVanished, wording.Facts{Count: p.Vanished}))
	}
	if l := p.Lookups; l.LongestWait >= maxRoutineDelay {
		facts := wording.Facts{Count: len(l.Waiting), Sent: l.SentWithout, Alert: l.Example.String(), Detail: l.Error}
		out = append(out, pipelineFinding(p, alert.CauseLookupsDelayed, facts))
	}
	if p.Unrepeated > 0 {
		out = append(out, pipelineFinding(p, alert.CauseUnrepeated, wording.Facts{Count: p.Unrepeated, Receiver: p.Receiver}))
	}
	out = append(out, missingGroupFindings(p)...)
	return append(out, unknownHostFindings(p)...)
}
