package health

import (
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

func clusterFindings(s *v1.Status, in verdictInput) []finding {
	var out []finding
	for _, m := range s.Members {
		if m.Node == s.Node || !in.View.Leading {
			continue
		}
		out = append(out, memberFinding(m, len(s.Members) == 2, s.Etcd != nil)...)
	}
	out = append(out, rejectionFindings(s, in.View.State, in.View.Leading)...)
	out = append(out, closeFindings(s, in)...)
	out = append(out, etcdFindings(s, in.Cluster.Endpoints)...)
	out = append(out, recipientFindings(in.Endpoints)...)
	return append(out, spareFindings(s, in.Endpoints)...)
}

// spareFindings reports the consoles and endpoints that have failed and are not in use. endpoints
// adds details for the log, and is set only on the leader.
func spareFindings(s *v1.Status, endpoints []Endpoint) []finding {
	var out []finding
	for _, c := range s.SCOM {
		if c.State == "failing" && !c.InUse {
			f := minorFinding(Key{Area: AreaSCOM, Cause: alert.CauseSpareConsoleDown, Subject: c.Name})
			f.logFields = responseLogFields(c.LastError)
			f.reason = alert.Cause(c.Cause)
			f.server = c.Name
			if f.reason == alert.CauseOtherManagementGroup || f.reason == alert.CauseManagementGroupUnverified {
				f.Cause = alert.CauseSpareConsoleForeign
			}
			out = append(out, f.withWording(wording.Facts{
				Time:   clockTime(later(c.LastTry, c.LastFailed)),
				Detail: c.Brief,
				Answer: c.LastError,
				Advice: c.Do,
			}))
		}
	}
	for _, l := range s.LAMs {
		if l.State != "failing" || l.InUse {
			continue
		}
		f := minorFinding(Key{Area: AreaDestination, Cause: alert.CauseSpareEndpointDown, Subject: l.Name})
		f.server = l.Name
		f.destination = lamDestinationLabel(l.Destination)
		e, _ := lists.Find(endpoints, func(o Endpoint) bool { return o.Destination == l.Destination && o.Name == l.Name })
		f.reason = e.Cause
		f.httpStatus = e.HTTPStatus
		f.logFields = responseLogFields(e.ResponseText)
		out = append(out,
			f.withWording(wording.Facts{Time: clockTime(l.LastFailed), Detail: l.Brief, Answer: l.LastError, Advice: l.Do}))
	}
	return out
}

// etcdFindings reports failing etcd endpoints while there is a leader. The lack of a leader is a
// finding of its own.
func etcdFindings(s *v1.Status, endpoints []cluster.EtcdEndpoint) []finding {
	if s.Leader == "" {
		return nil
	}
	down := alert.CauseEtcdEndpointDown
	// All endpoints may be down while there is still a leader, until its lease ends.
	if !slices.ContainsFunc(endpoints, func(e cluster.EtcdEndpoint) bool { return e.Fault == "" }) {
		down = alert.CauseAllEtcdEndpointsDown
	}
	var out []finding
	for _, e := range endpoints {
		switch {
		case e.Fault != "" && e.Version == "" && e.Latency == 0: // not queried yet
		case e.Fault != "":
			out = append(out, degradedFinding(Key{
				Area:    AreaOther,
				Cause:   down,
				Subject: e.URL,
			}, wording.Facts{Detail: human.Sentence(e.Fault)}))
		case e.Alarm != "" && !e.IsFull(): // a full etcd stops everything, and has its own finding
			out = append(out, degradedFinding(Key{
				Area:    AreaOther,
				Cause:   alert.CauseEtcdEndpointAlarm,
				Subject: e.URL,
			}, wording.Facts{Detail: human.Sentence(e.Alarm)}))
		}
	}
	return out
}

// memberFinding returns the leader's finding about a member that is unavailable or has no vote. For
// a pair, its text includes the effect of a second loss.
func memberFinding(m v1.Member, isPair, usesEtcd bool) []finding {
	f := minorFinding(Key{Subject: m.Node})
	isRaftPair := isPair && !usesEtcd
	wasDroppedFromPair := isRaftPair && !m.Voter && m.Fault != ""
	switch {
	case m.Retired != "":
		return nil // see membershipFindings
	case m.Role == "":
		f.Cause = alert.CauseMemberUnlisted
	case time.Since(m.LastContact) >= maxContactAge || wasDroppedFromPair:
		f.Cause = alert.CauseMemberDown
		f.since = m.LastContact
		f.logFields = responseLogFields(m.Fault)
		if m.Maintenance {
			f.Cause = alert.CauseMemberInMaintenance
		}
	case m.Part == v1.PartWithout:
		f.Cause = alert.CauseMemberWithoutEtcd
	case isRaftPair && !m.Voter:
		f.Cause = alert.CauseMemberWithoutVote
	default:
		return nil
	}

	leaderIsAlone := isRaftPair || m.Part == v1.PartWithout || m.Part == v1.PartAway
	return []finding{f.withWording(wording.Facts{Node: labelWithRole(m), Alone: leaderIsAlone})}
}

// slowWarnings warns if this node's machine stalls and, on the leader, if another member's does.
// These are not findings, because delivery is normal between stalls, and any damage has its own
// finding.
func (in *Snapshot) slowWarnings() []string {
	var out []string
	warn := func(node string, slow cluster.Slowness) {
		if slow.Text != "" {
			text := explain(alert.CauseSlowMachine, wording.Facts{Subject: node, Detail: slow.Text})
			out = append(out, v1.Verdict{Text: text, Do: slow.Remedy}.Sentence())
		}
	}
	warn("", in.Cluster.Slowness)
	for _, m := range in.View.Members {
		if in.View.Leading && m.NodeID != in.View.NodeID {
			warn(m.NodeID, m.Slowness)
		}
	}
	return out
}

// linkFindings reports, for a follower's log, that it cannot reach another follower. The leader
// reports the consequence, but only the follower has the cause.
func linkFindings(s *v1.Status, v cluster.View) []finding {
	var out []finding
	for _, m := range s.Members {
		if v.Leading || v.Leader == "" || m.Node == s.Node || m.Node == v.Leader || m.Fault == "" || m.Retired != "" {
			continue
		}
		f := finding{
			Key:        Key{Area: AreaNode, Cause: alert.CauseLinkDown, Subject: m.Node},
			level:      v1.Degraded,
			onlyLogged: true,
			logFields:  responseLogFields(m.Fault),
		}
		out = append(out, f.withWording(wording.Facts{Node: labelWithRole(m)}))
	}
	return out
}

// unreachableLogFields returns each unreachable member and its fault as a key and value for the
// log.
func unreachableLogFields(s *v1.Status) []any {
	var out []any
	for _, m := range s.Members {
		if m.Node != s.Node && m.Fault != "" {
			out = append(out, m.Node, m.Fault)
		}
	}
	return out
}

// labelWithRole returns a member's label, preceded by its role unless that equals its name. A
// member that is not in node.json has no role.
func labelWithRole(m v1.Member) string {
	if strings.EqualFold(m.Role, m.Node) {
		return m.Label()
	}
	return strings.TrimSpace(strings.ToLower(m.Role) + " " + m.Label())
}
