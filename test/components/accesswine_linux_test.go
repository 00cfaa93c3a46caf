package components

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// Wine stores an access list as the file's mode, so it shows only whether others are admitted.
func (w *wine) wantClosed(names ...string) {
	w.t.Helper()
	for _, name := range names {
		filepath.Walk(w.path(name), func(path string, info fs.FileInfo, err error) error {
			if err != nil {
				w.t.Error(err)
			} else if info.Mode()&fs.ModeSymlink == 0 && info.Mode().Perm()&0o007 != 0 {
				w.t.Errorf("%s is open to others: %v", path, info.Mode())
			}
			return nil
		})
	}
}

func (w *wine) wantOpen(name string) {
	w.t.Helper()
	if info, err := os.Stat(w.path(name)); err != nil || info.Mode().Perm()&0o004 == 0 {
		w.t.Errorf("%s is no longer open to others: %v", name, err)
	}
}

func (w *wine) path(name string) string { return filepath.Join(w.dir, "drive_c", name) }

// putOpen writes a file that everybody may read.
func (w *wine) putOpen(name string) {
	w.t.Helper()
	path := w.path(name)
	must(w.t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644), os.Chmod(path, 0o644)))
}

// secondDrive makes the drive S, and returns its name for path.
func (w *wine) secondDrive() string {
	w.t.Helper()
	const name = "../drive_s"
	must(w.t, errors.Join(os.Mkdir(w.path(name), 0o700), os.Symlink(name, filepath.Join(w.dir, "dosdevices", "s:"))))
	return name
}

func TestAccessListsAndNamesUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	w := newWine(t)
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	w.writesSecretsForTheCaller()
	w.ownsTheNodesFolder()
	w.passes("cluster/datadir", "AccessList")
	w.do("reg", "add", `HKLM\System\CurrentControlSet\Services\Tcpip\Parameters`, "/v", "Domain", "/d", "contoso.test", "/f")
	w.passes("cmd/setup/install", "HostNameHasItsDomain")
}

// passes runs tests of a package that exist only for Windows.
func (w *wine) passes(pkg, tests string) {
	w.t.Helper()
	name := filepath.Base(pkg) + ".test.exe"
	build := exec.Command("go", "test", "-c", "-o", w.path(name), "scomconnector/"+pkg)
	build.Env = append(os.Environ(), "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		w.t.Fatalf("%v\n%s", err, out)
	}
	if said := w.do(`C:\`+name, "-test.v", "-test.run", tests); !strings.Contains(said, "--- PASS") {
		w.t.Errorf("%s has no test %s:\n%s", pkg, tests, said)
	}
}

func wineCommand(command string) []string { return strings.Fields(`C:\scomconnector.exe ` + command) }

func (w *wine) writesSecretsForTheCaller() {
	w.putOpen("open/other")
	os.Chmod(w.path("open"), 0o755)
	w.do(wineCommand(`cert ca --out C:\open`)...)
	w.do(wineCommand(`agentcert ca --out C:\agents\ca`)...)
	w.do(wineCommand(`init --out C:\nodes --primary 127.0.0.1 --secondary 127.0.0.1 --scom http://127.0.0.1:1 --scom-user a@b --lam http://127.0.0.1:1/e`)...)
	w.do(wineCommand(`secret keygen --node C:\nodes\primary\node.json`)...)
	renew := wineCommand(`cert renew --ca C:\nodes\ca --node C:\nodes\primary\node.json`)
	w.do(renew...)
	w.wantClosed("open/cluster-ca.key", "agents", "nodes")
	w.wantOpen("open")

	os.Chmod(w.path("nodes/primary/cluster.crt"), 0o644)
	w.do(renew...)
	w.wantOpen("nodes/primary/cluster.crt")
}

func (w *wine) ownsTheNodesFolder() {
	install := wineCommand(`service install --node C:\nodes\primary\node.json`)
	refuses := func(want string) {
		w.t.Helper()
		if said, err := w.try(install...); err == nil || !strings.Contains(said, want) {
			w.t.Fatalf("got %v, want %q:\n%s", err, want, said)
		}
	}
	os.Link(w.path("open/other"), w.path("nodes/primary/hard"))
	refuses(`primary\hard: it is a hard link`)
	os.Remove(w.path("nodes/primary/hard"))

	w.putOpen("nodes/primary/more/token")
	if os.Geteuid() == 0 {
		for _, name := range []string{"nodes/primary", "nodes/primary/more/token"} {
			os.Chown(w.path(name), 65534, -1)
			refuses(filepath.Base(name) + ": another account owns it")
			os.Chown(w.path(name), 0, -1)
		}
	}
	w.wantOpen("nodes/primary/cluster.crt")

	os.Chmod(w.path("scomconnector.exe"), 0o700)
	refuses(`cannot read C:\scomconnector.exe: copy`)
	os.Chmod(w.path("scomconnector.exe"), 0o755)

	os.Symlink(w.path("open"), w.path("nodes/primary/junction"))
	user := strings.TrimSpace(w.do("cmd.exe", "/c", "echo %USERNAME%"))
	os.WriteFile(w.path("password"), []byte("unused"), 0o600)
	w.do(append(install, "--account", `.\`+user, "--password-file", `C:\password`)...)
	w.wantClosed("nodes/primary")
	w.wantOpen("open")
	w.wantOpen("open/other")

	// A repeated install keeps the account without its password, and the service even after a failure.
	dataDir := w.secondDrive() + "/data"
	w.putOpen(dataDir + "/open")
	(&rig.Testbed{T: w.t}).EditFile(w.path("nodes/primary/node.json"), `"DataDir": "data"`, `"DataDir": "S:/data"`)
	os.Link(w.path(dataDir+"/open"), w.path(dataDir+"/hard"))
	refuses(`data\hard: it is a hard link`)
	os.Remove(w.path(dataDir + "/hard"))
	w.do(install...)
	w.wantClosed(dataDir)
	w.do(append(install, "--password-file", `C:\password`)...) // Wine accepts a new password, but stores none
	w.wantService("ObjectName", `.\`+user)
}
