package settings

import (
	"strings"

	"scomconnector/cluster"
)

// checkEtcd checks the keys of Etcd, and the settings that are incompatible with etcd. It adds a
// trailing slash to the prefix.
func (n *Node) checkEtcd(r *reader) {
	etcd := &n.Etcd
	if etcd.User == "" && !etcd.Password.IsZero() {
		r.addFault("Etcd.User", "", "is needed with a Password")
	}
	if etcd.User != "" && etcd.Password.IsZero() {
		r.addFault("Etcd.Password", "", "is needed with a User")
	}
	if n.Coordination != "etcd" {
		return
	}

	if len(etcd.Endpoints) == 0 {
		r.addFaultAt(r.offset("Coordination"), "Etcd.Endpoints", "",
			"Coordination etcd needs the addresses of your etcd, such as https://etcd1.contoso.com:2379")
	}
	if n.countRole(cluster.Witness) > 0 {
		r.addFault("Members", "", "with Coordination etcd there is no Witness, since etcd elects the leader: remove it")
	}
	if !strings.HasSuffix(etcd.Prefix, "/") {
		etcd.Prefix += "/"
	}
	for _, u := range etcd.Endpoints {
		host := strings.TrimPrefix(u, "http://")
		if host != u && !isLoopback(host) {
			r.warn("Etcd.Endpoints", "%s is not encrypted: anyone on that network can read and change the keys; use https://", u)
		}
	}
}
