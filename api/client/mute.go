package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	v1 "scomconnector/api/v1"
)

// Mutes lists the mutes that have not ended, and the weekly windows of the settings.
func (c *Client) Mutes(ctx context.Context) ([]v1.Mute, error) {
	list, err := get[v1.MuteList](ctx, c, "/api/v1/mutes")
	return list.Mutes, err
}

// Mute adds a mute. If the response is lost, it is safe to repeat the call at once.
func (c *Client) Mute(ctx context.Context, o v1.MuteOrder) (v1.Mute, error) {
	return post[v1.Mute](ctx, c, "/api/v1/mutes", o, writeTimeout)
}

// EndMute ends a mute now. The open alerts that it held back are then normally sent; see v1.AtEnd.
func (c *Client) EndMute(ctx context.Context, id string) (v1.Mute, error) {
	return fetch[v1.Mute](ctx, c, request{method: http.MethodDelete, path: "/api/v1/mutes/" + url.PathEscape(id)})
}

// ExtendMute moves a mute's end to a later time. The mute keeps its ID. It is safe to repeat the call.
func (c *Client) ExtendMute(ctx context.Context, id string, until time.Time) (v1.Mute, error) {
	query := url.Values{"until": {until.UTC().Format(time.RFC3339Nano)}}
	path := "/api/v1/mutes/" + url.PathEscape(id) + "/extend?" + query.Encode()
	return fetch[v1.Mute](ctx, c, request{method: http.MethodPost, path: path})
}

// PreviewMute validates a request as Mute does, and reports which of SCOM's alerts match. It
// changes nothing.
func (c *Client) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	return post[v1.MutePreview](ctx, c, "/api/v1/mutes/preview", o, remoteTimeout)
}

// Computers returns the computers that SCOM lists, without their domains, or none if SCOM's list
// cannot be read.
func (c *Client) Computers(ctx context.Context) ([]string, error) {
	list, err := post[v1.ComputerList](ctx, c, "/api/v1/mutes/computers", struct{}{}, remoteTimeout)
	return list.Computers, err
}
