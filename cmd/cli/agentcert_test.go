package cli

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cmd/tools/agentcert"
)

// agentRequests is an authority and a folder with requests of these machines.
func agentRequests(t *testing.T, names ...string) (ca, share string) {
	t.Helper()
	ca, share = filepath.Join(t.TempDir(), "ca"), t.TempDir()
	if out, errs, code := typed("", "agentcert", "ca", "--out", ca); code != 0 {
		t.Fatalf("%d: %s%s", code, out, errs)
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	for _, name := range names {
		request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}}, key)
		must(t, err)
		write(t, filepath.Join(share, name+".req"), string(pem.EncodeToMemory(&pem.Block{Type: "NEW CERTIFICATE REQUEST", Bytes: request})))
	}
	return ca, share
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// watchShare runs the signer for a while, and returns what it has printed.
func watchShare(t *testing.T, ca string, s agentSigner, names string, lasts time.Duration) string {
	t.Helper()
	var err error
	if s.Authority, err = agentcert.Open(ca); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	var said strings.Builder
	if err := s.watch(ctx, terminal{out: &said}, names); err != nil {
		t.Error(err)
	}
	return said.String()
}

// A person signs for one agent and not for the other, and types the name of a management server in full.
func TestAPersonSignsForAgents(t *testing.T) {
	ca, share := agentRequests(t, "a.example.com", "b.example.com", "ms1.example.com")
	write(t, filepath.Join(ca, agentcert.ServersFile), "MS1.example.com")
	out, errs, code := typed("y\nn\ny\n", "agentcert", "sign", "--ca", ca, "--in", share)
	if code != 0 || !exists(filepath.Join(share, "a.example.com-install.cmd")) || exists(filepath.Join(share, "b.example.com-install.cmd")) || exists(filepath.Join(share, "ms1.example.com-install.cmd")) {
		t.Errorf("%d: %s%s", code, out, errs)
	}
	if out, errs, code := typed("n\nms1.example.com\n", "agentcert", "sign", "--ca", ca, "--in", share); code != 0 || !exists(filepath.Join(share, "ms1.example.com-install.cmd")) {
		t.Errorf("%d: %s%s", code, out, errs)
	}
	out, _, code = typed("", "agentcert", "list", "--ca", ca, "--json")
	var all []agentcert.IssuedCert
	if err := json.Unmarshal([]byte(out), &all); err != nil || code != 0 || len(all) != 2 {
		t.Errorf("%d, %v: %s", code, err, out)
	}
	metrics := filepath.Join(share, "x.prom")
	if out, _, code := typed("", "agentcert", "list", "--ca", ca, "--within", "900", "--metrics", metrics); code != exitFail ||
		!strings.Contains(out, "expires soon") {
		t.Errorf("certificates that end within 900 days: exit code %d\n%s", code, out)
	}
	if text, err := os.ReadFile(metrics); err != nil || !strings.Contains(string(text), `scomconnector_agentcert_expiry_timestamp_seconds{name="a.example.com"}`) {
		t.Errorf("%v: %s", err, text)
	}
}

// An installer that an earlier version wrote is replaced without a question, and has the same certificate.
func TestSigningAgainRenewsTheInstaller(t *testing.T) {
	ca, share := agentRequests(t, "a.example.com")
	installer := filepath.Join(share, "a.example.com-install.cmd")
	typed("y\n", "agentcert", "sign", "--ca", ca, "--in", share)
	want, err := os.ReadFile(installer)
	must(t, err)
	write(t, installer, strings.ReplaceAll(string(want), "if %errorlevel% equ 0", "if not errorlevel 1")+"rem older")
	out, errs, code := typed("", "agentcert", "sign", "--ca", ca, "--in", share)
	if got, err := os.ReadFile(installer); err != nil || code != exitOK || !bytes.Equal(got, want) || !strings.Contains(out, installer) {
		t.Errorf("%d, %v: %s%s\ngot %s\nwant %s", code, err, out, errs, got, want)
	}
}

