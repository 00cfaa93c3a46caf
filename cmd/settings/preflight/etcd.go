package preflight

import (
	"context"
	"time"

	"scomconnector/cluster/etcdnode"
	clusterport "scomconnector/cluster/peer"
	"scomconnector/cmd/settings"
)

// EtcdConfig returns the configuration of the etcd backend.
func EtcdConfig(n *settings.Node, version string) etcdnode.Config {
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
func (c checker) checkEtcdAccess(n *settings.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	findings, working := etcdnode.Inspect(ctx, EtcdConfig(n, "")).Findings()
	for _, f := range findings {
		text := f.Text
		if f.Endpoint != "" {
			text = f.Endpoint + ": " + text
		}
		if f.Fatal {
			c.AddFault("Etcd.Endpoints", "%s", text)
		} else {
			c.Warn("Etcd.Endpoints", "%s", text)
		}
	}
	for _, w := range working {
		c.AddNote("etcd is reachable: %s", w)
	}
}
