package components

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// release builds archives of the sources in src, as of that hour.
func release(t *testing.T, src, targets string, flags ...string) (dist string) {
	t.Helper()
	dist = t.TempDir()
	args := []string{"run", "./deploy/release", "-version", "test", "-revision", "c0ffee", "-out", dist, "-targets", targets}
	cmd := exec.Command("go", append(args, flags...)...)
	cmd.Dir = src
	cmd.Env = append(os.Environ(), "SOURCE_DATE_EPOCH=1767323045")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("release: %v\n%s", err, out)
	}
	return dist
}

// The same sources in two folders make archives of the same bytes, and these hold what an operator needs.
func TestReleasesAreReproducible_Slow(t *testing.T) {
	rig.ParallelLong(t)
	elsewhere := filepath.Join(t.TempDir(), "some other", "place")
	tracked, err := exec.Command("git", "-C", "../..", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(tracked), "\x00"), "\x00") {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if errors.Is(err, os.ErrNotExist) {
			continue // deleted, and not committed yet
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(filepath.Join(elsewhere, name)), 0o755), os.WriteFile(filepath.Join(elsewhere, name), text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	const targets = "linux/amd64,windows/amd64"
	one, two := release(t, "../..", targets), release(t, elsewhere, targets)
	sums, err := os.ReadFile(filepath.Join(one, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"SHA256SUMS"}
	for line := range strings.Lines(string(sums)) {
		names = append(names, strings.Fields(line)[1])
	}
	for _, name := range names {
		a, errA := os.ReadFile(filepath.Join(one, name))
		b, errB := os.ReadFile(filepath.Join(two, name))
		if err := errors.Join(errA, errB); err != nil || !bytes.Equal(a, b) {
			t.Errorf("%s differs between two folders: %v", name, err)
		}
	}
	unpacked := unpack(t, filepath.Join(one, "scomconnector-test-linux-amd64.tar.gz"))
	zipped := listed(t, filepath.Join(one, "scomconnector-test-windows-amd64.zip"))
	for _, name := range []string{"README.md", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "api/openapi.yaml", "docs/install.md", "docs/alerts.md", "deploy/Dockerfile", "deploy/compose.yaml", "deploy/haproxy.cfg", "deploy/moogsoft/AlertMgr.js"} {
		if _, err := os.Stat(filepath.Join(unpacked, name)); err != nil {
			t.Error(err)
		}
		if !zipped["scomconnector-test-windows-amd64/"+name] {
			t.Errorf("the zip has no %s", name)
		}
	}
	if !zipped["scomconnector-test-windows-amd64/scomconnector.exe"] {
		t.Error("the zip has no program")
	}
	if _, err := exec.LookPath("mcs"); err == nil && (!zipped["scomconnector-test-windows-amd64/scomsdk.exe"] || !zipped["scomconnector-test-windows-amd64/scomsdk.cs"]) {
		t.Error("the zip lacks the way to SCOM's SDK")
	}
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		return
	}
	out, err := exec.Command(filepath.Join(unpacked, "scomconnector"), "version").Output()
	if err != nil || !strings.HasPrefix(string(out), "scomconnector test (") || !strings.HasSuffix(string(out), " commit c0ffee\n") {
		t.Errorf("the program says %q, %v", out, err)
	}
	check := exec.Command("sha256sum", "--check", "SHA256SUMS")
	check.Dir = one
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	for _, kind := range []string{".tar.gz", ".zip", ".cdx.json", ".deb", ".rpm", ".msi"} {
		if !strings.Contains(string(sums), kind+"\n") {
			rig.Require(t, false, "program that builds a "+kind)
		}
	}
	checkLicenses(t, one, unpacked)
	if !zipped["scomconnector-test-windows-amd64/"+licensesFile] {
		t.Error("the zip has no licences")
	}
}

const (
	licensesFile = "THIRD-PARTY-LICENSES.txt"
	raftSource   = "Licence: MPL-2.0\nSource: https://pkg.go.dev/github.com/hashicorp/raft@v"
)

// checkLicenses wants a licence for each linked module, in the archive, the bill of materials and the packages.
func checkLicenses(t *testing.T, dist, unpacked string) {
	t.Helper()
	var bill struct {
		Components []struct {
			Name, Version string
			Licenses      []struct{ Expression string }
		}
	}
	info, errInfo := buildinfo.ReadFile(filepath.Join(unpacked, "scomconnector"))
	text, errText := os.ReadFile(filepath.Join(unpacked, licensesFile))
	encoded, errBill := os.ReadFile(filepath.Join(dist, "scomconnector-test-linux-amd64.cdx.json"))
	must(t, errors.Join(errInfo, errText, errBill, json.Unmarshal(encoded, &bill)))
	if got, want := len(bill.Components), len(info.Deps)+1; got != want {
		t.Errorf("the bill has %d components, want %d with Go itself", got, want)
	}
	wanted := []string{raftSource, "Licence: BSD-3-Clause\nSource: https://go.dev/dl/\n\n--- LICENSE ---\n\nCopyright 2009 The Go Authors"}
	for _, c := range bill.Components {
		if len(c.Licenses) != 1 || c.Licenses[0].Expression == "" {
			t.Fatalf("the bill has no licence for %s", c.Name)
		}
		wanted = append(wanted, c.Name+" "+c.Version+"\nLicence: "+c.Licenses[0].Expression)
	}
	for _, want := range wanted {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q", licensesFile, want)
		}
	}
	for _, list := range []string{"dpkg-deb --contents *.deb", "rpm -qlp *.rpm", "msiextract --list *.msi"} {
		cmd := exec.Command("sh", "-c", list)
		cmd.Dir = dist
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), licensesFile) {
			t.Errorf("%s shows no licences: %v\n%s", list, err, out)
		}
	}
}

// unpack is tar -xzf; it returns the one folder in it.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zr, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	top := ""
	for tr := tar.NewReader(zr); ; {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return filepath.Join(dir, top)
		}
		if err != nil || !filepath.IsLocal(h.Name) {
			t.Fatalf("%s: %v", h.Name, err)
		}
		top, _, _ = strings.Cut(h.Name, "/")
		text, err := io.ReadAll(tr)
		path := filepath.Join(dir, h.Name)
		must(t, errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, text, h.FileInfo().Mode())))
	}
}

func listed(t *testing.T, archive string) map[string]bool {
	t.Helper()
	zr, err := zip.OpenReader(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer zr.Close()
	all := map[string]bool{}
	for _, f := range zr.File {
		all[f.Name] = true
	}
	return all
}
