package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	v1 "scomconnector/api/v1"
)

// statusError is an error with an HTTP status and a hint for the client. Callers wrap it to add the
// cause. If an error chain has several, the outermost decides.
type statusError struct {
	code       int
	text, hint string
	retryAfter string // replaces the usual Retry-After of the code
	kind       error  // the error that it stood for on the leader; may be nil
}

func newStatusError(code int, text, hint string) error {
	return &statusError{code: code, text: text, hint: hint}
}

func (e *statusError) Error() string { return e.text }

func (e *statusError) Unwrap() error { return e.kind }

// Errors for the implementations of Deps to return. Others are declared next to their handlers.
var (
	// ErrNotFound means that something in the request does not exist, such as a version, a parked
	// entry or a member.
	ErrNotFound = newStatusError(http.StatusNotFound, "not found",
		"see the lists: /api/v1/config/versions, /api/v1/parked, /api/v1/parked-requests, /api/v1/members")
	// ErrStaleVersion means that a change is based on an outdated version of the settings.
	ErrStaleVersion = newStatusError(http.StatusPreconditionFailed, "the settings were changed by someone else",
		"read /api/v1/config again, make the change there, and send its version")
	// ErrInvalid means that the settings, or another value in the request, cannot be used. The
	// wrapping error lists the problems.
	ErrInvalid = newStatusError(http.StatusUnprocessableEntity, "the settings are not usable",
		"fix the problems named above and send the text again; nothing was changed")
	// ErrInvalidRewind means that a cursor cannot be moved to the requested time.
	ErrInvalidRewind = newStatusError(http.StatusUnprocessableEntity, "the cursor was not moved",
		"scomconnector cursors show and /api/v1/cursors list the cursors and how far each can be rewound")
	// ErrNoLeader means that no leader was available for the write. Nothing was changed.
	ErrNoLeader = newStatusError(http.StatusServiceUnavailable, "the cluster has no leader",
		"nothing was changed; the status page shows why there is no leader; retry when there is one")
	// ErrStalled means that the change cannot be made at present, for example because the cluster
	// cannot commit, or a member's release is too old. Nothing was changed.
	ErrStalled = newStatusError(http.StatusServiceUnavailable, "nothing was changed",
		"fix the problem that the status page shows, then retry")
	// ErrNotLeader means that the request must go to another node, which the wrapping error names.
	ErrNotLeader = newStatusError(http.StatusConflict, "only the leader can do this",
		"send the request to the leader, or upgrade all nodes to the same release")
	// ErrNoEvent means that a parked entry has no event that could be sent.
	ErrNoEvent = newStatusError(http.StatusConflict, "this cannot be sent again",
		"after the cause is fixed, scomconnector cursors rewind reads SCOM again from a given time; parked remove deletes the entry")
	// ErrDestinationDown means that an event cannot be sent at present: the destination is down or
	// busy, SCOM cannot be read, the pipeline is not running, or too many alerts wait to be sent.
	ErrDestinationDown = newStatusError(http.StatusServiceUnavailable, "the destination has not accepted it",
		"it stays parked; retry when the status page shows that SCOM and the destination are up")
	// ErrRejectedAgain means that the destination rejected a parked entry that was sent again.
	ErrRejectedAgain = newStatusError(http.StatusConflict, "it was sent again and rejected",
		"it stays parked, with the new response; fix what the destination reports, or remove it")
	// ErrUnknownOutcome means that the write may or may not have happened.
	ErrUnknownOutcome = newStatusError(http.StatusServiceUnavailable, "it is not known whether this was done",
		"send the same request again: what was done already is not done twice")
)

