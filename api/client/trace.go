package client

import (
	"context"
	"net/url"
	"strconv"
	"time"

	v1 "scomconnector/api/v1"
)

// Trace returns the outcomes and timelines of the alerts that match q.
func (c *Client) Trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	form := url.Values{"q": {q.Text}}
	for name, value := range map[string]string{"what": q.What, "destination": q.Destination, "severity": q.Severity, "zone": q.Zone} {
		if value != "" {
			form.Set(name, value)
		}
	}
	if q.Open {
		form.Set("open", "true")
	}
	if q.AllDestinations {
		form.Set("allDestinations", "true")
	}
	if q.Zone != "" {
		form.Set("offset", strconv.Itoa(q.Offset))
	}
	for name, at := range map[string]time.Time{"from": q.From, "to": q.To} {
		if !at.IsZero() {
			form.Set(name, at.UTC().Format(time.RFC3339))
		}
	}
	return get[v1.Trace](ctx, c, "/api/v1/trace?"+form.Encode())
}
