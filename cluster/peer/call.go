package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"scomconnector/cluster"
)

// Request is a call from one member to another. A backend may define more values of Op, and its own
// request type with more fields.
type Request struct {
	Op      string         `json:"Op"`
	Command []byte         `json:"Command"` // for OpPropose: an encoded command without a token
	Target  string         `json:"Target"`  // for OpTransfer: the next leader
	Reason  cluster.Reason `json:"Reason"`  // for OpTransfer
	Body    []byte         `json:"Body"`    // for OpRequest
	Timeout time.Duration  `json:"Timeout"` // how long the caller waits
}

// The operations that every backend supports.
const (
	OpStatus   = "status"
	OpPropose  = "propose"
	OpTransfer = "transfer"
	OpRequest  = "ask" // passed to the Serve function in the node's configuration
)

// Response is the reply to a Request.
type Response struct {
	Greeting  Greeting `json:"Greeting"`
	Fault     string   `json:"Fault"`   // a Fault constant or an error's text; empty on success
	Rejection string   `json:"Refused"` // for OpPropose: the state machine's rejection
	Version   uint64   `json:"Version"` // for OpPropose: see state.Result
	ID        string   `json:"ID"`      // for OpPropose: see state.Result
	Body      []byte   `json:"Body"`    // for OpRequest
	// Term is the term that a transfer has ended. With etcd, ResignedRevision is used instead.
	Term             uint64 `json:"Term,omitempty"`
	ResignedRevision int64  `json:"Resigned,omitempty"`
}

// maxCallTimeout limits every call, also one without a deadline.
const maxCallTimeout = 30 * time.Second

// ErrNotSent means that a request did not leave this node, and so had no effect. The exception is
// an OpRequest, which may already have been sent on a reused connection that broke.
var ErrNotSent = errors.New("the request was not sent")

// CallTimeout returns the time until the deadline of ctx, limited to maxCallTimeout.
func CallTimeout(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(maxCallTimeout, time.Until(deadline))
	}
	return maxCallTimeout
}

// Exchange sends one request and reads the response. After an error, the request may or may not
// have had an effect.
func Exchange[Answer any](
	ctx context.Context, conn net.Conn, request any, timeout time.Duration,
) (response Answer, err error) {
	conn.SetDeadline(time.Now().Add(timeout))                                    //nolint:errcheck // a connection that is gone fails at the next write
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) }) //nolint:errcheck // as above
	defer stop()

	if err := writeFrame(conn, nil, request); err != nil {
		return response, err
	}
	err = ReadFrame(conn, &response)
	return response, err
}

const (
	// StatusInterval is the shortest pause between regular polls of a member's status, and
	// StatusTimeout is how long the response may take. A member counts as in contact for
	// MaxContactAge after a response.
	StatusInterval = 300 * time.Millisecond
	StatusTimeout  = time.Second
	MaxContactAge  = 1500 * time.Millisecond
	// callerIdleTimeout is how long an inbound connection may be idle. Members normally request the
	// status two or three times a second.
	callerIdleTimeout = 10 * time.Second
)

// ServeCalls serves the requests on conn one at a time, until the connection fails or handle
// returns false. It closes conn.
func ServeCalls[Request any](conn net.Conn, handle func(Request) (Response, bool)) {
	defer conn.Close()
	for {
		conn.SetDeadline(time.Now().Add(callerIdleTimeout)) //nolint:errcheck // a connection that is gone fails at the next read
		var r Request
		if err := ReadFrame(conn, &r); err != nil {
			return
		}
		resp, ok := handle(r)
		conn.SetDeadline(time.Now().Add(callerIdleTimeout)) //nolint:errcheck // as above
		if !ok || writeFrame(conn, nil, resp) != nil {
			return
		}
	}
}

// CallContext returns the context for serving a request. It ends after the caller's timeout, or
// when closed is closed.
func CallContext(timeout time.Duration, closed <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), min(max(timeout, 0), maxCallTimeout))
	go func() { // ends with ctx
		select {
		case <-closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// SendRequest uses call to send body to another member's Serve function. See cluster.Peers.
func SendRequest(
	ctx context.Context, nodeID string, body []byte, call func(context.Context, string, Request) (Response, error),
) ([]byte, error) {
	resp, err := call(ctx, nodeID, Request{Op: OpRequest, Body: body})
	switch {
	case errors.Is(err, ErrNoMember):
		return nil, fmt.Errorf("%s %w", nodeID, ErrNoMember)
	case err != nil:
		return nil, fmt.Errorf("%s does not respond: %w", nodeID, RootCause(err))
	case resp.Fault != "":
		return nil, errors.New(resp.Fault)
	}
	return resp.Body, nil
}

// ErrNoMember means that no other member has a given name. Its text follows that name.
var ErrNoMember = errors.New("is no other member: correct the name")

// ServeRequest passes the body of a SendRequest to serve. If serve is nil, it responds with a
// fault.
func ServeRequest(
	ctx context.Context,
	nodeID, from string,
	body []byte,
	serve func(context.Context, string, []byte) ([]byte, error),
) Response {
	if serve == nil {
		return Response{Fault: nodeID + " answers no requests"}
	}
	result, err := serve(ctx, from, body)
	if err != nil {
		return Response{Fault: err.Error()}
	}
	return Response{Body: result}
}

// RootCause returns the innermost error that err wraps. Of joined errors, it follows the last.
func RootCause(err error) error {
	for {
		inner := errors.Unwrap(err)
		if joined, ok := err.(interface{ Unwrap() []error }); ok { // ErrNotSent comes first, and its cause second
			list := joined.Unwrap()
			inner = list[len(list)-1]
		}
		if inner == nil {
			return err
		}
		err = inner
	}
}
