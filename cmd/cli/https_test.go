package cli

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"scomconnector/api/client"
	"scomconnector/cmd/setup/scaffold"
)

func TestATokenForARemoteHTTPAddressGetsAWarning(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	os.WriteFile(token, []byte("0123456789abcdef"), 0o600)
	for _, c := range []struct {
		url, token string
		want       bool
	}{
		{"http://c1.invalid:8085", token, true}, {"HTTP://c1.invalid", token, true}, {"http://c1.invalid:8085", "", false},
		{"https://c1.invalid:8085", token, false}, {"http://localhost:8085", token, false}, {"http://[::1]:8085", token, false},
	} {
		var said strings.Builder
		cmd := readCommand(&cobra.Command{}, func(context.Context, terminal, *nodeClient, string) error { return nil })
		cmd.SetErr(&said)
		cmd.SetArgs([]string{"--url", c.url, "--token-file", c.token})
		err := cmd.Execute()
		if err != nil || strings.Contains(said.String(), "unencrypted") != c.want {
			t.Errorf("%+v: got %q, %v", c, &said, err)
		}
	}
}

func TestWithoutSudoANodeWithHTTPSIsExplained(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	c := client.New("http://"+server.Listener.Addr().String(), "")
	c.HTTP.Transport = defaultURLTransport{c.HTTP.Transport, "/etc/x/node.json", fs.ErrPermission}
	_, err := c.Status(t.Context())
	if h, _ := errors.AsType[hintedError](withHint(err)); !strings.Contains(h.hint, "sudo") {
		t.Errorf("got %v, hint %q", err, h.hint)
	}
}

func TestAnUnfinishedInstallationHeedsAChangeOfAccess(t *testing.T) {
	for _, o := range []scaffold.Options{{NoHTTPS: true}, {NoTokenFrom: []string{"192.0.2.20"}}} {
		if flagsFingerprint(o) == flagsFingerprint(scaffold.Options{}) {
			t.Errorf("%+v would continue with the earlier files", o)
		}
	}
}
