package daemon

import (
	"math"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/syncback"
)

// stateCollector exports the state of the node and the cluster to Prometheus. It reads the values
// at each scrape, so that none goes stale. Its counters restart with the process.
type stateCollector struct {
	node *node
}

var (
	descIsLeader       = newDesc("is_leader", "1 while this node's term is running.")
	descHasLeader      = newDesc("has_leader", "1 while this node is the leader or follows one.")
	descTerm           = newDesc("term", "Term of the newest token this node knows.")
	descEpoch          = newDesc("epoch", "Epoch of the newest token this node knows.")
	descVoters         = newDesc("voters", "Members that have a vote.")
	descLeaderChanges  = newDesc("leader_changes_total", "Changes of leadership this node has seen since it started.")
	descPeerContactAge = newDesc("peer_last_contact_seconds",
		"Age of the last contact with the member; NaN without any.", "peer")
	descCommitAge = newDesc("commit_age_seconds",
		"Age of the newest command this node has applied; NaN without any since the start.")
	descConfig       = newDesc("config_version", "Version of the cluster-wide settings in use.")
	descParked       = newDesc("parked", "Entries that were rejected permanently and wait for an operator.")
	descOutboxOldest = newDesc("outbox_oldest_timestamp_seconds",
		"When the oldest pending close request was accepted, as seconds since 1970; 0 without any.")
	descVerdict = newDesc("verdict", "1 for the level that the status page shows, 0 for the others.", "level")
	descDisk    = newDesc("disk_free_bytes",
		"Free space for this process on the disk that holds DataDir; NaN if unknown.")
	descOutbox = newDesc("outbox_pending", "Accepted close requests not yet settled.")
	descBuild  = newDesc("build_info", "Always 1; the labels say what runs.",
		"version", "revision", "go", "os", "arch")
	descCursor = newDesc("cursor_timestamp_seconds",
		"SCOM's time up to which the pipeline has delivered, as seconds since 1970.", "pipeline")
	descCertExpiry = newDesc("cert_expiry_timestamp_seconds",
		"When the first certificate in a file of this node or of its CA expires, "+
			"as seconds since 1970; 0 where none is set up, NaN if the file cannot be read.", "certificate")
	descServerExpiry = newDesc("server_cert_expiry_timestamp_seconds",
		"When the certificate of a SCOM server or destination expires, as seconds since 1970. Only on the leader.", "server")
	descMaintenance = newDesc("maintenance",
		"1 while the member is in maintenance; self says whether that member is this node.", "member", "self")
	descLease = newDesc("lease_left_seconds",
		"Time until this node, the leader, steps down unless its lease in etcd is renewed; 0 otherwise, and with Coordination raft.")
	descEndedAlerts = newDesc("syncback_ended_alerts",
		"Alerts that have ended at the destination and are open in SCOM; 0 on a node that does not lead.",
		"destination", "cause")
	descMutes       = newDesc("mutes_active", "Mutes and weekly windows that are active.")
	descMutedAlerts = newDesc("muted_alerts", "Open alerts that mutes hold back; NaN while the leader has not told.")
	descEtcdUp      = newDesc("etcd_endpoint_up",
		"1 while the endpoint of the etcd can be used. Only with Coordination etcd.", "endpoint")
	descEtcdSize = newDesc("etcd_database_bytes",
		"Size of the database of that member of the etcd. Only with Coordination etcd.", "endpoint")
	handoverReasons  = []string{"transfer", "maintenance", "stop", "failback", "work", "witness"}
	handoverOutcomes = []string{"ok", "failed"}
)

func newDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("scomconnector_"+name, help, labels, nil)
}

// Describe sends nothing, which makes the collector unchecked: the registry then validates its
// metrics at each scrape.
func (stateCollector) Describe(chan<- *prometheus.Desc) {}

// gaugeFunc emits one value of a gauge.
type gaugeFunc func(desc *prometheus.Desc, value float64, labels ...string)

func (c stateCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	view := c.node.coord.View()
	c.collectCluster(gauge, view)
	ch <- prometheus.MustNewConstMetric(descLeaderChanges, prometheus.CounterValue, float64(c.node.leaderChanges.Load()))
	c.collectReplicatedState(gauge, view)
	c.collectStatus(gauge)
	c.collectMachine(gauge)
}

func (c stateCollector) collectCluster(gauge gaugeFunc, view cluster.View) {
	clusterHealth := c.node.coord.Health()
	gauge(descIsLeader, oneIf(view.Leading))
	gauge(descHasLeader, oneIf(health.HasWorkingLeader(view)))
	gauge(descTerm, float64(view.Token.Term))
	gauge(descEpoch, float64(view.Token.Epoch.Number))
	gauge(descVoters, float64(clusterHealth.Voters))
	gauge(descLease, clusterHealth.Lease.Remaining.Seconds())
	for _, e := range clusterHealth.Endpoints {
		gauge(descEtcdUp, oneIf(e.Fault == ""), e.URL)
		gauge(descEtcdSize, float64(e.SizeBytes), e.URL)
	}
	for _, m := range view.Members {
		gauge(descMaintenance, oneIf(view.State.InMaintenance(m.NodeID)), m.NodeID,
			strconv.FormatBool(m.NodeID == view.NodeID))
		if m.NodeID != view.NodeID {
			gauge(descPeerContactAge, ageSeconds(m.LastContact), m.NodeID)
		}
	}
	gauge(descCommitAge, ageSeconds(clusterHealth.LastCommit))
}

