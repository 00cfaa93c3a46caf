package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

func TestMutingAServerFromTheCommandLine(t *testing.T) {
	s := live(t)
	url := s.nodes[1].url // a follower
	says := func(answer, line string, wantCode int, wants ...string) string {
		t.Helper()
		out, errs, code := typed(answer, append(words(line), "--url", url)...)
		for _, want := range wants {
			if code != wantCode || !strings.Contains(out+errs, want) {
				t.Fatalf("%s: got %d and\n%s%s\nwant %d and %q", line, code, out, errs, wantCode, want)
			}
		}
		return out
	}
	raise := func(host string) {
		s.group.Raise(scomtest.Alert{Name: "Disk is\x1b[2J full", Severity: scomtest.Error, Priority: 1, PrincipalName: host})
	}
	raise("mute01.contoso.com")

	out := says("n\n", "mute --host mute01 --for 2d6h", exitFail, "(2 days 6 h)", "It matches 1 open alert.", "does not withdraw a page", "Nothing was changed.")
	if strings.Contains(out, "\x1b") {
		t.Errorf("an alert's name reaches the terminal as it is: %q", out)
	}
	says("", "mute --host mute01 --for 8h --json", exitFail, "add --yes")
	says("", "mute --host '*' --for 8h --yes", exitFail, "use --all")
	says("", "mute list", exitOK, "Nothing is muted.")
	says("", "mute list --json", exitOK, `"mutes": []`)

	var m v1.Mute
	out = says("", "mute --host mute02 --for 8h --comment 'disk swap' --yes --json", exitOK, "warning: No alert matches")
	if err := json.Unmarshal([]byte(out), &m); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	raise("mute02.contoso.com")
	eventually(t, "the list counts the alert", func() bool {
		return strings.Contains(says("", "mute list", exitOK, m.ID, "disk swap"), "do not close themselves")
	})
	says("n\n", "mute remove "+m.ID, exitFail, "Ending it sends 1 open alert.", "do not close themselves", "Nothing was changed.")
	says("y\n", "mute remove "+m.ID, exitOK, "has ended. The leader now sends 1 open alert.")
	says("", "mute remove "+m.ID, exitFail, "or it has ended")
}

func TestMuteNamesANodeWithAnEarlierRelease(t *testing.T) {
	old := http.NewServeMux()
	old.HandleFunc("/api/v1/status", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"node": "secondary", "version": "0.5.0"}`)
	})
	server := httptest.NewServer(old)
	defer server.Close()
	for _, line := range []string{"mute --host web01 --for 8h", "mute list", "mute remove 1a2b3c4d"} {
		_, errs, code := typed("", append(words(line), "--url", server.URL)...)
		if code != exitFail || !strings.Contains(errs, "secondary runs 0.5.0, which has no mutes") {
			t.Errorf("%s: got %d and %q", line, code, errs)
		}
	}
}
