package components

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// The installer of an agent's certificate, run by Windows' own command interpreter as Wine has it.
// certutil, certreq and net are pretended; the registry is Wine's.
func TestTheAgentsInstallerUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	w := newWine(t)
	tools := filepath.Join(w.dir, "drive_c", "tools")
	w.build("tools/certutil.exe", "scomconnector/test/agenttools")
	for _, tool := range []string{"certreq.exe", "net.exe"} {
		must(t, os.Link(filepath.Join(tools, "certutil.exe"), filepath.Join(tools, tool)))
	}
	name, err := os.Hostname() // Wine's COMPUTERNAME comes from it
	if err != nil {
		t.Fatal(err)
	}
	name = strings.ToLower(name)
	dir := t.TempDir()
	in := func(args ...string) string {
		t.Helper()
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	in("openssl", "req", "-new", "-newhdr", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-subj", "/CN="+name, "-out", "agent.req")
	must(t, os.WriteFile(filepath.Join(dir, "names"), []byte(name), 0o600))
	program, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	in(program, "agentcert", "ca", "--out", "ca")
	in(program, "agentcert", "sign", "--ca", "ca", "--in", "agent.req", "--names", "names", "--out", tools)

	w.env = append(w.env, `AGENTTOOLS_LOG=C:\log`, `AGENTTOOLS_STORE=C:\store`, `WINEPATH=C:\tools`)
	run := func(failing string) (said, calls string, err error) {
		t.Helper()
		log := filepath.Join(w.dir, "drive_c", "log")
		must(t, os.WriteFile(log, nil, 0o600))
		w.env = append(w.env, "AGENTTOOLS_FAIL="+failing)
		said, err = w.try("cmd", "/c", `C:\tools\`+name+"-install.cmd")
		noted, readErr := os.ReadFile(log)
		if readErr != nil {
			t.Fatal(readErr)
		}
		return said, string(noted), err
	}
	const key = `HKLM\SOFTWARE\Microsoft\Microsoft Operations Manager\3.0\Machine Settings`

	// Until the new certificate is in place, the agent keeps the one that it has.
	for _, failing := range []string{"certutil -addstore", "certreq"} {
		said, calls, err := run(failing)
		if err == nil || !strings.Contains(said, "pretended failure") || strings.Contains(calls, "net stop") {
			t.Errorf("where %s fails: got %v\n%s\n%s", failing, err, said, calls)
		}
	}
	if set, err := w.try("reg", "query", key); err == nil {
		t.Errorf("there is no certificate, and the registry has %s", set)
	}

	said, calls, err := run("")
	if err != nil || !strings.Contains(said, "The agent uses its new certificate") {
		t.Fatalf("got %v\n%s", err, said)
	}
	for _, want := range []string{"certutil -addstore -f Root", "certreq -accept -machine", "-----END CERTIFICATE-----", "net stop HealthService", "net start HealthService"} {
		if !strings.Contains(calls, want) {
			t.Errorf("nothing was called with %q:\n%s", want, calls)
		}
	}
	if set := w.do("reg", "query", key); !strings.Contains(set, "REG_BINARY") || !strings.Contains(set, "ChannelCertificateHash") {
		t.Errorf("the registry has %s", set)
	}

	// Windows accepts a certificate only once, so a second run must not try it.
	if said, calls, err := run("net start"); err == nil || !strings.Contains(said, "the agent does not start") || strings.Contains(calls, "certreq") {
		t.Errorf("a second run, where the agent does not start: got %v\n%s\n%s", err, said, calls)
	}
}
