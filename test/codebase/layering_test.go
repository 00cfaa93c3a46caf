package codebase

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// mayImport says which other folders the packages of a folder may import. A package belongs to the longest folder that contains it, and
// may import the rest of that folder, poller/alert, poller/ledger and poller/kit. An entry that ends with a slash includes the folders below it.
var mayImport = map[string][]string{
	"poller/alert":           {},
	"poller/kit":             {},
	"poller/decide":          {},
	"poller/rejections":      {},
	"poller/window":          {"poller/decide"},
	"poller/ledger":          {},
	"poller/alarms":          {},
	"poller/source":          {"poller/mirror", "publisher/normalise"},
	"poller/mirror":          {"poller/window"},
	"poller/summary":         {"poller/decide"},
	"poller/pipeline":        {"poller/decide", "poller/summary", "poller/rejections", "poller/window", "poller/mirror", "poller/alarms"},
	"poller/scom":            {},
	"poller/writeback":       {},
	"poller/syncback":        {},
	"publisher/normalise":    {},
	"publisher":              {"publisher/normalise", "poller/decide", "poller/syncback"},
	"cluster/state":          {},
	"cluster":                {"cluster/state"},
	"cluster/raftnode":       {"cluster", "cluster/state"},
	"cluster/etcdnode":       {"cluster", "cluster/state"},
	"api/v1":                 {},
	"api/client":             {"api/v1"},
	"api":                    {"api/v1", "publisher/normalise"},
	"deploy/service":         {},
	"cmd/settings":           {"cluster", "cluster/state", "poller/decide", "poller/scom", "poller/syncback", "publisher/", "deploy/service"},
	"cmd/settings/preflight": {"api/client", "api/v1", "cluster/", "deploy/service", "cmd/settings"},
	"cmd/setup":              {"cluster", "poller/scom", "deploy/moogsoft", "deploy/service", "cmd/settings/"},
	"cmd/daemon":             {"api/", "cluster/", "poller/", "publisher/", "deploy/service", "cmd/settings/"},
	"cmd/tools":              {"api/", "cluster/", "poller/scom", "poller/syncback", "publisher/", "deploy/service", "cmd/settings/", "cmd/daemon"},
	"cmd/demo":               {"api/client", "api/v1", "cluster", "cluster/state", "cmd/daemon/", "cmd/settings"},
	"cmd/cli":                {"api/", "cluster/", "poller/", "publisher/", "cmd/", "deploy/service"},
	"cmd/scomconnector":      {"cmd/cli"},
	"deploy/moogsoft":        {},
	"deploy/release":         {"poller/scom", "deploy/service"},
}

// standardOnly may import no other module: every package, or other people's programs, would depend on it.
var standardOnly = []string{"poller/alert", "poller/ledger", "poller/kit/human", "poller/kit/wording", "api/v1"}

// folderOf is the key of mayImport that a package belongs to; "." if there is none.
func folderOf(pkg string) string {
	for pkg != "." && mayImport[pkg] == nil {
		pkg = path.Dir(pkg)
	}
	return pkg
}

// fakes may be imported by tests and by the demo, and import nothing of what they fake.
var fakes = []string{
	"poller/scom/scomtest", "poller/scom/sdk/sdktest", "publisher/publishertest", "cluster/clustertest", "test/seeded", "test/convergence",
	"test/rig", "test/browser", "test/simulated", "test/processes", "test/components", "test/codebase", "test/bench",
	"test/pipenet", "test/memdisk", "test/etcdrig", "test/freeport", "test/logbuf", "test/testmain", "test/agenttools", "test/sdkrelay",
	"cmd/setup/scaffold/aztest", "poller/kit/wording/wordingtest", "test/jsonformat", "test/templatetest",
}

// fakeMayImport are exceptions to "nothing of ours".
var fakeMayImport = map[string][]string{
	"cluster/clustertest": {
		"cluster", "cluster/peer", "cluster/state", "cluster/raftnode", "cluster/raftnode/folder", "cluster/raftnode/claims", "poller/alert",
		"poller/ledger", "test/pipenet", "test/memdisk",
	},
	"test/browser":    {"test/rig", "test/testmain"},
	"test/pipenet":    {},
	"test/memdisk":    {"cluster/raftnode/folder"},
	"test/etcdrig":    {"test/freeport", "test/testmain"},
	"test/freeport":   {},
	"test/testmain":   {},
	"test/logbuf":     {},
	"test/jsonformat": {},
	"test/seeded":     {},
	"test/agenttools": {},
	"test/sdkrelay":   {},

	"poller/kit/wording/wordingtest": {"poller/alert", "poller/kit/wording"},

	"poller/scom/sdk/sdktest": {"poller/scom/scomtest", "poller/scom/sdk/scomsdk", "test/testmain"},
}

type pkg struct {
	ImportPath string
	Imports    []string
}

func packages(t *testing.T) []pkg {
	t.Helper()
	// By folder, and whatever is missing: for an import path Go would ask all modules, also those that no build on this platform needs.
	list := exec.Command("go", "list", "-e", "-json=ImportPath,Imports", "./...")
	list.Dir = "../.."
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var all []pkg
	dec := json.NewDecoder(strings.NewReader(string(out)))
	for {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

func TestImportsFollowTheFolders(t *testing.T) {
	t.Parallel()
	unused := maps.Clone(mayImport)
	for _, p := range packages(t) {
		from := strings.TrimPrefix(p.ImportPath, "scomconnector/")
		switch {
		case slices.Contains(fakes, from):
			checkFake(t, from, p.Imports)
		case folderOf(from) == ".":
			t.Errorf("%s is in no known folder: put the code where it belongs, or add its folder to mayImport", from)
		default:
			delete(unused, folderOf(from))
			for _, imp := range p.Imports {
				checkImport(t, from, imp)
			}
		}
	}
	if len(unused) > 0 {
		t.Errorf("go list shows no package in %v", slices.Sorted(maps.Keys(unused)))
	}
}

func checkImport(t *testing.T, from, imp string) {
	t.Helper()
	to, ours := strings.CutPrefix(imp, "scomconnector/")
	own := folderOf(from)
	covers := func(entry string) bool {
		return entry == folderOf(to) || strings.HasSuffix(entry, "/") && strings.HasPrefix(to+"/", entry)
	}
	switch {
	case !ours:
		if host, _, _ := strings.Cut(imp, "/"); strings.Contains(host, ".") && slices.Contains(standardOnly, from) {
			t.Errorf("%s imports %s: only the standard library is allowed there", from, imp)
		}
	case slices.Contains(fakes, to):
		if own != "cmd/demo" {
			t.Errorf("%s imports the fake %s: only tests and the demo may", from, to)
		}
	case !slices.ContainsFunc(slices.Concat(mayImport[own], []string{own, "poller/alert", "poller/ledger", "poller/kit"}), covers):
		t.Errorf("%s imports %s, but %s may import only %v: declare an interface, and let cmd/daemon connect the two", from, to, own, mayImport[own])
	}
}

func checkFake(t *testing.T, from string, imports []string) {
	t.Helper()
	if from == "test/rig" { // it drives the program, and fakes nothing
		return
	}
	for _, imp := range imports {
		to, ours := strings.CutPrefix(imp, "scomconnector/")
		if ours && !slices.Contains(fakeMayImport[from], to) {
			t.Errorf("the fake %s imports %s: it must answer from the facts, not from our code", from, to)
		}
	}
}
