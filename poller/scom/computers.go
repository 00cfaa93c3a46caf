package scom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Computers returns the sorted names of all computers, or of those in one of SCOM's groups of
// computers. The group is named as in a query for alerts. A group without computers is not an
// error, but a SCOM without any computer is.
//
// Its errors do not affect the polls (optionalread.go), and it never waits for a poll. An error is
// an *alert.Fault, ErrClosed, or the error of ctx.
func (c *Client) Computers(ctx context.Context, group string) ([]string, error) {
	return c.readComputers(ctx, group, (*querier).groupID)
}

// ComputersOfListedGroup is Computers for a caller that needs no alerts of the group. So it also works at a
// console that cannot limit alerts to a group.
func (c *Client) ComputersOfListedGroup(ctx context.Context, group string) ([]string, error) {
	return c.readComputers(ctx, group, (*querier).listedGroupID)
}

// groupFinder returns the value to send as groupId for a group's name.
type groupFinder func(qr *querier, ctx context.Context, name string) (string, error)

func (c *Client) readComputers(ctx context.Context, group string, find groupFinder) (names []string, err error) {
	read := newComputersRead(group, find, &names)
	con, err := c.readOptional(ctx, read)
	if f, failed := errors.AsType[*rest.Failure](err); !failed || !f.Cause.IsAboutGroups() {
		return names, con.asFault(err)
	}
	for _, other := range c.consoles { // try the other consoles, as a poll for the group's alerts does
		if other == con || !other.usable() {
			continue
		}
		if other.readOptional(ctx, read) == nil {
			return names, nil
		}
	}
	return nil, con.asFault(err)
}

// newComputersRead returns a read that stores the group's computers in names, or all computers if
// group is "".
func newComputersRead(group string, find groupFinder, names *[]string) optionalRead {
	return func(ctx context.Context, con *console, s *session) (err error) {
		if group == "" {
			*names, err = con.allComputers(ctx, s)
		} else {
			*names, err = con.groupComputers(ctx, s, group, find)
		}
		return err
	}
}

func (c *console) allComputers(ctx context.Context, s *session) ([]string, error) {
	names, err := c.queryComputers(ctx, s, rest.ComputersScope{})
	if err == nil && len(names) == 0 {
		return nil, rest.Failf(alert.CauseBadResponse, "it lists no computers, not even a management server")
	}
	return names, err
}

// groupComputers returns the computers in a group. It tries each request field that can name the
// group, until one yields computers.
func (c *console) groupComputers(ctx context.Context, s *session, group string, find groupFinder) ([]string, error) {
	// Looking up a group needs the console's date format, which the time check (timecheck.go)
	// detects.
	if !s.lastTimeCheck().usable {
		if err := c.checkTimesIfDue(ctx, s); err != nil {
			return nil, err
		}
	}
	qr := c.querier(s)
	id, err := find(qr, ctx, group)
	if err != nil {
		return nil, err
	}

	var firstErr error
	gotEmptyList := false
	for _, field := range s.groupFields(id) {
		names, err := c.queryGroupComputers(ctx, s, rest.ComputersScope{Field: field, Group: id})
		if len(names) > 0 {
			return names, nil
		}
		if err == nil { // the group has no computers, or the console does not understand this field
			gotEmptyList = true
			continue
		}
		firstErr = cmp.Or(firstErr, err)
		if !rest.IsRejected(err) && !errors.Is(err, errGroupIgnored) {
			break
		}
	}
	if gotEmptyList {
		return nil, nil
	}

	q := alert.Query{Group: group}
	s.recordGroupResult(q, 0, firstErr)
	return nil, qr.detectUnknownGroup(ctx, q, firstErr)
}

// groupFields lists the request fields in which a query for computers can name the group, in the
// order to try them.
func (s *session) groupFields(group string) []rest.GroupField {
	if _, err := alert.ParseID(group); err != nil || s.sdkVersion != "" {
		return []rest.GroupField{rest.InGroupID}
	}
	if proven := s.computersField(); proven != 0 {
		return []rest.GroupField{proven}
	}
	return []rest.GroupField{rest.InObjectIDs, rest.InGroupID}
}

