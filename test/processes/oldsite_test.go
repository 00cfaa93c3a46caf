package processes

import (
	"io/fs"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// oldSite is a plant whose Moogsoft has alerts of the old connector.
type oldSite struct {
	*rig.Testbed
	t        *testing.T
	moogsoft *publishertest.Moogsoft
	graze    string // its URL
	oldURL   string // where the old connector takes close requests
}

func newOldSite(t *testing.T, mapping publishertest.Mapping) *oldSite {
	s := &oldSite{Testbed: rig.NewTestbed(t, rig.TestbedOptions{}), t: t, oldURL: "http://" + freeport.Reserve(t)}
	s.moogsoft = publishertest.NewMoogsoft(s.Receiver, mapping)
	graze := httptest.NewServer(s.moogsoft)
	t.Cleanup(graze.Close)
	s.graze = graze.URL
	s.WriteFile(s.Path("graze-password"), "\ufeff"+publishertest.GrazePassword+"\r\n")
	return s
}

// run runs a command of the program on the first node, and checks its exit code and what it prints.
func (s *oldSite) run(line string, code int, says ...string) string {
	s.t.Helper()
	args := strings.Fields(strings.ReplaceAll(line, "https://moog.contoso.com", s.graze))
	if slices.Contains(args, "--moogsoft") && !slices.Contains(args, "--moogsoft-password-file") {
		args = append(args, "--moogsoft-password-file", s.Path("graze-password"))
	}
	got, out := rig.RunProgram(s.t, nil, append(args, "--node", filepath.Join(s.Procs[0].Dir, "node.json"))...)
	s.t.Logf("$ %s\n%s", line, out)
	if got != code {
		s.t.Fatalf("%s: exit code %d, want %d", line, got, code)
	}
	for _, text := range says {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			s.t.Errorf("%s does not say %q", line, text)
		}
	}
	return out
}

// unchanged returns a function that fails unless SCOM, Moogsoft and the node's folder, which has DataDir, are still as they are now.
func (s *oldSite) unchanged() func() {
	look := func() []any {
		files := map[string]string{}
		err := filepath.WalkDir(s.Procs[0].Dir, func(path string, d fs.DirEntry, err error) error {
			if files[path] = "folder"; err == nil && !d.IsDir() {
				files[path] = string(s.ReadFile(path))
			}
			return err
		})
		if err != nil {
			s.t.Fatal(err)
		}
		return []any{s.Group.Snapshot(), s.Receiver.Counts().Requests, s.moogsoft.Alerts(), files}
	}
	before := look()
	return func() {
		s.t.Helper()
		for i, now := range look() {
			if !reflect.DeepEqual(before[i], now) {
				s.t.Errorf("the trial has changed %s", []string{"SCOM", "the LAM", "Moogsoft", "the node's folder"}[i])
			}
		}
	}
}
