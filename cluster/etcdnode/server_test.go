package etcdnode

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// server is one member of an etcd over the fake, as clients see it from outside, with what members of different versions and in different
// states answer. It needs no etcd on the machine.
type server struct {
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedWatchServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer

	url  string
	etcd *fakeClient

	mu       sync.Mutex // guards what follows
	version  string
	learner  bool
	rootOnly bool  // Status and the list of alarms are for the role root
	busy     error // what each request for keys is answered
	stuck    bool  // as a leader whose disk hangs: it renews leases that another one counts, and reads nothing
	size     int64
	renewals int
}

func serve(t testing.TB, f *fake, version string) *server {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	requireNoError(t, err)
	s := &server{url: "http://" + ln.Addr().String(), etcd: f.client("over gRPC"), version: version, size: 20 << 10}
	g := grpc.NewServer()
	pb.RegisterKVServer(g, s)
	pb.RegisterLeaseServer(g, s)
	pb.RegisterWatchServer(g, s)
	pb.RegisterClusterServer(g, s)
	pb.RegisterMaintenanceServer(g, s)
	go g.Serve(ln) //nolint:errcheck // ended by Stop
	t.Cleanup(g.Stop)
	return s
}

func (s *server) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// allows says why a request gets no answer of the etcd.
func (s *server) allows(ctx context.Context) error {
	s.mu.Lock()
	learner, busy, stuck := s.learner, s.busy, s.stuck
	s.mu.Unlock()
	switch {
	case learner:
		return rpctypes.ErrGRPCNotSupportedForLearner
	case busy != nil:
		return busy
	case stuck:
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

func (s *server) header() *pb.ResponseHeader {
	s.etcd.mu.Lock()
	defer s.etcd.mu.Unlock()
	return &pb.ResponseHeader{MemberId: 1, Revision: s.etcd.revision}
}

func wireKey(kv keyValue) *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: []byte(kv.Key), Value: kv.Value, CreateRevision: kv.Create, ModRevision: kv.Mod, Lease: kv.Lease}
}

// answerTo is a key as a read shows it. Since 3.7, a read of keys alone is answered from an index that has no leases.
func answerTo(r *pb.RangeRequest, kv keyValue) *mvccpb.KeyValue {
	if r.KeysOnly {
		kv.Value, kv.Lease = nil, 0
	}
	return wireKey(kv)
}

// simulated refuses a read with an option that this server would ignore, and so answer more than an etcd does.
func simulated(r *pb.RangeRequest) error {
	if r.CountOnly || r.Serializable || r.SortTarget != pb.RangeRequest_KEY || r.SortOrder == pb.RangeRequest_DESCEND ||
		r.MinModRevision|r.MaxModRevision|r.MinCreateRevision|r.MaxCreateRevision != 0 {
		return status.Errorf(codes.Unimplemented, "an option of this read is not simulated: %v", r)
	}
	return nil
}

func (s *server) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := cmp.Or(simulated(r), s.allows(ctx)); err != nil {
		return nil, err
	}
	out := &pb.RangeResponse{Header: s.header()}
	s.etcd.mu.Lock()
	defer s.etcd.mu.Unlock()
	if r.Revision != 0 && r.Revision < s.etcd.compact {
		return nil, rpctypes.ErrGRPCCompacted
	}
	if r.Revision > s.etcd.revision {
		return nil, rpctypes.ErrGRPCFutureRev
	}
	var found []keyValue
	for k, kv := range s.etcd.keys {
		if k == string(r.Key) || len(r.RangeEnd) > 0 && k > string(r.Key) && k < string(r.RangeEnd) {
			found = append(found, kv)
		}
	}
	slices.SortFunc(found, func(a, b keyValue) int { return strings.Compare(a.Key, b.Key) })
	for _, kv := range found {
		if r.Limit > 0 && int64(len(out.Kvs)) == r.Limit {
			out.More = true
			break
		}
		out.Kvs = append(out.Kvs, answerTo(r, kv))
	}
	return out, nil
}

