package codebase

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"scomconnector/test/rig"
)

// failingModule has a package for each way in which `go test` fails, and one that passes.
func failingModule(t *testing.T) (dir string) {
	files := fstest.MapFS{"go.mod": {Data: []byte("module scratch\n\ngo 1.27\n")}}
	for name, body := range map[string]string{
		"passes":  ``,
		"fails":   `t.Run("seed=42", func(t *testing.T) { for i := range 500 { t.Log("noise", i) }; t.Error("alert lost"); t.Log("a log") })`,
		"panics":  `panic("in the test")`,
		"crashes": `go func() { panic("in a goroutine") }(); select {}`,
		"hangs":   `t.Run("seed=7", func(*testing.T) { select {} })`,
		"exits":   `println("last words"); os.Exit(3)`,
		"broken":  `missing()`,
	} {
		source := `package p; import ("os"; "testing"); var _ = os.Exit; func Test_` + name + `(t *testing.T) { ` + body + " }\n"
		files[name+"/"+name+"_test.go"] = &fstest.MapFile{Data: []byte(source)}
	}
	dir = t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTheLastLinesOfCINameWhatFailed(t *testing.T) {
	rig.ParallelLong(t)
	steps, err := filepath.Abs("../../.ci/steps")
	if err != nil {
		t.Fatal(err)
	}
	dir := failingModule(t)
	for _, c := range []struct {
		script, last string
		names        []string
	}{
		{`enqueue a true; start_queue; required b true; finish_queue`, "PASSED: all 2 steps", nil},
		{`step tests go test -vet=off -skip hangs ./...; step later seq 100`, "FAILED: tests", []string{
			"scratch/fails", "Test_fails/seed=42", "alert lost", "Test_panics", "panic: in a goroutine", "crashes_test.go:1",
			"scratch/exits", "last words", "scratch/broken does not build", "undefined: missing",
		}},
		{`step tests go test -vet=off -timeout 5s ./hangs`, "FAILED: tests", []string{"scratch/hangs", "timed out", "Test_hangs/seed=7"}},
		{`enqueue lint sh -c 'echo "a finding"; exit 2'; enqueue vet true; start_queue; finish_queue`, "FAILED: lint", []string{"a finding"}},
		{`enqueue slow sleep 600; start_queue; required early ls absent; step later false`, "FAILED: slow (not finished), early", []string{"absent"}},
		{`step a echo NOT CHECKED: x; step b true; step c echo NOT CHECKED: y`, "PASSED: 1 of 3 steps; NOT CHECKED: a, c", nil},
		{`step a echo NOT CHECKED: x; step b false`, "FAILED: b; NOT CHECKED: a", nil},
		{`budgets=([a]=2.5 ["b c"]=1); step a true; step "b c" true`, "PASSED: all 2 steps", []string{" 2.5\nb c ", " 3.5\n"}},
		{`step a true; false`, "FAILED: ci itself, with exit status 1", nil},
	} {
		cmd := exec.Command("bash", "-c", `set -euo pipefail; . "$1"; `+c.script, "ci", steps)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		_, report, _ := strings.Cut(string(out), "== durations\n")
		t.Logf("%s:\n%s", c.script, report)
		if !strings.HasSuffix(report, c.last+"\n") || (err == nil) != strings.HasPrefix(c.last, "PASSED") {
			t.Errorf("it ended with %v, want the last line %q", err, c.last)
		}
		if strings.Count(report, "noise") > 1 || strings.Contains(report, "scratch/passes") {
			t.Error("the report has more than what failed")
		}
		for _, name := range c.names {
			if !strings.Contains(report, name) {
				t.Errorf("the report lacks %q", name)
			}
		}
	}
}

// A copy of .ci/packages runs with its policy file in a scratch folder, and an apt-get that prints that file and fails.
func TestAFailedInstallationRestoresTheServicePolicy(t *testing.T) {
	script, err := os.ReadFile("../../.ci/packages")
	if err != nil {
		t.Fatal(err)
	}
	const standIns = `command() { false; }; apt-get() { [ "$1" = update ] || { cat policy-rc.d >&2; false; }; }; `
	for _, before := range []string{"", "the site's policy"} {
		cmd := exec.Command("bash", "-c", standIns+strings.ReplaceAll(string(script), "/usr/sbin/", "./"))
		cmd.Dir = t.TempDir()
		policy := filepath.Join(cmd.Dir, "policy-rc.d")
		if before != "" {
			os.WriteFile(policy, []byte(before), 0o700)
		}
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "exit 101") {
			t.Errorf("got %v, %s; want a failure while services may not start", err, out)
		}
		if after, _ := os.ReadFile(policy); string(after) != before {
			t.Errorf("the policy is %q, want %q", after, before)
		}
	}
}
