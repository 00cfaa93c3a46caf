package etcdnode

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/resolve"
)

// Inspection is the result of testing, without any change, whether an etcd meets a node's
// requirements.
type Inspection struct {
	Fault     error            // why no test could be run, or nil
	Endpoints []EndpointReport // in the order of Etcd.Endpoints
	Keys      KeysReport       // read through the first working endpoint; zero if none works
}

// Works reports whether an endpoint can be used.
func (s Inspection) Works() bool {
	return slices.ContainsFunc(s.Endpoints, func(e EndpointReport) bool { return e.Fault == "" })
}

// Requirement is a condition that an endpoint must meet. Each depends on the previous one.
type Requirement string

// The requirements, in the order in which they are tested.
const (
	RequireLogOn         Requirement = "log-on"
	RequireQuorum        Requirement = "quorum"
	RequireReadAccess    Requirement = "rights"
	RequireRecentVersion Requirement = "version"
)

// EndpointReport is the result of testing one endpoint.
type EndpointReport struct {
	cluster.EtcdEndpoint             // its Fault is Failure as text
	Failure              Fault       // why the endpoint cannot be used
	Unmet                Requirement // the requirement that Failure violates
	LoggedOn             bool        // the endpoint accepted the user, or requires none
	HasLeader            bool        // its etcd cluster has a leader
	QuotaBytes           int64       // the database's quota; 0 if it is not reported, as before etcd 3.6
	// HidesStatus means that this user may not read the endpoint's version, database size or
	// alarms.
	HidesStatus bool
}

// KeysReport describes the cluster's keys, and the etcd as a whole.
type KeysReport struct {
	Fault      Fault // why the keys cannot be read and written, or that they belong to another cluster
	Unreadable bool  // the following fields are unknown
	Exist      bool  // a node has created the keys
	// Leader is the NodeID that holds the leader's lease, or empty. The lease expires after
	// LeaseRemaining unless it is renewed.
	Leader          string
	LeaseRemaining  time.Duration
	Compaction      Compaction
	EtcdMemberCount int // 0 if it is not reported
}

// Compaction says whether etcd appears to drop old revisions. Clients cannot read the setting
// itself.
type Compaction int

// The observations about compaction.
const (
	CompactionUnknown  Compaction = iota // no evidence either way, as in a small database
	CompactionObserved                   // some revisions were dropped
	CompactionMissing                    // no revision was ever dropped, and the database is large
)

// etcd drops no revision before its retention period is over, which may be days. Compaction
// therefore counts as missing only once there are manyRevisions and the database has reached a
// quarter of its quota. If the size is unknown, it takes veryManyRevisions.
const (
	manyRevisions     = 10_000
	veryManyRevisions = 1_000_000
)

// Inspect tests all endpoints concurrently, and then the keys.
func Inspect(ctx context.Context, cfg Config) Inspection {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return Inspection{Fault: err}
	}
	c := &client{cfg: cfg, prefix: cfg.Prefix, dialer: resolve.New(), inspectOnly: true, stop: func() {}}
	defer c.Close() //nolint:errcheck // the inspection is complete

	result := Inspection{Endpoints: make([]EndpointReport, len(cfg.Endpoints))}
	var wg sync.WaitGroup
	for i, u := range cfg.Endpoints {
		e := &endpoint{url: u}
		c.endpoints = append(c.endpoints, e)
		wg.Go(func() { result.Endpoints[i] = c.inspectEndpoint(ctx, e) })
	}
	wg.Wait()

	for i, e := range result.Endpoints {
		if e.Fault == "" {
			result.Keys = c.inspectKeys(ctx, c.endpoints[i].conn.Load(), e)
			break
		}
	}
	return result
}

