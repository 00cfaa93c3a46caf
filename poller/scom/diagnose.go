package scom

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// The methods in this file let a command such as doctor examine the consoles one by one. Each
// parameter i is an index into the result of Status. An error is an *alert.Fault, or the error of
// the callback or of ctx. No error switches the console in use.

// LogOnAt logs on at console i, unless it already has a session.
func (c *Client) LogOnAt(ctx context.Context, i int) error {
	con := c.consoles[i]
	_, err := con.sessions.getOrLogOn(ctx, nil)
	return con.recordAsFault(err)
}

// IsLogOnPaused reports whether log-ons at console i are paused, because its account was rejected
// there or at another console.
func (c *Client) IsLogOnPaused(i int) bool { return c.consoles[i].logOnPause() > 0 }

// PollAt is like Poll, but queries only console i.
func (c *Client) PollAt(ctx context.Context, i int, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	con := c.consoles[i]
	if q.Watchers {
		var result alert.Response
		err := con.readOptional(ctx, newWatchersRead(q, row, &result))
		return result, con.asFault(err)
	}
	result, err := con.poll(ctx, q, row)
	return result, con.recordAsFault(err)
}

// ComputersAt is like Computers, but queries only console i.
func (c *Client) ComputersAt(ctx context.Context, i int, group string) (names []string, err error) {
	con := c.consoles[i]
	err = con.readOptional(ctx, newComputersRead(group, (*querier).groupID, &names))
	return names, con.asFault(err)
}

// GroupIDAt returns the ID of a SCOM group of computers at console i. It returns "" if the console
// accepts the group's name, but does not report its ID.
func (c *Client) GroupIDAt(ctx context.Context, i int, name string) (id string, err error) {
	con := c.consoles[i]
	_, err = con.withSession(ctx, con.sessions, func(s *session) (_ alert.Response, err error) {
		id, err = con.querier(s).groupID(ctx, name)
		return alert.Response{}, err
	})
	if _, notID := alert.ParseID(id); notID != nil {
		id = ""
	}
	return id, con.recordAsFault(err)
}

// WorkflowAt looks up an alert's rule or monitor at console i, bypassing the cache. If only the
// request for the rule's knowledge article fails, it returns the other fields together with the
// error.
func (c *Client) WorkflowAt(ctx context.Context, i int, a alert.WorkflowRef) (*alert.Workflow, error) {
	found := newWorkflowCache()
	err := c.consoles[i].lookUpWorkflows(ctx, found, []alert.WorkflowRef{a}, true)
	return found.get(a.ID, err == nil), err
}

// CheckSDKAt checks console i, which must be a gateway to SCOM's SDK: it tests that the installed
// SDK has all the methods and properties that the gateway uses.
func (c *Client) CheckSDKAt(ctx context.Context, i int) (rest.SDKCheck, error) {
	var result rest.SDKCheck
	con := c.consoles[i]
	err := con.call(ctx, apiCall{method: "GET", path: rest.PathSDKCheck}, func(resp response) error {
		return json.Unmarshal(resp.body, &result)
	})
	return result, con.recordAsFault(err)
}

// UseConsole makes console i the console in use.
func (c *Client) UseConsole(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.selection.current = i
	c.selection.failures = 0
	c.selection.halfOpen = false
}

// TLSConfigAt returns a copy of the TLS configuration that verifies the certificate of console i.
func (c *Client) TLSConfigAt(i int) *tls.Config {
	return c.consoles[i].baseTransport.TLSClientConfig.Clone()
}

// recordAsFault records a *rest.Failure in the console's status, and returns it as an *alert.Fault.
// It returns other errors unchanged.
func (c *console) recordAsFault(err error) error {
	f, ok := errors.AsType[*rest.Failure](err)
	if !ok {
		return err
	}
	c.recordFailure(f, time.Now())
	return c.toFault(f)
}
