package pki

import (
	"bytes"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/poller/kit/certfile"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func authority(t testing.TB, now time.Time) *Authority {
	t.Helper()
	a, err := NewAuthority(now)
	requireNoError(t, err)
	return a
}

// put writes what Files or Issue made.
func put(t testing.TB, dir string, files []File, err error) string {
	t.Helper()
	if err == nil {
		err = Write(dir, files)
	}
	requireNoError(t, err)
	return dir
}

func issue(t testing.TB, a *Authority, nodeID, host string, now time.Time) string {
	t.Helper()
	n, err := a.Issue(nodeID, host, now)
	requireNoError(t, err)
	return put(t, filepath.Join(t.TempDir(), nodeID), n.Files, nil)
}

func leaf(t testing.TB, dir, name string) *x509.Certificate {
	t.Helper()
	all, err := readCertificates(filepath.Join(dir, name))
	requireNoError(t, err)
	return all[0]
}

func TestTheAuthorityIsForNodesOnly(t *testing.T) {
	a := authority(t, start)
	c := a.cert
	if !c.IsCA || c.MaxPathLen != 0 || !c.MaxPathLenZero || c.KeyUsage != x509.KeyUsageCertSign|x509.KeyUsageCRLSign || len(c.ExtKeyUsage) != 2 {
		t.Errorf("it may do something else: CA %v, path %d, usage %b, %v", c.IsCA, c.MaxPathLen, c.KeyUsage, c.ExtKeyUsage)
	}
	if want := time.Date(2036, 1, 2, 3, 4, 5, 0, time.UTC); !a.NotAfter().Equal(want) {
		t.Errorf("it ends %v, want %v", a.NotAfter(), want)
	}
	// What a node's key signs is believed by nobody, whatever it claims to be.
	n, err := a.Issue("primary", "", start)
	requireNoError(t, err)
	dir := put(t, t.TempDir(), []File{{AuthorityCertFile, n.Files[0].Text}, {AuthorityKeyFile, n.Files[1].Text}}, nil)
	if _, err := ReadAuthority(dir); err == nil || !strings.Contains(err.Error(), "is not a CA certificate") {
		t.Errorf("a node's certificate as an authority: got %v", err)
	}
}

func TestANodesCertificate(t *testing.T) {
	a := authority(t, start)
	for _, c := range []struct{ id, host, names string }{
		{"primary", "", "primary"},
		{"primary", "scomc1.contoso.com", "primary, scomc1.contoso.com"},
		{"primary", "Primary", "primary"},
		{"primary", "10.0.0.7", "primary, 10.0.0.7"},
		{"10.0.0.7", "fe80::1", "10.0.0.7, fe80::1"},
		{"SCOM_C1", "", "SCOM_C1"},
		{strings.Repeat("n", 64), "", strings.Repeat("n", 64)},
	} {
		cert := leaf(t, issue(t, a, c.id, c.host, start), NodeCertFile)
		if got := strings.Join(certfile.Names(cert), ", "); got != c.names {
			t.Errorf("%s at %s: it names %s, want %s", c.id, c.host, got, c.names)
		}
		if err := verifyAt(cert, []*x509.Certificate{a.cert}, start); err != nil || cert.VerifyHostname(c.id) != nil {
			t.Errorf("%s: %v, %v", c.id, err, cert.VerifyHostname(c.id))
		}
		if cert.IsCA || cert.SerialNumber.BitLen() < 64 || cert.SerialNumber.Sign() <= 0 {
			t.Errorf("%s: CA %v, serial number %x", c.id, cert.IsCA, cert.SerialNumber)
		}
		if from, until := start.Add(-24*time.Hour), time.Date(2028, 1, 2, 3, 4, 5, 0, time.UTC); !cert.NotBefore.Equal(from) || !cert.NotAfter.Equal(until) {
			t.Errorf("%s: from %v until %v, want %v until %v", c.id, cert.NotBefore, cert.NotAfter, from, until)
		}
	}
	one, two := leaf(t, issue(t, a, "n", "", start), NodeCertFile), leaf(t, issue(t, a, "n", "", start), NodeCertFile)
	if one.SerialNumber.Cmp(two.SerialNumber) == 0 || string(one.RawSubjectPublicKeyInfo) == string(two.RawSubjectPublicKeyInfo) {
		t.Error("two certificates have one serial number or one key")
	}
}

