package receiving

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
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
		if !isLoopbackHost(r.Host) {
			http.Error(w, "Open this page at the address that the demo has printed.", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// isLoopbackHost reports whether a Host header names localhost or a loopback address. It accepts
// any port, because a tunnel may use a different one.
func isLoopbackHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if ip, err := netip.ParseAddr(name); err == nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(name, "localhost")
}
