package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Plan returns what an action would do, and changes nothing. The actions and the fields of their
// orders are listed in openapi.yaml.
func (c *Client) Plan(ctx context.Context, action string, order url.Values) (v1.Plan, error) {
	return get[v1.Plan](ctx, c, "/api/v1/plans/"+url.PathEscape(action)+"?"+order.Encode())
}

// ConfirmVanished confirms that the alerts which SCOM no longer returns are really gone, and
// returns how many were waiting for confirmation. Any node but the leader responds with 409.
func (c *Client) ConfirmVanished(ctx context.Context) (int, error) {
	v, err := c.Confirm(ctx)
	return v.Vanished, err
}

// Confirm is like ConfirmVanished, but returns the whole response. Both also confirm that the open
// alerts which were skipped when the cluster was rebuilt from a backup need not be sent.
func (c *Client) Confirm(ctx context.Context) (v1.Vanished, error) {
	return post[v1.Vanished](ctx, c, "/api/v1/reconcile/confirm", nil, writeTimeout)
}

// Try makes the leader retry an unreachable server now, and waits up to half a minute for the
// result.
func (c *Client) Try(ctx context.Context, o v1.TryOrder) (v1.Tried, error) {
	return post[v1.Tried](ctx, c, "/api/v1/try", o, remoteTimeout)
}

// LogLevel returns the node's log level.
func (c *Client) LogLevel(ctx context.Context) (string, error) {
	l, err := get[v1.LogLevel](ctx, c, "/api/v1/loglevel")
	return l.Level, err
}

// SetLogLevel changes the node's log level until its next restart, and returns the new level.
func (c *Client) SetLogLevel(ctx context.Context, level string) (string, error) {
	l := v1.LogLevel{Level: level}
	err := c.do(ctx, request{method: http.MethodPut, path: "/api/v1/loglevel", payload: l, result: &l})
	return l.Level, err
}
