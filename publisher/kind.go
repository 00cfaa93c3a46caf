package publisher

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
)

// Kind is the protocol of a Type. It defines how requests are built and what responses mean.
// Failover, retries and the search for a rejected event are the same for all Kinds.
//
// A Kind holds only settings, so two Kinds with the same settings are deeply equal. State belongs
// in the Session.
type Kind interface {
	// RequestFormat describes how events become request bodies.
	RequestFormat() RequestFormat
	// Open returns the Session for one endpoint, without connecting. An error concerns the
	// settings, and is worded for an operator.
	Open(cfg SessionConfig) (Session, error)
}

// RequestFormat describes how events become request bodies. Each event is a complete JSON object,
// and a body separates its events with commas.
type RequestFormat struct {
	Head, Tail     string // the text before and after the events
	HeadOpensEvent bool   // Head begins the object of the body's only event, whose own opening brace is dropped
	MaxEvents      int    // per request; 0 means as many as fit
	MaxInFlight    int    // overlapping requests; 0 means as many as the receiver turns out to take
	MaxBytes       int    // limit of a body, in addition to Config's; 0 means none
	// AcceptsEmpty is set if the receiver accepts a body without events, and keeps no trace of it.
	// Such a body then replaces every test event.
	AcceptsEmpty bool
	// Strict is set if the receiver may check events against its own state. A 404 can then mean an
	// unknown alert, and a rejected test event proves nothing.
	Strict bool
	// QuotesReceipts is set if the receiver's responses have no known form, so that an operator may
	// have to read even those that count as a success. See alert.Delivery.Receipts.
	QuotesReceipts bool
	// CloseURL, if set, receives the closes and test events. It requires MaxEvents to be 1.
	CloseURL *CloseURL
	// NoCloses is set if the receiver can only create alerts. Closes and test events are not
	// posted, and get the result alert.EventUnneeded.
	NoCloses bool
	// Skips says which updates of an open alert are not posted, and get the result
	// alert.EventUnneeded. An update that pages is always posted.
	Skips Skips
	// IsLAM is set for Moogsoft's LAMs. Messages then name the keys of MoogServers and show the
	// address's path, and Test posts a body without events, which a LAM may reject.
	IsLAM bool
	// Probe is the request with which Test checks the address and the credentials. Without Probe
	// and AcceptsEmpty, Test sends a GET, unless NoGet is set.
	Probe ProbeRequest
	// NoGet is set if a GET may trigger the receiver, or its response says nothing about a POST.
	NoGet bool
}

// Skips selects the updates that a pager does not need.
type Skips uint8

// The values of Skips.
const (
	SkipsNothing Skips = iota
	// SkipsFalls skips an update that keeps the alert's state. A pager's pipeline passes such updates
	// on only to record that the severity has fallen.
	SkipsFalls
	// SkipsUpdates is for a receiver that has no request for an update, so that posting an
	// acknowledgement would page.
	SkipsUpdates
)

// ProbeRequest is a test request that has no visible effect at the receiver.
type ProbeRequest struct {
	Body            string
	RejectionStatus int    // status with which the receiver may reject Body after accepting the credentials; 0 if none
	SuccessText     string // what a success proves, for display
	AcceptsAnyKey   bool   // the receiver may also accept an unknown key
}

// SessionConfig gives a Session the address and the network settings of its endpoint.
type SessionConfig struct {
	// URL is the endpoint's address, without credentials. Open may modify it, for example to add a
	// default path.
	URL *url.URL
	// NewTransport returns a Transport for another host, with the endpoint's proxy, CAs and client
	// certificate.
	NewTransport func(host string) *Transport
	// Dial connects without a proxy.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// TLS verifies the endpoint's certificate, for a connection from Dial.
	TLS *tls.Config
	// Secrets are the configured secrets. A Session must redact them before it shortens a server's
	// text.
	Secrets redact.Set
}

// Session holds a Kind's state for one endpoint, such as a token that expires. Its methods are not
// called concurrently, but other requests may be signed between a request and its response.
type Session interface {
	// Sign adds headers and credentials to a request, and may log on to get them. A *SignError
	// explains a failure to the operator. Any other error is treated as a network error.
	Sign(ctx context.Context, h http.Header) error
	// Classify interprets a response.
	Classify(res Response) Classification
	// Secrets returns the texts to redact from responses, as of the last Sign.
	Secrets() []string
}

// Tracker is implemented by a Session whose requests depend on what was posted before.
type Tracker interface {
	// Track returns the function that replaces d.Publish for the lifetime of one pipeline.
	Track(d *Destination) PublishFunc
}

// PublishFunc has the contract of Destination.Publish.
type PublishFunc func(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery

// Response is an HTTP response from a destination. If the connection broke, Body is the part that
// has arrived.
type Response struct {
	Status        int
	Header        http.Header
	Body          []byte        // the first 64 KiB or so
	IsHTML        bool          // the body is a web page
	IsPlainText   bool          // the body is not HTML, not JSON and not empty
	FailureMarker string        // the JSON member that reports a failure despite a 2xx, such as `"ok": false`; otherwise empty
	LooksAccepted bool          // the status is 2xx, and the body is empty or JSON that reports no failure
	request       *http.Request // nil if it is unknown
	sentEvent     []byte        // the request's first event; nil if it had none
}

// Classification is a Session's interpretation of a Response.
type Classification struct {
	// Accepted is set if the receiver has accepted the events. The other fields are then ignored.
	Accepted bool
	// CredentialsExpired is set if the next Sign will get new credentials. The request is then
	// repeated once.
	CredentialsExpired bool
	// RejectsAll is set if no event would be accepted, as with a wrong key. There is then no
	// search, and no event is blamed or counted as done. It is ignored for a 403, and for a 401 to an
	// endpoint with a user name.
	RejectsAll bool
	// Pause stops all posts for some minutes, because the request may have had an effect that each
	// retry would repeat. It requires RejectsAll.
	Pause bool
	// Summary describes the endpoint's fault, in a few words that follow its name, and Cause
	// selects the remedy. If Summary and Code are empty, both are derived from the HTTP status.
	Summary string
	Cause   alert.Cause
	// Code is the receiver's own error code, if any. It is redacted, and shown after Summary.
	Code string
}

// SignError is the reason why a Session cannot sign a request.
type SignError struct {
	Summary string      // a few words that follow the destination's name
	Cause   alert.Cause // empty if unknown
	Err     error       // the underlying error or the server's message; may be nil
	// Transient is set if the failure may end without intervention.
	Transient bool
	// IsRejected is set if the logon server rejects the client, so that a quick retry is useless.
	IsRejected bool
	retryAfter time.Duration // the pause that the logon server requested
}

func (e *SignError) Error() string {
	if e.Err != nil {
		return e.Summary + ": " + e.Err.Error()
	}
	return e.Summary
}

func (e *SignError) Unwrap() error { return e.Err }
