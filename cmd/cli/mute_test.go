package cli

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

func TestMutingAServerFromTheCommandLine(t *testing.T) {
	s := live(t)
	url := s.nodes[1].url // a follower
	says := func(answer, line string, wantCode int, wants ...string) string {
		t.Helper()
		out, errs, code := typed(answer, append(words(line), "--url", url)...)
		unwrapped := strings.Join(strings.Fields(out+errs), " ")
		for _, want := range wants {
			if code != wantCode || !strings.Contains(unwrapped, want) {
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
	says("n\n", "mute --host mute01 --for 8h", exitFail, v1.RepeatsNote)
	says("", "mute --host mute01 --for 8h --json", exitFail, "add --yes")
	says("", "mute --host '*' --for 8h --yes", exitFail, "use --all")
	says("", "mute --host '*' --for 8h --yes --json", exitFail, "use --all")
	says("", "mute --host mute01:5723 --for 8h --yes --json", exitFail, "leave out the port")
	says("n\n", "mute --host mute02 --for 8h", exitFail, "warning: No alert matches")
	says("n\n", "mute --host mute01.contoso.com. --for 8h", exitFail, "on mute01.contoso.com. It lasts", "It matches 1 open alert.")
	says("", "mute list", exitOK, "Nothing is muted.")
	says("", "mute list --json", exitOK, `"mutes": []`)

	var m v1.Mute
	out = says("", "mute --host mute02 --for 8h --comment 'disk swap' --yes --json", exitOK, `"host": "mute02"`)
	if err := json.Unmarshal([]byte(out), &m); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	raise("mute02.contoso.com")
	eventually(t, "the list counts the alert", func() bool {
		return strings.Contains(says("", "mute list", exitOK, m.ID, "disk swap"), "do not close themselves")
	})
	says("n\n", "mute extend --for 2h "+m.ID, exitFail, "Its present end is", "Nothing was changed.")
	says("", "mute extend --for 2h --yes "+m.ID, exitOK, "now lasts until "+formatMuteTime(m.Until.Add(2*time.Hour)))
	says("", "mute extend --for 40d --yes "+m.ID, exitFail, "more than 30 days")
	says("n\n", "mute remove "+m.ID, exitFail, "1 open alert is then sent.", "More reminders follow", "do not close themselves", "Nothing was changed.")
	says("y\n", "mute remove "+strings.ToUpper(m.ID), exitOK, "has ended. It held back 1 open alert.")
	says("", "mute remove --yes "+m.ID, exitFail, "may have ended already")

	says("y\n", "mute --host mute03 --object C: --at-end monitors --for 8h", exitOK, "a pager gets the open alerts of monitors")
	var list v1.MuteList
	if err := json.Unmarshal([]byte(says("", "mute list --json", exitOK, `"atEnd": "monitors"`)), &list); err != nil {
		t.Fatal(err)
	}
	says("", "mute list", exitOK, `alerts of "C:" on mute03`, "AT END monitors:")
	says("y\n", "mute remove "+list.Mutes[0].ID, exitOK, "failed during the mute pages at its next failure", "More reminders follow")
}

func TestAScriptsMuteReadsNoAlertsAndPrintsTheNodesWarning(t *testing.T) {
	const mute = `{"id": "1a2b3c4d", "host": "web01", "warning": "secondary has not received it"}`
	node := http.NewServeMux()
	node.HandleFunc("/api/v1/mutes/preview", func(http.ResponseWriter, *http.Request) { t.Error("the command requested a preview") })
	node.HandleFunc("POST /api/v1/mutes", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, mute) })
	node.HandleFunc("/api/v1/mutes/1a2b3c4d", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, mute) })
	server := httptest.NewServer(node)
	defer server.Close()

	for _, line := range []string{"mute --host web01 --for 8h --yes --json", "mute remove 1a2b3c4d --yes"} {
		_, errs, code := typed("", append(words(line), "--url", server.URL)...)
		if code != exitOK || !strings.Contains(errs, "warning: secondary has not received it") {
			t.Errorf("%s: got %d and %q", line, code, errs)
		}
	}
}

func TestHostsComeFromFlagsAndFromFilesAsPowerShellSavesThem(t *testing.T) {
	var utf16File []byte
	for _, unit := range utf16.Encode([]rune("\ufeff\"Name\",\"Wave\"\r\n\"münchen01\",\"1\"\r\n\"WEB01\",\"1\"\r\n")) {
		utf16File = binary.LittleEndian.AppendUint16(utf16File, unit)
	}
	dir := t.TempDir()
	for name, text := range map[string][]byte{"servers.csv": utf16File, "empty.txt": nil} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	flag := hostsFlag{"web01", "@" + filepath.Join(dir, "servers.csv"), "db01, db02"}
	want := []string{"web01", "münchen01", "db01", "db02"}
	if got, err := flag.read(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and the error %v, want %q", got, err, want)
	}

	// Without its hosts, this mute would cover every server.
	_, errs, code := typed("", "mute", "--host", "@"+filepath.Join(dir, "empty.txt"), "--alert", "Disk", "--for", "1h")
	if code != exitUsage || !strings.Contains(errs, "empty.txt names no host") {
		t.Errorf("an empty file: got %d and %q", code, errs)
	}
}
