package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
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

// impasse is a state without a leader that delivers.
type impasse struct {
	kind     cluster.Impasse
	what, do string
}

func advise(what string, a cluster.Advice) impasse { return impasse{a.Impasse, what, a.String()} }

// impasseOf finds the state. An alarm is added to it and never replaces it: a nearly full disk, say, is not why nobody leads.
func impasseOf(v cluster.View) impasse {
	r := rollCallOf(v)
	var i impasse
	switch {
	case v.Stall.Text != "":
		return impasse{v.Stall.Impasse, v.Stall.Text, v.Stall.Do}
	case v.Leader != "":
		i = r.elected(v.Leader)
	case v.Do != "":
		i = impasse{v.Impasse, strings.TrimRight(v.Waiting, "."), v.Do}
	default:
		i = r.unelected(v.Outlook)
		i.what = cmp.Or(strings.TrimRight(v.Waiting, "."), i.what)
	}
	switch {
	case strings.Contains(v.Alarm, i.what):
		i.what = v.Alarm
	case v.Alarm != "":
		i.what += "; also: " + v.Alarm
	}
	return i
}

// rollCall is who is there, as one node sees it.
type rollCall struct {
	self          cluster.Member
	away          []string // out of contact
	barred        []string // in contact, and in maintenance
	worker        bool     // a node that may lead is in contact
	voters, votes int      // all, and those in contact
}

func rollCallOf(v cluster.View) rollCall {
	var r rollCall
	for _, m := range v.Members {
		if m.NodeID == v.NodeID {
			r.self = m.Member
		}
		if m.Candidate() {
			r.voters++
		}
		if m.NodeID != v.NodeID && !m.Present() {
			r.away = append(r.away, m.NodeID)
			continue
		}
		if m.Candidate() {
			r.votes++
		}
		switch {
		case m.Role == cluster.Witness:
		case v.State.InMaintenance(m.NodeID):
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
		return advise("nobody may lead: "+r.missing(), cluster.Advice{Impasse: cluster.ImpasseMaintenance, Barred: r.barred[0], On: r.self})
	case !r.worker:
		return advise("nobody may lead: only a witness is left", cluster.Advice{Impasse: cluster.ImpasseNodesDown, Away: r.away})
	}
	// A witness leads until another node has caught up.
	return advise(leader+" was elected, and nobody delivers yet", cluster.Advice{Impasse: cluster.ImpassePassing})
}

// electing is how long an election may take before something is wrong.
const electing = 10 * time.Second

// unelected is the state without any leader, where the backend knows no remedy of its own. A takeover also ends a maintenance.
func (r rollCall) unelected(o cluster.Outlook) impasse {
	majority := 2*r.votes > r.voters
	switch {
	case !o.At.IsZero() && time.Now().Before(o.At):
		return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseTakeoverDue, On: r.self, At: o.At, Detail: ", if it reaches SCOM and a LAM"})
	case majority && time.Since(o.LastHeard) < electing:
		return advise("the nodes are electing a leader", cluster.Advice{Impasse: cluster.ImpassePassing, Detail: "that takes a second or two"})
	case majority, len(r.away) == 0:
		return advise("no leader is known, although most nodes are in contact", cluster.Advice{Impasse: cluster.ImpasseNoElection})
	case o.Possible:
		return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseLeaderLost, Away: r.away, On: r.self})
	}
	return advise(r.missing(), cluster.Advice{Impasse: cluster.ImpasseNodesDown, Away: r.away})
}

// missing says which nodes cannot lead, and why.
func (r rollCall) missing() string {
	var all []string
	if len(r.barred) > 0 {
		all = append(all, list(r.barred)+" in maintenance")
	}
	if len(r.away) > 0 {
		all = append(all, list(r.away)+" out of contact")
	}
	return cmp.Or(strings.Join(all, ", and "), "no leader is known")
}

// list is the subject of a clause: "a is", "a and b are".
func list(ids []string) string {
	return strings.Join(ids, " and ") + plural(len(ids), " is", " are")
}
