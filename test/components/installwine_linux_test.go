package components

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// One command installs the Windows service, also after a wrong password, and one rebuilds it from a backup.
func TestANodeIsInstalledAndRebuiltUnderWine(t *testing.T) {
	rig.Long(t)
	const program = `C:\scomconnector.exe`
	w := newWine(t)
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	p := &rig.Plant{T: t, Dir: filepath.Join(w.dir, "drive_c"), Group: scomtest.New(scomtest.Options{}), LAM: publishertest.New(publishertest.Options{})}
	console, scom, lam := p.Group.Console(scomtest.ConsoleOptions{}), rig.Listen(t), rig.Listen(t)
	console.Serve(scom)
	t.Cleanup(console.Close)
	p.LAM.Serve(lam)
	t.Cleanup(p.LAM.Close)
	_, port, _ := net.SplitHostPort(freeport.Take(t))
	install := []string{
		program, "init", "--install", "--primary", "127.0.0.1", "--port", port, "--out", `C:\setup`, "--password-file", `C:\password`,
		"--scom", "http://" + scom.Addr().String(), "--scom-user", scomtest.DefaultAccount.User, "--lam", "http://" + lam.Addr().String() + "/events/scom",
	}
	os.Chmod(p.Path("ProgramData"), 0o700) // Wine adds the parent's entries to a list that is set later, even to a protected one
	p.Put(p.Path("password"), "wrong\r\n")
	if said, err := w.try(install...); err == nil || !strings.Contains(said, "authentication failed for") {
		t.Fatalf("with a wrong password: %v\n%s", err, said)
	}
	// Wine keeps only the entries of SYSTEM, the owner and Everyone, so doctor would find the files closed to any other account.
	w.do(program, "service", "uninstall")
	w.do(program, "service", "install", "--account", "LocalSystem")
	p.Put(p.Path("password"), scomtest.DefaultAccount.Password+"\r\n")
	w.do(install...)
	p.Group.Raise(rig.AlertOf("installed"))
	p.AwaitAll(time.Minute)

	p.Put(p.Path("passphrase"), "a passphrase of my own\r\n")
	w.do(program, "backup", `C:\primary.backup`, "--passphrase-file", `C:\passphrase`)
	w.wantClosed("setup", "primary.backup", "ProgramData/scomconnector/secret.key")
	w.do(program, "service", "stop")
	if err := os.RemoveAll(p.Path("ProgramData", "scomconnector")); err != nil {
		t.Fatal(err)
	}
	w.do(program, "join", `C:\primary.backup`, "--passphrase-file", `C:\passphrase`)
	p.Group.Raise(rig.AlertOf("rebuilt"))
	p.AwaitAll(time.Minute)
}
