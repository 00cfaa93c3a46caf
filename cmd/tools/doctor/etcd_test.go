package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/freeport"
	"scomconnector/test/testmain"
)

// etcdSim answers as an etcd does whose keys one node has made.
type etcdSim struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedAuthServer
	version, alarm string
	size, quota    int64
	members        int
	revision       int64
	oldest         int64 // what is older was dropped
	keys           map[string]string
	refusal        error // of all that has to do with keys
	writes         error // of transactions
	logOn          error
	status         error
	changed        atomic.Int64
}

func healthyEtcd() *etcdSim {
	return &etcdSim{version: "3.6.4", size: 10 << 20, quota: 8 << 30, members: 3, revision: 50_000, oldest: 40_000, keys: map[string]string{
		"/scomconnector/cluster": `{"id":"c1","format":1,"members":["primary %s"]}`,
		"/scomconnector/leader":  `{"node":"primary","process":"p1"}`,
	}}
}

func (s *etcdSim) head() *pb.ResponseHeader {
	return &pb.ResponseHeader{MemberId: 7, Revision: s.revision}
}

func (s *etcdSim) found(read *pb.RangeRequest) *pb.RangeResponse {
	r := &pb.RangeResponse{Header: s.head()}
	if v, is := s.keys[string(read.Key)]; is {
		r.Kvs = []*mvccpb.KeyValue{{Key: read.Key}}
		if !read.KeysOnly { // since 3.7 such a read shows no lease either
			r.Kvs[0].Value, r.Kvs[0].Lease = []byte(v), 9
		}
	}
	return r
}

func (s *etcdSim) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if s.refusal != nil {
		return nil, s.refusal
	}
	if r.Revision > 0 && r.Revision < s.oldest {
		return nil, rpctypes.ErrGRPCCompacted
	}
	return s.found(r), nil
}

func (s *etcdSim) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if s.writes != nil && len(r.Success) > 0 {
		return nil, s.writes
	}
	if len(r.Compare) != 1 || r.Compare[0].GetCreateRevision() < s.revision {
		s.changed.Add(1) // the condition might hold
	}
	out := &pb.TxnResponse{Header: s.head()}
	for _, o := range r.Failure {
		out.Responses = append(out.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: s.found(o.GetRequestRange())}})
	}
	return out, nil
}

func (s *etcdSim) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	r := &pb.StatusResponse{Header: s.head(), Version: s.version, Leader: 7, DbSize: s.size, DbSizeQuota: s.quota}
	if s.alarm != "" {
		r.Errors = []string{s.alarm}
	}
	return r, s.status
}

func (s *etcdSim) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: s.head(), Members: make([]*pb.Member, s.members)}, nil
}

func (s *etcdSim) LeaseTimeToLive(context.Context, *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	return &pb.LeaseTimeToLiveResponse{Header: s.head(), ID: 9, TTL: 4, GrantedTTL: 5}, nil
}

func (s *etcdSim) Authenticate(context.Context, *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	return &pb.AuthenticateResponse{Header: s.head(), Token: "t"}, s.logOn
}

// serveEtcd starts it on a port of its own.
func (w *ward) serveEtcd(s *etcdSim) string {
	return "http://" + w.serveEtcdWith(s)
}

func (w *ward) serveEtcdWith(s *etcdSim, opt ...grpc.ServerOption) (address string) {
	ln := w.listen()
	g := grpc.NewServer(opt...)
	pb.RegisterKVServer(g, s)
	pb.RegisterMaintenanceServer(g, s)
	pb.RegisterClusterServer(g, s)
	pb.RegisterLeaseServer(g, s)
	pb.RegisterAuthServer(g, s)
	done := make(chan struct{})
	go func() { defer close(done); g.Serve(ln) }() //nolint:errcheck // it ends with the test
	w.t.Cleanup(func() { g.Stop(); <-done })
	return ln.Addr().String()
}