func TestNoCertificateForWhatIsNoName(t *testing.T) {
	a := authority(t, start)
	for _, c := range []struct{ id, host, want string }{
		{"", "", `"" is not a valid NodeID`},
		{"*", "", `"*" is not a valid NodeID`},
		{"*.contoso.com", "", `"*.contoso.com" is not a valid NodeID`},
		{"a b", "", `"a b" is not a valid NodeID`},
		{"a\n-----BEGIN", "", `is not a valid NodeID`},
		{strings.Repeat("n", 65), "", "is not a valid NodeID"},
		{"n", "*", `"*" is not a host name`},
		{"n", "scomc1:8086", `"scomc1:8086" is not a host name`},
		{"n", strings.Repeat("n", 254), "is not a host name"},
		{".", "", "the NodeID"},
	} {
		if _, err := a.Issue(c.id, c.host, start); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q at %q: got %v, want %s", c.id, c.host, err, c.want)
		}
	}
}

func TestNoCertificateOutlivesItsAuthority(t *testing.T) {
	a := authority(t, start)
	n, err := a.Issue("primary", "", start.AddDate(9, 0, 0))
	if err != nil || !n.NotAfter.Equal(a.NotAfter()) {
		t.Errorf("in the last years it ends %v, want %v; %v", n.NotAfter, a.NotAfter(), err)
	}
	if _, err := a.Issue("primary", "", start.AddDate(10, 0, 1)); err == nil ||
		!strings.Contains(err.Error(), "the CA certificate expired on 2036-01-02: create a new one") {
		t.Errorf("after its end: got %v", err)
	}
}

// TestFilesSayWhatTheyAre: an operator who opens one sees what it is for, and whether it is a secret.
func TestFilesSayWhatTheyAre(t *testing.T) {
	a := authority(t, start)
	files, err := a.Files()
	dir := put(t, filepath.Join(t.TempDir(), "ca"), files, err)
	node := issue(t, a, "primary", "scomc1", start)
	for path, want := range map[string]string{
		filepath.Join(dir, AuthorityKeyFile):   "KEEP THIS SECRET, and off the nodes",
		filepath.Join(dir, AuthorityCertFile):  "until 2036-01-02. This file is not secret",
		filepath.Join(node, AuthorityCertFile): "until 2036-01-02. This file is not secret",
		filepath.Join(node, NodeKeyFile):       "KEEP THIS SECRET: the key of node primary",
		filepath.Join(node, NodeCertFile): "certificate of node primary for its connections to the other nodes, " +
			"until 2028-01-02. This file is not secret.\nIt names primary, scomc1.",
	} {
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v\n%s\nwant in it %s", path, err, text, want)
		}
		if info, _ := os.Stat(path); runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
	}
	if info, _ := os.Stat(dir); runtime.GOOS != "windows" && info.Mode().Perm() != 0o700 {
		t.Errorf("the authority's folder has mode %v", info.Mode())
	}
	again, err := ReadAuthority(dir)
	if err != nil || !again.cert.Equal(a.cert) {
		t.Fatalf("read back: %v", err)
	}
	if err := verifyAt(leaf(t, issue(t, again, "witness", "", start), NodeCertFile), []*x509.Certificate{a.cert}, start); err != nil {
		t.Error(err)
	}
}

func TestNothingIsOverwrittenAndNothingIsHalfWritten(t *testing.T) {
	dir := t.TempDir()
	requireNoError(t, os.WriteFile(filepath.Join(dir, "b"), []byte("mine"), 0o600))
	if err := Write(dir, []File{{"a", nil}, {"b", nil}}); !errors.Is(err, ErrExists) {
		t.Errorf("got %v, want ErrExists", err)
	}
	if err := Write(dir, []File{{"a", nil}, {"no/folder", nil}}); err == nil {
		t.Error("a file in a folder that is not there was written")
	}
	if got := listing(t, dir); got != "b" {
		t.Errorf("the folder holds %s", got)
	}
}

func listing(t testing.TB, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	requireNoError(t, err)
	var all []string
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return strings.Join(all, " ")
}

