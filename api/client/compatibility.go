package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Compatibility returns the formats of the members' stored data. If release names an earlier
// release, the result includes the reasons why that release would reject the settings. Nodes built
// from commit 8674215 or earlier respond with 404.
func (c *Client) Compatibility(ctx context.Context, release string) (v1.Compatibility, error) {
	return get[v1.Compatibility](ctx, c, "/api/v1/compatibility?release="+url.QueryEscape(release))
}

// Compact makes each member remove from its log the data that earlier releases cannot read.
func (c *Client) Compact(ctx context.Context) (v1.Compatibility, error) {
	return fetch[v1.Compatibility](ctx, c, request{method: http.MethodPost, path: "/api/v1/compact"})
}
