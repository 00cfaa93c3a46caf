package sdk

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/rest"
)

// exception is a .NET exception that SCOM's SDK has thrown.
type exception struct {
	Type    string `json:"type"`
	Message string `json:"message"`
}

// sdkError is a request that failed in SCOM's SDK. It holds the .NET exception and its inner
// exceptions, which often have more detail.
type sdkError struct {
	Step       string      `json:"step"` // how far the request got; one of the step constants
	Exceptions []exception `json:"exceptions"`
}

// The values of sdkError.Step, which say how far a request got.
const (
	stepStart    = "start"    // the SDK could not be loaded, or is incomplete
	stepConnect  = "connect"  // the log-on failed, or reconnecting after a lost connection failed
	stepCriteria = "criteria" // the request is at fault, as with invalid criteria or an impossible reset
	stepRead     = "read"     // a read failed, so nothing in SCOM has changed
	stepWrite    = "write"    // a write has begun, so data in SCOM may have changed
)

func (f *sdkError) Error() string { return joinMessages(f.Exceptions) }

// joinMessages joins the messages of exceptions. It drops repeats, because outer exceptions often
// quote the inner ones.
func joinMessages(all []exception) string {
	var messages []string
	for _, e := range all {
		m := cmp.Or(strings.Join(strings.Fields(e.Message), " "), e.Type)
		if !slices.ContainsFunc(messages, func(s string) bool { return strings.Contains(s, m) }) {
			messages = append(messages, m)
		}
	}
	return human.Clip(strings.Join(messages, " "), 2000)
}

// joinTypes joins the type names of exceptions. The client uses these names to recognise why SCOM
// has rejected a change.
func joinTypes(all []exception) string {
	names := lists.Map(all, func(e exception) string { return e.Type })
	return strings.Join(names, " ")
}

// errorResponse is the HTTP response that the gateway sends for a failure, in the style of SCOM's
// web console.
type errorResponse struct {
	status          int
	message         string
	accountRejected bool        // the account was rejected, so another attempt may lock it out
	retrySoon       bool        // the same request may succeed in a second
	cause           alert.Cause // if empty, the client gets only status and message
}

// These prefixes precede SCOM's own message, which is in the language of its server.
const (
	serviceDownPrefix  = "the Data Access Service of SCOM does not answer: "
	databaseDownPrefix = "SCOM reports database errors: "
)

// errorResponses maps each kind of exception to the gateway's HTTP response. A database fault is
// reported as alert.CauseDataAccessService.
var errorResponses = map[rest.ErrorKind]errorResponse{
	rest.NoCommonTLS: {
		status:  http.StatusServiceUnavailable,
		cause:   alert.CauseSDKTLS,
		message: "this machine and SCOM have no version of TLS in common: ",
	},
	rest.NoObject:    {status: http.StatusNotFound},
	rest.BadCriteria: {status: http.StatusBadRequest, message: "SCOM does not understand the criteria: "},
	rest.DatabaseDown: {
		status:  http.StatusServiceUnavailable,
		cause:   alert.CauseDataAccessService,
		message: databaseDownPrefix,
	},
	rest.BadPassword:  {status: http.StatusForbidden, accountRejected: true, message: rest.GatewayDeniedPrefix},
	rest.NoPermission: {status: http.StatusForbidden, accountRejected: true, message: rest.GatewayDeniedPrefix},
	rest.ServiceDown: {
		status:  http.StatusServiceUnavailable,
		cause:   alert.CauseDataAccessService,
		message: serviceDownPrefix,
	},
	rest.Interrupted: {
		status:  http.StatusServiceUnavailable,
		cause:   alert.CauseDataAccessService,
		message: serviceDownPrefix,
	},
	rest.Busy: {status: http.StatusTooManyRequests},
	rest.NoSDKMember: {
		status:  http.StatusNotImplemented,
		message: "this version of SCOM's SDK cannot do that: ",
	},
}

// classify returns the HTTP error response for the SDK's exceptions.
func (f *sdkError) classify() errorResponse {
	if response, known := errorResponses[rest.ClassifyError(joinTypes(f.Exceptions)+" "+f.Error())]; known {
		response.message += f.Error()
		return response
	}
	switch f.Step {
	case stepCriteria:
		return errorResponse{status: http.StatusBadRequest, message: f.Error()}
	case stepStart:
		return sdkUnusableResponse(f)
	}
	return errorResponse{status: http.StatusInternalServerError, message: f.Error()}
}

// sdkUnusableResponse returns the response for an SDK that is missing or cannot be used on this
// machine.
func sdkUnusableResponse(err error) errorResponse {
	response := errorResponse{status: http.StatusServiceUnavailable, message: err.Error(), cause: alert.CauseNoSDK}
	if !errors.As(err, new(MissingError)) {
		response.message = "SCOM's SDK cannot be used: " + response.message
	}
	return response
}

// classifyError returns the response for any error from a call to the helper process, scomsdk.exe.
// isWrite says whether the request changes something in SCOM.
func classifyError(err error, isWrite bool) errorResponse {
	if f, ok := errors.AsType[*sdkError](err); ok {
		response := f.classify()
		if isWrite && f.Step != stepWrite && response.status >= http.StatusInternalServerError {
			response.status = http.StatusFailedDependency // a status below 500 tells the client that nothing was changed
		}
		return response
	}

	lost := errors.As(err, new(*lostError))
	pause, paused := errors.AsType[restartPausedError](err)
	switch {
	case paused && time.Now().Before(pause.until):
		return errorResponse{status: http.StatusTooManyRequests, message: err.Error()}
	case errors.Is(err, errLoggingOn):
		return errorResponse{status: http.StatusTooManyRequests, message: err.Error(), retrySoon: true}
	case errors.As(err, new(*hungError)):
		return errorResponse{status: http.StatusGatewayTimeout, message: err.Error()}
	case lost && isWrite:
		// It is unknown whether the change was made.
		return errorResponse{status: http.StatusBadGateway, message: err.Error()}
	case lost, paused, errors.Is(err, errExited), errors.As(err, new(logOnError)):
		return errorResponse{
			status:  rest.StatusLoginTimeout,
			message: "the connection to SCOM has ended: a new session makes another",
		}
	case errors.Is(err, errBusy), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return errorResponse{status: http.StatusTooManyRequests, message: err.Error()}
	}
	return errorResponse{status: http.StatusServiceUnavailable, message: err.Error()}
}

// stderrTail keeps the end of a process's standard error. The helper program discards whatever the
// SDK prints. So this text comes from the .NET runtime, and says why the runtime could not start
// the helper or has terminated it.
type stderrTail struct {
	mu   sync.Mutex // guards text
	text []byte
}

func (o *stderrTail) Write(p []byte) (int, error) {
	const maxBytes = 4 << 10
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, p...)
	if extra := len(o.text) - maxBytes; extra > 0 {
		o.text = append(o.text[:0], o.text[extra:]...)
	}
	return len(p), nil
}

var exceptionNamePattern = regexp.MustCompile(`\b[A-Z]\w*(Exception|Error)\b`)

// exceptionNames lists the exception names that occur in the captured standard error. The rest of
// the text is never shown, because it might contain a password.
func (o *stderrTail) exceptionNames() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	found := exceptionNamePattern.FindAllString(string(o.text), -1)
	slices.Sort(found)
	return strings.Join(slices.Compact(found), ", ")
}
