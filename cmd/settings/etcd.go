package settings

import (
	"context"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/etcdnode"
	clusterport "scomconnector/cluster/peer"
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

// EtcdConfig returns the configuration of the etcd backend.
func (n *Node) EtcdConfig(version string) etcdnode.Config {
	e := n.Etcd
	cfg := etcdnode.Config{
		NodeID:         n.NodeID,
		Role:           n.Role,
		Members:        n.Members,
		ClusterAddress: n.ClusterAddress,
		DataDir:        n.DataDir,
		Version:        version,
		Endpoints:      e.Endpoints,
		Prefix:         e.Prefix,
		TTL:            e.TTLSeconds,
		TLS:            etcdnode.FileTLS(e.CaFile, e.CertFile, e.KeyFile),
		User:           e.User,
		Password:       e.Password.Resolve,
	}
	if t := n.ClusterTls; t.CertFile != "" {
		cfg.ClusterTLS = clusterport.FileTLS(t.CertFile, t.KeyFile, t.CaFile)
	}
	return cfg
}

// etcdTimeout limits the time for querying all etcd endpoints, and for asking a running node for
// its settings.
const etcdTimeout = 20 * time.Second

// checkEtcdAccess tests everything that the node will need from etcd.
func (c *checker) checkEtcdAccess(n *Node) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	findings, working := etcdnode.Inspect(ctx, n.EtcdConfig("")).Findings()
	for _, f := range findings {
		text := f.Text
		if f.Endpoint != "" {
			text = f.Endpoint + ": " + text
		}
		if f.Fatal {
			c.addFault("Etcd.Endpoints", "%s", text)
		} else {
			c.warn("Etcd.Endpoints", "%s", text)
		}
	}
	for _, w := range working {
		c.addNote("etcd is reachable: %s", w)
	}
}
