package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestBundlesAndDraftsBelongToTheUserWhoRanSudo(t *testing.T) {
	if os.Geteuid() != 0 && os.Getenv("SCOMCONNECTOR_REAL") != "1" {
		t.Skip("only root can give a file away")
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"version": 1, "text": "{}"}`)
	}))
	defer server.Close()
	t.Setenv("SUDO_UID", "1234")
	t.Setenv("SUDO_GID", "1234")
	show := "config show --url " + server.URL + " --out"
	for _, c := range []struct {
		command, file string
		owner         uint32
	}{
		{"doctor --node missing.json --bundle", "support.zip", 1234},
		{show, "new.json", 1234},
		{show, "SCOMConnectorConfig.json", 0},
	} {
		path := filepath.Join(t.TempDir(), c.file)
		said := newMachine(t).run("scomconnector " + c.command + " " + path)
		var got syscall.Stat_t
		if err := syscall.Stat(path, &got); err != nil || got.Uid != c.owner {
			t.Errorf("%s: got owner %d, %v, want %d\n%s", c.file, got.Uid, err, c.owner, said)
		}
	}
}
