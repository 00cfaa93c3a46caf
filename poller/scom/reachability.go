package scom

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"time"

	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/rest"
)

// watchReachability distinguishes a slow console from an unreachable one. On an open connection
// both look the same, since no data arrives. So while a request is late, it periodically opens a
// new connection, and cancels the request if connecting times out. A leader that has lost its
// network thus notices soon, and can hand over to another node.
func (c *console) watchReachability(ctx context.Context, dog *watchdog) (stop func()) {
	if c.conf.usesSDK() {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	interval := c.client.cfg.HedgeDelay
	done := make(chan struct{})
	timer := time.AfterFunc(interval, func() {
		defer close(done)
		for more := true; more; more = retry.Sleep(ctx, interval) {
			conn, err := c.baseTransport.DialContext(ctx, "tcp", c.conf.firstHop())
			if err == nil {
				conn.Close()
			}
			if timeout, ok := errors.AsType[*rest.Timeout](err); ok && ctx.Err() == nil {
				dog.cancel(timeout)
			}
		}
	})
	return func() {
		cancel()
		if !timer.Stop() {
			<-done
		}
	}
}

// firstHop returns the host and port of the console's proxy, or of the console if it has no proxy.
func (c *Console) firstHop() string {
	server, _ := url.Parse(c.URL) // complete has validated both URLs
	proxy, _ := c.proxy()
	return netfault.HostPort(cmp.Or(proxy, server))
}
