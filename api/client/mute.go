package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	v1 "scomconnector/api/v1"
)

// Mutes lists the mutes that have not ended, and the weekly windows of the settings.
func (c *Client) Mutes(ctx context.Context) ([]v1.Mute, error) {
	list, err := get[v1.MuteList](ctx, c, "/api/v1/mutes")
	return list.Mutes, err
}

// Mute adds a mute. If the response is lost, it is safe to repeat the call at once.
func (c *Client) Mute(ctx context.Context, o v1.MuteOrder) (v1.Mute, error) {
	m, err := fetch[v1.Mute](ctx, c, request{method: http.MethodPost, path: "/api/v1/mutes", payload: withoutDefaults(o)})
	return m, c.explainOldNode(ctx, o, err)
}

// EndMute ends a mute now. The open alerts that it held back are then normally sent; see v1.AtEnd.
func (c *Client) EndMute(ctx context.Context, id string) (v1.Mute, error) {
	return fetch[v1.Mute](ctx, c, request{method: http.MethodDelete, path: "/api/v1/mutes/" + url.PathEscape(id)})
}

// PreviewMute validates a request as Mute does, and reports which of SCOM's alerts match. It
// changes nothing.
func (c *Client) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	req := request{
		method:  http.MethodPost,
		path:    "/api/v1/mutes/preview",
		payload: withoutDefaults(o),
		timeout: remoteTimeout,
	}
	preview, err := fetch[v1.MutePreview](ctx, c, req)
	return preview, c.explainOldNode(ctx, o, err)
}

// withoutDefaults clears AtEnd if it has the default value, because a node of release 0.6.0 rejects
// that field whatever its value.
func withoutDefaults(o v1.MuteOrder) v1.MuteOrder {
	if o.AtEnd == v1.AtEndAll {
		o.AtEnd = ""
	}
	return o
}

// explainOldNode improves the error of a node that rejects a mute's Object or AtEnd as an unknown
// field, as release 0.6.0 does: it names the node and its version. It returns any other error
// unchanged.
func (c *Client) explainOldNode(ctx context.Context, o v1.MuteOrder, err error) error {
	rejection, ok := errors.AsType[*Error](err)
	if !ok || !o.IsExtended() || rejection.Code != http.StatusBadRequest ||
		!strings.Contains(rejection.Message, "unknown field") {
		return err
	}

	node := c.baseURL
	version := "an earlier release"
	if status, err := c.Status(ctx); err == nil {
		node = status.Node
		version = status.Version
	}
	return &Error{
		Code: rejection.Code,
		Message: fmt.Sprintf("nothing was muted: %s runs %s, which knows neither --object nor --at-end monitors",
			node, version),
		Hint: "finish the upgrade of all members first; scomconnector members shows their versions",
	}
}
