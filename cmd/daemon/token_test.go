package daemon

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon/tokens"
	"scomconnector/cmd/settings"
)

// A token is exchanged while the node runs; what is no token leaves the one before in use, and is logged once, without its content.
func TestATokenIsReadAgainWhenItsFileChanges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "operator-token")
	write := func(text string) {
		t.Helper()
		must(t, os.WriteFile(path+".new", []byte(text), 0o600))
		must(t, os.Rename(path+".new", path))
	}
	var log bytes.Buffer
	write("first-one\n")
	now, err := tokens.New(settings.Auth{OperatorTokenFile: path}, hclog.New(&hclog.LoggerOptions{Output: &log})).Open(tokens.OperatorKey)
	must(t, err)
	want := func(token string) {
		t.Helper()
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				if got := now(); got != token {
					t.Errorf("got %q, want %q", got, token)
				}
			})
		}
		all.Wait()
	}
	want("first-one")
	write("the-second")
	want("the-second")
	write("\n")
	want("")
	write("\xff\xfe\r\x00\n\x00")
	want("")
	must(t, os.Remove(path))
	want("")
	write("\xef\xbb\xbfthird \r\n") // as Windows' editors write it
	want("third")
	text := log.String()
	if strings.Count(text, "has changed and was reloaded") != 2 {
		t.Errorf("it logs\n%s", text)
	}
	for _, secret := range []string{"first-one", "the-second", "third"} {
		if strings.Contains(text, secret) {
			t.Errorf("the log holds %q", secret)
		}
	}
	if got, err := tokens.New(settings.Auth{ReadTokenFile: ""}, hclog.NewNullLogger()).Open(tokens.ReadKey); got != nil || err != nil {
		t.Errorf("no name: got a token, or %v", err)
	}
	_, err = tokens.New(settings.Auth{ReadTokenFile: path + ".none"}, hclog.NewNullLogger()).Open(tokens.ReadKey)
	if err == nil || !strings.Contains(err.Error(), "Auth.ReadTokenFile") {
		t.Errorf("no file at the start: got %v", err)
	}
}

func TestAStraySecondLineIsATokenOnlyIfItWasOneBefore(t *testing.T) {
	first := strings.Repeat("A", 64)
	for _, second := range []string{"Zm8=", "for the moobot"} {
		path := filepath.Join(t.TempDir(), "token")
		both := first + "\n" + second
		for _, c := range []struct{ atStart, valid, warning string }{
			{both, first, "is ignored"},
			{first, first, "is ignored"},
			{second, both, "holds an old token"},
		} {
			os.WriteFile(path, []byte(c.atStart), 0o600)
			files := tokens.New(settings.Auth{CallbackTokenFile: path}, hclog.NewNullLogger())
			valid, err := files.Open(tokens.CallbackKey)
			must(t, err)
			os.WriteFile(path, []byte(both), 0o600)
			warnings := strings.Join(files.Warnings("primary"), "\n")
			if got := valid(); got != c.valid || !strings.Contains(warnings, c.warning) || strings.Contains(warnings, second) {
				t.Errorf("started with %q: got %q and %q, want %q and %q", c.atStart, got, warnings, c.valid, c.warning)
			}
		}
	}
}

// What is the node's own fault stops /healthz; what others must mend stops /readyz alone.
func TestWhatANodeCannotDoByItself(t *testing.T) {
	f := newFakeCluster(t, 2, "secondary", "secondary").seeded("")
	n := nodeOf(f, nil)
	if got := n.livenessProblems(); len(got) > 0 {
		t.Errorf("a healthy node: %q", got)
	}
	n.coord = brokenStore{f}
	n.stopping.Store(true)
	want := []string{"this node is stopping", "the store has failed: input/output error"}
	if got := n.livenessProblems(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := n.readinessProblems(); len(got) < 2 || !slices.Equal(got[:2], want) {
		t.Errorf("and it is not ready for the same reasons: got %q", got)
	}
}

type brokenStore struct{ coordinator }

func (brokenStore) Health() cluster.Health { return cluster.Health{StoreFault: "input/output error"} }
