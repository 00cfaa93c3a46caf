package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Outbox lists the pending close requests, oldest first, and the most recently completed requests.
func (c *Client) Outbox(ctx context.Context) (v1.OutboxList, error) {
	return get[v1.OutboxList](ctx, c, "/api/v1/outbox")
}

// ParkedRequests lists the close requests that SCOM has rejected permanently, newest first.
func (c *Client) ParkedRequests(ctx context.Context) ([]v1.ParkedRequest, error) {
	list, err := get[v1.ParkedRequestList](ctx, c, "/api/v1/parked-requests")
	return list.Requests, err
}

// RetryRequest puts a parked close request back into the outbox.
func (c *Client) RetryRequest(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/api/v1/parked-requests/" + url.PathEscape(id) + "/retry"})
}

// RemoveRequest deletes a parked close request without sending it to SCOM again.
func (c *Client) RemoveRequest(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/api/v1/parked-requests/" + url.PathEscape(id)})
}
