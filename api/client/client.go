// Package client is a Go client for a node's HTTP API. The command line, the doctor and the nodes
// themselves use it, and other programs may too. Start with client.go. The methods of Client return
// errors of type *Error.
//
// To use it, point your module at a clone of the repository, and import scomconnector/api/client:
//
//	go mod edit -require scomconnector@v0.0.0 -replace scomconnector=../scomconnector
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
)

// Limits of one call.
const (
	// A node serves most reads from memory, so a slower response means that it is unhealthy.
	readTimeout = 10 * time.Second
	// A write waits for the cluster, for up to ten seconds if there is no leader.
	writeTimeout = 20 * time.Second
	// A takeover may take the node 20 seconds.
	takeoverTimeout = 30 * time.Second
	// Resending a parked event waits for the destination's response. The node gives up after 45
	// seconds.
	resendTimeout = 55 * time.Second
	// remoteTimeout is for other writes that wait for SCOM, a destination or the other members. The
	// node gives up after 40 seconds.
	remoteTimeout = 50 * time.Second
	// A parked payload has up to 16 MiB, and twice that as text in JSON. Other responses are far
	// smaller.
	maxResponseBytes = 64 << 20
)

// Client calls the API of one node. It is safe for concurrent use.
type Client struct {
	baseURL  string
	token    string
	maxBytes int64 // limit of a response's body
	// Name optionally identifies the person who uses the token, for the node's audit log.
	Name string
	// HTTP sends the requests. The client that New sets ignores proxy variables, as the node does.
	// It may be replaced before the first call.
	HTTP *http.Client
	// ForcesSettings lets ApplySettings and TestSettings send a stored secret to a new host, and
	// leave Critical alerts without a pager.
	ForcesSettings bool
}

