package api

import (
	"net/http"
	"strings"

	"scomconnector/api/page"
	"scomconnector/poller/alert"
)

// securityHeaders are set on every response of New's handler and of RetiredHandler, and restrict
// browsers to displaying the response. A page that needs more overrides a header, as pages with a
// form or a script do with the content security policy.
var securityHeaders = []struct{ name, value string }{
	{"Content-Security-Policy", page.StaticPolicy},
	{"X-Content-Type-Options", "nosniff"}, // untrusted text is never interpreted as a page
	{"X-Frame-Options", "DENY"},           // for browsers that do not support frame-ancestors
	// Other sites do not learn the address of a node. With no-referrer, browsers would send "null" as a
	// form's origin, which could be any site.
	{"Referrer-Policy", "same-origin"},
	{"Cross-Origin-Resource-Policy", "same-origin"}, // other sites cannot embed or measure a response
	{"Cross-Origin-Opener-Policy", "same-origin"},
	{"Permissions-Policy", "camera=(), geolocation=(), microphone=()"},
	{"Cache-Control", "no-store"}, // alerts do not stay in a browser's cache
}

func setSecurityHeaders(w http.ResponseWriter) {
	for _, header := range securityHeaders {
		w.Header().Set(header.name, header.value)
	}
}

func maxBodyBytesAt(path string) int64 {
	switch {
	case isClosePath(path):
		return maxCloseBytes
	case strings.HasPrefix(path, "/api/v1/config"), path == "/api/v1/simulate":
		return maxSettingsBytes
	}
	return maxBodyBytes
}

// secure wraps h to set securityHeaders and to limit the size of the request body.
func (s *server) secure(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w)

		maxBytes := maxBodyBytesAt(r.URL.Path)
		if r.ContentLength > maxBytes {
			if isClosePath(r.URL.Path) {
				s.recordRejection(w, r, alert.ID{}, errTooLarge)
				s.audit.logRejectedClose(r, errTooLarge, s.invalidLimiter.allow(r.RemoteAddr))
			}
			rejectRequest(w, r, errTooLarge)
			return
		}

		r.Body = http.MaxBytesReader(w, r.Body, maxBytes)
		h.ServeHTTP(w, r)
	})
}
