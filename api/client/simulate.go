package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Simulate makes a dry run of the settings in text with SCOM's alerts. It changes nothing.
func (c *Client) Simulate(ctx context.Context, text []byte, q v1.SimulateQuery) (v1.Simulation, error) {
	path := "/api/v1/simulate"
	switch {
	case q.Alert != "":
		path += "?alert=" + url.QueryEscape(q.Alert)
	case q.List:
		path += "?list=true"
	}
	return fetch[v1.Simulation](ctx, c, request{method: http.MethodPost, path: path, body: text, timeout: remoteTimeout})
}