// A script that rolls out certificates learns of each request that got none. The other requests are signed all the same.
func TestARequestThatIsLeftFailsTheRun(t *testing.T) {
	ca, made := agentRequests(t, "a.example.com", "b.example.com")
	request := func(name string) string {
		text, err := os.ReadFile(filepath.Join(made, name+".req"))
		must(t, err)
		return string(text)
	}
	good, other := request("a.example.com"), request("b.example.com")
	cut, _, _ := strings.Cut(other, "-----END")
	names := filepath.Join(made, "names")
	write(t, names, "a.example.com")
	for _, c := range []struct {
		file, text, says string
		code             int
	}{
		{"b.req", "hello", "b.req: this is not a certificate request", exitFail},
		{"b.req", cut, "b.req: the request has no END line", exitFail},
		{"b.txt", other, "b.txt: this request is skipped, because its name does not end with .req, .csr or .p10", exitFail},
		{"b.req.txt", cut, "b.req.txt: this request is skipped", exitFail},
		{"b.req", other, "waiting", exitFail},
		{"notes.txt", "hello", "do not end with .req, .csr or .p10: notes.txt\n", exitOK},
		{"a.done", good, "do not end with .req, .csr or .p10: a.done\n", exitOK},
	} {
		share := t.TempDir()
		write(t, filepath.Join(share, "a.req"), good)
		write(t, filepath.Join(share, "a.example.com.inf"), "")
		write(t, filepath.Join(share, c.file), c.text)
		nobody, err := os.Open(os.DevNull)
		must(t, err)
		defer nobody.Close()
		var out, errs bytes.Buffer
		args := []string{"agentcert", "sign", "--ca", ca, "--in", share, "--names", names}
		code := Run(context.Background(), Env{In: nobody, Out: &out, Err: &errs}, args)
		if code != c.code || !strings.Contains(out.String(), c.says) || !exists(filepath.Join(share, "a.example.com-install.cmd")) {
			t.Errorf("%s: got exit code %d, want %d and %q:\n%s%s", c.file, code, c.code, c.says, &out, &errs)
		}
		text, _, code := typed("", append(args, "--json")...)
		var found []agentcert.FoundRequest
		if err := json.Unmarshal([]byte(text), &found); err != nil || code != c.code {
			t.Errorf("%s as JSON: got exit code %d, want %d: %v\n%s", c.file, code, c.code, err, text)
		}
	}
}

// A watched share is served for expected names, and says once what waits for a person.
func TestAWatchedShareIsServed(t *testing.T) {
	ca, share := agentRequests(t, "a.example.com", "b.example.com")
	names := filepath.Join(t.TempDir(), "names.txt")
	write(t, names, "a.example.com\r\n")
	write(t, filepath.Join(share, "arriving.req"), "-----BEGIN NEW CERTIFICATE REQUEST-----\n")
	synctest.Test(t, func(t *testing.T) {
		said := watchShare(t, ca, agentSigner{in: share, out: share}, names, 3*watchInterval)
		if strings.Count(said, "signed for a.example.com") != 1 || strings.Count(said, "b.example.com is not on the list") != 1 ||
			strings.Contains(said, "arriving") {
			t.Errorf("got %s", said)
		}
	})
}

func TestAShareThatAppearsLaterGetsItsInstallers(t *testing.T) {
	ca, requests := agentRequests(t, "a.example.com")
	names := filepath.Join(t.TempDir(), "names.txt")
	write(t, names, "a.example.com")
	share := filepath.Join(t.TempDir(), "share")
	synctest.Test(t, func(t *testing.T) {
		time.AfterFunc(watchInterval/2, func() {
			if err := os.Rename(requests, share); err != nil {
				t.Error(err)
			}
		})
		said := watchShare(t, ca, agentSigner{in: share}, names, 2*watchInterval)
		if !exists(filepath.Join(share, "a.example.com-install.cmd")) {
			t.Errorf("no installer:\n%s", said)
		}
	})
}

// Others write to a share: what they call a file, and what is in it, moves no cursor of the person who signs.
func TestNamesOnAShareAreHarmless(t *testing.T) {
	ca, share := agentRequests(t)
	write(t, filepath.Join(share, "a\u202e.req"), "-----BEGIN \x1b[2J-----\nAAAA\n-----END \x1b[2J-----\n")
	write(t, filepath.Join(share, "a\u202e.txt"), "")
	names := filepath.Join(t.TempDir(), "names.txt")
	write(t, names, "a.example.com")
	out, errs, code := typed("", "agentcert", "sign", "--ca", ca, "--in", share)
	if code != exitFail || !strings.Contains(out, "unusable") || strings.ContainsAny(out+errs, "\x1b\u202e") {
		t.Errorf("%d: %q", code, out+errs)
	}
	synctest.Test(t, func(t *testing.T) {
		said := watchShare(t, ca, agentSigner{in: share, out: share}, names, watchInterval/2)
		if !strings.Contains(said, ".req: ") || strings.ContainsAny(said, "\x1b\u202e") {
			t.Errorf("got %q", said)
		}
	})
}
