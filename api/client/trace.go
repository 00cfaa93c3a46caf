package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	v1 "scomconnector/api/v1"
)

// Trace returns the outcomes and timelines of the alerts that match q.
func (c *Client) Trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	form := url.Values{"q": {q.Text}}
	for name, value := range map[string]string{"what": q.What, "zone": q.Zone} {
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

// Send sends an alert regardless of the Filter, and waits up to half a minute for the result.
func (c *Client) Send(ctx context.Context, o v1.SendOrder) (v1.Sent, error) {
	path := "/api/v1/alerts/" + url.PathEscape(o.Alert) + "/send"
	if o.Destination != "" {
		path += "?destination=" + url.QueryEscape(o.Destination)
	}
	return fetch[v1.Sent](ctx, c, request{method: http.MethodPost, path: path, timeout: remoteTimeout})
}

// SendOpen sends a destination all its open alerts again, as a new receiver would need. A pager
// pages for each.
func (c *Client) SendOpen(ctx context.Context, o v1.OpenOrder) (v1.OpenSent, error) {
	return fetch[v1.OpenSent](ctx, c, request{
		method:  http.MethodPost,
		path:    "/api/v1/alerts/send-open",
		payload: o,
		timeout: remoteTimeout,
	})
}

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
