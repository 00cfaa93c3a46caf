package client

import (
	"context"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Send sends an alert regardless of the Filter, and waits up to half a minute for the result.
func (c *Client) Send(ctx context.Context, o v1.SendOrder) (v1.Sent, error) {
	path := "/api/v1/alerts/" + url.PathEscape(o.Alert) + "/send"
	if o.Destination != "" {
		path += "?destination=" + url.QueryEscape(o.Destination)
	}
	return post[v1.Sent](ctx, c, path, nil, remoteTimeout)
}

// SendOpen sends a destination its open alerts again, for a receiver that has lost them. A pager may
// page for each. The order can narrow the request, or make it a dry run.
func (c *Client) SendOpen(ctx context.Context, o v1.OpenOrder) (v1.OpenSent, error) {
	return post[v1.OpenSent](ctx, c, "/api/v1/alerts/send-open", o, remoteTimeout)
}
