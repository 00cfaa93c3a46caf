package service

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// packaged is the usual node with the program of a package.
func packaged() Spec {
	s := usual()
	s.Program = PackagedProgram
	return s
}

// The package's unit is enough for what init makes; for other nodes something is added, which takes back what it replaces.
func TestTheServiceOfAPackage(t *testing.T) {
	golden(t, "packaged.service", PackagedUnitText())
	p, err := packagedInstall(packaged(), ExistingUnit{}, true, true)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "packaged.sh", p.String())
	valid(t, p.String())

	other := unusual()
	other.Name, other.Program = DefaultName, PackagedProgram
	if p, err = packagedInstall(other, ExistingUnit{}, true, true); err != nil {
		t.Fatal(err)
	}
	golden(t, "packaged-unusual.sh", p.String())
	valid(t, p.String())
}

// Every unit that service install has written is understood, with what an administrator has added to it, and so is what is added to
// the package's unit.
func TestAPackageTakesOverWhatServiceInstallWrote(t *testing.T) {
	for name, s := range map[string]Spec{"usual": usual(), "unusual": unusual()} {
		s.Name, s.Program = DefaultName, "/usr/local/bin/scomconnector"
		if s.Account == "" {
			s.Account = DefaultName
		}
		text := strings.Replace(unitText(s), "\nType=notify\n", "\nType=notify\nEnvironment=HTTPS_PROXY=http://proxy:3128\nMemoryMax=1G\n", 1)
		f, ok := parseExistingUnit(text)
		if !ok || f.NodeFile != s.NodeFile || f.ConfigFile != s.ConfigFile || f.Account != s.Account {
			t.Errorf("%s: got %+v, %v", name, f, ok)
		}
		s.Program = PackagedProgram
		p, err := packagedInstall(s, f, true, false)
		if err != nil {
			t.Fatal(err)
		}
		script := p.String()
		for _, want := range []string{"\nEnvironment=HTTPS_PROXY=http://proxy:3128\nMemoryMax=1G\nEND\n", "\nrm -f /etc/systemd/system/scomconnector.service\n"} {
			if !strings.Contains(script, want) {
				t.Errorf("%s: there is no %q in\n%s", name, want, script)
			}
		}
		if strings.Contains(script, "systemctl") {
			t.Errorf("%s: no systemd runs, and it is called:\n%s", name, script)
		}
		_, added, _ := strings.Cut(script, "<<'END'\n")
		added, _, _ = strings.Cut(added, "END\n")
		again, ok := parseExistingUnit(added)
		if !ok || again.NodeFile != s.NodeFile || again.Account != s.Account {
			t.Errorf("%s: from what was added: got %+v, %v", name, again, ok)
		}
		if got := s.dropInText(again.customLines(s)); got != added {
			t.Errorf("%s: the second time something else is added:\n%s\nwant\n%s", name, got, added)
		}
	}
	for _, text := range []string{"", "[Service]\nExecStart=/usr/local/bin/scomconnector run\n",
		generatedHeader + ".\n[Service]\nUser=a\nExecStart=/bin/sh -c 'scomconnector run'\n"} {
		if f, ok := parseExistingUnit(text); ok {
			t.Errorf("%q is not ours: got %+v", text, f)
		}
	}
}

// systemd itself reads the package's unit with what is added to it.
func TestSystemdTakesThePackagesUnit(t *testing.T) {
	analyze := need(t, "systemd-analyze")
	s := unusual()
	s.Name, s.Program = DefaultName, PackagedProgram
	dir := t.TempDir()
	text := strings.ReplaceAll(PackagedUnitText()+"\n"+s.dropInText(customLines{}), PackagedProgram, "/bin/true") // which is there
	file := filepath.Join(dir, "scomconnector.service")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(analyze, "verify", "--man=no", file).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// While DataDir's disk is not mounted, a node that can write to that path would start a new cluster there.
func TestAStartDoesNotPrepareAMovedDataDir(t *testing.T) {
	s := packaged()
	s.DataDir = "/mnt/disk/node"
	for line := range strings.Lines(s.dropInText(customLines{})) {
		if strings.HasPrefix(line, "ExecStartPre=") && strings.Contains(line, s.DataDir) {
			t.Errorf("got %s", line)
		}
	}
}
