package health

import (
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

// warnings lists the problems that stop nothing but should be fixed, both in the settings and
// observed at run time.
func (in *Snapshot) warnings() []string {
	out := append([]string{}, in.Node.Warnings.Strings()...)
	if in.Settings != nil {
		out = append(out, in.Settings.Warnings.Definite().Strings()...)
		out = append(out, in.Settings.OutdatedExceptions(time.Now())...)
	}

	// The settings' own warnings already cover problems such as http://.
	for _, c := range in.Consoles {
		if c.ObservedWarning != "" {
			out = append(out, fmt.Sprintf("SCOM server %s: %s", c.Name, c.ObservedWarning))
		}
	}
	for _, l := range in.Endpoints {
		if l.ObservedWarning != "" {
			out = append(out, fmt.Sprintf("%s %s: %s", endpointNoun(l.Type), l.Name, l.ObservedWarning))
		}
	}

	for _, p := range in.Pipelines {
		if p.ExprFailures > 0 { // a run-time error, which the type check of the settings could not find
			out = append(out, fmt.Sprintf("%s: %d %s failed, and the alert was sent with a default for that key; last error: %v",
				p.Name, p.ExprFailures, human.Plural(p.ExprFailures, "expression", "expressions"), p.LastExprError))
		}
	}
	for _, p := range in.Pipelines {
		for _, warning := range p.Warnings {
			if !slices.Contains(out, warning) { // every pipeline sees the same faults of SCOM
				out = append(out, warning)
			}
		}
	}

	for _, s := range in.SyncBacks {
		out = append(out, s.Warnings...)
	}
	out = append(out, in.secretWarnings()...)
	out = append(out, in.CredentialWarnings...)
	out = append(out, in.clusterWarnings()...)
	return out
}

// maxConflictAge ends the warning about conflicting settings, for an operator who keeps the version
// in use.
const maxConflictAge = 7 * 24 * time.Hour

// clusterWarnings warns of risks between the nodes, lost state, and a postponed failback.
func (in *Snapshot) clusterWarnings() []string {
	out := append(in.certificateWarnings(time.Now()), in.slowWarnings()...)
	for _, e := range in.Cluster.Endpoints {
		if e.Warning != "" {
			out = append(out, "etcd "+e.URL+": "+e.Warning)
			break // it applies to the whole etcd cluster
		}
	}
	if loss := in.View.Loss; loss.Text != "" {
		out = append(out, loss.Text+"; "+loss.Remedy)
	}
	if c, ok := in.View.State.SettingsConflict(); ok && time.Since(c.FoundAt) < maxConflictAge {
		out = append(out,
			fmt.Sprintf("both nodes changed the settings while they were disconnected: version %d, by %s, is kept but not in use; "+
				"`scomconnector config show --version %[1]d` shows it, and `scomconnector config rollback %[1]d` applies it",
				c.Kept.Version, c.Kept.Author))
	}

	n := in.Node
	if len(n.Members) == 2 && len(n.LeaderCandidates()) == 2 && n.Coordination == "raft" &&
		n.PairTakeover == "availability" && in.View.Leading {
		out = append(out,
			fmt.Sprintf("this pair has no witness: if the nodes lose contact for %v while both reach SCOM and a destination, "+
				"both deliver until they reconnect, so changes arrive twice. A third member with Role Witness prevents that, "+
				"and allows a failover within seconds", n.TakeoverAfter))
	}
	if in.Failback.Blocker != "" {
		out = append(out,
			fmt.Sprintf("the planned failover back to %s is postponed: %s", in.Failback.To, in.Failback.Blocker))
	}
	return out
}
