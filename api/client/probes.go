package client

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
)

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

	lines := lists.Map(strings.Split(string(body), "\n"), strings.TrimSpace)
	reasons := slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	if len(reasons) == 0 {
		reasons = []string{"no reason was given"}
	}
	return reasons, nil
}

// maxReasonBytes limits the response of /readyz, and is far more than a node's reasons need.
const maxReasonBytes = 64 << 10
