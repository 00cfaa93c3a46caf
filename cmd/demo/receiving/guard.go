package receiving

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// maxForm is far more than a form with one id needs, in bytes.
const maxForm = 1 << 10

const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guarded keeps other sites out. Their pages could post a form here, or read and post under a name of theirs that resolves to this machine.
func guarded(h http.Handler) http.Handler {
	h = http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(h, maxForm))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "same-origin")
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("Cache-Control", "no-store")
		if !namesThisMachine(r.Host) {
			http.Error(w, "Open this page at the address that the demo has printed.", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// namesThisMachine accepts any port, since a tunnel may have another.
func namesThisMachine(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if ip, err := netip.ParseAddr(name); err == nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(name, "localhost")
}
