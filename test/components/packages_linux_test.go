package components

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"scomconnector/test/rig"
)

// freshDebian is the folder of a Debian as debootstrap makes it, with systemd. It is kept between runs.
var freshDebian = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("../../.ci/debian").Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%w: %s", err, failed.Stderr)
	}
	return strings.TrimSpace(string(out)), err
})

// debian is a copy of it, for one test.
type debian struct {
	t    *testing.T
	root string
}

func newDebian(t *testing.T) *debian {
	t.Helper()
	rig.ParallelLong(t)
	_, err := exec.LookPath("debootstrap")
	rig.Require(t, err == nil && os.Geteuid() == 0 && runtime.GOARCH == "amd64", "debootstrap, run by root on amd64")
	fresh, err := freshDebian()
	rig.Require(t, err == nil, fmt.Sprintf("Debian made by debootstrap (%v)", err))
	d := &debian{t, filepath.Join(t.TempDir(), "root")}
	if out, err := exec.Command("cp", "-a", "--reflink=auto", fresh, d.root).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return d
}

// do runs a shell's line as root in /root.
func (d *debian) do(line string) string {
	d.t.Helper()
	cmd := exec.Command("unshare", "--mount", "--pid", "--fork", "--kill-child", "--root", d.root, "--wd", "/root", "--mount-proc", "bash", "-ec", line)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func (d *debian) put(from, to string) {
	d.t.Helper()
	if out, err := exec.Command("cp", from, filepath.Join(d.root, to)).CombinedOutput(); err != nil {
		d.t.Fatalf("%v\n%s", err, out)
	}
}

// versions of the packages that the tests make; the first has the program of the last release.
// A package refuses to restart a node beside a version from before that release.
const (
	olderPackage = "0.0.0~git20270109084739." + rig.LastRelease + "0000"
	newerPackage = "0.0.0~git20990601000000.abcdef123456"
)

// packed are packages of one version, built once for all tests of a run.
func packed(t *testing.T, version, kind string) string {
	t.Helper()
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"run", "./deploy/release", "-version", version, "-targets", "linux/amd64", "-kinds", "deb,rpm"}
	if version == olderPackage {
		args = append(args, "-program", rig.ReleasedProgram(t, rig.LastRelease))
	}
	packing.Lock()
	defer packing.Unlock()
	dist := filepath.Join(filepath.Dir(bin), "packages-"+version) // which ends with the run
	if _, err := os.Stat(filepath.Join(dist, "SHA256SUMS")); err != nil {
		cmd := exec.Command("go", append(args, "-out", dist)...)
		cmd.Dir = "../.."
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	found, err := filepath.Glob(filepath.Join(dist, "*."+kind))
	if err != nil || len(found) != 1 {
		t.Fatalf("got %v, %v, want one %s", found, err, kind)
	}
	return found[0]
}

var packing sync.Mutex // guards the building of packages

const aNode = `init --primary localhost --scom scom.invalid --scom-user 'CONTOSO\svc' --lam https://lam.invalid/events/scom --out nodes`

// A package is installed, upgraded from the last release's program, removed and purged. Settings and data survive all but the last.
func TestTheDebIsInstalledUpgradedRemovedAndPurged_Slow(t *testing.T) {
	d := newDebian(t)
	d.put(packed(t, olderPackage, "deb"), "root/older.deb")
	d.put(packed(t, newerPackage, "deb"), "root/newer.deb")
	before := d.do("find / -xdev -path /proc -prune -o -path /var/lib/dpkg -prune -o -path /var/cache -prune -o -path /var/log -prune -o -path /root -prune -o -print | sort")

	if said := d.do("dpkg -i older.deb"); !strings.Contains(said, "is not running yet") || !strings.Contains(said, "Next: sudo scomconnector init --install") {
		t.Errorf("the first installation says\n%s", said)
	}
	d.do("scomconnector " + aNode + " && cp -r nodes/primary /etc/scomconnector && echo secret > /etc/scomconnector/scom-password")
	settings := d.do("cd /etc/scomconnector && find . -type f | sort | xargs sha256sum")
	if said := d.do("dpkg -i newer.deb"); !strings.Contains(said, "Next: sudo systemctl start scomconnector") {
		t.Errorf("the upgrade says\n%s", said)
	}
	if said := d.do("scomconnector version"); !strings.Contains(said, newerPackage) {
		t.Errorf("after the upgrade it runs %s", said)
	}
	d.do("test -L /etc/systemd/system/multi-user.target.wants/scomconnector.service && systemctl is-enabled scomconnector")
	d.do("dpkg --remove scomconnector && ! test -e /usr/bin/scomconnector")
	if now := d.do("cd /etc/scomconnector && find . -type f | sort | xargs sha256sum"); now != settings {
		t.Errorf("settings were\n%sand are\n%s", settings, now)
	}
	d.do("dpkg -i newer.deb && dpkg --purge scomconnector")
	after := d.do("find / -xdev -path /proc -prune -o -path /var/lib/dpkg -prune -o -path /var/cache -prune -o -path /var/log -prune -o -path /root -prune -o -print | sort")
	known := map[string]bool{"/etc/passwd-": true, "/etc/group-": true, "/etc/shadow-": true, "/etc/gshadow-": true, "/etc/subuid-": true, "/etc/subgid-": true, "/etc/.pwd.lock": true}
	for line := range strings.Lines(before) {
		known[strings.TrimSpace(line)] = true
	}
	for line := range strings.Lines(after) {
		if !known[strings.TrimSpace(line)] {
			t.Errorf("the purge leaves %s", line)
		}
	}
}

// What `service install` of the last release has set up goes on with the package's program, as the same account on the same folders.
func TestTheDebTakesOverWhatServiceInstallWrote_Slow(t *testing.T) {
	d := newDebian(t)
	d.put(packed(t, newerPackage, "deb"), "root/newer.deb")
	d.put(rig.ReleasedProgram(t, rig.LastRelease), "root/scomconnector")
	d.do("./scomconnector " + aNode + " && cp -r nodes/primary /srv/node && echo secret > /srv/node/scom-password")
	d.do(`sed -i 's|"DataDir": "data"|"DataDir": "/var/lib/alerts"|' /srv/node/node.json && mkdir /var/lib/alerts && touch /var/lib/alerts/identity.json`)
	d.do("useradd --system svc-moog && ./scomconnector service install --node /srv/node/node.json --account svc-moog --dry-run | sed 's/^systemctl daemon-reload//' | sh")
	d.do("sed -i 's/^Type=notify/&\\nEnvironment=HTTPS_PROXY=http:%%proxy:3128/' /etc/systemd/system/scomconnector.service")

	said := d.do("dpkg -i newer.deb")
	unit := d.do("cat /etc/systemd/system/scomconnector.service.d/node.conf")
	for _, want := range []string{"ExecStart=/usr/bin/scomconnector run --node /srv/node/node.json\n", "User=svc-moog\n", "StateDirectory=alerts\n", "Environment=HTTPS_PROXY=http:%%proxy:3128\n"} {
		if !strings.Contains(unit, want) {
			t.Errorf("there is no %q in\n%s\nthe installation says\n%s", want, unit, said)
		}
	}
	d.do("! test -e /etc/systemd/system/scomconnector.service && systemctl is-enabled scomconnector")
	if got := d.do("readlink -f /usr/local/bin/scomconnector /etc/systemd/system/multi-user.target.wants/scomconnector.service"); got != "/usr/bin/scomconnector\n/usr/lib/systemd/system/scomconnector.service\n" {
		t.Errorf("the old program and the old unit are now\n%s", got)
	}
	if again := d.do("scomconnector service install >/dev/null; cat /etc/systemd/system/scomconnector.service.d/node.conf"); again != unit {
		t.Errorf("service install without flags changes\n%sto\n%s", unit, again)
	}
	d.do("touch /var/lib/alerts/foreign")
	if said := d.do("dpkg --purge scomconnector"); !strings.Contains(said, "still in /var/lib/alerts") {
		t.Errorf("the purge says\n%s", said)
	}
	d.do("test -e /var/lib/alerts/foreign && ! test -L /usr/local/bin/scomconnector && test -e /srv/node/node.json")
}

// rpm itself installs, upgrades and removes the package, in a root of its own.
func TestTheRPMIsInstalledUpgradedAndRemoved_Slow(t *testing.T) {
	_, err := exec.LookPath("rpm")
	rig.Require(t, err == nil, "rpm")
	d := newDebian(t)
	rpm := func(args ...string) string {
		t.Helper()
		// Its own list of packages is empty, so it does not know that Debian has useradd.
		out, err := exec.Command("rpm", append([]string{"--root", d.root, "--nodeps", "--noplugins"}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("rpm %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	if said := rpm("--install", packed(t, olderPackage, "rpm")); !strings.Contains(said, "Next: sudo scomconnector init --install") {
		t.Errorf("the first installation says\n%s", said)
	}
	d.do("systemctl is-enabled scomconnector && scomconnector " + aNode + " && cp -r nodes/primary /etc/scomconnector")
	if said := rpm("--upgrade", packed(t, newerPackage, "rpm")); !strings.Contains(said, "Next: sudo systemctl start scomconnector") {
		t.Errorf("the upgrade says\n%s", said)
	}
	if said := d.do("scomconnector version"); !strings.Contains(said, newerPackage) {
		t.Errorf("after the upgrade it runs %s", said)
	}
	d.do("systemctl is-enabled scomconnector")
	rpm("--verify", "scomconnector")
	rpm("--erase", "scomconnector")
	d.do("! test -e /usr/bin/scomconnector && ! test -L /etc/systemd/system/multi-user.target.wants/scomconnector.service && test -s /etc/scomconnector/node.json")
}
