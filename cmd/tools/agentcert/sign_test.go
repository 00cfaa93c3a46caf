package agentcert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
)

func newAuthority(t *testing.T, roots []byte) *Authority {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "ca")
	if _, err := Create(dir, roots, time.Now()); err != nil {
		t.Fatal(err)
	}
	a, err := Open(dir)
	must(t, err)
	return a
}

// unused are the files of a new authority. They are made once, since its key takes a quarter of a second.
var unused []pki.File

// someAuthority is a copy of that one.
func someAuthority(t *testing.T) *Authority {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "ca")
	if len(unused) == 0 {
		made := newAuthority(t, nil)
		for _, name := range []string{RootFile, keyFile, ServersFile} {
			text, err := os.ReadFile(filepath.Join(made.dir, name))
			must(t, err)
			unused = append(unused, pki.File{Name: name, Text: text})
		}
	}
	must(t, pki.Write(dir, unused))
	a, err := Open(dir)
	must(t, err)
	return a
}

func signFor(t *testing.T, a *Authority, c certreq) (IssuedCert, *x509.Certificate) {
	t.Helper()
	r, err := parseRequest(c.text(t))
	must(t, err)
	i, err := a.Sign(r, time.Now())
	must(t, err)
	cert, err := x509.ParseCertificate(i.Cert)
	must(t, err)
	return i, cert
}

func put(t *testing.T, dir, name string, data []byte) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
}

var plain = certreq{names: []string{"sql07.dmz.example.com"}, spec: 1, provider: schannel}

