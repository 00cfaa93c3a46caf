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
	"scomconnector/poller/kit/wording"
)

// Working reports whether a node leads that may and can: the cluster knows of a leader, and its term has begun. A witness or a node in
// maintenance leads only until another node can. Where nothing can be committed, no node delivers.
func Working(v cluster.View) bool {
	if v.Stall.Text != "" || v.Leader == "" || v.State.Leader() != v.Leader || v.State.InMaintenance(v.Leader) {
		return false
	}
	m, ok := v.Member(v.Leader)
	return !ok || m.Role != cluster.Witness
}

// Leaderless says in a clause each why there is no leader, as this node sees it, and what to do.
func Leaderless(v cluster.View) (what, do string) {
	i := impasseOf(v)
	return i.what, i.do
}

// NoLeaderAlarm is the text of the alarm that nobody has delivered since that time.
func NoLeaderAlarm(v cluster.View, node *settings.Node, since time.Time) string {
	what, do := Leaderless(v)
	for _, f := range flapFindings(v, node) {
		what, do = what+". "+clause(f.text), f.do
	}
	return alert.CauseNoLeader.Wording().Alarm.Fill(wording.Facts{
		Time: since.UTC().Format(alarmTime), Node: v.NodeID, Detail: what, Advice: do,
	})
}

// impasse is a state without a leader that delivers.
type impasse struct {
	circumstances
	what, do string
}

// advise is the state that the advice is about. If what is empty, the table's explanation is used.
func advise(what string, a cluster.Advice) impasse {
	return impasse{circumstances{impasse: a.Impasse}, cmp.Or(what, explain(a.Impasse.Cause(), wording.Facts{})), a.String()}
}

// impasseOf finds the state. An alarm is added to it and never replaces it: a nearly full disk, say, is not why nobody leads.
func impasseOf(v cluster.View) impasse {
	r := rollCallOf(v)
	var i impasse
	switch {
	case v.Stall.Text != "":
		return impasse{circumstances{impasse: v.Stall.Impasse}, v.Stall.Text, v.Stall.Do}
	case v.Leader != "":
		i = r.elected(v.Leader)
	case v.Do != "":
		i = impasse{circumstances{impasse: v.Impasse}, clause(v.Waiting), v.Do}
	default:
		i = r.unelected(v.Outlook)
		i.what = cmp.Or(clause(v.Waiting), i.what)
	}
	switch {
	case r.renewal != "" && slices.Contains(withoutContact, i.impasse):
		i = advise(v.Alarm, cluster.Advice{Impasse: cluster.ImpasseCertificate, Detail: r.renewal})
	case v.Leader == "" && v.WaitingIsAlarm:
		i.what = v.Alarm
	case v.Alarm != "":
		i.what = wording.AlsoAlarm.Fill(wording.Facts{Subject: i.what, Detail: v.Alarm})
	}
	i.absent, i.alarms = fmt.Sprint(r.away, r.barred), v.AlarmCounts
	return i
}

// withoutContact are the kinds whose remedy is wrong if a certificate is why the nodes have no contact.
var withoutContact = []cluster.Impasse{
	cluster.ImpasseNodesDown, cluster.ImpasseLeaderLost, cluster.ImpasseTakeoverDue, cluster.ImpasseNoElection,
	cluster.ImpasseDataLost, cluster.ImpasseClaimLost, cluster.ImpasseClaimOutdated,
}

// rollCall is who is there, as one node sees it.
type rollCall struct {
	self          cluster.Member
	away          []string // out of contact, with their hosts
	barred        []string // in contact, and in maintenance
	worker        bool     // a node that may lead is in contact
	voters, votes int      // all, and those in contact
	unlisted      []string // voters that are not in Members
	renewal       string   // the remedy for a certificate whose dates keep this node from connecting to a member
}

// needsUnlisted reports that the listed members are no majority. No ordinary start passes through that state.
func (r rollCall) needsUnlisted() bool { return len(r.unlisted) > 0 && 2*len(r.unlisted) >= r.voters }