// computersField returns the request field that is proven to filter computers by group, or zero.
func (s *session) computersField() (field rest.GroupField) {
	s.withGroups(func(g *groupCache) { field = g.computersField })
	return field
}

// queryGroupComputers returns the computers in scope, after verifying that the console honours the scope.
func (c *console) queryGroupComputers(ctx context.Context, s *session, scope rest.ComputersScope) ([]string, error) {
	names, err := c.queryComputers(ctx, s, scope)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	if err := c.testGroupField(ctx, s, scope.Field); err != nil {
		return nil, err
	}
	return names, nil
}

var errGroupIgnored = errors.New("it returns the computers of all groups when it is queried for one")

// testGroupField verifies, once per session, that the console really filters computers by this
// field. If the console ignored the field, every group would seem to contain all computers, and
// each team would get the alerts of every dead server.
func (c *console) testGroupField(ctx context.Context, s *session, field rest.GroupField) error {
	if s.sdkVersion != "" || s.computersField() == field {
		return nil
	}
	names, err := c.queryComputers(ctx, s, rest.ComputersScope{Field: field, Group: nonexistentGroupID})
	if err != nil && !rest.IsRejected(err) {
		return err
	}
	if len(names) > 0 {
		return rest.Failf(alert.CauseBadResponse, "%w", errGroupIgnored)
	}
	s.withGroups(func(g *groupCache) { g.computersField = field })
	return nil
}

// queryComputers queries the computers in scope. At a web console it uses the session s, which also
// serves the polls. At a gateway to SCOM's SDK it uses a separate session, because the gateway
// serves the polls' session one request at a time.
func (c *console) queryComputers(ctx context.Context, s *session, scope rest.ComputersScope) (names []string, err error) {
	if s.sdkVersion == "" {
		return c.requestComputers(ctx, s, scope)
	}
	var separate *session
	for range 2 { // retry once if the session has expired
		if separate, err = c.computerSessions.getOrLogOn(ctx, separate); err != nil {
			return nil, err
		}
		if names, err = c.requestComputers(ctx, separate, scope); !errors.Is(err, errSessionExpired) {
			break
		}
	}
	return names, err
}

// requestComputers sends one query for computers, and reads the response.
func (c *console) requestComputers(ctx context.Context, s *session, scope rest.ComputersScope) ([]string, error) {
	body, err := rest.ComputersRequest(scope)
	if err != nil {
		return nil, rest.Failf(alert.CauseQueryRejected, "compose the query for computers: %w", err)
	}
	stream, err := c.do(ctx, request{
		method:           http.MethodPost,
		path:             rest.PathObjectState,
		body:             body,
		session:          s,
		repeatable:       true,
		firstByteTimeout: rest.ComputersTimeout,
	})
	if err != nil {
		return nil, err
	}
	defer stream.close()
	if stream.StatusCode != http.StatusOK {
		resp, err := c.readResponse(ctx, stream)
		if err != nil {
			return nil, err
		}
		return nil, computersQueryError(resp)
	}
	reader := c.client.readers.Get().(*rest.RowsReader)
	defer c.client.readers.Put(reader)
	names, err := reader.ReadComputers(stream)
	if message, isMessage := errors.AsType[rest.MessageError](err); isMessage {
		err = rest.MessageError(c.client.redact(string(message)))
	}
	if err != nil {
		return nil, c.classifyBodyError(ctx, stream, err)
	}
	return names, nil
}

// computersQueryError is like queryError, but reports a 404 as a server that cannot list computers.
func computersQueryError(resp response) error {
	err := queryError(resp, "query for computers")
	f, failed := errors.AsType[*rest.Failure](err)
	if !failed || resp.status != http.StatusNotFound {
		return err
	}
	// The usual advice for a 404 is to check the console's URL, but the log-on has proved the URL right.
	f.Cause = alert.CauseBadResponse
	f.Brief = "cannot list computers"
	f.Err = fmt.Errorf("%s: %s", rest.PathObjectState, rest.StatusText(resp.status, resp.errorText))
	return f
}
