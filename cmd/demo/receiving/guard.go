package receiving

import (
	"net/http"
	"net/url"

	"scomconnector/poller/kit/resolve"
)

// maxFormBytes limits a request's body. A form holds only one alert ID.
const maxFormBytes = 1 << 10

const contentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// protectFromOtherSites wraps h so that other web sites cannot use the page. They could otherwise
// post a form to it, or read and post through a name of theirs that resolves to this machine (DNS
// rebinding).
func protectFromOtherSites(h http.Handler) http.Handler {
	h = http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(h, maxFormBytes))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "same-origin")
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("Cache-Control", "no-store")
		// Any port is accepted, because a tunnel may use a different one.
		if !resolve.IsLoopback((&url.URL{Host: r.Host}).Hostname()) {
			http.Error(w, "Open this page at the address that the demo has printed.", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}