func rollCallOf(v cluster.View) rollCall {
	var r rollCall
	for _, m := range v.Members {
		if m.NodeID == v.NodeID {
			r.self = m.Member
		}
		if m.Candidate() {
			r.voters++
			if m.Role == "" {
				r.unlisted = append(r.unlisted, m.Label())
			}
		}
		if m.Unreachable.Cause == cluster.LinkCertificate {
			r.renewal = m.Unreachable.Do
		}
		if m.Retired != "" {
			continue // starting it would not help
		}
		if m.NodeID != v.NodeID && !m.Present() {
			r.away = append(r.away, m.Label())
			continue
		}
		if m.Candidate() {
			r.votes++
		}
		switch {
		case m.Role == cluster.Witness:
		case v.State.InMaintenance(m.NodeID), m.NodeID == v.NodeID && v.Outlook.InMaintenance:
			r.barred = append(r.barred, m.NodeID)
		default:
			r.worker = true
		}
	}
	return r
}

// elected is the state in which a node holds the leadership and does not deliver. Only then can the end of a maintenance be committed.
func (r rollCall) elected(leader string) impasse {
	switch {
	case slices.Contains(r.barred, leader), !r.worker && len(r.barred) > 0:
		return advise(nobodyMay(r.missing()), cluster.Advice{Impasse: cluster.ImpasseMaintenance, Barred: r.barred[0], On: r.self})
	case !r.worker:
		return advise(nobodyMay(wording.OnlyWitness.Fill(wording.Facts{})), cluster.Advice{Impasse: cluster.ImpasseNodesDown, Away: r.away})
	}
	// A witness leads until another node has caught up.
	return advise(explain(cluster.ImpassePassing.Cause(), wording.Facts{Leader: leader}), cluster.Advice{Impasse: cluster.ImpassePassing})
}

// nobodyMay explains a state in which none of the nodes in contact may lead.
func nobodyMay(why string) string {
	return explain(cluster.ImpasseMaintenance.Cause(), wording.Facts{Detail: why})
}

// electing is how long an election may take before something is wrong.
const electing = 10 * time.Second

// unelected is the state without any leader, where the backend knows no remedy of its own. A takeover also ends a maintenance.
func (r rollCall) unelected(o cluster.Outlook) impasse {
	majority := 2*r.votes > r.voters
	switch {
	case !o.At.IsZero() && time.Now().Before(o.At):
		return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseTakeoverDue, On: r.self, At: o.At, Detail: ", if it reaches SCOM and a destination"})
	case majority && time.Since(o.LastHeard) < electing:
		return advise("", cluster.Advice{Impasse: cluster.ImpassePassing, Detail: "this takes a second or two"})
	case majority, len(r.away) == 0:
		return advise("", cluster.Advice{Impasse: cluster.ImpasseNoElection})
	case o.Possible && slices.Contains(r.barred, r.self.NodeID): // `maintenance leave` needs a majority
		return advise(nobodyMay(r.missing()), cluster.Advice{Impasse: cluster.ImpasseLeaderLost, Away: r.away, On: r.self, Barred: r.self.NodeID})
	case o.Possible:
		return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseLeaderLost, Away: r.away, On: r.self})
	case r.needsUnlisted():
		return advise("", cluster.Advice{Impasse: cluster.ImpasseVoteNeeded, Away: r.unlisted})
	}
	return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseNodesDown, Away: r.away})
}

// missing says which nodes cannot lead, and why.
func (r rollCall) missing() string {
	var all []string
	if len(r.barred) > 0 {
		all = append(all, wording.NodesInMaintenance.Fill(nodes(r.barred)))
	}
	if len(r.away) > 0 {
		all = append(all, wording.NodesAway.Fill(nodes(r.away)))
	}
	return cmp.Or(strings.Join(all, ", and "), wording.NoLeaderKnown.Fill(wording.Facts{}))
}

func nodes(ids []string) wording.Facts {
	return wording.Facts{Node: strings.Join(ids, " and "), Count: len(ids)}
}