// Errors that this package's own checks produce.
var (
	errNoRoute = newStatusError(http.StatusNotFound, "there is nothing at this address",
		"the status page is at /, and /openapi.yaml describes the API")
	errMethod = newStatusError(http.StatusMethodNotAllowed, "this address does not allow that method",
		"the Allow header lists the allowed methods")
	errReadToken = newStatusError(http.StatusUnauthorized, "a token is needed to read",
		"send Authorization: Bearer with the content of ReadTokenFile, or give it as the password of Basic, with any name")
	errReadNotLocal = newStatusError(http.StatusForbidden,
		"without a read token only this machine may read: at localhost, and not through a proxy",
		"set Auth.ReadTokenFile in the node's node.json, or list this client in Auth.NoTokenFrom, and restart the node")
	errCloseNotLocal = newStatusError(http.StatusForbidden,
		"without a callback token only this machine may close alerts: at localhost, and not through a proxy",
		"set Auth.CallbackTokenFile in the node's node.json, or list this sender in Auth.NoTokenFrom, and restart the node")
	errTokenFile = newStatusError(http.StatusServiceUnavailable, "the file is unusable, so its token is not accepted",
		"use another node, or repair the file; scomconnector check on this node says what is wrong with it")
	errNoToken = newStatusError(http.StatusUnauthorized, "a token is needed to change anything",
		"send Authorization: Bearer with the content of OperatorTokenFile; on the command line, use --token-file")
	errWrongToken = newStatusError(http.StatusUnauthorized, "this is not the operator token",
		"send the content of the file that Auth.OperatorTokenFile names in this node's node.json")
	errNotLocal = newStatusError(http.StatusForbidden,
		"without an operator token changes are accepted from this machine only",
		"run the command on the node itself, or set Auth.OperatorTokenFile in its node.json, restart it, and use --token-file")
	errForwarded = newStatusError(http.StatusForbidden,
		"without an operator token changes are not accepted through a proxy",
		"connect to the node directly, or set Auth.OperatorTokenFile in its node.json, restart it, and use --token-file")
	errForeignHost = newStatusError(http.StatusForbidden, "this is not a name of this node",
		"address the node as localhost, by one of its IP addresses, or as AdvertiseUrl, Members or ConnectorUrl name it")
	errForeignPage = newStatusError(http.StatusForbidden, "changes are not accepted from another site's page",
		"use the command line, or a page of this node; a proxy must pass on the Host header (nginx: proxy_set_header Host $http_host)")
	errTooLarge = newStatusError(http.StatusRequestEntityTooLarge, "the request body is too large",
		"send at most 64 KiB, to /event_post/ 512 KiB; the settings may have 256 KiB")
	errNoIfMatch = newStatusError(http.StatusPreconditionRequired, "If-Match is missing",
		`read /api/v1/config, change its text, and send its version: If-Match: "N"`)
	errBadRequest = newStatusError(http.StatusBadRequest, "the request is not valid", "fix the problem named above")
	errMediaType  = newStatusError(http.StatusUnsupportedMediaType, "this address does not accept that content type",
		"send Content-Type: application/json, or application/x-www-form-urlencoded for a page's form")
	errNoCallbackToken = newStatusError(http.StatusUnauthorized, "a token is needed to close alerts",
		"send the content of the file that Auth.CallbackTokenFile names: as Authorization: Bearer, or as the password of Basic with any name")
	errMalformed = newStatusError(http.StatusBadRequest, "the request cannot be understood",
		`fix the problem named above; a close is {"id":"5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01","detail":"Closed"}`)
	errTooManyInvalid = newStatusError(http.StatusTooManyRequests,
		"too many requests from this address cannot be understood",
		"the earlier responses say what is wrong; valid requests are still accepted")
	errTooManyCloses = newStatusError(http.StatusServiceUnavailable, "too many close requests are in progress",
		"nothing was accepted; send it again")
	errNoSettings = newStatusError(http.StatusServiceUnavailable, "this node does not know the cluster's settings yet",
		"nothing was accepted; send it again, or to another node; /api/v1/status shows what this node is waiting for")
	errSCOMRejected = newStatusError(http.StatusConflict, "SCOM rejected the request",
		"it is parked: scomconnector parked list shows it, and parked retry sends it again after the cause is fixed")
)

// Values of the Retry-After header, in seconds.
const (
	shortRetryAfter = "5"  // enough for an election
	longRetryAfter  = "30" // for an exceeded limit
)

// classifyError returns the HTTP status and the hint for an error.
func classifyError(err error) (code int, hint string) {
	code = http.StatusInternalServerError
	hint = "look at this node's log, and report this as a bug"
	if statusErr, ok := errors.AsType[*statusError](err); ok {
		code = statusErr.code
		hint = statusErr.hint
	} else if errors.Is(err, context.DeadlineExceeded) {
		code = http.StatusServiceUnavailable
		hint = "the node is busy; retry later"
	}
	if hinted, ok := errors.AsType[*HintedError](err); ok && hinted.Hint != "" {
		hint = hinted.Hint
	}
	return code, hint
}

// writeError responds with the error's status, text and hint.
func writeError(w http.ResponseWriter, err error) {
	code, _ := classifyError(err)
	setErrorHeaders(w, code, err)
	writeJSON(w, code, errorBody(err))
}

func errorBody(err error) v1.Error {
	_, hint := classifyError(err)
	body := v1.Error{Error: err.Error(), Hint: hint}
	if hinted, ok := errors.AsType[*HintedError](err); ok {
		body.Cause = hinted.Cause
	}
	return body
}

// retryAfter returns the Retry-After header of an error, or "".
func retryAfter(code int, err error) string {
	if statusErr, ok := errors.AsType[*statusError](err); ok && statusErr.retryAfter != "" {
		return statusErr.retryAfter
	}
	return map[int]string{http.StatusServiceUnavailable: shortRetryAfter, http.StatusTooManyRequests: longRetryAfter}[code]
}

// setErrorHeaders sets Retry-After or WWW-Authenticate if the status calls for it.
func setErrorHeaders(w http.ResponseWriter, code int, err error) {
	if after := retryAfter(code, err); after != "" {
		w.Header().Set("Retry-After", after)
	}
	if code == http.StatusUnauthorized {
		scheme := `Bearer realm="scomconnector"`
		// PowerShell, and Moogsoft's script for close requests, send their user and password only
		// after a Basic challenge.
		if errors.Is(err, errReadToken) || errors.Is(err, errNoCallbackToken) {
			scheme = `Basic realm="scomconnector", charset="UTF-8"`
		}
		w.Header().Set("WWW-Authenticate", scheme)
	}
}

// rejectRequest writes an error in the format of the request's route. Close requests have a format
// of their own.
func rejectRequest(w http.ResponseWriter, r *http.Request, err error) {
	if isClosePath(r.URL.Path) {
		writeCloseError(w, "", err)
		return
	}
	writeError(w, err)
}

// notFound responds with a page to a browser, and with JSON to other clients. The page shows the
// status, so it needs read access.
func (s *server) notFound(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || strings.HasPrefix(r.URL.Path+"/", "/api/") ||
		!strings.Contains(r.Header.Get("Accept"), "text/html") {
		writeError(w, errNoRoute)
		return
	}
	s.requireReader(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, err := s.pages.NotFound(s.lenientFrame(r))
		writePage(w, http.StatusNotFound, text, err)
	})).ServeHTTP(w, r)
}

// HintedError replaces the general hint of one of this package's errors with a specific hint.
type HintedError struct {
	Err   error // wraps an error of this package
	Hint  string
	Cause string // copied to v1.Error.Cause
}

func (e *HintedError) Error() string { return e.Err.Error() }

func (e *HintedError) Unwrap() error { return e.Err }
