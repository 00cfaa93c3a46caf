package client

import (
	"context"

	v1 "scomconnector/api/v1"
)

// Journal returns one page of the journal. v1.JournalPages follows them all.
func (c *Client) Journal(ctx context.Context, q v1.JournalQuery) (v1.Journal, error) {
	return get[v1.Journal](ctx, c, "/api/v1/journal?"+q.Values().Encode())
}

// Report returns the sums of the journal for each team.
func (c *Client) Report(ctx context.Context, q v1.JournalQuery) (v1.Report, error) {
	return get[v1.Report](ctx, c, "/api/v1/report?"+q.Values().Encode())
}
