package etcdnode

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"scomconnector/cluster"
	"scomconnector/poller/kit/resolve"
	"scomconnector/poller/kit/retry"
)

const (
	// attemptTimeout limits one call to one endpoint, after which the next endpoint is tried. A
	// healthy etcd responds many times faster.
	attemptTimeout = 1500 * time.Millisecond
	// connectTimeout limits one attempt to connect, and maxRedialDelay the pause before the next.
	// After a long outage etcd is then used again within a second, whereas gRPC's default would
	// wait for up to two minutes.
	connectTimeout = 3 * time.Second
	maxRedialDelay = time.Second
	// healthCheckInterval is how often each endpoint's health is checked.
	healthCheckInterval = 3 * time.Second
)

// client implements kv for a real etcd. It has a separate connection to each endpoint, and keeps
// using the endpoint that last worked. The library's round-robin balancer would keep sending calls
// to an endpoint that drops packets, and takes at least ten seconds to notice the failure.
type client struct {
	cfg            Config
	log            hclog.Logger
	prefix         string
	endpoints      []*endpoint
	dialer         *resolve.Dialer
	preferred      atomic.Int32 // index of the endpoint that is tried first
	inspectOnly    bool         // used by Inspect; also connects to an etcd that is too old
	loggedWarnings sync.Map     // each is logged once, because most apply to all endpoints
	stop           context.CancelFunc
	wg             sync.WaitGroup // the health checks of the endpoints
}

func newClient(cfg Config, log hclog.Logger) *client {
	ctx, cancel := context.WithCancel(context.Background())
	c := &client{cfg: cfg, log: log, prefix: cfg.Prefix, dialer: resolve.New(), stop: cancel}
	for _, u := range cfg.Endpoints {
		c.endpoints = append(c.endpoints, &endpoint{url: u, health: cluster.EtcdEndpoint{URL: u, Fault: notChecked}})
	}
	for _, e := range c.endpoints {
		c.wg.Go(func() { c.watchHealth(ctx, e) })
	}
	return c
}

func (c *client) Close() error {
	c.stop()
	c.wg.Wait()
	var errs []error
	for _, e := range c.endpoints {
		if conn := e.conn.Load(); conn != nil {
			errs = append(errs, conn.Close())
		}
	}
	return errors.Join(errs...)
}

// tryEndpoints calls call with one endpoint after another, until an endpoint responds with a
// result, or with a rejection that is not specific to it. Each attempt takes at most
// attemptTimeout. A transaction that writes must set atMostOnce, because it must not be repeated if
// it may have been applied.
func tryEndpoints[T any](
	ctx context.Context, c *client, atMostOnce bool, call func(context.Context, *clientv3.Client) (T, error),
) (T, error) {
	var zero T
	var lastErr error
	start := int(c.preferred.Load())
	for i := range c.endpoints {
		index := (start + i) % len(c.endpoints)
		target := c.endpoints[index]
		timeout := attemptTimeout
		if end, ok := ctx.Deadline(); ok && !atMostOnce { // leave time for the remaining endpoints
			timeout = min(timeout, time.Until(end)/time.Duration(len(c.endpoints)-i))
		}

		attemptCtx, cancel := context.WithTimeout(ctx, timeout)
		conn, err := c.connection(attemptCtx, target)
		if err != nil {
			cancel()
			lastErr = err
			c.preferred.CompareAndSwap(int32(index), int32((index+1)%len(c.endpoints)))
			continue
		}

		v, err := call(attemptCtx, conn)
		cancel()
		target.recordResult(conn, err)
		if err == nil {
			return v, nil
		}
		if !isTransportError(err) && !isMemberUnavailable(err) {
			return v, translateError(err)
		}
		lastErr = err
		c.preferred.CompareAndSwap(int32(index), int32((index+1)%len(c.endpoints)))
		if ctx.Err() != nil || atMostOnce {
			break
		}
	}
	return zero, translateError(lastErr)
}

// isTransportError reports whether err means that the endpoint did not respond, could not serve the
// call, or rejected the authentication token. Another endpoint might then succeed.
func isTransportError(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return true
	}
	if ee, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return ee.Code() == codes.Unavailable || ee.Code() == codes.DeadlineExceeded || ee.Code() == codes.Unauthenticated
	}
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Unknown, codes.Internal:
		return true
	}
	return false
}

// errLearner is the response of an etcd member that has no vote yet.
var errLearner = rpctypes.Error(rpctypes.ErrGRPCNotSupportedForLearner)

// isMemberUnavailable reports whether err concerns only this etcd member. The member has no vote,
// has just started, or lags behind, as during a defragmentation.
func isMemberUnavailable(err error) bool {
	return errors.Is(err, errLearner) || errors.Is(err, rpctypes.ErrNotCapable) ||
		errors.Is(err, rpctypes.ErrTooManyRequests)
}

