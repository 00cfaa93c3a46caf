package etcdnode

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"scomconnector/cluster"
	"scomconnector/poller/kit/retry"
)

// endpoint is one of Etcd.Endpoints.
type endpoint struct {
	url  string
	conn atomic.Pointer[clientv3.Client] // nil until connected, which may require a logon
	// lastResponse is when the connection was made, or last delivered a response.
	lastResponse atomic.Pointer[time.Time]

	mu     sync.Mutex           // guards the fields below
	health cluster.EtcdEndpoint // result of the last health check
}

// connection returns the connection to an endpoint, and connects first if necessary.
func (c *client) connection(ctx context.Context, e *endpoint) (*clientv3.Client, error) {
	if conn := e.conn.Load(); conn != nil {
		return conn, nil
	}

	now := time.Now()
	conn, err := callWithContext(ctx,
		func() (*clientv3.Client, error) { return c.connect(e) },
		func(late *clientv3.Client) { late.Close() }) //nolint:errcheck // nobody waits for it any more
	if err != nil {
		return nil, err
	}

	e.lastResponse.Store(&now)
	for !e.conn.CompareAndSwap(nil, conn) {
		if other := e.conn.Load(); other != nil { // another call was faster
			conn.Close() //nolint:errcheck // it was never used
			return other, nil
		}
	}
	return conn, nil
}

// recordResult records whether a call got a response. It discards a silent connection at once,
// because one address may front several etcd members, and the library would stay with a dead member
// for 13 seconds. The connection is closed later, so that its watch continues if the member is only
// slow.
func (e *endpoint) recordResult(conn *clientv3.Client, err error) {
	if !isTransportError(err) {
		now := time.Now()
		e.lastResponse.Store(&now)
		return
	}
	silent := errors.Is(err, context.DeadlineExceeded) && time.Since(*e.lastResponse.Load()) >= attemptTimeout
	if silent && e.conn.CompareAndSwap(conn, nil) {
		time.AfterFunc(deadConnTimeout, func() { conn.Close() }) //nolint:errcheck // nobody uses it any more
	}
}

// deadConnTimeout is how long the library may take to notice that a connection is dead.
const deadConnTimeout = 15 * time.Second

// callWithContext returns f's result, or ctx's error if ctx ends first. It is for calls that ignore
// contexts, such as a logon, or a read from a disk that may hang. If f succeeds too late, its value
// is passed to onLate, which may be nil.
func callWithContext[T any](ctx context.Context, f func() (T, error), onLate func(T)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		v, err := f()
		done <- result{value: v, err: err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		go func() {
			if r := <-done; r.err == nil && onLate != nil {
				onLate(r.value)
			}
		}()
		var zero T
		return zero, ctx.Err()
	}
}

// connect makes a new connection, and logs on if a user is configured. It rejects an etcd that is
// too old.
func (c *client) connect(e *endpoint) (*clientv3.Client, error) {
	cfg := clientv3.Config{
		Endpoints:            []string{e.url},
		DialTimeout:          attemptTimeout,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		MaxCallSendMsgSize:   4 << 20,
		Logger:               zap.NewNop(),
		Username:             c.cfg.User,
		Context:              context.Background(),
		DialOptions:          []grpc.DialOption{redialOption()},
	}
	if !usesProxy(e.url) { // gRPC uses a proxy only with its own dialer
		dial := func(ctx context.Context, addr string) (net.Conn, error) { return c.dialer.DialCached(ctx, "tcp", addr) }
		cfg.DialOptions = append(cfg.DialOptions, grpc.WithContextDialer(dial))
	}
	if strings.HasPrefix(e.url, "https:") {
		var err error
		cfg.TLS, err = c.tlsConfig()
		if err != nil {
			return nil, err
		}
	}
	if c.cfg.User != "" {
		// The password and the certificates are read for each new client, so new ones need no restart.
		password, err := c.cfg.Password()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errPassword, err)
		}
		cfg.Password = password
		cfg.DialOptions = append(cfg.DialOptions, new(tokenHolder).dialOptions()...)
	}

	conn, err := clientv3.New(cfg)
	if err != nil || c.inspectOnly || e.isKnownSupported() {
		return conn, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if err := c.cfg.rejectOldVersion(ctx, conn, e.url); err != nil {
		conn.Close() //nolint:errcheck // it is of no use
		return nil, err
	}
	return conn, nil
}

// isKnownSupported reports whether the last health check found a working endpoint with a supported
// version.
func (e *endpoint) isKnownSupported() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.health.Version != "" && e.health.Fault == ""
}

// usesProxy reports whether the environment names a proxy for the endpoint. As in gRPC, HTTPS_PROXY
// applies to both schemes.
func usesProxy(endpoint string) bool {
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: hostOf(endpoint)}})
	return proxy != nil || err != nil
}

func redialOption() grpc.DialOption {
	return grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{
			BaseDelay:  maxRedialDelay / 4,
			Multiplier: 1.6,
			Jitter:     0.2,
			MaxDelay:   maxRedialDelay,
		},
		MinConnectTimeout: connectTimeout,
	})
}

// dropConnection closes conn, so that the next connection logs on afresh.
func (e *endpoint) dropConnection(conn *clientv3.Client) {
	if e.conn.CompareAndSwap(conn, nil) {
		go conn.Close() //nolint:errcheck // it is of no use any more
	}
}

func (c *client) tlsConfig() (*tls.Config, error) {
	if c.cfg.TLS == nil {
		return &tls.Config{MinVersion: tls.VersionTLS12}, nil
	}
	return c.cfg.TLS()
}

// watchHealth checks the endpoint's health periodically, until ctx ends.
func (c *client) watchHealth(ctx context.Context, e *endpoint) {
	for {
		report := c.inspectEndpoint(ctx, e)
		health := report.EtcdEndpoint
		if ctx.Err() != nil {
			return
		}

		e.mu.Lock()
		before := e.health
		e.health = health
		e.mu.Unlock()
		c.logHealthChange(before, health)

		wait := healthCheckInterval
		if report.Unmet == RequireLogOn {
			wait = rejectedRetryDelay
		}
		if !retry.Sleep(ctx, wait) {
			return
		}
	}
}

// errPassword wraps a failure to read the password from its source.
var errPassword = errors.New("the password of Etcd.User")

// logHealthChange logs when an endpoint gets worse, and when it works again.
func (c *client) logHealthChange(before, after cluster.EtcdEndpoint) {
	if after.Fault != "" && after.Fault != before.Fault {
		c.log.Warn("an etcd endpoint is down", "endpoint", after.URL, "reason", after.Fault)
	}
	if after.Fault == "" && before.Fault != "" && before.Fault != notChecked {
		c.log.Info("an etcd endpoint is up again", "endpoint", after.URL)
	}
	if _, logged := c.loggedWarnings.LoadOrStore(after.Warning, true); after.Warning != "" && !logged {
		c.log.Warn("etcd needs attention", "endpoint", after.URL, "reason", after.Warning)
	}
	if after.Alarm != "" && after.Alarm != before.Alarm {
		c.log.Warn("etcd raises an alarm", "endpoint", after.URL, "reason", after.Alarm)
	}
}

func hostOf(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
		return u.Host
	}
	return endpoint
}

// notChecked is an endpoint's Fault until its first health check has finished.
const notChecked = "not checked yet"
