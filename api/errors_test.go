package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAnUnknownAddressGetsAPageOnlyInABrowser(t *testing.T) {
	for _, c := range []struct {
		path, accept, token string
		code                int
		contentType         string
	}{
		{"/nothing", "text/html,*/*", "", 404, "text/html"},
		{"/act/nothing", "text/html", "", 404, "text/html"},
		{"/nothing", "*/*", "", 404, "application/json"},
		{"/api/v1/nothing", "text/html", "", 404, "application/json"},
		{"/nothing", "text/html", "read-token", 401, "text/html"},
	} {
		r, w := httptest.NewRequest(http.MethodGet, c.path, nil), httptest.NewRecorder()
		r.Header.Set("Accept", c.accept)
		(&node{status: healthy()}).handler(c.token).ServeHTTP(w, r)
		if got := w.Header().Get("Content-Type"); w.Code != c.code || !strings.HasPrefix(got, c.contentType) {
			t.Errorf("%+v: got %d, %s", c, w.Code, got)
		}
	}
}
