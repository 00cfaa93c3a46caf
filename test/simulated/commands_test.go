package simulated

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/cli"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/test/rig"
)

// atTerminal is inWorld for commands that read a node's files. No node runs yet. The servers have
// IP addresses, because doctor would send a name to the machine's name server.
func atTerminal(t *testing.T, s site, f func(w *world)) {
	t.Parallel()
	aloneAtTerminal(t, s, f)
}

// aloneAtTerminal is atTerminal for a test that sets environment variables.
func aloneAtTerminal(t *testing.T, s site, f func(w *world)) {
	s.home = cmp.Or(s.home, t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, s)
		defer w.close()
		w.consoleURL = "http://127.0.1.%d:80/OperationsManager"
		w.lamAddress = `"MoogUrl": "http://127.0.2.%d:80/events/scom"`
		for i, console := range w.consoles {
			w.serveAt(fmt.Sprintf("127.0.1.%d:80", i+1), console)
		}
		for i, lam := range w.lams {
			w.serveAt(fmt.Sprintf("127.0.2.%d:80", i+1), lam)
		}
		for _, id := range w.members {
			rig.WriteSecret(t, w.folder(id), "node.json", strings.Replace(w.nodeText(id), `"unused"`, `"data"`, 1))
			rig.WriteSecret(t, w.folder(id), settings.ClusterFileName, w.clusterText())
		}
		w.adjust = func(o *daemon.Options) {
			o.Node, _ = settings.LoadNode(filepath.Join(o.Node.Dir, "node.json")) // start has parsed the same text
			o.ClusterFile = filepath.Join(o.Node.Dir, settings.ClusterFileName)
			o.Memory, o.RecordDir = nil, ""
			if o.ClusterText != nil {
				o.ClusterText, _ = os.ReadFile(o.ClusterFile)
			}
		}
		f(w)
	})
}

// serveAt runs a simulator until the test ends.
func (w *world) serveAt(address string, simulator interface {
	Serve(net.Listener)
	Close()
}) {
	ln, err := w.net.Listen(address)
	if err != nil {
		w.t.Fatal(err)
	}
	simulator.Serve(ln)
	w.t.Cleanup(simulator.Close)
}

// startNodes waits for the first polls, since a new pager skips earlier alerts.
func (w *world) startNodes() {
	for _, id := range w.members {
		w.start(id)
	}
	w.await("each pipeline has polled", time.Minute, func() bool {
		all := w.status("primary").Pipelines
		return len(all) > 0 && !slices.ContainsFunc(all, func(p v1.Pipeline) bool { return p.Cursor.IsZero() })
	})
}

// file returns the path of a file in the Primary's folder.
func (w *world) file(name string) string { return filepath.Join(w.folder("primary"), name) }

func (w *world) readFile(name string) string {
	text, err := os.ReadFile(w.file(name))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

// writeFile writes the text with the edits, which are pairs of old and new text, and returns the path.
func (w *world) writeFile(name, text string, edits ...string) string {
	rig.WriteSecret(w.t, w.folder("primary"), name, strings.NewReplacer(edits...).Replace(text))
	return w.file(name)
}

// typed runs a command at the Primary's terminal. input is what the operator types when it asks.
func (w *world) typed(input string, args ...string) (out, errs string, code int) {
	var stdout, stderr strings.Builder
	env := cli.Env{
		In:   strings.NewReader(input),
		Out:  &stdout,
		Err:  &stderr,
		Dir:  w.folder("primary"),
		Dial: w.net.Dialer(browserHost),
	}
	code = cli.Run(w.t.Context(), env, args)
	return stdout.String(), stderr.String(), code
}

// runsWith types a command, checks its exit code, and returns its standard output. The command must
// print each of the texts, however it wraps them, and none of those that begin with "!".
func (w *world) runsWith(input, line string, code int, texts ...string) string {
	w.t.Helper()
	out, errs, got := w.typed(input, strings.Fields(line)...)
	if got != code {
		w.t.Fatalf("%s: got the exit code %d, want %d:\n%s%s", line, got, code, out, errs)
	}
	unwrapped := strings.Join(strings.Fields(out+errs), " ")
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(unwrapped, text) == absent {
			w.t.Errorf("%s prints %q: got %t, want %t:\n%s%s", line, text, absent, !absent, out, errs)
		}
	}
	return out
}

// runs is runsWith for a command that gets no input.
func (w *world) runs(line string, code int, texts ...string) string {
	w.t.Helper()
	return w.runsWith("", line, code, texts...)
}

// decoded parses what a command has printed with --json.
func decoded[T any](w *world, out string) (result T) {
	w.t.Helper()
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		w.t.Fatalf("%v in %s", err, out)
	}
	return result
}