// onEtcd has the ward's node coordinate by these endpoints.
func (w *ward) onEtcd(more string, urls ...string) {
	w.node = fmt.Sprintf(`{ "NodeID": "primary", "Role": "Primary", "ListenAddress": %q, "AdvertiseUrl": "http://127.0.0.1:1", "ClusterAddress": %[4]q, "DataDir": "data",
		"Coordination": "etcd", "Etcd": {%[2]s "Endpoints": ["%[3]s"]},
		"Members": [{"NodeID": "primary", "Role": "Primary", "ClusterAddress": %[4]q, "Url": "http://127.0.0.1:1"}] }`,
		freeport.Reserve(w.t), more, strings.Join(urls, `", "`), w.peer)
}

// Each fault of an etcd shows at its own hop, and what stands behind it is not tried.
func TestEtcdFaultsShowAtTheirHops(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	const user = `"User": "scom", "Password": "plain:x",`
	for _, c := range []struct {
		name, more string
		fault      func(s *etcdSim)
		step       string // {end} is the endpoint
		want       Result
		says       string
		skips      string
		fine       bool
	}{
		{name: "quorum", step: "{end} quorum", want: ResultOK, says: "has a quorum", fine: true},
		{name: "no TLS", step: "{end} tls", want: ResultWarning, says: "read and change the keys", fine: true},
		{name: "no user", step: "{end} log-on", want: ResultOK, says: "no Etcd.User", fine: true},
		{name: "rights", step: "{end} rights", want: ResultOK, says: "/scomconnector/ may be read", fine: true},
		{name: "version", step: "{end} version", want: ResultOK, says: "3.6.4", fine: true},
		{name: "database", step: "{end} database", want: ResultOK, says: "10 MB of its quota (8,192 MB)", fine: true},
		{name: "keys", step: "keys", want: ResultOK, says: "this cluster's", fine: true},
		{name: "members", step: "members", want: ResultOK, says: "3", fine: true},
		{name: "compacts", step: "compaction", want: ResultOK, says: "old revisions have been compacted", fine: true},
		{name: "lease", step: "lease", want: ResultOK, says: "primary is the leader; its lease expires in 4s", fine: true},
		{name: "a user", more: user, step: "{end} log-on", want: ResultOK, says: "as scom", fine: true},

		{name: "wrong password", more: user, fault: func(s *etcdSim) { s.logOn = rpctypes.ErrGRPCAuthFailed },
			step: "{end} log-on", want: ResultFail, says: `failed for user "scom"`, skips: "{end} quorum"},
		{name: "user missing", fault: func(s *etcdSim) { s.refusal = rpctypes.ErrGRPCUserEmpty },
			step: "{end} log-on", want: ResultFail, says: "requires a user", skips: "{end} rights"},
		{name: "may not read", more: user, fault: func(s *etcdSim) {
			s.refusal = rpctypes.ErrGRPCPermissionDenied
		}, step: "{end} rights", want: ResultFail, says: "may not read", skips: "{end} database"},
		{
			name:  "no majority",
			fault: func(s *etcdSim) { s.refusal = rpctypes.ErrGRPCNoLeader },
			step:  "{end} quorum",
			want:  ResultFail,
			says:  "no majority",
			skips: "lease",
		},
		{name: "may not write", more: user, fault: func(s *etcdSim) {
			s.writes = rpctypes.ErrGRPCPermissionDenied
		}, step: "keys", want: ResultFail, says: "may not read and write"},
		{name: "old", fault: func(s *etcdSim) { s.version = "3.3.27" }, step: "{end} version", want: ResultFail, says: "3.3.27", skips: "keys"},
		{name: "large", fault: func(s *etcdSim) { s.quota, s.size = 0, 3<<29 }, step: "{end} database", want: ResultWarning,
			says: "1,536 MB of its quota (2 GB unless set)", fine: true},
		{name: "full", fault: func(s *etcdSim) { s.alarm = "memberID:7 alarm:NOSPACE" }, step: "{end} database", want: ResultFail,
			says: "10 MB: it is full, and rejects writes"},
		{name: "full, the lease", fault: func(s *etcdSim) { s.writes = rpctypes.ErrGRPCNoSpace }, step: "lease", want: ResultOK,
			says: "primary is the leader; its lease expires in 4s"},
		{name: "full, the keys", fault: func(s *etcdSim) { s.writes = rpctypes.ErrGRPCNoSpace }, step: "keys", want: ResultFail, says: "accepts no writes"},
		{name: "full, nobody leads", fault: func(s *etcdSim) { s.writes = rpctypes.ErrGRPCNoSpace; delete(s.keys, "/scomconnector/leader") }, step: "lease",
			want: ResultWarning, says: "no node holds"},
		{name: "one member", fault: func(s *etcdSim) { s.members = 1 }, step: "members", want: ResultWarning, says: "when one machine is lost", fine: true},
		{name: "not compacted yet", fault: func(s *etcdSim) { s.oldest = 0 }, step: "compaction", want: ResultNotTried, says: "during the first retention period",
			fine: true},
		{name: "never compacted", fault: func(s *etcdSim) { s.oldest, s.size = 0, 3<<30 }, step: "compaction", want: ResultWarning, says: "never been compacted",
			fine: true},
		{name: "tells only root", more: user, fault: func(s *etcdSim) {
			s.status = rpctypes.ErrGRPCPermissionDenied
		}, step: "{end} rights", want: ResultOK, says: "may be read", skips: "{end} database", fine: true},
		{name: "tells only root, the keys", more: user, fault: func(s *etcdSim) {
			s.status = rpctypes.ErrGRPCPermissionDenied
		}, step: "keys", want: ResultOK, says: "this cluster's", skips: "{end} version", fine: true},
		{name: "nobody leads", fault: func(s *etcdSim) {
			delete(s.keys, "/scomconnector/leader")
		}, step: "lease", want: ResultWarning, says: "no node holds", fine: true},
		{name: "new", fault: func(s *etcdSim) { s.keys = nil }, step: "lease", want: ResultNotTried, says: "no node has run", fine: true},
		{name: "a stranger's", fault: func(s *etcdSim) {
			s.keys["/scomconnector/cluster"] = `{"id":"c2","members":["other 10.0.0.1:1"]}`
		}, step: "keys", want: ResultFail, says: "another cluster"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			s := healthyEtcd()
			if c.fault != nil {
				c.fault(s)
			}
			if v, is := s.keys["/scomconnector/cluster"]; is && strings.Contains(v, "%s") {
				s.keys["/scomconnector/cluster"] = fmt.Sprintf(v, w.peer)
			}
			end := w.serveEtcd(s)
			w.onEtcd(c.more, end)
			r := w.examine()
			w.must(r, "etcd "+strings.ReplaceAll(c.step, "{end}", end), c.want, c.says)
			if c.skips != "" {
				w.must(r, "etcd "+strings.ReplaceAll(c.skips, "{end}", end), ResultNotTried, "")
			}
			if r.OK != c.fine {
				t.Errorf("it says %v: %s", r.OK, r.Text)
			}
			if n := s.changed.Load(); n > 0 {
				t.Errorf("%d transactions could have changed something", n)
			}
		})
	}
}