// New returns a client for the node at base, such as "http://scomc1.contoso.com:8085". The token
// may be empty.
func New(base, token string) *Client {
	dial := &net.Dialer{Timeout: 5 * time.Second}
	return &Client{
		baseURL:  strings.TrimRight(base, "/"),
		token:    strings.TrimSpace(token),
		maxBytes: maxResponseBytes,
		HTTP: &http.Client{
			Transport: &http.Transport{
				DialContext:       dial.DialContext,
				MaxIdleConns:      1,
				IdleConnTimeout:   30 * time.Second,
				ForceAttemptHTTP2: true,
			},
			// A node's API never redirects. A server that does is not a node, and must not get the
			// token.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// Trust sets the TLS configuration, for a node whose CA the system does not trust, or that requires
// a client certificate. Call it before the first request, and only while HTTP is the client that
// New set.
func (c *Client) Trust(config *tls.Config) {
	transport := c.HTTP.Transport.(*http.Transport).Clone()
	transport.TLSClientConfig = config
	c.HTTP.Transport = transport
}

// Error describes a rejected request, or the reason why there was no usable response.
type Error struct {
	Code    int    // HTTP status; 0 if there was no response
	Message string // what went wrong
	Hint    string // advice for the operator; may be empty
	Err     error  // the underlying error; nil if the node rejected the request
	Cause   string // copied from v1.Error; may be empty
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.Err }

// Status returns the node's view of the cluster and of delivery.
func (c *Client) Status(ctx context.Context) (v1.Status, error) {
	return get[v1.Status](ctx, c, "/api/v1/status")
}

// request describes one call of the API.
type request struct {
	method, path string
	ifMatch      string // the If-Match header, if any
	body         []byte
	payload      any           // if set, encoded as JSON to replace body
	result       any           // receives the decoded response; nil if none is expected
	timeout      time.Duration // 0 means readTimeout for GET, and otherwise writeTimeout
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	return fetch[T](ctx, c, request{method: http.MethodGet, path: path})
}

// post sends an order as JSON. A nil order leaves the body empty.
func post[T any](ctx context.Context, c *Client, path string, order any, timeout time.Duration) (T, error) {
	return fetch[T](ctx, c, request{method: http.MethodPost, path: path, payload: order, timeout: timeout})
}

// fetch sends a request and decodes the response as a T.
func fetch[T any](ctx context.Context, c *Client, req request) (T, error) {
	var result T
	req.result = &result
	err := c.do(ctx, req)
	return result, err
}

// do sends a request and decodes its JSON response into req.result. Any error is an *Error.
func (c *Client) do(ctx context.Context, req request) error {
	if req.payload != nil {
		var err error
		req.body, err = json.Marshal(req.payload)
		if err != nil {
			return &Error{Message: "the request cannot be encoded as JSON: " + err.Error(), Err: err}
		}
	}

	timeout := readTimeout
	if req.method != http.MethodGet {
		timeout = writeTimeout
	}
	timeout = cmp.Or(req.timeout, timeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	resp, err := c.send(ctx, req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, c.maxBytes+1))
	if err != nil {
		return transportError(c.baseURL, err)
	}
	if int64(len(body)) > c.maxBytes {
		return &Error{
			Code:    resp.StatusCode,
			Message: fmt.Sprintf("the response of %s is larger than %d bytes", c.baseURL, c.maxBytes),
			Hint:    wrongAddressHint,
		}
	}

	isExpectedEmpty := req.result == nil && resp.StatusCode == http.StatusNoContent
	if resp.StatusCode != http.StatusOK && !isExpectedEmpty {
		return responseError(c.baseURL, resp.StatusCode, body)
	}
	if req.result == nil {
		return nil
	}
	if err := json.Unmarshal(body, req.result); err != nil {
		return &Error{
			Code:    resp.StatusCode,
			Message: c.baseURL + " does not respond like a scomconnector node",
			Hint:    wrongAddressHint,
			Err:     err,
		}
	}
	return nil
}

const wrongAddressHint = "check the address: it must be the AdvertiseUrl in a node's node.json"

// send sends a request and returns the raw response, whose body the caller must close.
func (c *Client) send(ctx context.Context, call request) (*http.Response, error) {
	u, err := url.Parse(c.baseURL)
	if err == nil {
		isHTTP := u.Scheme == "http" || u.Scheme == "https"
		if u.Host == "" || !isHTTP {
			err = errors.New("no http:// or https:// address")
		}
	}
	var req *http.Request
	if err == nil {
		req, err = http.NewRequestWithContext(ctx, call.method, c.baseURL+call.path, bytes.NewReader(call.body))
	}
	if err != nil {
		return nil, &Error{
			Message: fmt.Sprintf("%q is not the address of a node", c.baseURL),
			Hint:    "write it as http://HOST:8085",
			Err:     err,
		}
	}

	req.Header.Set("Accept", "application/json")
	if len(call.body) > 0 {
		req.Header.Set("Content-Type", "application/json")
	}
	if call.ifMatch != "" {
		req.Header.Set("If-Match", call.ifMatch)
	}
	if c.Name != "" {
		req.Header.Set("X-Operator-Name", c.Name)
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}

	resp, err := c.HTTP.Do(req)
	if call.method == http.MethodGet && errors.Is(err, net.ErrClosed) {
		// A node can reject a client certificate while the request is still being written. net/http
		// then closes the connection, and sometimes reports that instead of the rejection. A second
		// attempt usually gets the real error.
		resp, err = c.HTTP.Do(req)
	}
	if err != nil {
		return nil, transportError(c.baseURL, err)
	}
	return resp, nil
}

// transportError describes a request that got no complete response.
func transportError(base string, err error) *Error {
	if errors.Is(err, context.DeadlineExceeded) {
		return &Error{
			Message: base + " does not respond in time",
			Hint:    "is the machine overloaded, or is a firewall blocking it?",
			Err:     err,
		}
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return &Error{Message: base + " serves HTTP, not HTTPS", Hint: "write the address with http://", Err: err}
	}
	// Unwrap a url.Error, since the message already contains the URL.
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	return &Error{
		Message: fmt.Sprintf("cannot reach %s: %v", base, err),
		Hint:    "is the node running, and is this its address?",
		Err:     err,
	}
}

// responseError converts an error response, which may come from a server that is not a node.
func responseError(base string, code int, body []byte) *Error {
	var apiErr v1.Error
	if json.Unmarshal(body, &apiErr) == nil && apiErr.Error != "" {
		return &Error{Code: code, Message: apiErr.Error, Hint: apiErr.Hint, Cause: apiErr.Cause}
	}
	// This is the text with which net/http's server rejects plain HTTP on a TLS port.
	if code == http.StatusBadRequest && bytes.HasPrefix(body, []byte("Client sent an HTTP request to an HTTPS server")) {
		return &Error{Code: code, Message: base + " serves HTTPS, not HTTP", Hint: "write the address with https://"}
	}
	return &Error{
		Code:    code,
		Message: fmt.Sprintf("%s returned %d %s", base, code, http.StatusText(code)),
		Hint:    wrongAddressHint,
	}
}
