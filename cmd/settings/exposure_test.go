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

func TestCheckWarnsOfWhatTheNetworkCanRead(t *testing.T) {
	https, tokens := Tls{CertFile: "page.crt"}, Auth{CallbackTokenFile: "a", ReadTokenFile: "b"}
	for _, c := range []struct {
		node Node
		want string
	}{
		{Node{ListenAddress: "0.0.0.0:8085"}, "Tls Auth.ReadTokenFile Auth.CallbackTokenFile"},
		{Node{ListenAddress: "localhost:8085"}, ""},
		{Node{ListenAddress: ":8085", Auth: tokens}, "Tls"},
		{Node{ListenAddress: ":8085", Tls: https, Auth: Auth{CallbackTokenFile: "a"}}, "Auth.ReadTokenFile"},
		{Node{ListenAddress: ":8085", Tls: https, Auth: tokens}, ""},
		{Node{ListenAddress: ":8085", Tls: Tls{CertFile: "page.crt", RequireClientCert: true}}, ""},
	} {
		var report Report
		(&checker{report: &report, lineOfKey: func(string) int { return 0 }}).warnOfExposure(&c.node)
		var keys []string
		for _, w := range report.Warnings {
			keys = append(keys, w.Key)
		}
		if got := strings.Join(keys, " "); got != c.want || !report.OK() {
			t.Errorf("%s with %v and %v: got %q and %v, want %q", c.node.ListenAddress, c.node.Tls, c.node.Auth, got, report.Faults, c.want)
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
