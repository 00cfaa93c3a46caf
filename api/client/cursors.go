package client

import (
	"context"
	"net/url"
	"time"

	v1 "scomconnector/api/v1"
)

// Cursors returns the pipelines' cursors. If to is not zero, each includes the number of open
// alerts that a rewind to that time would send again.
func (c *Client) Cursors(ctx context.Context, to time.Time) ([]v1.Cursor, error) {
	path := "/api/v1/cursors"
	if !to.IsZero() {
		path += "?to=" + url.QueryEscape(to.UTC().Format(time.RFC3339Nano))
	}
	list, err := get[v1.CursorList](ctx, c, path)
	return list.Cursors, err
}

// Rewind moves a pipeline's cursor back, so that everything from that time on is sent again.
func (c *Client) Rewind(ctx context.Context, o v1.RewindOrder) (v1.Rewound, error) {
	return post[v1.Rewound](ctx, c, "/api/v1/cursors/rewind", o, writeTimeout)
}
