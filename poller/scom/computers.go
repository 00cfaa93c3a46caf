package scom

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Computers returns the sorted names of all computers, or of those in a group, which is named as in a query for alerts. A group may be empty,
// but SCOM may not. It is an optional read (optional.go), and never waits for a poll. The error is an *alert.Fault, ErrClosed or ctx's.
func (c *Client) Computers(ctx context.Context, group string) (names []string, err error) {
	read := readComputers(group, &names)
	con, err := c.readOptional(ctx, read)
	if f, failed := errors.AsType[*rest.Failure](err); !failed || !f.Cause.OfGroups() {
		return names, con.optionalFault(err)
	}
	for _, other := range c.consoles { // as the group's alerts may come from another console
		if other == con || !other.usable(time.Now()) {
			continue
		}
		if other.readOptional(ctx, read) == nil {
			return names, nil
		}
	}
	return nil, con.optionalFault(err)
}

func readComputers(group string, names *[]string) optionalRead {
	return func(ctx context.Context, con *console, s *session) (err error) {
		if group == "" {
			*names, err = con.allComputers(ctx, s)
		} else {
			*names, err = con.groupComputers(ctx, s, group)
		}
		return err
	}
}

func (c *console) allComputers(ctx context.Context, s *session) ([]string, error) {
	names, err := c.askComputers(ctx, s, "")
	if err == nil && len(names) == 0 {
		return nil, rest.Failf(alert.CauseAnswer, "it lists no computers, not even a management server")
	}
	return names, err
}

func (c *console) groupComputers(ctx context.Context, s *session, group string) ([]string, error) {
	if !s.lastTest().usable { // the look-up of a group needs the form of dates
		if err := c.testIfDue(ctx, s); err != nil {
			return nil, err
		}
	}
	u := c.querier(s)
	id, err := u.groupID(ctx, group)
	if err != nil {
		return nil, err
	}
	names, err := c.askComputers(ctx, s, id)
	if err != nil {
		q := alert.Query{Group: group}
		s.noteGroup(q, 0, err)
		return nil, u.blameGroup(ctx, q, err)
	}
	if len(names) == 0 {
		return nil, nil
	}
	if err := c.testGroupComputers(ctx, s); err != nil {
		return nil, err
	}
	return names, nil
}

// testGroupComputers makes sure, once in a session, that the console limits its computers to a group. Otherwise each team would be told of
// every dead server.
func (c *console) testGroupComputers(ctx context.Context, s *session) error {
	var limited bool
	s.withGroups(func(g *groups) { limited = g.limitsComputers })
	if limited || s.sdk != "" {
		return nil
	}
	names, err := c.askComputers(ctx, s, noGroup)
	if err != nil && !rest.Rejected(err) {
		return err
	}
	if len(names) > 0 {
		return rest.Failf(alert.CauseAnswer, "it returns the computers of all groups when it is queried for one")
	}
	s.withGroups(func(g *groups) { g.limitsComputers = true })
	return nil
}

// askComputers asks in the session s of the polls, unless that is a gateway's: its process for polls answers one request at a time.
func (c *console) askComputers(ctx context.Context, s *session, groupID string) (names []string, err error) {
	if s.sdk == "" {
		return c.requestComputers(ctx, s, groupID)
	}
	var own *session
	for range 2 { // once more if the session has ended
		if own, err = c.computers.current(ctx, own); err != nil {
			return nil, err
		}
		if names, err = c.requestComputers(ctx, own, groupID); !errors.Is(err, errSessionOver) {
			break
		}
	}
	return names, err
}

// openForComputers logs on once more. A gateway then makes a connection to SCOM that is for computers alone.
func (c *console) openForComputers(ctx context.Context) (*session, error) {
	return c.authenticate(ctx, rest.HeaderComputers)
}

// requestComputers sends one request. The console takes groupID as it is.
func (c *console) requestComputers(ctx context.Context, s *session, groupID string) ([]string, error) {
	body, err := rest.ComputersRequest(groupID)
	if err != nil {
		return nil, rest.Failf(alert.CauseQuery, "compose the query for computers: %w", err)
	}
	rep, err := c.do(ctx, request{method: http.MethodPost, path: rest.PathState, body: body, session: s, repeatable: true})
	if err != nil {
		return nil, err
	}
	defer rep.close()
	if rep.StatusCode != http.StatusOK {
		a, err := c.readResponse(ctx, rep)
		if err != nil {
			return nil, err
		}
		return nil, computersRefused(a, s)
	}
	reader := c.client.readers.Get().(*rest.RowsReader)
	defer c.client.readers.Put(reader)
	names, err := reader.ReadComputers(rep)
	if said, speaks := errors.AsType[rest.SaidError](err); speaks {
		err = rest.SaidError(c.client.hide(string(said)))
	}
	if err != nil {
		return nil, c.explainBody(ctx, rep, err)
	}
	return names, nil
}

func computersRefused(a response, s *session) error {
	err := queryRefused(a, "query for computers")
	f, failed := errors.AsType[*rest.Failure](err)
	if !failed || a.status != http.StatusNotFound {
		return err
	}
	// The usual advice is about the console's URL, which the log-on has shown to be right.
	f.Cause, f.Plain = alert.CauseAnswer, "cannot list computers"
	f.Err = fmt.Errorf("%s: %s", rest.PathState, rest.StatusText(a.status, a.said))
	if s.sdk != "" {
		f.Cause, f.Plain = alert.CauseGatewaySDK, "is an SDK gateway that is too old to list computers"
		f.Err = errors.New("this SDK gateway is too old to list computers: upgrade it")
	}
	return f
}