// translateError maps the library's errors to the sentinel errors of kv.
func translateError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrCompacted):
		return errCompacted
	case errors.Is(err, rpctypes.ErrLeaseNotFound):
		return errNoLease
	}
	return err
}

func (c *client) Txn(ctx context.Context, when []txnCondition, then, orElse []txnOp) (txnResult, error) {
	isRead := len(then) == 0 || then[0].kind == opGet
	resp, err := tryEndpoints(ctx, c, !isRead,
		func(ctx context.Context, conn *clientv3.Client) (*clientv3.TxnResponse, error) {
			var comparisons []clientv3.Cmp
			for _, condition := range when {
				switch key := c.prefix + condition.key; condition.kind {
				case condCreated:
					comparisons = append(comparisons, clientv3.Compare(clientv3.CreateRevision(key), "=", condition.want))
				case condModified:
					comparisons = append(comparisons, clientv3.Compare(clientv3.ModRevision(key), "=", condition.want))
				case condLease:
					comparisons = append(comparisons, clientv3.Compare(clientv3.LeaseValue(key), "=", condition.want))
				}
			}
			return conn.Txn(ctx).If(comparisons...).Then(c.etcdOps(then)...).Else(c.etcdOps(orElse)...).Commit()
		})
	if err != nil {
		return txnResult{}, err
	}

	out := txnResult{OK: resp.Succeeded, Revision: resp.Header.Revision}
	for _, res := range resp.Responses {
		rng := res.GetResponseRange()
		if rng == nil {
			continue
		}
		if len(rng.Kvs) == 0 {
			out.Found = append(out.Found, nil)
			continue
		}
		out.Found = append(out.Found, new(c.keyValue(rng.Kvs[0])))
	}
	return out, nil
}

// keyValue converts a key from etcd, and removes the cluster's prefix.
func (c *client) keyValue(k *mvccpb.KeyValue) keyValue {
	return keyValue{
		Key:    strings.TrimPrefix(string(k.Key), c.prefix),
		Value:  k.Value,
		Create: k.CreateRevision,
		Mod:    k.ModRevision,
		Lease:  k.Lease,
	}
}

func (c *client) etcdOps(list []txnOp) []clientv3.Op {
	var out []clientv3.Op
	for _, o := range list {
		key := c.prefix + o.key
		switch o.kind {
		case opPut:
			// 0 is no lease.
			out = append(out, clientv3.OpPut(key, string(o.value), clientv3.WithLease(clientv3.LeaseID(o.lease))))
		case opGet:
			out = append(out, clientv3.OpGet(key))
		case opDelete:
			out = append(out, clientv3.OpDelete(key))
		case opDeletePrefix:
			out = append(out, clientv3.OpDelete(key, clientv3.WithPrefix()))
		case opDeleteRange:
			out = append(out, clientv3.OpDelete(key, clientv3.WithRange(c.prefix+o.rangeEnd)))
		}
	}
	return out
}

func (c *client) Page(ctx context.Context, prefix, after string, limit int, revision int64) (page, error) {
	resp, err := tryEndpoints(ctx, c, false,
		func(ctx context.Context, conn *clientv3.Client) (*clientv3.GetResponse, error) {
			from := c.prefix + prefix
			opts := []clientv3.OpOption{
				clientv3.WithRange(clientv3.GetPrefixRangeEnd(c.prefix + prefix)), clientv3.WithLimit(int64(limit)),
				clientv3.WithRev(revision),
				clientv3.WithSort(clientv3.SortByKey, clientv3.SortAscend),
			}
			if after != "" {
				from = c.prefix + after + "\x00"
			}
			return conn.Get(ctx, from, opts...)
		})
	if err != nil {
		return page{}, err
	}
	p := page{More: resp.More, Revision: resp.Header.Revision}
	for _, k := range resp.Kvs {
		p.Items = append(p.Items, c.keyValue(k))
	}
	return p, nil
}

