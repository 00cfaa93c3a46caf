package publisher

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
)

// resultClass is what the result of a request means for the attempt.
//
// An HTTP status alone does not show what is at fault. A web firewall returns 403 for one text, a
// LAM's mapping fails on one event with 500 or "success": false, and a login page comes with 200.
// Only another event shows whether the endpoint accepts any; see search.go.
type resultClass uint8

const (
	// For example unreachable, paused, rate-limited or known to reject everything; no event is
	// blamed.
	classDown     resultClass = iota
	classAccepted             // for a LAM: 2xx, with JSON that reports no failure or with an empty body
	classTooLarge             // 413: the request must be split
	classUnclear              // any other response: the endpoint rejects either everything or only this request
	// The connection broke or timed out: like classUnclear, but the events may have arrived.
	classLost
	classDecided // not accepted, but the events have their results; see strict.go
)

// outcomeLabel is the value of the label "outcome" in the metric scomconnector_publish_total.
type outcomeLabel string

const (
	labelAccepted    outcomeLabel = "accepted"
	labelTooLarge    outcomeLabel = "too_large"
	labelRejected    outcomeLabel = "refused"
	labelAuth        outcomeLabel = "auth"
	labelWrongPath   outcomeLabel = "wrong_path"
	labelNotAccepted outcomeLabel = "not_taken"
	labelBusy        outcomeLabel = "busy"
	labelServerError outcomeLabel = "server_error"
	labelTimeout     outcomeLabel = "timeout"
	labelTLS         outcomeLabel = "tls"
	labelTransport   outcomeLabel = "transport"
	labelCancelled   outcomeLabel = "cancelled"
)

// allOutcomeLabels lists every outcomeLabel.
var allOutcomeLabels = []outcomeLabel{
	labelAccepted, labelTooLarge, labelRejected, labelAuth, labelWrongPath, labelNotAccepted, labelBusy,
	labelServerError, labelTimeout, labelTLS, labelTransport, labelCancelled,
}

// result describes how one request ended.
type result struct {
	class  resultClass
	label  outcomeLabel
	status int // HTTP status; 0 if there was no response
	// refusal takes the place of status at a Courier.
	refusal RefusalScope
	// summary and cause describe the endpoint's fault, on the assumption that it rejects
	// everything. Both are empty if the request was accepted. See describeRejection for a single
	// rejected event.
	summary       string
	cause         alert.Cause
	isHTML        bool   // the response is a web page, which usually comes from something in front of the receiver
	isPlainText   bool   // the response is not HTML, not JSON and not empty
	failureMarker string // see Response.FailureMarker

	rejectsLogon bool // counts towards a pause; see logon.go

	unsent   bool // the request was not sent, because an earlier request's pause still lasts
	repeated bool // the request was sent twice, and the first may have been accepted
	partial  bool // an earlier request for the same event was accepted
	paused   bool // the connector has paused the endpoint or its account for retryAfter
	paced    bool // the request was not sent, because of MaxRequestsPerMinute
	// overlapsFailure is set if another request has failed while this one was in flight. The order of
	// their responses is arbitrary, so this one proves nothing about the endpoint.
	overlapsFailure bool

	responseText string // the response, redacted and clipped to maxQuoteBytes
	receipt      []byte // the body of a response that a Session has accepted; not redacted
	digest       uint32 // checksum of the response before redaction, which can make different responses look alike
	err          error  // the error, if there was no response

	retryAfter time.Duration        // the pause before the next request; a server can request up to maxRetryAfter
	notBefore  time.Time            // the end of a Classification.Pause
	logonPause *lockout.PausedError // nil unless the password or key is paused
	latency    time.Duration

	endpointName string // for the remedy of cause
}

const (
	// maxResponseBytes limits how much of a response is read. A LAM's response is one line, and a
	// login page a few KiB.
	maxResponseBytes = 64 << 10
	// maxRetryAfter is the longest pause that a server may request. The caller has its own limit,
	// which is usually shorter.
	maxRetryAfter = 24 * time.Hour
)

// isPersistent reports whether the fault lasts until someone fixes it, even if connections succeed.
func (r result) isPersistent() bool {
	switch r.label {
	case labelAuth, labelWrongPath, labelNotAccepted, labelRejected:
		return true
	}
	return false
}

// isTransient reports whether the same request may be accepted a moment later.
func (r result) isTransient() bool {
	return r.class == classLost || r.label == labelServerError || r.label == labelBusy
}

// deniesAccess reports whether the receiver itself has rejected the credentials.
func (r result) deniesAccess() bool {
	return Response{Status: r.status, IsHTML: r.isHTML}.DeniesAccess()
}

// pausedByServer reports whether the connector has paused the account because the receiver denies
// access. All of those rejections may have concerned one event.
func (r result) pausedByServer() bool { return r.paused && r.deniesAccess() }

// rateLimited reports whether the request hit MaxRequestsPerMinute or the receiver's own rate
// limit. A proxy's 429 to the request for a tunnel does not count.
func (r result) rateLimited() bool {
	limitedByReceiver := r.status == http.StatusTooManyRequests && r.label == labelBusy
	return r.paced || limitedByReceiver || r.refusal == LimitsRate
}

