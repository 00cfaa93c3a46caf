package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
)

// Parked lists the parked entries, newest first.
func (c *Client) Parked(ctx context.Context) ([]v1.ParkedEntry, error) {
	list, err := get[v1.ParkedList](ctx, c, "/api/v1/parked")
	return list.Entries, err
}

// ParkedPayload returns one parked entry with its rejected payload.
func (c *Client) ParkedPayload(ctx context.Context, pipeline, key string) (v1.ParkedPayload, error) {
	return get[v1.ParkedPayload](ctx, c, parkedPath(pipeline, key))
}

// RemoveParked deletes a parked entry. Nothing is sent.
func (c *Client) RemoveParked(ctx context.Context, pipeline, key string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: parkedPath(pipeline, key)})
}

// RetryParked sends a parked entry again, and waits for the destination's response. If the error is
// nil, the entry is no longer parked.
func (c *Client) RetryParked(ctx context.Context, pipeline, key string) (v1.ParkedRetried, error) {
	return post[v1.ParkedRetried](ctx, c, parkedPath(pipeline, key)+"/retry", nil, resendTimeout)
}

// parkedPath returns the URL path of a parked entry. The slashes in the pipeline's name stay
// unescaped.
func parkedPath(pipeline, key string) string {
	parts := lists.Map(strings.Split(pipeline, "/"), url.PathEscape)
	return "/api/v1/parked/" + strings.Join(parts, "/") + "/" + url.PathEscape(key)
}
