package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"scomconnector/api/page"
	"scomconnector/poller/kit/human"
)

// Timeouts of writes, that is, of requests that need an operator's access.
const (
	// An election and a commit take a few seconds, and so does a handover.
	writeTimeout = 10 * time.Second
	// A takeover may wait for the shared folder in the setting ClaimDir, which can be slow, before
	// its election.
	takeoverTimeout = 20 * time.Second
	// Resending a parked event waits for the destination. An endpoint may take half a minute to
	// respond, and another endpoint may be tried first.
	resendTimeout = 45 * time.Second
	// remoteTimeout is for other writes that wait for SCOM, a destination or the other members. A
	// manual retry of a server, for example, is awaited for 30 seconds, and an election may precede
	// it.
	remoteTimeout = 40 * time.Second
)

// writeResult is what a write handler returns for the response and the audit log.
type writeResult struct {
	body      any    // encoded as JSON; nil gives status 204
	auditText string // must not contain a secret
	etag      string
	outcome   page.Outcome // shown instead of body if a form was submitted

	warnings []string // each gets a line in the audit log
}

// writeHandler carries out an authorised write. by names the operator.
type writeHandler func(r *http.Request, by string) (writeResult, error)

// requireWriter turns a write handler into an http.Handler that authorises and audits the request.
func (s *server) requireWriter(policy muteTokenPolicy, timeout time.Duration, h writeHandler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, hasToken := bearerToken(r)
		result, err := s.executeWrite(r, token, hasToken, policy, timeout, h)
		if err != nil {
			writeError(w, err)
			return
		}
		if result.etag != "" {
			w.Header().Set("ETag", result.etag)
		}
		if result.body == nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		writeJSON(w, http.StatusOK, result.body)
	})
}

// executeWrite checks that the client may write, runs h with a timeout, and audits the result.
func (s *server) executeWrite(
	r *http.Request, token string, hasToken bool, policy muteTokenPolicy, timeout time.Duration, h writeHandler,
) (writeResult, error) {
	ctx, by, err := s.authorizeWriter(r, token, hasToken, policy)
	if err != nil {
		s.audit.logRejectedWrite(r, err, s.invalidLimiter)
		return writeResult{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := h(r.WithContext(ctx), by)

	// Log the warnings even after an error. They name secrets that go to a new host, and POST
	// /api/v1/config/test may have sent those before it failed.
	for _, warning := range result.warnings {
		s.audit.log.Warn("operator write with a warning",
			"who", by, "from", r.RemoteAddr, "what", result.auditText, "warning", warning)
	}
	if err != nil {
		// Leave out the URL's query, where somebody may have put a token.
		auditText := cmp.Or(result.auditText, r.Method+" "+human.Clip(r.URL.EscapedPath(), 200))
		s.audit.log.Warn("operator write failed", "who", by, "from", r.RemoteAddr, "what", auditText, "error", err)
		return writeResult{}, err
	}
	s.audit.log.Info("operator write", "who", by, "from", r.RemoteAddr, "what", result.auditText)
	return result, nil
}