// inspectEndpoint tests one endpoint with a linearizable read, and then queries its status. The
// status alone would not do, because a member without a quorum still returns it.
func (c *client) inspectEndpoint(ctx context.Context, e *endpoint) EndpointReport {
	report := EndpointReport{EtcdEndpoint: cluster.EtcdEndpoint{URL: e.url}}
	ctx, cancel := context.WithTimeout(ctx, 2*attemptTimeout)
	defer cancel()
	began := time.Now()
	conn, err := c.connection(ctx, e)
	fail := func(err error) EndpointReport {
		if conn != nil && errors.Is(err, rpctypes.ErrAuthFailed) { // only a new connection reads the password again
			e.dropConnection(conn)
		}
		report.setFailure(c.explain(ctx, e.url, err))
		return report
	}

	report.LoggedOn = err == nil && c.cfg.User != ""
	if err == nil {
		_, err = conn.Get(ctx, c.prefix+keyCluster)
	}
	report.Latency = time.Since(began)
	if err != nil {
		return fail(err)
	}
	report.LoggedOn = true

	status, err := conn.Status(ctx, e.url)
	if errors.Is(err, rpctypes.ErrPermissionDenied) { // the read has shown that the endpoint works
		report.HasLeader = true
		report.HidesStatus = true
		report.Warning = hiddenStatusText
		return report
	}
	if err != nil {
		return fail(err)
	}
	report.Version = status.Version
	report.IsLeader = status.Leader == status.Header.MemberId
	report.HasLeader = status.Leader != 0
	report.SizeBytes = status.DbSize
	report.QuotaBytes = status.DbSizeQuota
	report.Alarm = strings.Join(status.Errors, "; ")
	if c.detectCompaction(ctx, conn, status.Header.Revision, report) == CompactionMissing {
		report.Warning = notCompactedText
	}
	if f := c.cfg.versionFault(status.Version); !f.IsZero() {
		report.setFailure(f)
	}
	return report
}

func (s *EndpointReport) setFailure(why Fault) {
	s.Failure = why
	s.Fault = why.String()
	s.Unmet = why.unmetRequirement()
}

// inspectKeys examines the cluster's keys, and the etcd as a whole, through a working endpoint.
func (c *client) inspectKeys(
	ctx context.Context, conn *clientv3.Client, endpointReport EndpointReport,
) (report KeysReport) {
	ctx, cancel := context.WithTimeout(ctx, 3*attemptTimeout)
	defer cancel()
	// The condition never holds, but etcd still checks the permission to write.
	never := clientv3.Compare(clientv3.CreateRevision(c.prefix+keyCommit), "=", math.MaxInt64)
	reads := []clientv3.Op{clientv3.OpGet(c.prefix + keyCluster), clientv3.OpGet(c.prefix + keyLeader)}
	resp, err := conn.Txn(ctx).If(never).Then(clientv3.OpPut(c.prefix+keyCommit, "")).Else(reads...).Commit()
	if err != nil {
		report.Fault = cmp.Or(c.cfg.explainResponse(err), c.cfg.newFault(alert.CauseEtcdOther, "%v", err))
		if resp, err = conn.Txn(ctx).If(never).Else(reads...).Commit(); err != nil { // the user may still be allowed to read
			report.Unreadable = true
			return report
		}
	}

	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		report.Exist = true
		report.Fault = cmp.Or(report.Fault, c.foreignKeysFault(decodeValue[clusterValue](&keyValue{Value: kvs[0].Value})))
	}
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		report.Leader = decodeValue[leaderValue](&keyValue{Value: kvs[0].Value}).Node
		if left, err := conn.TimeToLive(ctx, clientv3.LeaseID(kvs[0].Lease)); err == nil {
			report.LeaseRemaining = time.Duration(left.TTL) * time.Second
		}
	}
	report.Compaction = c.detectCompaction(ctx, conn, resp.Header.Revision, endpointReport)
	if m, err := conn.MemberList(ctx); err == nil {
		report.EtcdMemberCount = len(m.Members)
	}
	return report
}

// foreignKeysFault is Config.foreignKeysFault with the identity from the data folder.
func (c *client) foreignKeysFault(v clusterValue) Fault {
	id, err := loadIdentity(c.cfg.DataDir, c.cfg.NodeID)
	if err != nil {
		return Fault{Text: err.Error()}
	}
	return c.cfg.foreignKeysFault(v.ID, v.Members, id)
}

func (c *client) detectCompaction(
	ctx context.Context, conn *clientv3.Client, revision int64, report EndpointReport,
) Compaction {
	largeBySize := report.SizeBytes >= report.quota()/4 && revision >= manyRevisions
	largeByRevisions := report.HidesStatus && revision >= veryManyRevisions
	large := largeBySize || largeByRevisions
	if !large && !c.inspectOnly { // a running node only needs the result for its warning
		return CompactionUnknown
	}
	_, err := conn.Get(ctx, c.prefix+keyCluster, clientv3.WithRev(2))
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return CompactionObserved
	case err == nil && large:
		return CompactionMissing
	}
	return CompactionUnknown
}
