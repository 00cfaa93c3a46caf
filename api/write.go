package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"scomconnector/api/page"
	"scomconnector/poller/kit/human"
)

// Timeouts of writes, that is, of requests that need more than read access.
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

// writeHandler carries out an authorised write. by names the caller.
type writeHandler func(r *http.Request, by string) (writeResult, error)

// writeRoute says who may make a write, and how it is run.
type writeRoute struct {
	needs   rights        // 0 stands for rightOperate
	timeout time.Duration // 0 stands for writeTimeout
	// isRepeatable lets askLeader repeat a request whose outcome is unknown. The handler must then not
	// act twice; see RequestID.
	isRepeatable bool
}

func (route writeRoute) neededRights() rights { return cmp.Or(route.needs, rightOperate) }

// requireWriter turns a write handler into an http.Handler that authorises and audits the request.
func (s *server) requireWriter(route writeRoute, h writeHandler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		result, err := s.executeWrite(r, credentials{token: bearerToken(r)}, route, h)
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

// executeWrite checks that the client may write, and then calls runWrite.
func (s *server) executeWrite(r *http.Request, given credentials, route writeRoute, h writeHandler) (writeResult, error) {
	c, err := caller{}, errForeignPage
	if !isCrossOrigin(r) {
		c, err = s.authorizeWriter(r, given, route.neededRights())
	}
	if err != nil {
		s.audit.logRejectedWrite(r, err, s.invalidLimiter)
		return writeResult{}, err
	}
	return s.runWrite(r, c, route, h)
}

// runWrite runs h with a timeout, and audits the result. A forwarded write is audited on both nodes.
func (s *server) runWrite(r *http.Request, c caller, route writeRoute, h writeHandler) (writeResult, error) {
	ctx, cancel := context.WithTimeout(withCaller(r.Context(), c), cmp.Or(route.timeout, writeTimeout))
	defer cancel()
	result, err := h(r.WithContext(ctx), c.Name)

	log := s.audit.log
	from := r.RemoteAddr
	if c.via != "" {
		from += " via " + c.via
		if r.Method == http.MethodGet || isAskAgain(err) { // nothing was changed
			return result, err
		}
	}
	// Log the warnings even after an error. They name secrets that go to a new host, and POST
	// /api/v1/config/test may have sent those before it failed.
	for _, warning := range result.warnings {
		log.Warn("operator write with a warning", "who", c.Name, "from", from, "what", result.auditText, "warning", warning)
	}
	if err != nil {
		// Leave out the URL's query, where somebody may have put a token.
		auditText := cmp.Or(result.auditText, r.Method+" "+human.Clip(r.URL.EscapedPath(), 200))
		log.Warn("operator write failed", "who", c.Name, "from", from, "what", auditText, "error", err)
		return result, err
	}
	log.Info("operator write", "who", c.Name, "from", from, "what", result.auditText)
	return result, nil
}