// classify interprets a complete response by the rules for a LAM. body may be truncated at
// maxResponseBytes.
func classify(status int, contentType string, body []byte) result {
	kind := detectBodyKind(contentType, body)
	out := result{class: classUnclear, status: status, isHTML: kind == bodyHTML, isPlainText: kind == bodyOther}
	httpStatus := "HTTP " + statusText(status)
	switch {
	case status == http.StatusTooManyRequests:
		out.class = classDown
		out.label = labelBusy
		out.summary = "limits the rate of requests (" + httpStatus + ")"
	case status == http.StatusRequestEntityTooLarge:
		out.class = classTooLarge
		out.label = labelTooLarge
		out.summary = "accepts only smaller requests (" + httpStatus + ")"
		out.cause = alert.CauseEndpointSizeLimit
	case status >= 500 && status <= 599:
		out.label = labelServerError
		out.summary = "is unavailable (" + httpStatus + ")"
		out.cause = alert.CauseEndpointServerError
	case status >= 300 && status <= 399:
		out.label = labelWrongPath
		out.summary = "redirects (" + httpStatus + "), which is not followed"
		out.cause = alert.CauseEndpointRedirect
	case status == http.StatusUnauthorized:
		out.label = labelAuth
		out.summary = "reports that authentication failed (" + httpStatus + ")"
		out.cause = alert.CauseEndpointAccess
	case status == http.StatusProxyAuthRequired:
		out.label = labelAuth
		out.summary = "proxy authentication failed (" + httpStatus + ")"
		out.cause = alert.CauseEndpointProxy
	case kind == bodyHTML && (status == http.StatusForbidden || isBlockPage(body)):
		out.label = labelAuth
		out.summary = "is behind a web firewall or proxy that rejects the request (" + httpStatus + ")"
		out.cause = alert.CauseEndpointFirewall
	case kind == bodyHTML:
		out.label = labelWrongPath
		out.summary = "is at a wrong path: got a web page (a login page?) instead of a LAM's response (" + httpStatus + ")"
		out.cause = alert.CauseEndpointPath
	case status >= 200 && status <= 299:
		classifySuccess(&out, kind, body)
	case status >= 400 && status <= 499:
		classifyClientError(&out)
	default:
		out.label = labelTransport
		out.summary = fmt.Sprintf("returned HTTP %d, which is not a valid response to events", status)
		out.cause = alert.CauseEndpointPath
	}
	return out
}

func classifySuccess(out *result, kind bodyKind, body []byte) {
	out.failureMarker = findFailureMarker(body)
	switch {
	case kind == bodyOther:
		out.label = labelNotAccepted
		out.summary = fmt.Sprintf("returned HTTP %s without JSON, so it may not be a LAM", statusText(out.status))
		out.cause = alert.CauseEndpointPath
	case out.failureMarker != "":
		out.label = labelNotAccepted
		out.summary = fmt.Sprintf("returned HTTP %s but %s", statusText(out.status), out.failureMarker)
		out.cause = alert.CauseEndpointFailure
	default:
		out.class = classAccepted
		out.label = labelAccepted
	}
}

func classifyClientError(out *result) {
	httpStatus := "HTTP " + statusText(out.status)
	switch out.status {
	case http.StatusForbidden:
		out.label = labelAuth
		out.summary = "denies access (" + httpStatus + ")"
		out.cause = alert.CauseEndpointAccess
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		out.label = labelWrongPath
		out.summary = "has no LAM at this path (" + httpStatus + ")"
		out.cause = alert.CauseEndpointPath
	case http.StatusRequestTimeout, http.StatusTooEarly:
		out.label = labelBusy
		out.summary = "asks for a later retry (" + httpStatus + ")"
	default:
		out.label = labelRejected
		out.summary = "rejects every event (" + httpStatus + ")"
		out.cause = alert.CauseEndpointRejectsAll
	}
}

func statusText(status int) string {
	return strings.TrimSpace(strconv.Itoa(status) + " " + http.StatusText(status))
}

// describeRejection describes the result as the rejection of a single event, by a receiver that
// accepts other events.
func (r result) describeRejection(receiver string) (summary string, cause alert.Cause) {
	httpStatus := "HTTP " + statusText(r.status)
	switch {
	case r.refusal != 0:
		return receiver + " " + r.summary, r.cause
	case r.class == classTooLarge:
		return "it is too large for " + receiver + " or for what is in front of it (" + httpStatus + ")", alert.CauseEventSize
	case r.class == classLost:
		return receiver + " does not respond to it (" + r.summary + ")", alert.CauseEventNoResponse
	case r.cause == alert.CauseEndpointNeedsClientCert.ForNonLAM():
		return receiver + " " + r.summary, r.cause
	case r.isHTML && r.status < 500:
		return "a web firewall or proxy in front of " + receiver + " rejects it (" + httpStatus + ")",
			alert.CauseEventFirewall
	case r.status >= 500:
		return receiver + " fails on it (" + httpStatus + ")", alert.CauseEventFails
	case r.status < 300:
		return receiver + " does not accept it (" + httpStatus + ", but no success)", alert.CauseEventFails
	}
	return receiver + " rejects it (" + httpStatus + ")", alert.CauseEventRejected
}

// parseRetryAfter returns the pause in a Retry-After header, or 0. A date is compared with the
// response's own Date header if there is one, because the two clocks may differ.
func parseRetryAfter(h http.Header, now time.Time) time.Duration {
	value := strings.TrimSpace(h.Get("Retry-After"))
	if value == "" {
		return 0
	}
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return time.Duration(min(max(n, 0), int64(maxRetryAfter/time.Second))) * time.Second
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return min(max(at.Sub(now), 0), maxRetryAfter)
}

// unconfirmed reports whether the receiver may have accepted the events without confirming that.
// Only a 4xx status, or a request that was never sent, proves that it has not. A proxy can return
// 5xx after it has forwarded the request.
func (r result) unconfirmed() bool {
	if r.class == classAccepted || r.unsent {
		return false
	}
	isAmbiguousStatus := r.status != 0 && r.status/100 != 4
	return r.repeated || r.partial || r.class == classLost || r.label == labelCancelled || isAmbiguousStatus
}