func (c stateCollector) collectReplicatedState(gauge gaugeFunc, view cluster.View) {
	version := view.State.ConfigVersionNumber()
	gauge(descConfig, float64(version))

	parked := len(view.State.ParkedRequests())
	cursors := c.node.zeroCursors(version)
	for _, p := range view.State.ActivePipelines() {
		parked += p.ParkedNow
		cursors[p.Name] = unixSeconds(p.Cursor.Time())
	}
	for name, at := range cursors {
		gauge(descCursor, at, name)
	}
	gauge(descParked, float64(parked))

	pending, _, oldest := view.State.OutboxInfo()
	gauge(descOutbox, float64(pending))
	gauge(descOutboxOldest, unixSeconds(oldest))
}

func (c stateCollector) collectStatus(gauge gaugeFunc) {
	snapshot := c.node.snapshot()
	for _, cert := range snapshot.ServerCertificates() {
		if !cert.ExpiresAt.IsZero() {
			gauge(descServerExpiry, unixSeconds(cert.ExpiresAt), cert.Server)
		}
	}
	for destination, counts := range endedAlerts(&snapshot) {
		for _, cause := range syncback.EndCauses {
			gauge(descEndedAlerts, counts[cause], destination, string(cause))
		}
	}

	status := c.node.health.Status(snapshot)
	active := v1.ActiveMutes(status.Mutes)
	gauge(descMutes, float64(len(active)))
	gauge(descMutedAlerts, mutedAlerts(active))
	for _, l := range []v1.Level{v1.OK, v1.Degraded, v1.Stopped} {
		gauge(descVerdict, oneIf(l == status.Verdict.Level), string(l))
	}
}

func (c stateCollector) collectMachine(gauge gaugeFunc) {
	free := math.NaN()
	if space, err := c.node.diskSpace(c.node.opts.Node.DataDir, nil); err == nil {
		free = float64(space.Free)
	}
	gauge(descDisk, free)
	gauge(descCertExpiry, certExpirySeconds(c.node.opts.Node.Tls.CertFile), "api")
	gauge(descCertExpiry, certExpirySeconds(c.node.opts.Node.ClusterTls.CertFile), "cluster")
	gauge(descCertExpiry, certExpirySeconds(c.node.opts.Node.Tls.CaFile), "api-ca")
	gauge(descCertExpiry, certExpirySeconds(c.node.opts.Node.ClusterTls.CaFile), "cluster-ca")
	gauge(descBuild, 1, c.node.opts.Version, c.node.opts.Revision, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func mutedAlerts(active []v1.Mute) float64 {
	count, known := v1.HeldBackBy(active)
	if !known {
		return math.NaN()
	}
	return float64(count)
}

// endedAlerts counts, by destination and cause, the alerts that have ended at a destination and are
// open in SCOM. Each destination with SyncBack has an entry.
func endedAlerts(snapshot *health.Snapshot) map[string]map[syncback.EndCause]float64 {
	if snapshot.Settings == nil {
		return nil
	}
	all := map[string]map[syncback.EndCause]float64{}
	for _, d := range snapshot.Settings.SyncBackDestinations() {
		all[d.Name] = map[syncback.EndCause]float64{}
	}
	for _, s := range snapshot.SyncBacks {
		if counts, inUse := all[s.Destination]; inUse {
			for _, d := range s.Ended {
				counts[d.Cause]++
			}
		}
	}
	return all
}

// zeroCursors returns a cursor of 0 for each pipeline in the given version of the settings.
func (n *node) zeroCursors(version uint64) map[string]float64 {
	all := map[string]float64{}
	if version == 0 {
		return all
	}
	if cfg, err := n.settings.AtVersion(version); err == nil {
		for _, d := range cfg.Pipelines() {
			all[d.Pipeline()] = 0
		}
	}
	return all
}

// certExpirySeconds returns the earliest expiry in a certificate file as Unix time, 0 without a
// path, or NaN on error. It reads the file each time, because a renewal needs no restart.
func certExpirySeconds(path string) float64 {
	if path == "" {
		return 0
	}
	certs, err := certfile.Certificates(path)
	if err != nil {
		return math.NaN()
	}
	return float64(certfile.FirstExpiry(certs).Unix())
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func ageSeconds(t time.Time) float64 {
	if t.IsZero() {
		return math.NaN()
	}
	return time.Since(t).Seconds()
}

func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}

// countHandover counts a handover that this node has made or attempted.
func (n *node) countHandover(cause cluster.Cause, err error) {
	outcome := "ok"
	if err != nil {
		outcome = "failed"
	}
	if slices.Contains(handoverReasons, string(cause)) { // the label's values are a closed set
		n.handovers.WithLabelValues(string(cause), outcome).Inc()
	}
}

// newHandoverCounter registers the counter of this node's handovers, with every series at zero.
func newHandoverCounter(reg prometheus.Registerer) *prometheus.CounterVec {
	handovers := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "scomconnector_handover_total",
		Help: "Planned failovers, by reason and outcome.",
	}, []string{"reason", "outcome"})
	for _, r := range handoverReasons {
		for _, o := range handoverOutcomes {
			handovers.WithLabelValues(r, o)
		}
	}
	reg.MustRegister(handovers)
	return handovers
}
