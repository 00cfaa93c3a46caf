package components

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// msiOf builds the package of the sources in src, as of that time, into the folder C:\name, next to its scomsdk.exe.
func (w *wine) msiOf(name, src, epoch string, flags ...string) (msi string) {
	w.t.Helper()
	cmd := exec.Command("go", append([]string{"run", "./deploy/release", "-version", name, "-targets", "windows/amd64", "-kinds", "msi", "-out", filepath.Join(w.dir, "drive_c", name)}, flags...)...)
	cmd.Dir, cmd.Env = src, append(os.Environ(), "SOURCE_DATE_EPOCH="+epoch)
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("%v\n%s", err, out)
	}
	return `C:\` + name + `\scomconnector-0.0.0~` + name + "-amd64.msi"
}

// The msi, by Wine's installer and service manager: nothing starts before there are settings; then the service delivers, goes on doing so
// through upgrades from the last release and from this version, and leaves its settings behind when the package is removed. So does a
// gateway that runs the same program.
func TestTheMSIUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	for _, tool := range []string{"wixl", "msibuild"} {
		_, err := exec.LookPath(tool)
		rig.Require(t, err == nil, tool)
	}
	w := newWine(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	drive := filepath.Join(w.dir, "drive_c")
	folder, home := filepath.Join(drive, "Program Files", "scomconnector"), filepath.Join(drive, "ProgramData", "scomconnector")
	w.build("this.exe", "scomconnector/cmd/scomconnector")
	program, other := filepath.Join(drive, "this.exe"), filepath.Join(drive, "next.exe")
	p.WriteFile(other, string(p.ReadFile(program))+"other bytes")
	last := w.msiOf("last", rig.CheckOut(t, rig.LastRelease), "1798180873")
	this := w.msiOf("this", "../..", "1798200000", "-program", program)
	next := w.msiOf("next", "../..", "1798300000", "-program", other)

	const installed = `C:\Program Files\scomconnector\scomconnector.exe`
	windows := func(build string) {
		w.do("reg", "add", `HKLM\SOFTWARE\Microsoft\Windows NT\CurrentVersion`, "/v", "CurrentBuildNumber", "/d", build, "/f")
	}
	const server2012R2, server2016 = "9600", "14393"
	windows(server2012R2)
	if _, err := w.try("msiexec", "/i", this, "/qn"); err == nil {
		t.Error("the package is installed on a Windows that is too old")
	}
	windows(server2016)
	w.do("msiexec", "/i", this, "/qn")
	w.wantService("Start", manual)
	if said := w.do("reg", "query", `HKLM\System\CurrentControlSet\Control\Session Manager\Environment`, "/v", "PATH"); !strings.Contains(said, `;C:\Program Files\scomconnector\`) {
		t.Errorf("the program is not in the PATH: %s", said)
	}
	windows(server2012R2) // where a package is installed already, it can be removed and upgraded
	w.do("msiexec", "/x", this, "/qn")

	windows(server2016)
	w.do("msiexec", "/i", last, "/qn")
	windows(server2012R2)
	settings := filepath.Join(home, "node.json")
	if out, err := exec.Command("cp", "-r", p.Procs[0].Dir+"/.", home).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	dataDir := w.secondDrive() + "/data"
	must(t, os.Rename(filepath.Join(home, "data"), w.path(dataDir)))
	p.EditFile(settings, `"DataDir": "data"`, `"DataDir": "S:/data"`)
	before := p.ReadFile(settings)
	w.awaitStart(installed)
	p.WriteFile(filepath.Join(drive, "last", "Microsoft.EnterpriseManagement.OperationsManager.dll"), "") // nobody logs on to the gateway
	for _, name := range []string{"gateway", "resting"} {
		w.do(installed, "service", "install", "--gateway", "--name", name, "--sdk", `C:\last`, "--listen", freeport.Reserve(t))
	}
	w.awaitStart(installed, "--name", "gateway")
	is := func(name, state string) {
		t.Helper()
		if said := w.do("sc.exe", "query", name); !strings.Contains(said, state) {
			t.Errorf("want %s %s, got %s", name, state, said)
		}
	}
	upgrade := func(msi, name string, restarts int) {
		t.Helper()
		w.do("msiexec", "/i", msi, "/qn")
		for file, built := range map[string]string{"scomconnector.exe": name + ".exe", "scomsdk.exe": name + "/scomsdk.exe"} {
			if !bytes.Equal(p.ReadFile(filepath.Join(folder, file)), p.ReadFile(filepath.Join(drive, built))) {
				t.Errorf("%s is not that of %s", file, msi)
			}
		}
		is("scomconnector", "RUNNING")
		is("gateway", "RUNNING")
		is("resting", "STOPPED")
		w.wantService("Start", automatic)
		log := p.ReadFile(filepath.Join(drive, "ProgramData", "scomconnector-gateway", "logs", "gateway.log"))
		if bytes.Count(log, []byte("gateway stopped")) != restarts {
			t.Errorf("want %d restarts of the gateway, got\n%s", restarts, log)
		}
		rig.RaiseTypical(p.Group, 5)
		p.AwaitAllDelivered(time.Minute)
	}
	w.putOpen(dataDir + "/open")
	upgrade(this, "this", 1)
	w.wantClosed(dataDir + "/open")
	if err := os.Link(w.path(dataDir+"/open"), w.path(dataDir+"/hard")); err != nil { // stops service install, but no upgrade
		t.Fatal(err)
	}
	upgrade(next, "next", 2)

	p.EditFile(settings, `"S:/data"`, `"C:/last"`)
	if said := w.do(installed, "package-installed"); !strings.Contains(said, "no node has used this DataDir") {
		t.Errorf("the package gives the service a folder that only node.json names:\n%s", said)
	}
	p.WriteFile(settings, string(before))

	repeated := []string{installed, "service", "install", "--gateway", "--name", "repeated", "--sdk", `C:\last`, "--listen", freeport.Reserve(t)}
	w.do(append(repeated, "--account", "LocalSystem")...)
	if said := w.do(repeated...); !strings.Contains(said, "the service's account, LocalSystem, must be able to read") {
		t.Errorf("a repeated install names another account:\n%s", said)
	}

	w.do("msiexec", "/x", next, "/qn")
	if said, err := w.try("sc.exe", "query", "scomconnector"); err == nil && strings.Contains(said, "STATE") {
		t.Errorf("after the removal there is still a service: %s", said)
	}
	is("gateway", "STOPPED")
	if _, err := os.Stat(filepath.Join(folder, "scomconnector.exe")); err == nil {
		t.Error("the removal leaves the program")
	}
	if after := p.ReadFile(settings); !bytes.Equal(after, before) {
		t.Errorf("the settings were not left as they were:\n%s", after)
	}
}

// Windows ignores case in a service's name, so that of Moogsoft's connector can be the same as the node's.
func TestAForeignServiceIsLeftAloneUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	w := newWine(t)
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	const program, foreign = `C:\scomconnector.exe`, `C:\Moogsoft\SCOMConnector.exe`
	w.do("sc.exe", "create", "SCOMConnector", "binPath=", foreign)
	w.do(program, "package-installed")
	w.wantService("ImagePath", foreign)
	for _, command := range []string{
		"service start", "service stop", "service uninstall", "package-replaced", "package-removed",
		"init --install --primary 127.0.0.1 --scom http://127.0.0.1:1 --scom-user svc",
	} {
		if said, err := w.try(strings.Fields(program + " " + command)...); err == nil || !strings.Contains(said, "belongs to another program") {
			t.Errorf("%s: got %v, %s", command, err, said)
		}
	}
	w.wantService("ImagePath", foreign)
	if _, err := os.Stat(w.path("ProgramData/scomconnector")); err == nil {
		t.Error("the refused init leaves a folder")
	}
}
