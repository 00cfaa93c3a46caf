package cli

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestAnEditedFileOnAnyNodeBlocksTheUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		editedHere bool
		standby    string // its answer; empty if it needs a token
		want       string
		blocks     bool
	}{
		"no edit":            {standby: "false"},
		"on this node":       {editedHere: true, standby: "false", want: "file of primary was edited", blocks: true},
		"on the standby":     {standby: "true", want: "file of secondary was edited", blocks: true},
		"unreadable standby": {want: "run upgrade-check on secondary before you stop it"},
	} {
		standby := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.standby == "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprintf(w, `{"node": "secondary", "config": {"fileEdited": %s}}`, c.standby)
		}))
		status := trio("primary=0.7.0", "secondary=0.7.0", "witness=0.7.0")
		status.Node = "primary"
		status.Config.FileEdited = &c.editedHere
		status.Members[1].URL = standby.URL
		effects := findEditedFiles(t.Context(), &upgradeSite{status: status})
		standby.Close()

		matches := len(effects) == 1 && strings.Contains(effects[0].Text, c.want) && effects[0].Blocks == c.blocks
		if c.want == "" {
			matches = len(effects) == 0
		}
		if !matches {
			t.Errorf("%s: got %+v, want %q, blocking %v", name, effects, c.want, c.blocks)
		}
	}
}

func TestTheUpgradeCheckReadsOtherNodesWithTheReadToken(t *testing.T) {
	const token = "a-token-of-some-length"
	for name, c := range map[string]struct {
		start       func(http.Handler) *httptest.Server
		trusted     bool
		edited      bool
		wantStandby string
	}{
		"HTTP":                   {httptest.NewServer, false, true, "file of secondary was edited"},
		"HTTPS":                  {httptest.NewTLSServer, true, true, "file of secondary was edited"},
		"an unknown certificate": {httptest.NewTLSServer, false, true, "settings file of secondary cannot be checked"},
		"no edit":                {httptest.NewServer, false, false, "the token files of secondary cannot be checked"},
	} {
		standby := c.start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasSuffix(r.Header.Get("Authorization"), token) {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprintf(w, `{"node": "secondary", "config": {"fileEdited": %t}}`, c.edited)
		}))
		local := &settings.Node{ListenAddress: ":8085", Auth: settings.Auth{ReadTokenFile: filepath.Join(t.TempDir(), "token")}}
		write(t, local.Auth.ReadTokenFile, token)
		if c.trusted {
			local.ClusterTls.CaFile = filepath.Join(t.TempDir(), "ca.crt")
			write(t, local.ClusterTls.CaFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: standby.Certificate().Raw})))
		}
		status := trio("primary=0.7.0", "secondary=0.7.0", "witness=0.7.0")
		status.Node = "primary"
		status.Members[1].URL = standby.URL
		effects := findEditedFiles(t.Context(), &upgradeSite{status: status, local: local})
		standby.Close()
		if len(effects) != 2 || !strings.Contains(effects[0].Text, c.wantStandby) ||
			!strings.Contains(effects[1].Text, "run upgrade-check on witness before you stop it") {
			t.Errorf("%s: got %+v", name, effects)
		}
	}
}
