package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/retry"
)

const (
	// certPollInterval is how often the leader queries the members' certificates, and so how late
	// an alarm may be cleared.
	certPollInterval = time.Minute
	// certRereadInterval is how long the contents of the certificate files are cached, and so how
	// long the status may stay degraded after a renewal.
	certRereadInterval = 5 * time.Second
	// certAlarmPrefix, followed by a node ID, is the kind of the alarm about that node's
	// certificates.
	certAlarmPrefix = "certificate-"
)

// certWatcher tracks when the certificates in Tls and ClusterTls expire, including those of the
// CAs, and the client certificates. On the leader it also collects each member's earliest expiry,
// and the servers' certificates. It is safe for concurrent use.
type certWatcher struct {
	node     *settings.Node
	settings *settings.Current
	cluster  rpc.Cluster
	peers    *rpc.Peers
	snapshot func() health.Snapshot
	etcd     etcdCertificates

	mu         sync.Mutex                    // guards the fields below
	readAt     time.Time                     // when the files were last read
	localCerts []health.Certificate          // sorted by expiry
	readErrors []string                      // one for each unusable file
	byMember   map[string]health.Certificate // each member's first to expire; only on the leader
	servers    []health.ServerCertificate    // only on the leader; nil while they are unknown
}

// certificatesCall queries the certificate of a member that expires first.
const certificatesCall rpc.Call[rpc.None, health.Certificate] = "certificates"

func newCertWatcher(n *node) *certWatcher {
	c := &certWatcher{
		node:     n.opts.Node,
		settings: n.settings,
		cluster:  n.coord,
		peers:    n.peers,
		snapshot: n.snapshot,
		etcd:     newEtcdCertificates(n.opts.Node),
		byMember: map[string]health.Certificate{},
	}
	certificatesCall.Serve(n.peers, func(context.Context, rpc.None) (health.Certificate, error) {
		return c.firstToExpire(), nil
	})
	return c
}