// The certificate is shown with its days, a stranger's is refused, and a server that asks for ours says so as the log-on.
func TestEtcdBehindTLS(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, more string
		asks       tls.ClientAuthType
		step       string
		want       Result
		says       string
	}{
		{"trusted", `"CaFile": "ca.crt",`, tls.NoClientCert, "tls", ResultOK, "signed by Contoso CA, valid until"},
		{"a stranger's", "", tls.NoClientCert, "tls", ResultFail, "not signed by a CA"},
		{"skipped", "", tls.NoClientCert, "log-on", ResultNotTried, "the connection failed"},
		{"asks for ours", `"CaFile": "ca.crt",`, tls.RequireAnyClientCert, "log-on", ResultFail, "requires a client certificate"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			conf := &tls.Config{Certificates: []tls.Certificate{w.issue(publishertest.LeafOptions{}).TLS}, ClientAuth: c.asks}
			end := "https://" + w.serveEtcdWith(&etcdSim{version: "3.5.0", members: 3}, grpc.Creds(credentials.NewTLS(conf)))
			w.onEtcd(c.more, end)
			w.must(w.examine(), "etcd "+end+" "+c.step, c.want, c.says)
		})
	}
}

// Of several endpoints one that works is enough, and one that nothing listens at says so at its own hop.
func TestOneEndpointOfTwoIsDown(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	up, down := w.serveEtcd(&etcdSim{version: "3.5.0", members: 3}), "http://"+freeport.Reserve(t)
	w.onEtcd("", down, up)
	r := w.examine()
	w.must(r, "etcd "+down+" tcp", ResultFail, "refuses the connection")
	w.must(r, "etcd "+down+" log-on", ResultNotTried, "the connection failed")
	w.must(r, "etcd "+up+" version", ResultOK, "3.5.0")
	w.must(r, "etcd keys", ResultOK, "none yet")
	if !r.OK {
		t.Errorf("it says %s", r.Text)
	}
}

