package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

// Limits of close requests. Their usual sender is a moobot, a script that runs inside Moogsoft.
const (
	// maxWait is the longest wait for SCOM's result that a moobot may request. The moobot's thread
	// is blocked meanwhile.
	maxWait = 30 * time.Second
	// minSubmitTimeout is how long a commit may take even if the setting CloseWaitSeconds allows no
	// waiting for a leader.
	minSubmitTimeout = time.Second
	// settingsTimeout is how long a request waits for a newly started node to receive the settings,
	// which define the other timeouts.
	settingsTimeout = 5 * time.Second
	// maxSubmitting limits concurrent submissions. One Moogsoft instance sends at most 200 at a
	// time (maximum_rest_requests), and ten instances may share a cluster.
	maxSubmitting = 2000
	// maxWaiting limits the requests that wait for SCOM's result or for the settings. Further
	// requests get an immediate response.
	maxWaiting = 1000
)

// closePath is the route of close requests.
const closePath = "/event_post/"

// isClosePath reports whether path is closePath, ignoring slashes at both ends. Moobots append
// "/event_post/" to an address that may already end in a slash.
func isClosePath(path string) bool { return strings.Trim(path, "/") == "event_post" }

// normalizeClosePath wraps h so that it sees closePath however many slashes the request had. It
// rewrites the path because moobots do not follow redirects.
func normalizeClosePath(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isClosePath(r.URL.Path) {
			r = r.Clone(r.Context())
			r.URL.Path = closePath
			r.URL.RawPath = ""
		}
		h.ServeHTTP(w, r)
	})
}

// handleClose serves a close request. Status 200 means that the request is in the outbox, the
// replicated queue of writes to SCOM, or needs no action.
func (s *server) handleClose(w http.ResponseWriter, r *http.Request) {
	caller, err := s.authorizeCloseSender(r)
	if err != nil {
		logged := err
		if named := s.recordRejection(w, r, alert.ID{}, err); len(named) > 0 { // somebody may have to close the alert by hand
			logged = fmt.Errorf("alert %s: %w", named[0], err)
		}
		s.audit.logRejectedClose(r, logged, s.invalidLimiter.allow(r.RemoteAddr))
		writeCloseError(w, "", err)
		return
	}

	parsed, err := parseClose(r)
	if err == nil && !parsed.isSelfOrSCOMEvent {
		var rules CloseRules
		if rules, err = s.awaitCloseRules(w, r); err == nil {
			err = applyCloseRules(&parsed, rules)
		}
	}
	if errors.Is(err, errMalformed) || errors.Is(err, errTooLarge) {
		s.recordRejection(w, r, parsed.alert, err)
		withinLimit := s.invalidLimiter.allow(r.RemoteAddr)
		logged := err
		if id := parsed.id(); id != "" {
			logged = fmt.Errorf("alert %s: %w", id, err)
		}
		s.audit.logRejectedClose(r, logged, withinLimit)
		if !withinLimit {
			err = errTooManyInvalid
		}
		writeCloseError(w, parsed.id(), err)
		return
	}
	var response v1.CloseAnswer
	if err == nil {
		parsed.request.From = caller
		response, err = s.submit(w, r, parsed)
	}
	if err != nil {
		s.recordRejection(w, r, parsed.alert, err)
		s.audit.logClose(r, caller, parsed, "not accepted", err)
		writeCloseError(w, parsed.id(), err)
		return
	}

	s.audit.logClose(r, caller, parsed, human.Join(": ", response.Status+" "+response.Request, response.Reason), nil)
	writeCloseAnswer(w, response)
}

// writeCloseAnswer responds to a close request that was accepted, and that SCOM may have rejected.
func writeCloseAnswer(w http.ResponseWriter, response v1.CloseAnswer) {
	if response.Status != "refused" {
		writeJSON(w, http.StatusOK, response)
		return
	}
	code, hint := classifyError(errSCOMRejected)
	response.Success = false
	response.Error = fmt.Sprintf("%v: %s", errSCOMRejected, response.Reason)
	response.Hint = hint
	writeJSON(w, code, response)
}

// awaitCloseRules returns the settings for close requests. On a node that has just started, it
// waits briefly for them, because the sample moobot in Moogsoft's manual does not retry a failed
// request.
func (s *server) awaitCloseRules(w http.ResponseWriter, r *http.Request) (CloseRules, error) {
	if rules, known := s.deps.Closes.Rules(); known {
		return rules, nil
	}

	select {
	case s.waitSlots <- struct{}{}:
		defer func() { <-s.waitSlots }()
	default:
		return CloseRules{}, errNoSettings
	}

	extendDeadlines(w, settingsTimeout)
	ctx, cancel := withTimeoutOrShutdown(r.Context(), settingsTimeout)
	defer cancel()
	for range retry.Every(ctx, 50*time.Millisecond) {
		if rules, known := s.deps.Closes.Rules(); known {
			return rules, nil
		}
	}
	return CloseRules{}, errNoSettings
}

