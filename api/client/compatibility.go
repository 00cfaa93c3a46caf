package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Compatibility is what the members have stored, and what an earlier release, if one is named, refuses of their settings.
// Nodes up to 8674215 answer 404.
func (c *Client) Compatibility(ctx context.Context, release string) (v1.Compatibility, error) {
	return get[v1.Compatibility](ctx, c, "/api/v1/compatibility?release="+url.QueryEscape(release))
}

// Compact has each member drop from its log what earlier releases cannot read.
func (c *Client) Compact(ctx context.Context) (v1.Compatibility, error) {
	return fetch[v1.Compatibility](ctx, c, call{method: http.MethodPost, path: "/api/v1/compact"})
}
