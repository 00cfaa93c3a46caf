package etcdnode

import (
	"fmt"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// Fault explains why an endpoint, or the etcd behind it, cannot be used. The zero value means that
// there is no fault.
type Fault struct {
	Cause  alert.Cause
	Text   string // what is wrong, in a clause
	Remedy string // what an operator can do
}

func (f Fault) Error() string { return f.Text }

// IsZero reports whether there is no fault.
func (f Fault) IsZero() bool { return f.Text == "" }

// String returns the fault's text, followed by its remedy.
func (f Fault) String() string { return human.Join(": ", f.Text, f.Remedy) }

// newFault returns a Fault with the remedy for cause, filled in from c.
func (c Config) newFault(cause alert.Cause, format string, args ...any) Fault {
	remedy := cause.Wording().Action.Fill(wording.Facts{Prefix: c.Prefix, File: identityPath(c.DataDir)})
	return Fault{Cause: cause, Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

// requirementByCause maps a cause to the requirement that it violates. All other causes violate
// RequireQuorum.
var requirementByCause = map[alert.Cause]Requirement{
	alert.CauseEtcdUserRequired:       RequireLogOn,
	alert.CauseEtcdLogonRejected:      RequireLogOn,
	alert.CauseEtcdPasswordUnreadable: RequireLogOn,
	alert.CauseEtcdAuthDisabled:       RequireLogOn,
	alert.CauseEtcdTokenLost:          RequireLogOn,
	alert.CauseEtcdNeedsClientCert:    RequireLogOn,
	alert.CauseEtcdPermission:         RequireReadAccess,
	alert.CauseEtcdOld:                RequireRecentVersion,
}

// unmetRequirement returns the requirement that the fault violates.
func (f Fault) unmetRequirement() Requirement {
	if need, ok := requirementByCause[f.Cause]; ok {
		return need
	}
	return RequireQuorum
}

// foreignKeysFault returns a Fault if the keys, which name this cluster ID and these members,
// belong to another cluster. It returns the zero Fault if they may belong to this node's cluster.
func (c Config) foreignKeysFault(clusterID string, members []string, local identity) Fault {
	switch {
	case local.ClusterID != "" && clusterID != local.ClusterID:
		return c.newFault(alert.CauseEtcdOtherCluster,
			"the keys that begin with %s belong to another cluster, %s, and this node to %s",
			c.Prefix, clusterID, local.ClusterID)
	case local.ClusterID == "" && c.sharesNoMember(members):
		return c.newFault(alert.CauseEtcdPrefixInUse,
			"the keys that begin with %s belong to another cluster, whose members are %v", c.Prefix, members)
	}
	return Fault{}
}