// submit puts a request into the outbox, and waits for SCOM's result if the request has a wait
// parameter.
func (s *server) submit(w http.ResponseWriter, r *http.Request, parsed parsedClose) (v1.CloseAnswer, error) {
	if parsed.isSelfOrSCOMEvent {
		s.deps.Senders.RecordAccepted(hostOf(r.RemoteAddr), parsed.alert)
		return v1.CloseAnswer{Success: true, ID: parsed.id(), Status: "already_closed", Ignored: parsed.ignoredKeys}, nil
	}

	extendDeadlines(w, parsed.leaderTimeout+parsed.wait)
	id, err := s.commit(r.Context(), parsed)
	if errors.Is(err, ErrInvalid) {
		return v1.CloseAnswer{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if err != nil {
		return v1.CloseAnswer{}, err
	}
	s.deps.Senders.RecordAccepted(hostOf(r.RemoteAddr), parsed.alert)

	response := v1.CloseAnswer{Success: true, ID: parsed.id(), Request: id, Status: "queued", Ignored: parsed.ignoredKeys}
	if verdict, settled := s.awaitResult(r.Context(), id, parsed.wait); settled {
		response.Status = verdict.Status
		response.Reason = verdict.Reason
	}
	return response, nil
}

// commit stores a request in the outbox and returns its ID. It waits up to leaderTimeout for a
// leader.
func (s *server) commit(ctx context.Context, parsed parsedClose) (string, error) {
	select {
	case s.submitSlots <- struct{}{}:
		defer func() { <-s.submitSlots }()
	default:
		return "", errTooManyCloses
	}
	ctx, cancel := context.WithTimeout(ctx, parsed.leaderTimeout)
	defer cancel()
	return s.deps.Closes.Submit(ctx, parsed.request)
}

// extendDeadlines extends the connection's deadlines so that the handler can wait for d. The
// server's read deadline counts from the request's first byte, and would cancel a waiting handler
// even after it has read the whole body.
func extendDeadlines(w http.ResponseWriter, d time.Duration) {
	const transferMargin = 15 * time.Second
	controller := http.NewResponseController(w)
	// A writer without a connection has no deadlines and needs none.
	_ = controller.SetReadDeadline(time.Now().Add(d + transferMargin))
	_ = controller.SetWriteDeadline(time.Now().Add(d + transferMargin))
}

// awaitResult waits for SCOM's result until wait has passed or the server shuts down. It reports
// whether there is a result.
func (s *server) awaitResult(ctx context.Context, id string, wait time.Duration) (v1.CloseVerdict, bool) {
	if wait == 0 {
		return v1.CloseVerdict{}, false
	}
	select {
	case s.waitSlots <- struct{}{}:
		defer func() { <-s.waitSlots }()
	default:
		return v1.CloseVerdict{}, false
	}
	ctx, cancel := withTimeoutOrShutdown(ctx, wait)
	defer cancel()
	return s.deps.Closes.AwaitResult(ctx, id)
}

// withTimeoutOrShutdown is like context.WithTimeout, but also cancels the context when the server
// shuts down.
func withTimeoutOrShutdown(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, d)
	stop := context.AfterFunc(shutdownContext(ctx), cancel)
	return ctx, func() { stop(); cancel() }
}

// writeCloseError responds to a close request that was not accepted. id is empty if none could be
// read.
func writeCloseError(w http.ResponseWriter, id string, err error) {
	code, hint := classifyError(err)
	setErrorHeaders(w, code, err)
	response := v1.CloseAnswer{ID: id, Error: err.Error(), Hint: hint}
	if misdirected, ok := errors.AsType[*MisdirectedError](err); ok {
		response.Addresses = misdirected.Addresses
	}
	writeJSON(w, code, response)
}

// logClose logs a close request and its outcome.
func (a *auditLog) logClose(r *http.Request, caller string, parsed parsedClose, outcome string, err error) {
	if errors.Is(err, errMisdirected) { // not a fault: a moobot that serves several connectors tries each
		outcome = outcome + ": " + err.Error()
		err = nil
	}
	if err != nil {
		a.log.Warn("close request", "who", caller, "from", r.RemoteAddr, "what", parsed.auditText(), "outcome", outcome,
			"error", err)
		return
	}
	a.log.Info("close request", "who", caller, "from", r.RemoteAddr, "what", parsed.auditText(), "outcome",
		strings.TrimSpace(outcome))
}
