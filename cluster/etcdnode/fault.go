package etcdnode

import (
	"fmt"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// Fault is why an endpoint, or the etcd behind it, cannot be used. The zero value is none.
type Fault struct {
	Cause alert.Cause
	Text  string // what is wrong, in a clause
	Do    string // what a person can do
}

func (f Fault) Error() string { return f.Text }

// IsZero reports whether there is no fault.
func (f Fault) IsZero() bool { return f.Text == "" }

// String is the fault with what to do.
func (f Fault) String() string { return human.Join(": ", f.Text, f.Do) }

// fault is a fault at the etcd of these settings.
func (c Config) fault(cause alert.Cause, format string, args ...any) Fault {
	do := cause.Wording().Action.Fill(wording.Facts{Prefix: c.Prefix, File: identityPath(c.DataDir)})
	return Fault{cause, fmt.Sprintf(format, args...), do}
}

// needs are what an endpoint does not give for a cause; for all others it is an answer by a majority.
var needs = map[alert.Cause]Need{
	alert.CauseEtcdUser: LogOn, alert.CauseEtcdLogOn: LogOn, alert.CauseEtcdPassword: LogOn, alert.CauseEtcdNoUsers: LogOn, alert.CauseEtcdToken: LogOn, alert.CauseEtcdClient: LogOn,
	alert.CauseEtcdRight: Read, alert.CauseEtcdOld: Recent,
}

// lacks is what the endpoint does not give.
func (f Fault) lacks() Need {
	if need, ok := needs[f.Cause]; ok {
		return need
	}
	return Majority
}

// stranger is the fault of keys that belong to another cluster; none: they are ours, or may be.
func (c Config) stranger(clusterID string, members []string, mine identity) Fault {
	switch {
	case mine.ClusterID != "" && clusterID != mine.ClusterID:
		return c.fault(alert.CauseEtcdCluster, "the keys that begin with %s belong to another cluster, %s, and this node to %s", c.Prefix, clusterID, mine.ClusterID)
	case mine.ClusterID == "" && c.foreign(members):
		return c.fault(alert.CauseEtcdPrefix, "the keys that begin with %s belong to another cluster, whose members are %v", c.Prefix, members)
	}
	return Fault{}
}
