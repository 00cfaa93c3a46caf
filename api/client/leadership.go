package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Members returns the members of the cluster and its leader, as this client's node sees them.
func (c *Client) Members(ctx context.Context) (v1.Members, error) {
	return get[v1.Members](ctx, c, "/api/v1/members")
}

// RemoveMember removes a member other than this client's node from the cluster.
func (c *Client) RemoveMember(ctx context.Context, nodeID string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/api/v1/members/" + url.PathEscape(nodeID)})
}

// Maintain puts a node into maintenance or takes it out. If the node was the leader, Maintain
// returns once the other node leads.
func (c *Client) Maintain(ctx context.Context, o v1.MaintenanceOrder) (v1.Leadership, error) {
	return post[v1.Leadership](ctx, c, "/api/v1/maintenance", o, writeTimeout)
}

// Transfer makes another node the leader, and returns once that node leads.
func (c *Client) Transfer(ctx context.Context, o v1.TransferOrder) (v1.Leadership, error) {
	return post[v1.Leadership](ctx, c, "/api/v1/transfer", o, writeTimeout)
}

// TakeOver makes this client's node the leader without a majority, and returns once it leads.
func (c *Client) TakeOver(ctx context.Context, o v1.TakeoverOrder) (v1.Leadership, error) {
	return post[v1.Leadership](ctx, c, "/api/v1/takeover", o, takeoverTimeout)
}