// An agent and a management server authenticate each other.
func TestBothEndsOfAConnectionAcceptTheCertificate(t *testing.T) {
	a := someAuthority(t)
	_, agent := signFor(t, a, plain)
	_, server := signFor(t, a, certreq{names: []string{"ms1.example.com"}, spec: 1, provider: schannel})
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	key := keyOf(t, 2048)
	here, there := net.Pipe()
	done := make(chan error, 1)
	go func() {
		c := tls.Server(there, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{server.Raw}, PrivateKey: key}}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert})
		_, err := io.WriteString(c, "hello")
		done <- err
	}()
	c := tls.Client(here, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{agent.Raw}, PrivateKey: key}}, RootCAs: pool, ServerName: "ms1.example.com"})
	got := make([]byte, 5)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "hello" {
		t.Errorf("got %q, %v", got, err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// What a request wishes for besides its name and key is not granted, and SCOM's rules for a certificate hold.
func TestACertificateIsAsSCOMNeedsIt(t *testing.T) {
	i, cert := signFor(t, someAuthority(t), plain)
	if cert.IsCA || cert.Subject.String() != "CN=sql07.dmz.example.com" || cert.KeyUsage != x509.KeyUsageDigitalSignature|x509.KeyUsageKeyEncipherment || len(cert.ExtKeyUsage) != 2 {
		t.Errorf("got %+v", cert)
	}
	if life := cert.NotAfter.Sub(cert.NotBefore); life > rootYears*365*24*time.Hour/2 {
		t.Errorf("valid for %v", life)
	}
	if serial := cert.SerialNumber.Bytes(); len(serial) != 16 || serial[0] < 0x40 || serial[0] > 0x7f {
		t.Errorf("serial number %x", serial)
	}
	if fmt.Sprintf("%x", cert.SerialNumber) != i.Serial {
		t.Errorf("got serial number %s, want %x", i.Serial, cert.SerialNumber)
	}
}

func TestOpenSSLAcceptsTheCertificate(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
			t.Fatal("SCOMCONNECTOR_REAL=1, and there is no openssl")
		}
		t.Skip("needs openssl")
	}
	a := someAuthority(t)
	dir := t.TempDir()
	openssl := func(args ...string) {
		t.Helper()
		cmd := exec.Command("openssl", args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("openssl %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	openssl("req", "-new", "-newhdr", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-subj", "/CN=web1.dmz.example.com", "-out", "web1.req")
	found, _, err := a.ScanRequests(dir, time.Now())
	if err != nil || len(found) != 1 || found[0].State != StateWaiting {
		t.Fatalf("got %+v, %v", found, err)
	}
	must(t, a.IssueInstaller(&found[0], dir, time.Now()))
	cert, err := x509.ParseCertificate(found[0].issued.Cert)
	must(t, err)
	put(t, dir, "cert", encodePEM(cert))
	for _, purpose := range []string{"sslserver", "sslclient"} {
		openssl("verify", "-x509_strict", "-purpose", purpose, "-CAfile", filepath.Join(a.dir, RootFile), "cert")
	}
}

// The installer has both values that MOMCertImport sets, the serial number in reverse order.
func TestTheInstallerSetsWhatSCOMReads(t *testing.T) {
	other := someAuthority(t)
	a := newAuthority(t, encodePEM(other.cert))
	i, cert := signFor(t, a, plain)
	script, err := a.Installer(i)
	must(t, err)
	reversed := ""
	for _, b := range cert.SerialNumber.Bytes() {
		reversed = fmt.Sprintf("%02x", b) + reversed
	}
	for _, want := range []string{"/t REG_BINARY /d " + reversed + " /f", "/t REG_SZ /d " + i.Thumbprint + " /f", `"%COMPUTERNAME%"=="SQL07"`, "root2.cer"} {
		if !bytes.Contains(script, []byte(want)) {
			t.Errorf("the installer lacks %s", want)
		}
	}
	if bytes.Count(script, []byte("\n")) != bytes.Count(script, []byte("\r\n")) {
		t.Error("lines end without CR")
	}
}

func TestWhoMayBeSignedForByAList(t *testing.T) {
	a := someAuthority(t)
	share := t.TempDir()

	put(t, share, "new.req", plain.text(t))
	put(t, share, "server.REQ", certreq{names: []string{"MS1.example.com"}, bits: 2049, spec: 1, provider: schannel}.text(t))
	put(t, share, "half.csr", plain.text(t)[:200])
	put(t, share, "broken.csr", []byte("hello"))
	put(t, share, "notes.txt", []byte("hello"))
	must(t, os.Symlink("new.req", filepath.Join(share, "link.req")))
	servers := inUTF16(t, []byte("# ours\r\nms1.EXAMPLE.com\r\n"))
	put(t, a.dir, ServersFile, servers)
	look := func() map[string]FoundRequest {
		t.Helper()
		found, _, err := a.ScanRequests(share, time.Now())
		must(t, err)
		all := map[string]FoundRequest{}
		for _, f := range found {
			all[filepath.Base(f.File)] = f
		}
		return all
	}
	all := look()
	if len(all) != 5 || !all["half.csr"].Truncated || all["new.req"].State != StateWaiting || all["new.req"].ConfirmReason != "" ||
		all["server.REQ"].ConfirmReason == "" || all["broken.csr"].State != StateUnusable || all["link.req"].State != StateUnusable {
		t.Fatalf("got %+v", all)
	}
	f := all["new.req"]
	must(t, a.IssueInstaller(&f, share, time.Now()))
	f = look()["new.req"]
	if f.State != StateSigned || !a.HasInstaller(&f, share) {
		t.Errorf("after signing: %+v", f)
	}
	put(t, share, filepath.Base(f.InstallerFile), []byte("calc.exe"))
	if a.HasInstaller(&f, share) {
		t.Error("an installer that somebody has changed counts as ours")
	}
	other := certreq{names: plain.names, bits: 2050, spec: 1, provider: schannel}
	put(t, share, "new.req", other.text(t))
	if f := look()["new.req"]; f.State != StateWaiting || f.ConfirmReason == "" {
		t.Errorf("a second key for a name that has a certificate: %+v", f)
	}
}

// Two keys for one name: who has the right one, no list can tell.
func TestTwoRequestsForOneNameWaitForAPerson(t *testing.T) {
	a := someAuthority(t)
	share, other := t.TempDir(), certreq{names: plain.names, bits: 2050, spec: 1, provider: schannel}
	for name, r := range map[string]certreq{"1.req": plain, "2.req": other} {
		put(t, share, name, r.text(t))
	}
	look := func() []FoundRequest {
		t.Helper()
		found, _, err := a.ScanRequests(share, time.Now())
		if err != nil || len(found) != 2 {
			t.Fatalf("got %+v, %v", found, err)
		}
		return found
	}
	found := look()
	if found[0].ConfirmReason == "" || found[1].ConfirmReason == "" {
		t.Errorf("they ask %q and %q", found[0].ConfirmReason, found[1].ConfirmReason)
	}
	for i := range found { // a person signs for both
		must(t, a.IssueInstaller(&found[i], share, time.Now()))
	}
	if found = look(); found[0].State != StateReplaced || found[1].State != StateSigned || !a.HasInstaller(&found[1], share) {
		t.Errorf("the installer is not that of the newer certificate: %s, %s", found[0].State, found[1].State)
	}
}

func TestACopyOfAContestedRequestAlsoWaitsForAPerson(t *testing.T) {
	var found []FoundRequest
	for _, key := range []string{"first", "first", "second"} {
		found = append(found, FoundRequest{Name: "web01", State: StateWaiting, request: &Request{KeyHash: key}})
	}
	flagDuplicateNames(found)
	for i, f := range found {
		if f.ConfirmReason == "" {
			t.Errorf("request %d would be signed without confirmation", i)
		}
	}
}

func TestNothingIsSharedFromTheAuthoritysFolder(t *testing.T) {
	a := someAuthority(t)
	if _, _, err := a.ScanRequests(a.dir, time.Now()); err == nil {
		t.Error("requests within the authority's folder are read")
	}
	for _, out := range []string{a.dir, filepath.Join(a.dir, "new", "folder")} {
		if err := a.IssueInstaller(&FoundRequest{}, out, time.Now()); err == nil || !strings.Contains(err.Error(), "in the CA's folder") {
			t.Errorf("an installer for %s: got %v", out, err)
		}
	}
	if _, err := Create(a.dir, nil, time.Now()); err == nil {
		t.Error("an authority was overwritten")
	}
}

// A crash leaves half a line: it hides neither the certificates before it nor those after it.
func TestTheListOutlivesACrash(t *testing.T) {
	a := someAuthority(t)
	signFor(t, a, plain)
	f, err := os.OpenFile(filepath.Join(a.dir, issuedFile), os.O_APPEND|os.O_WRONLY, 0)
	must(t, err)
	if _, err := io.WriteString(f, "\n{\"name\":\"x"); err != nil {
		t.Fatal(err)
	}
	f.Close()
	signFor(t, a, certreq{names: []string{"b.example.com"}, spec: 1, provider: schannel})
	all, err := a.ListIssued()
	if err != nil || len(all) != 2 {
		t.Errorf("got %d certificates, %v; want 2", len(all), err)
	}
}

func TestOpenSaysWhatIsWrongWithTheRootFile(t *testing.T) {
	dir := someAuthority(t).dir
	file := filepath.Join(dir, RootFile)
	root, err := os.ReadFile(file)
	must(t, err)
	for text, want := range map[string]string{
		"":                          " has 0 certificates, not one",
		string(root) + string(root): " has 2 certificates, not one",
		"hello":                     ": there is no certificate in it",
	} {
		put(t, dir, RootFile, []byte(text))
		if _, err := Open(dir); err == nil || err.Error() != RootFile+want {
			t.Errorf("got %v, want %s", err, RootFile+want)
		}
	}
}

// must ends the test if a step that it depends on has failed.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
