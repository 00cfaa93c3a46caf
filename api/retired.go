package api

import (
	"net/http"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

// RetiredHeader reports to other nodes how a retired machine has left its cluster.
const RetiredHeader = "X-Scomconnector-Retired"

// RetiredHandler returns the handler of a machine that has left its cluster. It responds to every
// request with 503, the reason and the hint. how is the value of RetiredHeader: "removed" or
// "replaced". No token is required, so the arguments must not contain a secret.
func RetiredHandler(how, reason, hint string) http.Handler {
	rejection := &HintedError{Err: newStatusError(http.StatusServiceUnavailable, reason, hint), Cause: v1.CauseRetired}
	html, err := page.Retired(reason, hint)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w)
		w.Header().Set(RetiredHeader, how)
		if r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html") {
			writePage(w, http.StatusServiceUnavailable, html, err)
			return
		}
		rejectRequest(w, r, rejection)
	})
}
