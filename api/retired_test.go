package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestARetiredMachineAnswersEachRequestWithTheReason(t *testing.T) {
	handler := RetiredHandler("removed", "node <b> was removed", "run `scomconnector service uninstall`")
	for _, c := range []struct{ method, path, accept, want string }{
		{http.MethodGet, "/cluster", "text/html", "&lt;b&gt; was removed"},
		{http.MethodGet, "/api/v1/status", "", `"retired"`},
		{http.MethodGet, "/leader", "", "was removed"},
		{http.MethodPost, "/event_post/", "text/html", `"hint"`},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), c.method, c.path, nil), httptest.NewRecorder()
		r.Header.Set("Accept", c.accept)
		handler.ServeHTTP(w, r)
		if body := w.Body.String(); w.Code != http.StatusServiceUnavailable || !strings.Contains(body, c.want) || !strings.Contains(body, "uninstall") {
			t.Errorf("%s: got %d %.2000s, want 503 with %q", c.path, w.Code, body, c.want)
		}
		for _, header := range securityHeaders {
			if w.Header().Get(header.name) == "" {
				t.Errorf("%s: the header %s is missing", c.path, header.name)
			}
		}
	}
}
