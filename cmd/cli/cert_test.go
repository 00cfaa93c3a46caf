package cli

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
)

// issued is a folder with the certificate of a node n1.
func issued(t *testing.T) string {
	t.Helper()
	ca, out := filepath.Join(t.TempDir(), "ca"), filepath.Join(t.TempDir(), "n1")
	for _, args := range [][]string{{"cert", "ca", "--out", ca}, {"cert", "issue", "--ca", ca, "--node", "n1", "--host", "scomc1.contoso.com", "--out", out}} {
		if o, errs, code := typed("", args...); code != 0 {
			t.Fatalf("%v: %d %s%s", args, code, o, errs)
		}
	}
	return out
}

// Without a file, those that the node uses are shown, each with the key of node.json that names it.
func TestCertShowOfANode(t *testing.T) {
	file := filepath.Join(issued(t), "node.json")
	node := `{"NodeID":"n1","Role":"Primary","ListenAddress":"127.0.0.1:1","ClusterAddress":"127.0.0.1:2","DataDir":"d",
		"Members":[{"NodeID":"n1","Role":"Primary","ClusterAddress":"127.0.0.1:2"}],
		"ClusterTls":{"CertFile":"cluster.crt","KeyFile":"cluster.key","CaFile":"cluster-ca.crt"}}`
	write(t, file, node)
	for _, flag := range []string{"--node", "--node-file"} {
		text, errs, code := typed("", "cert", "show", flag, file)
		for _, want := range []string{"ClusterTls.CertFile " + filepath.Join(filepath.Dir(file), "cluster.crt"), "n1, scomc1.contoso.com", "ClusterTls.CaFile "} {
			if code != 0 || !strings.Contains(text, want) {
				t.Errorf("%s: exit code %d, want %q in\n%s%s", flag, code, want, text, errs)
			}
		}
	}
}

func TestCertShowForPrograms(t *testing.T) {
	out := issued(t)
	text, errs, code := typed("", "cert", "show", filepath.Join(out, "cluster.crt"), "--json")
	var all []pki.CertificateInfo
	if err := json.Unmarshal([]byte(text), &all); code != 0 || err != nil {
		t.Fatalf("exit code %d, %v: %s%s", code, err, text, errs)
	}
	years := time.Until(all[0].NotAfter).Hours() / 24 / 365
	if c := all[0]; len(all) != 1 || c.IsAuthority || len(c.Names) < 2 || c.Names[0] != "n1" || c.Issuer == "" ||
		len(c.SHA256) != 64 || years < 1.9 || years > 2.1 {
		t.Errorf("got %+v", all)
	}
}

func TestCertShowOfANodeWithoutCertificatesIsAnEmptyList(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.json")
	write(t, file, `{"NodeID":"n1","Role":"Primary","ListenAddress":"127.0.0.1:1","ClusterAddress":"127.0.0.1:2",
		"DataDir":"d","Members":[{"NodeID":"n1","Role":"Primary","ClusterAddress":"127.0.0.1:2"}]}`)
	text, errs, code := typed("", "cert", "show", "--node", file, "--json")
	if code != exitOK || strings.TrimSpace(text) != "[]" {
		t.Errorf("exit code %d, want []: %s%s", code, text, errs)
	}
}
