package api

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
)

func TestWhoMayReadAndCloseWithoutSendingAToken(t *testing.T) {
	const host, forwardedFor = "Host", "X-Forwarded-For"
	for name, c := range map[string]struct {
		peer, header, value string
		unset, set          int // the status if the node has no tokens, and if it has them
	}{
		"this machine":                      {"127.0.0.1", "", "", 200, 401},
		"this machine, by IPv6":             {"[::1]", "", "", 200, 401},
		"another machine":                   {"192.0.2.9", "", "", 403, 401},
		"a proxy on this machine":           {"127.0.0.1", forwardedFor, "192.0.2.9", 403, 401},
		"a foreign name for this machine":   {"127.0.0.1", host, "other.example", 403, 401},
		"a listed machine":                  {"198.51.100.7", host, "old-connector:8085", 200, 200},
		"a listed machine, by IPv6":         {"[::ffff:198.51.100.7]", "", "", 200, 200},
		"a listed proxy's listed client":    {"198.51.100.7", forwardedFor, "198.51.100.8", 200, 200},
		"a listed proxy's other client":     {"198.51.100.7", forwardedFor, "198.51.100.8, 192.0.2.9", 403, 401},
		"a listed proxy's unnamed client":   {"198.51.100.7", "Via", "1.1 proxy", 403, 401},
		"an unlisted proxy's listed client": {"192.0.2.9", forwardedFor, "198.51.100.8", 403, 401},
	} {
		client := func(r *http.Request) {
			r.RemoteAddr, r.Host = c.peer+":50000", "localhost:8085"
			if c.header == host {
				r.Host = c.value
			} else if c.header != "" {
				r.Header.Set(c.header, c.value)
			}
		}
		for token, want := range map[string]int{"": c.unset, "secret": c.set} {
			n := &node{status: healthy(), callers: token, ready: []string{"alert on sql07"},
				listed: []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}}
			h := n.handler(token)
			read := ask(h, http.MethodGet, "/api/v1/status", client).Code
			closed := post(h, "/event_post/", `{"id": "`+guid+`", "detail": "Closed"}`, client).Code
			if read != want || closed != want {
				t.Errorf("%s, token %q: reading gets %d and closing %d, want %d", name, token, read, closed, want)
			}
			probe := ask(h, http.MethodGet, "/readyz", client)
			if probe.Code != 503 || strings.Contains(probe.Body.String(), "sql07") != (want == 200) {
				t.Errorf("%s, token %q: the probe gets %d %q", name, token, probe.Code, probe.Body)
			}
			if !strings.HasPrefix(c.peer, "127.") && c.peer != "[::1]" && ask(h, http.MethodDelete, "/api/v1/mutes/1", client).Code != 403 {
				t.Errorf("%s, token %q: may make changes", name, token)
			}
		}
	}
}
