package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/retry"
)

// This file is the only way in which a request reaches the leader. The node that receives a request
// authorises it, and passes it on with its caller. The handlers are ordinary functions, which run on the
// leader.

// Leader gives access to the node that leads. It must be safe for concurrent use.
type Leader interface {
	// Other returns the leader, or "" if that is this node, a witness or nobody.
	Other() string
	// Connect opens a connection to the node's Handlers.Forwarded. Its error may be one of AskAgain.
	Connect(ctx context.Context, node string) (net.Conn, error)
	// StateIndex returns the position of the last change that this node has applied.
	StateIndex() uint64
}

const (
	// leaderTimeout is how long a request is repeated while no leader takes it. It allows for an election.
	leaderTimeout = 10 * time.Second
	// leaderPollInterval is the pause between two attempts, and between two checks for a new leader.
	leaderPollInterval = 100 * time.Millisecond
	// catchUpTimeout is how long a response waits for this node to apply the leader's change.
	catchUpTimeout = 3 * time.Second
	// maxForwarded limits the requests in progress, which share the cluster port's connections with Raft.
	maxForwarded = 32

	callerHeader = "X-Scomconnector-Caller"
)

// AskAgain marks the error of a handler that has done nothing, because this node does not lead or
// deliver at the moment. The request is repeated for some seconds, to whichever node leads then.
func AskAgain(err error) error { return askAgainError{err} }

type askAgainError struct{ error }

func (e askAgainError) Unwrap() error { return e.error }

func isAskAgain(err error) bool {
	_, found := errors.AsType[askAgainError](err)
	return found
}

// leaderRoute is a handler that needs the leader.
type leaderRoute struct {
	writeRoute
	server *server
	handle writeHandler
}

// handleOnLeader makes askLeader use h for a method and path.
func (s *server) handleOnLeader(method, path string, route writeRoute, h writeHandler) {
	s.leaderRoutes.Handle(path, leaderRoute{writeRoute: route, server: s, handle: h}).Methods(method)
}

// askLeader is the writeHandler of every request that needs the leader. Without a leader it runs the
// request's handler here, which then reports the reason.
func (s *server) askLeader(r *http.Request, _ string) (result writeResult, err error) {
	body, err := readBody(r)
	if err != nil {
		return result, err
	}
	var match mux.RouteMatch
	if !s.leaderRoutes.Match(r, &match) {
		return result, errNoRoute
	}
	route := match.Handler.(leaderRoute)
	c := callerOf(r.Context())
	c.Address = r.RemoteAddr
	c.RequestID = fmt.Sprintf("%016x", rand.Uint64())

	var giveUpAt time.Time
	var unknownErr error // of an attempt that may have had its effect
	for {
		attempt := mux.SetURLVars(r.WithContext(withCaller(r.Context(), c)), match.Vars)
		attempt.Body = io.NopCloser(bytes.NewReader(body))
		attempt.ContentLength = int64(len(body))
		if leader := s.deps.Leader.Other(); leader != "" {
			result, err = s.forward(attempt, leader, route.isRepeatable)
		} else {
			result, err = route.handle(attempt, c.Name)
		}

		if route.isRepeatable && errors.Is(err, ErrUnknownOutcome) {
			unknownErr = err
			c.IsRepeat = true
		} else if !isAskAgain(err) {
			return result, err
		}
		giveUpAt = cmp.Or(giveUpAt, time.Now().Add(leaderTimeout))
		isPageUpdate := r.Method == http.MethodGet // the next one follows in a few seconds
		if isPageUpdate || time.Now().After(giveUpAt) || !retry.Sleep(r.Context(), leaderPollInterval) {
			return result, cmp.Or(unknownErr, err)
		}
	}
}

// forward sends a request to the leader. If it may be repeated, it is abandoned when another node leads,
// because the old leader may be frozen or cut off.
func (s *server) forward(r *http.Request, leader string, isRepeatable bool) (writeResult, error) {
	select {
	case s.forwardSlots <- struct{}{}:
		defer func() { <-s.forwardSlots }()
	case <-r.Context().Done():
		return writeResult{}, r.Context().Err()
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	conn, err := s.deps.Leader.Connect(ctx, leader)
	if err != nil {
		return writeResult{}, err
	}
	go func() {
		for retry.Sleep(ctx, leaderPollInterval) && (!isRepeatable || s.deps.Leader.Other() == leader) {
		}
		conn.Close()
	}()

	response, err := exchange(conn, r)
	if err != nil {
		return writeResult{}, &HintedError{
			Err:  fmt.Errorf("%w: %s, the leader, has not responded", ErrUnknownOutcome, leader),
			Hint: "check the result before you repeat the request",
		}
	}
	if r.Method != http.MethodGet && response.Error == nil {
		s.catchUp(ctx, response.StateIndex)
	}
	return response.result()
}

// exchange sends r without the client's credentials, and reads the response.
func exchange(conn net.Conn, r *http.Request) (response forwardedResponse, err error) {
	encodedCaller, err := marshalJSON(callerOf(r.Context()))
	if err != nil {
		return response, err
	}
	out := &http.Request{
		Method:        r.Method,
		URL:           &url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery},
		Host:          "leader",
		Header:        http.Header{"Content-Type": r.Header["Content-Type"], "If-Match": r.Header["If-Match"]},
		Body:          r.Body,
		ContentLength: r.ContentLength,
	}
	out.Header.Set(callerHeader, string(encodedCaller))
	if err := out.Write(conn); err != nil {
		return response, err
	}
	in, err := http.ReadResponse(bufio.NewReader(conn), out)
	if err != nil {
		return response, err
	}
	defer in.Body.Close()
	return response, json.UnmarshalRead(in.Body, &response)
}

