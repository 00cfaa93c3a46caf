package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
)

func TestNoTokenFromTakesOnlyAddressesAndNetworks(t *testing.T) {
	const node = `{"NodeID": "n", "Role": "Primary", "ListenAddress": "127.0.0.1:1", "ClusterAddress": "127.0.0.1:2", "DataDir": "data",
		"Members": [{"NodeID": "n", "Role": "Primary", "ClusterAddress": "127.0.0.1:2"}], "Auth": {"NoTokenFrom": [%q]}}`
	for entry, want := range map[string]string{
		"192.0.2.20": "[192.0.2.20/32]", "::ffff:192.0.2.20": "[192.0.2.20/32]", "192.0.2.0/24": "[192.0.2.0/24]", "2001:db8::1": "[2001:db8::1/128]",
		"moog.contoso.com": "", "192.0.2.20:80": "", "192.0.2.0/33": "", "": "",
	} {
		n, faults := ParseNode("node.json", fmt.Appendf(nil, node, entry), "")
		got := fmt.Sprint(n.Auth.NoTokenNetworks())
		if len(faults) > 0 {
			got = ""
		}
		if got != want {
			t.Errorf("%q: got %q and %v, want %q", entry, got, faults, want)
		}
	}
}

func TestCheckWarnsIfHTTPSUsesACertificateWithoutTheHost(t *testing.T) {
	const node = `{"NodeID": "n", "Role": "Primary", "ListenAddress": "127.0.0.1:18285", "ClusterAddress": "localhost:18286", "DataDir": "data",
		"Members": [{"NodeID": "n", "Role": "Primary", "ClusterAddress": "localhost:18286"}], "Tls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key"},
		"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"}}`
	withoutClusterTLS, _, _ := strings.Cut(node, `"ClusterTls"`)
	for host, want := range map[string]bool{"": true, "localhost": false} {
		ca, _ := pki.NewAuthority(time.Now())
		issued, _ := ca.Issue("n", host, time.Now())
		for _, text := range []string{node, withoutClusterTLS + "}"} {
			path := filepath.Join(t.TempDir(), "node.json")
			if err := errors.Join(pki.Write(filepath.Dir(path), issued.Files), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(Check(path, "").Warnings); strings.Contains(got, "does not name localhost") != want {
				t.Errorf("issued for %q, with %s: got %s", host, text, got)
			}
		}
	}
}
