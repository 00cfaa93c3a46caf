package cli

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestAScriptsMuteReadsNoAlertsAndPrintsTheNodesWarning(t *testing.T) {
	const mute = `{"id": "1a2b3c4d", "host": "web01", "warning": "secondary has not received it"}`
	node := http.NewServeMux()
	node.HandleFunc("/api/v1/mutes/preview", func(http.ResponseWriter, *http.Request) { t.Error("the command requested a preview") })
	node.HandleFunc("/api/v1/plans/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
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
		must(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}

	flag := hostsFlag{"web01", "@" + filepath.Join(dir, "servers.csv"), "db01, db02"}
	sources, err := flag.read()
	must(t, err)
	want := []string{"web01", "db01", "db02", "münchen01"}
	if got, err := sources.hosts(t.Context(), terminal{err: io.Discard}, nil, "Name"); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and the error %v, want %q", got, err, want)
	}

	// Without its hosts, this mute would cover every server.
	_, errs, code := typed("", "mute", "--host", "@"+filepath.Join(dir, "empty.txt"), "--alert", "Disk", "--for", "1h")
	if code != exitUsage || !strings.Contains(errs, "empty.txt names no host") {
		t.Errorf("an empty file: got %d and %q", code, errs)
	}
}