// local returns this node's certificates, sorted by expiry, and an error text for each unusable
// file.
func (c *certWatcher) local() (certs []health.Certificate, readErrors []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readAt.IsZero() || time.Since(c.readAt) >= certRereadInterval {
		previous := c.localCerts
		c.readAt = time.Now()
		c.localCerts = nil
		c.readErrors = nil
		// If the API uses the cluster's certificate, it is listed only under ClusterTls, whose
		// advice is to run `cert renew`.
		if !c.node.ServesClusterCert() {
			c.readFile("Tls.CertFile", c.node.Tls.CertFile, c.node.Tls.KeyFile, previous)
		}
		c.readFile("Tls.CaFile", c.node.Tls.CaFile, "", previous)
		c.readFile("ClusterTls.CertFile", c.node.ClusterTls.CertFile, c.node.ClusterTls.KeyFile, previous)
		c.readFile("ClusterTls.CaFile", c.node.ClusterTls.CaFile, "", previous)
		cfg, _ := c.settings.Get() // nil without usable settings, which the status reports
		for _, e := range c.node.ExpiringClientCertificates(cfg) {
			c.localCerts = append(c.localCerts, health.Certificate{Source: e.Key + " " + e.Path, ExpiresAt: e.At, AlarmExpiresAt: e.At})
		}
		slices.SortStableFunc(c.localCerts, func(a, b health.Certificate) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	}
	return c.localCerts, c.readErrors
}

// readFile adds the expiry times of one file to c.localCerts. An unusable file keeps its previous
// entry, because the connections keep the previous certificates. c.mu must be held.
func (c *certWatcher) readFile(key, path, keyFile string, previous []health.Certificate) {
	if path == "" {
		return
	}

	source := key + " " + path
	certs, err := certfile.Certificates(path)
	if err == nil && keyFile != "" {
		_, err = certfile.LoadKeyPair(path, keyFile)
	}
	if err != nil {
		c.readErrors = append(c.readErrors, fmt.Sprintf("%s cannot be used: %v", key, err))
		if i := slices.IndexFunc(previous, func(p health.Certificate) bool { return p.Source == source }); i >= 0 {
			c.localCerts = append(c.localCerts, previous[i])
		}
		return
	}

	file := health.Certificate{Source: source, ExpiresAt: certfile.FirstExpiry(certs)}
	leafExpiry := certs[0].NotAfter.UTC()
	lastExpiry := slices.MaxFunc(certs, certfile.ByExpiry).NotAfter.UTC()
	switch api := c.node.Tls; {
	case path == api.CertFile: // clients may not need the rest of the chain
		file.HTTPSExpiresAt = leafExpiry
	case path == api.CaFile && api.RequireClientCert: // one valid authority is enough
		file.HTTPSExpiresAt = lastExpiry
	}

	switch key {
	case "Tls.CertFile":
		file.AlarmExpiresAt = leafExpiry
	case "Tls.CaFile":
		file.AlarmExpiresAt = lastExpiry
	default: // a member may depend on any certificate in ClusterTls
		file.AlarmExpiresAt = file.ExpiresAt
	}
	c.localCerts = append(c.localCerts, file)
}

// firstToExpire returns the certificate that this node's alarm is about, or the zero value if there
// is none.
func (c *certWatcher) firstToExpire() health.Certificate {
	if all, _ := c.local(); len(all) > 0 {
		file := slices.MinFunc(all, func(a, b health.Certificate) int { return a.AlarmExpiresAt.Compare(b.AlarmExpiresAt) })
		return health.Certificate{Source: file.Source, ExpiresAt: file.AlarmExpiresAt}
	}
	return health.Certificate{}
}

// run collects the members' and the servers' certificates while this node leads, until ctx ends.
func (c *certWatcher) run(ctx context.Context) {
	for range retry.Every(ctx, certPollInterval) {
		view := c.cluster.View()
		if !view.Leading {
			c.clearCollected()
			continue
		}

		c.etcd.refresh(ctx)
		snapshot := c.snapshot()
		c.setServerCerts(snapshot.ServerCertificates())
		for _, m := range view.Members {
			if m.NodeID != view.NodeID && !m.InContact() {
				continue // keep its last response
			}
			if first, err := certificatesCall.Request(ctx, c.peers, m.NodeID, rpc.None{}); err == nil {
				c.setMemberCert(m.NodeID, first)
			}
		}
	}
}

func (c *certWatcher) setMemberCert(id string, first health.Certificate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byMember[id] = first
}

func (c *certWatcher) setServerCerts(servers []health.ServerCertificate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers = servers
}

// clearCollected drops the members' and the servers' certificates, which may be renewed before this
// node leads again.
func (c *certWatcher) clearCollected() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.byMember)
	c.servers = nil
}

func (c *certWatcher) memberCerts() map[string]health.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.byMember)
}

// alarms returns the certificate alarms of the servers, and of each member that has responded.
// raised lists the kinds of the open alarms, so that an alarm about a former member is cleared.
func (c *certWatcher) alarms(raised []string) []alarms.Alarm {
	now := time.Now()
	var all []alarms.Alarm
	for id, first := range c.memberCerts() {
		all = append(all, first.Alarm(certAlarmPrefix+id, id, now))
	}
	slices.SortFunc(all, func(a, b alarms.Alarm) int { return strings.Compare(a.Kind, b.Kind) })

	for _, kind := range raised {
		id, ok := strings.CutPrefix(kind, certAlarmPrefix)
		if ok && !slices.ContainsFunc(c.node.Members, func(m cluster.Member) bool { return m.NodeID == id }) {
			all = append(all, alarms.Alarm{Kind: kind, ClearedText: id + " is no longer a member."})
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.servers != nil {
		all = append(all, health.ServerCertificateAlarms(c.servers, raised, now)...)
	}
	return all
}