func (c *client) Watch(ctx context.Context, prefix string, from int64) <-chan watchResponse {
	out := make(chan watchResponse)
	go func() { // ends with ctx, or with the watch
		defer close(out)
		send := func(resp watchResponse) bool {
			select {
			case out <- resp:
				return true
			case <-ctx.Done():
				return false
			}
		}

		index := c.preferred.Load()
		connectCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
		conn, err := c.connection(connectCtx, c.endpoints[index])
		cancel()
		if err != nil {
			c.preferred.CompareAndSwap(index, (index+1)%int32(len(c.endpoints)))
			send(watchResponse{Err: translateError(err)})
			return
		}

		watchCtx, stop := context.WithCancel(clientv3.WithRequireLeader(ctx))
		defer stop()
		go c.stopOnEndpointChange(watchCtx, index, stop)
		for r := range conn.Watch(watchCtx, c.prefix+prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
			if err := r.Err(); err != nil {
				send(watchResponse{Err: translateError(err)})
				return
			}
			resp := watchResponse{}
			for _, e := range r.Events {
				resp.Events = append(resp.Events, watchEvent{
					keyValue: c.keyValue(e.Kv),
					Deleted:  e.Type == clientv3.EventTypeDelete,
				})
			}
			if !send(resp) {
				return
			}
		}
		send(watchResponse{Err: errors.New("the watch has ended")})
	}()
	return out
}

// stopOnEndpointChange calls stop once the client prefers another endpoint than index. Otherwise
// the library would silently wait forever for the watch's endpoint.
func (c *client) stopOnEndpointChange(ctx context.Context, index int32, stop func()) {
	for retry.Sleep(ctx, endpointChangePollInterval) {
		if c.preferred.Load() != index {
			stop()
			return
		}
	}
}

// endpointChangePollInterval is how often a watch checks whether its endpoint is still preferred.
const endpointChangePollInterval = 100 * time.Millisecond

func (c *client) Grant(ctx context.Context, ttl time.Duration) (int64, time.Duration, error) {
	r, err := tryEndpoints(ctx, c, false,
		func(ctx context.Context, cl *clientv3.Client) (*clientv3.LeaseGrantResponse, error) {
			return cl.Grant(ctx, int64(ttl/time.Second))
		})
	if err != nil {
		return 0, 0, err
	}
	return int64(r.ID), time.Duration(r.TTL) * time.Second, nil
}

// Renew first reads the leader key through the same endpoint. A hung etcd leader may have been
// deposed without noticing, and keep renewing leases that another member now tracks. Such a member
// cannot serve a read. After a successful read the lease lasts for its whole TTL, whichever member
// tracks it, because a new etcd leader resets the TTLs of all leases.
func (c *client) Renew(ctx context.Context, id int64) (time.Duration, error) {
	type renewal struct{ lease, ttl int64 }
	r, err := tryEndpoints(ctx, c, false, func(ctx context.Context, conn *clientv3.Client) (r renewal, err error) {
		r.lease, err = c.leaderLease(ctx, conn)
		if err != nil || r.lease != id {
			return r, err
		}
		k, err := conn.KeepAliveOnce(ctx, clientv3.LeaseID(id))
		if err != nil {
			return r, err
		}
		r.ttl = k.TTL
		return r, nil
	})
	switch {
	case err != nil:
		return 0, err
	case r.lease != id:
		return 0, errLeaderKeyLost
	case r.ttl <= 0:
		return 0, errNoLease
	}
	return time.Duration(r.ttl) * time.Second, nil
}

// leaderLease returns the lease of the leader key, or 0 if the key does not exist.
func (c *client) leaderLease(ctx context.Context, conn *clientv3.Client) (int64, error) {
	r, err := conn.Get(ctx, c.prefix+keyLeader) // WithKeysOnly would omit the lease since etcd 3.7
	if err != nil || len(r.Kvs) == 0 {
		return 0, err
	}
	return r.Kvs[0].Lease, nil
}

// TimeToLive first reads the leader key, for the same reason as Renew.
func (c *client) TimeToLive(ctx context.Context, id int64) (time.Duration, error) {
	r, err := tryEndpoints(ctx, c, false,
		func(ctx context.Context, cl *clientv3.Client) (*clientv3.LeaseTimeToLiveResponse, error) {
			if _, err := c.leaderLease(ctx, cl); err != nil {
				return nil, err
			}
			return cl.TimeToLive(ctx, clientv3.LeaseID(id))
		})
	if err != nil {
		return 0, err
	}
	if r.TTL < 0 { // 0 means that it expires within a second
		return 0, errNoLease
	}
	return time.Duration(r.TTL) * time.Second, nil
}

func (c *client) Revoke(ctx context.Context, id int64) error {
	_, err := tryEndpoints(ctx, c, false,
		func(ctx context.Context, cl *clientv3.Client) (*clientv3.LeaseRevokeResponse, error) {
			return cl.Revoke(ctx, clientv3.LeaseID(id))
		})
	return err
}

// Endpoints implements kv.
func (c *client) Endpoints() []cluster.EtcdEndpoint {
	var all []cluster.EtcdEndpoint
	for _, e := range c.endpoints {
		e.mu.Lock()
		all = append(all, e.health)
		e.mu.Unlock()
	}
	return all
}