// A real etcd answers as the simulated one does: three members, two of them dead, compacted, and with users.
func TestDoctorAtARealEtcd(t *testing.T) {
	t.Parallel()
	etcdrig.RunEachVersion(t, doctorAtARealEtcd)
}

func doctorAtARealEtcd(t *testing.T, v etcdrig.Version) {
	t.Parallel()
	e := v.Start(t, 3)
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.onEtcd("", e.URLs()...)
	r := w.examine()
	for _, u := range e.URLs() {
		for _, step := range endpointSteps {
			w.must(r, "etcd "+u+" "+step, ResultOK, "")
		}
	}
	w.must(r, "etcd members", ResultOK, "3")
	w.must(r, "etcd keys", ResultOK, "none yet")
	w.must(r, "etcd compaction", ResultNotTried, "no revision has been compacted yet")
	w.must(r, "etcd lease", ResultNotTried, "no node has run")
	if out := e.Ctl("get", "--prefix", "", "--keys-only"); strings.TrimSpace(out) != "" {
		t.Errorf("the doctor has left %q", out)
	}

	e.Ctl("put", "a", "1")
	e.Ctl("put", "a", "2")
	e.Ctl("put", "a", "3")
	e.Ctl("compact", "4")
	e.Members[0].Kill()
	e.Members[1].Kill()
	r = w.examine()
	w.must(r, "etcd "+e.Members[0].URL+" tcp", ResultFail, "refuses")
	w.must(r, "etcd "+e.Members[2].URL+" quorum", ResultFail, "no majority")
	w.must(r, "etcd lease", ResultNotTried, "no endpoint")
	e.Members[0].Start()
	e.AwaitReady()
	r = w.examine()
	w.must(r, "etcd compaction", ResultOK, "compacted")
	if !r.OK {
		t.Errorf("two of three are enough, and it says %s", r.Text)
	}

	e.Ctl("user", "add", "root", "--new-user-password", "r")
	e.Ctl("user", "grant-role", "root", "root")
	e.Ctl("user", "add", "scom", "--new-user-password", "s")
	e.Ctl("auth", "enable")
	w.onEtcd("", e.URLs()...)
	w.must(w.examine(), "etcd "+e.Members[2].URL+" log-on", ResultFail, "user")
	w.onEtcd(`"User": "scom", "Password": "plain:wrong",`, e.URLs()...)
	w.must(w.examine(), "etcd "+e.Members[2].URL+" log-on", ResultFail, "failed for user")
	w.onEtcd(`"User": "scom", "Password": "plain:s",`, e.URLs()...)
	r = w.examine()
	w.must(r, "etcd "+e.Members[2].URL+" log-on", ResultOK, "as scom")
	w.must(r, "etcd "+e.Members[2].URL+" rights", ResultFail, "may not read")
}