// catchUp waits briefly for this node to apply a change, so that the client's next read shows it.
func (s *server) catchUp(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for s.deps.Leader.StateIndex() < index && retry.Sleep(ctx, 10*time.Millisecond) {
	}
}

// ServeHTTP serves a request that another node has forwarded.
func (route leaderRoute) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := route.server
	var c caller
	if err := json.Unmarshal([]byte(r.Header.Get(callerHeader)), &c); err != nil {
		writeError(w, fmt.Errorf("%w: %w", errBadRequest, err))
		return
	}
	c.via = ForwardedBy(r.Context())
	r.RemoteAddr = c.Address
	r.Body = http.MaxBytesReader(w, r.Body, maxSettingsBytes)

	result, err := s.runWrite(r, c, route.writeRoute, route.handle)
	response := newForwardedResponse(result, err)
	response.StateIndex = s.deps.Leader.StateIndex()
	writeJSON(w, http.StatusOK, response)
}

// WithForwarder returns the context for a connection on which the node forwards requests.
func WithForwarder(ctx context.Context, node string) context.Context {
	return withCaller(ctx, caller{via: node})
}

// forwardedResponse is the result of a writeHandler between two nodes, which run the same release.
type forwardedResponse struct {
	Body       jsontext.Value  `json:"body,omitzero"`
	AuditText  string          `json:"auditText"`
	ETag       string          `json:"etag"`
	Outcome    page.Outcome    `json:"outcome"`
	Warnings   []string        `json:"warnings"`
	Error      *forwardedError `json:"error"`
	StateIndex uint64          `json:"stateIndex"`
}

type forwardedError struct {
	v1.Error
	Code       int    `json:"code"`
	RetryAfter string `json:"retryAfter"`
	AskAgain   bool   `json:"askAgain"`
	IsUnknown  bool   `json:"isUnknown"` // the error wraps ErrUnknownOutcome
}

func newForwardedResponse(result writeResult, err error) forwardedResponse {
	response := forwardedResponse{AuditText: result.auditText, ETag: result.etag, Outcome: result.outcome, Warnings: result.warnings}
	if err == nil && result.body != nil {
		response.Body, err = marshalJSON(result.body)
	}
	if err != nil {
		code, _ := classifyError(err)
		response.Error = &forwardedError{
			Error:      errorBody(err),
			Code:       code,
			RetryAfter: retryAfter(code, err),
			AskAgain:   isAskAgain(err),
			IsUnknown:  errors.Is(err, ErrUnknownOutcome),
		}
	}
	return response
}

func (f forwardedResponse) result() (writeResult, error) {
	result := writeResult{auditText: f.AuditText, etag: f.ETag, outcome: f.Outcome, warnings: f.Warnings}
	if f.Body != nil {
		result.body = f.Body
	}
	e := f.Error
	if e == nil {
		return result, nil
	}

	status := &statusError{code: e.Code, text: e.Error.Error, hint: e.Hint, retryAfter: e.RetryAfter}
	if e.IsUnknown {
		status.kind = ErrUnknownOutcome
	}
	var err error = &HintedError{Err: status, Cause: e.Cause}
	if e.AskAgain {
		err = AskAgain(err)
	}
	return result, err
}

// leaderReadTimeout is short, because a page that gets no update reports this node as unreachable.
const leaderReadTimeout = 2 * time.Second

// readFromLeader returns the body of a GET request for the leader, for a client that may read.
func readFromLeader[T any](ctx context.Context, s *server, address string, timeout time.Duration) (body T, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return body, err
	}
	result, err := s.askLeader(r, "")
	if errors.Is(err, ErrUnknownOutcome) || errors.Is(err, ErrStalled) { // these speak of a change
		return body, errLeaderSilent
	}
	if err != nil {
		return body, err
	}
	if encoded, isRemote := result.body.(jsontext.Value); isRemote {
		err = json.Unmarshal(encoded, &body)
		return body, err
	}
	return result.body.(T), nil
}

var errLeaderSilent = newStatusError(http.StatusServiceUnavailable, "the leader has not responded in time",
	"retry in a few seconds, or use the leader's own pages")
