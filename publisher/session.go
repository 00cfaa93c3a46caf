package publisher

import (
	"context"
	"errors"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
)

// sign returns the headers for a request. If ok is false, the request cannot be sent, and out has
// the reason.
func (ep *endpoint) sign(ctx context.Context, timeout time.Duration) (header http.Header, out result, ok bool) {
	header = http.Header{
		"Content-Type": {"application/json"},
		"Accept":       {"application/json"},
		"User-Agent":   {"scomconnector"},
	}

	ctx, cancel := context.WithTimeoutCause(ctx, ep.connectTimeout+timeout, errNoResponse)
	defer cancel()
	err := ep.session.Sign(ctx, header)
	ep.sessionSecrets = ep.session.Secrets()
	if err == nil {
		return header, result{}, true
	}

	if signErr, isSignErr := errors.AsType[*SignError](err); isSignErr {
		out = result{
			label:        labelAuth,
			summary:      signErr.Summary,
			cause:        signErr.Cause,
			err:          ep.secrets().HideError(signErr.Err),
			retryAfter:   signErr.retryAfter,
			rejectsLogon: signErr.IsRejected,
		}
		if signErr.Transient {
			out.label = labelServerError
		}
		return nil, out, false
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	out = ep.explainError(err)
	out.summary = "cannot log on: the token endpoint " + out.summary
	out.err = ep.secrets().HideError(out.err)
	return nil, out, false
}

// duplicatePause is the duration of a Classification.Pause.
const duplicatePause = 5 * time.Minute

// classifyResponse interprets a response. The general rules word their result for a LAM, and
// the Session of another type overrides them.
func (ep *endpoint) classifyResponse(res *http.Response, body, sentEvent []byte) (out result, credentialsExpired bool) {
	out = classify(res.StatusCode, res.Header.Get("Content-Type"), body)
	verdict := ep.session.Classify(Response{
		Status:        res.StatusCode,
		Header:        res.Header,
		Body:          body,
		IsHTML:        out.isHTML,
		IsPlainText:   out.isPlainText,
		FailureMarker: out.failureMarker,
		LooksAccepted: out.class == classAccepted,
		request:       res.Request,
		sentEvent:     sentEvent,
	})
	if verdict.Accepted {
		return result{class: classAccepted, label: labelAccepted, status: res.StatusCode, isHTML: out.isHTML, receipt: body}, false
	}
	out.rejectsLogon = out.deniesAccess()
	if ep.isLAM {
		return out, false
	}

	httpStatus := "HTTP " + statusText(res.StatusCode)
	switch {
	case verdict.Code != "":
		out.summary = verdict.Summary + ", with " + ep.secrets().Hide(verdict.Code) + " (" + httpStatus + ")"
		out.cause = verdict.Cause
	case verdict.Summary != "":
		out.summary = verdict.Summary + " (" + httpStatus + ")"
		out.cause = verdict.Cause
	case out.class == classAccepted, out.label == labelNotAccepted:
		out.summary = "returned " + httpStatus + ", which does not confirm that it accepted the events"
		out.cause = alert.CauseEndpointFailure
	case out.label == labelWrongPath && !out.isHTML && out.cause == alert.CauseEndpointPath:
		out.summary = "accepts nothing at this path (" + httpStatus + ")"
	case out.label == labelWrongPath && out.isHTML:
		out.summary = "is at a wrong path: got a web page (a login page?) (" + httpStatus + ")"
	}

	if out.class == classAccepted {
		out.class = classUnclear
		out.label = labelNotAccepted
	}
	// A 403 or the rejection of a user name still leads to a search for a bad event. Otherwise the
	// retries of one bad event could get all requests paused.
	mayConcernEvent := out.deniesAccess() && (ep.user != "" || out.status == http.StatusForbidden)
	if verdict.RejectsAll && !mayConcernEvent {
		out.class = classDown
		isWrongKey := ep.password == "" && sentEvent != nil && ep.rejectsSecret(out)
		out.rejectsLogon = out.rejectsLogon || isWrongKey
	}
	out.cause = ep.cause(out.cause)
	out.endpointName = ep.name
	if verdict.Pause {
		out.paused = true
		out.retryAfter = duplicatePause
		out.notBefore = time.Now().Add(duplicatePause)
		out.summary += "; to avoid duplicates, nothing is posted until " + out.notBefore.UTC().Format("15:04:05 UTC")
	}
	return out, verdict.CredentialsExpired
}

// cause returns the variant of c whose remedy suits this endpoint's type.
func (ep *endpoint) cause(c alert.Cause) alert.Cause {
	if ep.isLAM {
		return c
	}
	return c.ForNonLAM()
}

// explainError returns the result for a request that failed without an HTTP response, or whose account at
// the proxy is paused.
func (ep *endpoint) explainError(err error) result {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return ep.explainRefusal(refusal)
	}
	out := explainNetworkError(err, ep.connectTimeout)
	if ep.proxy != nil && out.cause == alert.CauseEndpointPortClosed { // only the proxy is dialled
		out.summary = "is behind a proxy that " + out.summary
	}
	out.cause = ep.cause(out.cause)
	out.endpointName = ep.name

	if pause, ok := errors.AsType[*lockout.PausedError](err); ok {
		return out.withPause(pause)
	}
	return out
}
