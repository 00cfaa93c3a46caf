package api

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestTheMuteTokenMutesOnlyNamedServers(t *testing.T) {
	for selection, want := range map[string]int{
		`"host": "web01"`: 200,
		`"hosts": ["web01", "web02"], "alert": "Disk", "destination": "pager"`: 200,
		`"hosts": ["web01", "*.contoso.com"]`:                                  403,
		`"host": "*", "hosts": ["web01"]`:                                      403,
		`"host": "web01", "alarms": true`:                                      403,
		`"host": "web01", "all": true`:                                         403,
		`"alert": "Disk"`:                                                      403,
		`"destination": "pager"`:                                               403,
	} {
		for _, path := range []string{"/api/v1/mutes", "/api/v1/mutes/preview"} {
			n := &node{status: healthy(), operators: "s3cret", muters: "patch3rs"}
			w := send(n.handler("reader"), http.MethodPost, path, `{"seconds": 60, `+selection+`}`,
				header("Authorization", "Bearer patch3rs"), header(operatorHeader, "ann"))
			if log := n.log.String(); w.Code != want || !strings.Contains(log, "ann (mute token)") || strings.Contains(log, "patch3rs") {
				t.Errorf("%s with %s: got %d %s and the audit %q, want %d", path, selection, w.Code, w.Body, log, want)
			}
		}
	}
}

func TestTheMuteTokenEndsAnyMuteButExtendsOnlyThoseOfServers(t *testing.T) {
	n := &node{status: healthy(), operators: "s3cret", muters: "patch3rs"}
	n.status.Mutes = []v1.Mute{
		{ID: "server", MuteSelection: v1.MuteSelection{Host: "web01"}},
		{ID: "all", MuteSelection: v1.MuteSelection{All: true}},
	}
	for request, want := range map[string]int{
		"POST /api/v1/mutes/server/extend?until=2026-01-02T07:00:00Z": 200,
		"POST /api/v1/mutes/server/extend?until=07:00":                400,
		"POST /api/v1/mutes/all/extend?until=2026-01-02T07:00:00Z":    403,
		"DELETE /api/v1/mutes/all":                                    200,
	} {
		method, path, _ := strings.Cut(request, " ")
		if w := send(n.handler("reader"), method, path, "", header("Authorization", "Bearer patch3rs")); w.Code != want {
			t.Errorf("%s: got %d %s, want %d", request, w.Code, w.Body, want)
		}
	}
}

func TestOnlyTheFormsOfMutesTakeTheMuteToken(t *testing.T) {
	for name := range pageActions {
		n := &node{status: healthy(), operators: "s3cret", muters: "patch3rs"}
		form := served{method: http.MethodPost, path: "/act/" + name}
		form.ask(n.handler("reader"), form.formWith("patch3rs"))
		want := slices.Contains([]string{"mute", "new-mute", "extend-mute", "end-mute"}, name)
		if got := strings.Contains(n.log.String(), `who="mute token"`); got != want {
			t.Errorf("%s: the token is accepted: got %t, want %t", name, got, want)
		}
	}

	for host, want := range map[string]int{"web01\nweb02": 200, "web01\nsql*": 403, "": 403} {
		n := acted()
		n.operators = "s3cret"
		n.muters = "patch3rs"
		typed := url.Values{"host": {host}, "alert": {"Disk"}, "for": {"1 day"}}
		h := n.handler("")
		if got := pressAs(t, h, "/act/mute", typed, logOnWith(t, h, "patch3rs")); got.Code != want {
			t.Errorf("the hosts %q: got %d, want %d", host, got.Code, want)
		}
	}
}

func TestThereIsNoMuteTokenUntilOneIsConfigured(t *testing.T) {
	n := &node{status: healthy(), operators: "s3cret"}
	for _, authorization := range []string{"", "Bearer ", "Bearer reader"} {
		w := send(n.handler("reader"), http.MethodPost, "/api/v1/mutes", `{"host": "web01", "seconds": 60}`,
			header("Authorization", authorization))
		if w.Code != http.StatusUnauthorized {
			t.Errorf("%q: got %d, want 401", authorization, w.Code)
		}
	}
}
