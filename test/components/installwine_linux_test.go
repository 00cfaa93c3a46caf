package components

import (
	"errors"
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
func TestANodeIsInstalledAndRebuiltUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	const program = `C:\scomconnector.exe`
	w := newWine(t)
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	p := &rig.Testbed{T: t, Dir: filepath.Join(w.dir, "drive_c"), Group: scomtest.New(scomtest.Options{}), Receiver: publishertest.New(publishertest.Options{})}
	console, scom, lam := p.Group.Console(scomtest.ConsoleOptions{}), rig.Listen(t), rig.Listen(t)
	console.Serve(scom)
	t.Cleanup(console.Close)
	p.Receiver.Serve(lam)
	t.Cleanup(p.Receiver.Close)
	_, port, _ := net.SplitHostPort(freeport.Reserve(t))
	install := []string{
		program, "init", "--install", "--primary", "127.0.0.1", "--port", port, "--out", `C:\setup`, "--password-file", `C:\password`,
		"--scom", "http://" + scom.Addr().String(), "--scom-user", scomtest.DefaultAccount.User, "--lam", "http://" + lam.Addr().String() + "/events/scom",
	}
	os.Chmod(p.Path("ProgramData"), 0o700) // Wine adds the parent's entries to a list that is set later, even to a protected one
	p.WriteFile(p.Path("password"), "wrong\r\n")
	if said, err := w.try(install...); err == nil || !strings.Contains(said, "authentication failed for") {
		t.Fatalf("with a wrong password: %v\n%s", err, said)
	}
	// Wine keeps only the entries of SYSTEM, the owner and Everyone, so doctor would find the files closed to any other account.
	w.do(program, "service", "uninstall")
	w.build("service.exe", "scomconnector/cmd/scomconnector")
	w.do(`C:\service.exe`, "service", "install", "--account", "LocalSystem")
	p.WriteFile(p.Path("password"), scomtest.DefaultAccount.Password+"\r\n")

	// The next run finds a DataDir on another drive, and fails to start. It lacks the program, since Wine would not notice an exit.
	os.Remove(w.path("service.exe"))
	dataDir := w.secondDrive() + "/data"
	w.putOpen(dataDir + "/logs/open")
	p.EditFile(p.Path("ProgramData", "scomconnector", "node.json"), `"DataDir": "data"`, `"DataDir": "S:/data"`)
	if said, err := w.try(install...); err == nil || !strings.Contains(said, "the service has been stopped now") {
		t.Fatalf("with a start that fails: %v\n%s", err, said)
	}
	w.wantClosed(dataDir + "/logs/open")
	w.wantService("Start", manual)
	w.build("service.exe", "scomconnector/cmd/scomconnector")
	w.do(install...)
	w.wantService("Start", automatic)
	w.wantService("ObjectName", "LocalSystem")
	p.Group.Raise(rig.NewAlert("installed"))
	p.AwaitAllDelivered(time.Minute)

	p.WriteFile(p.Path("passphrase"), "a passphrase of my own\r\n")
	w.do(program, "backup", `C:\primary.backup`, "--passphrase-file", `C:\passphrase`)
	w.wantClosed("setup", "primary.backup", "ProgramData/scomconnector/secret.key")
	w.do(program, "service", "stop")
	must(t, errors.Join(os.RemoveAll(p.Path("ProgramData", "scomconnector")), os.RemoveAll(w.path(dataDir))))
	// The start type that an operator has chosen stays. Wine's sc.exe cannot change it, so the service is created again.
	joinWith := func(startType string) (string, error) {
		w.do(program, "service", "uninstall")
		w.do("sc.exe", "create", "scomconnector", "start=", startType, "binPath=", program+` run --node C:\ProgramData\scomconnector\node.json`)
		return w.try(program, "join", `C:\primary.backup`, "--passphrase-file", `C:\passphrase`)
	}
	if said, err := joinWith("disabled"); err == nil {
		t.Fatalf("join starts a disabled service:\n%s", said)
	}
	w.wantService("Start", disabled)
	if said, err := joinWith("demand"); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	w.wantService("Start", manual)
	p.Group.Raise(rig.NewAlert("rebuilt"))
	p.AwaitAllDelivered(time.Minute)
}