func TestAnAuthorityThatCannotBeUsed(t *testing.T) {
	a, other := authority(t, start), authority(t, start)
	files, _ := a.Files()
	others, _ := other.Files()
	for name, c := range map[string]struct {
		files []File
		want  string
	}{
		"nothing":         {nil, syscall.ENOENT.Error()},
		"no key":          {files[:1], syscall.ENOENT.Error()},
		"another's key":   {[]File{files[0], others[1]}, "private key does not match public key"},
		"no certificate":  {[]File{{AuthorityCertFile, []byte("hello")}, files[1]}, "failed to find any PEM data"},
		"a key that ends": {[]File{files[0], {AuthorityKeyFile, files[1].Text[:400]}}, "failed to find any PEM data"},
	} {
		dir := put(t, t.TempDir(), c.files, nil)
		if _, err := ReadAuthority(dir); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func TestShow(t *testing.T) {
	a := authority(t, start)
	dir := issue(t, a, "primary", "scomc1", start)
	both := filepath.Join(dir, "both")
	one, _ := os.ReadFile(filepath.Join(dir, NodeCertFile))
	two, _ := os.ReadFile(filepath.Join(dir, AuthorityCertFile))
	requireNoError(t, os.WriteFile(both, append(one, two...), 0o600))
	for now, want := range map[time.Time]string{
		start:                         "primary: a node's certificate\n  names      primary, scomc1\n  valid      2026-01-01 to 2028-01-02, 730 days left\n  signed by  scomconnector nodes, 2026-01-02\n",
		start.AddDate(0, 0, -3):       "not valid yet",
		start.AddDate(2, 0, 1):        "expired",
		start.AddDate(2, 0, -1):       "24 hours left",
		start.Add(time.Second):        "scomconnector nodes, 2026-01-02: a CA certificate\n  valid      2026-01-01 to 2036-01-02, 365",
		start.AddDate(0, 0, 1).UTC():  "\n  SHA-256    ",
		start.AddDate(0, 0, 2).UTC():  "\n  serial     ",
		start.AddDate(1, 11, 0).UTC(): " 31 days left",
	} {
		var b bytes.Buffer
		if err := Print(&b, both, now); err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("at %v: %v\n%s\nwant in it\n%s", now, err, b.String(), want)
		}
	}
	if err := Print(new(bytes.Buffer), filepath.Join(dir, NodeKeyFile), start); err == nil || !strings.Contains(err.Error(), "holds no certificate in PEM form") {
		t.Errorf("a key: got %v", err)
	}
}

// A machine that is called as another node is does not get that node's name.
func TestNoNodeGoesByAnothersName(t *testing.T) {
	ids := []string{"primary", "secondary"}
	for _, c := range []struct{ id, host, want string }{
		{"primary", "scomc1", "scomc1"},
		{"primary", "primary", "primary"},
		{"primary", "Secondary", ""},
		{"secondary", "primary", ""},
	} {
		if got := CertificateHost(c.id, c.host, ids); got != c.want {
			t.Errorf("%s at %s: got %q, want %q", c.id, c.host, got, c.want)
		}
	}
}

// One authority is appended to another's file while it replaces it, and on Windows that is done with PowerShell.
func TestFilesThatPowerShellHasWritten(t *testing.T) {
	a := authority(t, start)
	dir := issue(t, a, "primary", "scomc1", start)
	text, err := os.ReadFile(filepath.Join(dir, NodeCertFile))
	requireNoError(t, err)
	var wide []byte
	for _, b := range text {
		wide = append(wide, b, 0)
	}
	for name, c := range map[string]struct {
		text  []byte
		holds int
		says  string
	}{
		"written with >":  {append([]byte{0xff, 0xfe}, wide...), 1, ""},
		"added with >>":   {append(text, wide...), 0, "is UTF-16 text in part"},
		"not certificate": {bytes.Repeat([]byte("x"), maxPEMBytes+1), 0, "has more than 1024 KiB"},
	} {
		file := filepath.Join(t.TempDir(), "ca.crt")
		requireNoError(t, os.WriteFile(file, c.text, 0o600))
		if all, err := Describe(file); len(all) != c.holds || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %+v, %v", name, all, err)
		}
	}
}

// requireNoError ends the test if a step that the rest depends on has failed.
func requireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