func (s *server) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.allows(ctx); err != nil {
		return nil, err
	}
	for _, o := range slices.Concat(r.Success, r.Failure) {
		if read := o.GetRequestRange(); read != nil {
			if err := simulated(read); err != nil {
				return nil, err
			}
		}
	}
	var when []txnCondition
	for _, c := range r.Compare {
		switch key := string(c.Key); c.Target {
		case pb.Compare_CREATE:
			when = append(when, ifCreatedAt(key, c.GetCreateRevision()))
		case pb.Compare_MOD:
			when = append(when, ifModifiedAt(key, c.GetModRevision()))
		case pb.Compare_LEASE:
			when = append(when, txnCondition{key, condLease, c.GetLease()})
		}
	}
	then := operations(r.Success)
	out, err := s.etcd.Txn(ctx, when, then, operations(r.Failure))
	switch {
	case errors.Is(err, errNoLease):
		return nil, rpctypes.ErrGRPCLeaseNotFound
	case err != nil:
		return nil, err
	}
	resp := &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: out.Revision}, Succeeded: out.OK}
	done := r.Success
	if !out.OK {
		done = r.Failure
	}
	for _, o := range done {
		switch {
		case o.GetRequestRange() != nil:
			got := &pb.RangeResponse{}
			if kv := out.Found[0]; kv != nil {
				got.Kvs = append(got.Kvs, answerTo(o.GetRequestRange(), *kv))
			}
			out.Found = out.Found[1:]
			resp.Responses = append(resp.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: got}})
		case o.GetRequestPut() != nil:
			resp.Responses = append(resp.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{}}})
		default:
			resp.Responses = append(resp.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: &pb.DeleteRangeResponse{}}})
		}
	}
	return resp, nil
}

func operations(list []*pb.RequestOp) (out []txnOp) {
	for _, o := range list {
		if p := o.GetRequestPut(); p != nil {
			out = append(out, txnOp{kind: opPut, key: string(p.Key), value: p.Value, lease: p.Lease})
		} else if g := o.GetRequestRange(); g != nil {
			out = append(out, get(string(g.Key)))
		} else if d := o.GetRequestDeleteRange(); len(d.RangeEnd) > 0 {
			out = append(out, txnOp{kind: opDeleteRange, key: string(d.Key), rangeEnd: string(d.RangeEnd)})
		} else {
			out = append(out, remove(string(d.Key)))
		}
	}
	return out
}

func (s *server) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	if err := s.allows(ctx); err != nil {
		return nil, err
	}
	id, ttl, err := s.etcd.Grant(ctx, time.Duration(r.TTL)*time.Second)
	return &pb.LeaseGrantResponse{Header: s.header(), ID: id, TTL: int64(ttl / time.Second)}, err
}

func (s *server) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	if err := s.allows(ctx); err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.header()}, s.etcd.Revoke(ctx, r.ID)
}

func (s *server) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	for {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		s.mu.Lock()
		stuck := s.stuck
		s.renewals++
		s.mu.Unlock()
		ttl := time.Hour // what a deposed leader counts is of no use to anybody
		if !stuck {
			if err := s.allows(stream.Context()); err != nil {
				return err
			}
			s.etcd.mu.Lock()
			ttl, _ = s.etcd.keepAlive(r.ID) // 0: there is none
			s.etcd.mu.Unlock()
		}
		if err := stream.Send(&pb.LeaseKeepAliveResponse{Header: s.header(), ID: r.ID, TTL: int64(ttl / time.Second)}); err != nil {
			return err
		}
	}
}

func (s *server) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	if err := s.allows(ctx); err != nil {
		return nil, err
	}
	left, err := s.etcd.TimeToLive(ctx, r.ID)
	if err != nil {
		left = -time.Second
	}
	return &pb.LeaseTimeToLiveResponse{Header: s.header(), ID: r.ID, TTL: int64(left / time.Second)}, nil
}

func (s *server) Watch(stream pb.Watch_WatchServer) error {
	r, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := s.allows(stream.Context()); err != nil {
		return err
	}
	c := r.GetCreateRequest()
	if err := stream.Send(&pb.WatchResponse{Header: s.header(), Created: true}); err != nil {
		return err
	}
	for n := range s.etcd.Watch(stream.Context(), strings.TrimSuffix(string(c.Key), "\x00"), c.StartRevision) {
		resp := &pb.WatchResponse{Header: s.header()}
		if n.Err != nil {
			resp.Canceled, resp.CompactRevision = true, c.StartRevision+1
		}
		for _, e := range n.Events {
			kind := mvccpb.Event_PUT
			if e.Deleted {
				kind = mvccpb.Event_DELETE
			}
			resp.Events = append(resp.Events, &mvccpb.Event{Type: kind, Kv: wireKey(e.keyValue)})
		}
		if err := stream.Send(resp); err != nil {
			return err
		}
	}
	return stream.Context().Err()
}

func (s *server) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: s.header(), Members: []*pb.Member{{ID: 1}, {ID: 2}, {ID: 3}}}, nil
}

func (s *server) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	h := s.header()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rootOnly {
		return nil, rpctypes.ErrGRPCPermissionDenied
	}
	return &pb.StatusResponse{Header: h, Version: s.version, Leader: 1, DbSize: s.size, IsLearner: s.learner}, nil
}

func (s *server) Alarm(context.Context, *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	s.mu.Lock()
	refused := s.rootOnly
	s.mu.Unlock()
	if refused {
		return nil, rpctypes.ErrGRPCPermissionDenied
	}
	return &pb.AlarmResponse{Header: s.header()}, nil
}
