package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	v1 "scomconnector/api/v1"
)

// Members returns the members of the cluster and its leader, as this client's node sees them.
func (c *Client) Members(ctx context.Context) (v1.Members, error) {
	return get[v1.Members](ctx, c, "/api/v1/members")
}

// RemoveMember drops a member that no node.json names any more.
func (c *Client) RemoveMember(ctx context.Context, nodeID string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/api/v1/members/" + url.PathEscape(nodeID)})
}

// Maintain puts a node into maintenance or takes it out. If the node was the leader, Maintain
// returns once the other node leads.
func (c *Client) Maintain(ctx context.Context, o v1.MaintenanceOrder) (v1.Leadership, error) {
	return fetch[v1.Leadership](ctx, c, request{method: http.MethodPost, path: "/api/v1/maintenance", payload: o})
}

// Transfer makes another node the leader, and returns once that node leads.
func (c *Client) Transfer(ctx context.Context, o v1.TransferOrder) (v1.Leadership, error) {
	return fetch[v1.Leadership](ctx, c, request{method: http.MethodPost, path: "/api/v1/transfer", payload: o})
}

// TakeOver makes this client's node the leader without a majority, and returns once it leads.
func (c *Client) TakeOver(ctx context.Context, o v1.TakeoverOrder) (v1.Leadership, error) {
	return fetch[v1.Leadership](ctx, c, request{
		method:  http.MethodPost,
		path:    "/api/v1/takeover",
		payload: o,
		timeout: takeoverTimeout,
	})
}

// Leads reports whether the node polls SCOM. It needs no token. A nil error means that the server
// responded.
func (c *Client) Leads(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	resp, err := c.send(ctx, request{method: http.MethodGet, path: "/leader"})
	if err != nil {
		return false, err
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK, nil
}

// Unready returns the reasons that /readyz gives for the node not being ready, or nil if it is
// ready.
func (c *Client) Unready(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	resp, err := c.send(ctx, request{method: http.MethodGet, path: "/readyz"})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, maxReasonBytes))
	switch {
	case err != nil:
		return nil, transportError(c.baseURL, err)
	case resp.StatusCode == http.StatusOK:
		return nil, nil
	case resp.StatusCode != http.StatusServiceUnavailable:
		return nil, responseError(c.baseURL, resp.StatusCode, body)
	}

	var reasons []string
	for line := range strings.Lines(string(body)) {
		line = strings.TrimSpace(line)
		if line != "" {
			reasons = append(reasons, line)
		}
	}
	if len(reasons) == 0 {
		reasons = []string{"no reason was given"}
	}
	return reasons, nil
}

// maxReasonBytes limits the response of /readyz, and is far more than a node's reasons need.
const maxReasonBytes = 64 << 10
