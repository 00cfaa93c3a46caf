package codebase

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// floors says on which floor each package lives. An import may only go down; within one floor it is
// allowed only along the arrows below. A package that is missing here fails the test: it needs a home.
var floors = map[string]int{
	"poller/alert":                0,
	"poller/kit/human":            0,
	"poller/kit/wording":          0,
	"cluster/state":               1,
	"deploy/moogsoft":             1,
	"publisher/normalise":         1,
	"poller/decide":               1,
	"poller/kit/certfile":         1,
	"poller/kit/redact":           1,
	"poller/kit/retry":            1,
	"poller/kit/netfault":         1,
	"poller/kit/resolve":          1,
	"cluster":                     2,
	"cluster/peer":                2,
	"cluster/datadir":             2,
	"cluster/lead":                2,
	"cluster/raftnode":            2,
	"cluster/etcdnode":            2,
	"poller":                      2,
	"poller/scom":                 2,
	"poller/writeback":            2,
	"cmd/daemon/recorder/record":  2,
	"poller/scom/auth":            2,
	"poller/scom/capture":         2,
	"poller/scom/rest":            1,
	"poller/scom/sdk":             2,
	"publisher":                   2,
	"publisher/azure":             2,
	"publisher/graze":             2,
	"api/v1":                      3,
	"api":                         3,
	"api/client":                  3,
	"api/page":                    3,
	"cmd/settings":                4,
	"cluster/pki":                 4,
	"cmd/setup/importer":          4,
	"cmd/setup/scaffold":          4,
	"cmd/settings/compat":         4,
	"cmd/setup/joinfile":          4,
	"cmd/setup/install":           4,
	"cmd/setup/members":           4,
	"cmd/system/logging":          4,
	"cmd/daemon":                  4,
	"cmd/daemon/failover":         4,
	"cmd/daemon/health":           4,
	"cmd/daemon/operator":         4,
	"cmd/daemon/recorder/trace":   4,
	"cmd/daemon/trial":            4,
	"cmd/daemon/delivery":         4,
	"cmd/daemon/recorder":         4,
	"cmd/daemon/rpc":              4,
	"cmd/daemon/recorder/history": 4,
	"cmd/system/service":          4,
	"cmd/tools/doctor":            4,
	"cmd/tools/gateway":           4,
	"cmd/tools/agentcert":         4,
	"cmd/tools/agents":            4,
	"cmd/scomconnector":           5,
	"deploy/release":              5,

	"cluster/raftnode/folder": 2,
	"cluster/raftnode/claims": 2,
	"poller/scom/sdk/scomsdk": 1,
}

// sideways are the arrows allowed within a floor.
var sideways = map[string][]string{
	"poller/alert":       {"poller/kit/wording", "poller/kit/human"},
	"poller/kit/wording": {"poller/kit/human"},
	"cluster/peer":       {"cluster"},
	"cluster/pki":        {"cluster/datadir"},
	"cluster/lead":       {"cluster", "cluster/peer"},
	"cluster/raftnode":   {"cluster", "cluster/lead", "cluster/peer", "cluster/datadir", "cluster/raftnode/folder", "cluster/raftnode/claims"},
	"cluster/etcdnode":   {"cluster", "cluster/lead", "cluster/peer", "cluster/datadir"},
	"poller/scom":        {"poller/scom/auth", "poller/scom/capture"},
	"publisher/azure":    {"publisher"},
	"publisher/graze":    {"publisher"},
	"api":                {"api/v1", "api/page"},
	"api/page":           {"api/v1"},
	"api/client":         {"api/v1"},
	"cmd/settings":       {"cmd/system/service"},
	"cmd/setup/importer": {"cmd/settings", "cmd/system/logging"},
	"cmd/setup/scaffold": {"cmd/settings", "cmd/setup/importer", "cluster/pki", "cmd/system/service"},
	"cmd/daemon": {"cmd/settings", "cmd/daemon/rpc", "cmd/daemon/delivery", "cmd/daemon/recorder",
		"cmd/daemon/failover", "cmd/daemon/health", "cmd/daemon/operator"},
	"cmd/daemon/failover": {"cmd/settings", "cmd/daemon/rpc"},
	"cmd/daemon/health":   {"cmd/settings", "cmd/daemon/failover"},
	"cmd/daemon/operator": {"cmd/settings", "cmd/daemon/rpc", "cmd/daemon/recorder/trace", "cmd/settings/compat", "cmd/daemon/failover", "cmd/daemon/health"},
	"cmd/daemon/delivery": {"cmd/settings", "cmd/daemon/health", "cmd/daemon/recorder", "cmd/daemon/trial"},
	"cmd/daemon/recorder": {"cmd/settings", "cmd/daemon/health", "cmd/daemon/recorder/history", "cmd/daemon/rpc", "cmd/daemon/recorder/trace"},
	"cmd/settings/compat": {"cmd/settings"},
	"cmd/setup/install":   {"cmd/setup/joinfile", "cmd/settings", "cmd/setup/scaffold", "cluster/pki"},
	"cmd/setup/joinfile":  {"cmd/system/service", "cmd/settings", "cluster/pki"},
	"cmd/setup/members":   {"cmd/setup/install", "cmd/setup/joinfile", "cmd/system/service", "cmd/settings", "cluster/pki"},
	"cmd/tools/agentcert": {"cluster/pki"},
	"cmd/tools/doctor":    {"cmd/daemon", "cmd/system/logging", "cmd/daemon/health", "cmd/settings"},

	"cluster/raftnode/folder": {"cluster", "cluster/peer", "cluster/datadir"},
	"cluster/raftnode/claims": {"cluster/datadir"},
}

// fakes may be imported by tests and by the demo, and import nothing of what they fake.
var fakes = []string{
	"poller/scom/scomtest", "poller/scom/sdk/sdktest", "publisher/publishertest", "cluster/clustertest", "test/seeded", "test/convergence",
	"test/rig", "test/browser", "test/simulated", "test/processes", "test/components", "test/codebase", "test/bench",
	"test/pipenet", "test/memdisk", "test/etcdrig", "test/freeport", "test/logbuf", "test/testmain", "test/agenttools", "test/sdkrelay",
	"cmd/setup/scaffold/aztest", "poller/kit/wording/wordingtest",
}

// fakeMayImport are exceptions to "nothing of ours".
var fakeMayImport = map[string][]string{
	"cluster/clustertest": {"cluster", "cluster/state", "cluster/raftnode", "cluster/raftnode/folder", "cluster/raftnode/claims", "poller/alert", "test/pipenet", "test/memdisk"},
	"test/browser":        {"test/rig"},
	"test/pipenet":        {},
	"test/memdisk":        {"cluster/raftnode/folder"},
	"test/etcdrig":        {"test/freeport", "test/testmain"},
	"test/freeport":       {},
	"test/testmain":       {},
	"test/logbuf":         {},
	"test/seeded":         {},
	"test/agenttools":     {},
	"test/sdkrelay":       {},

	"poller/kit/wording/wordingtest": {"poller/alert", "poller/kit/wording"},

	"poller/scom/sdk/sdktest": {"poller/scom/scomtest", "poller/scom/sdk/scomsdk"},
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

func TestArrowsPointDown(t *testing.T) {
	t.Parallel()
	all := packages(t)
	if len(all) < len(floors) {
		t.Errorf("go list shows %d packages, the floors name %d", len(all), len(floors))
	}
	for _, p := range all {
		from := strings.TrimPrefix(p.ImportPath, "scomconnector/")
		if slices.Contains(fakes, from) {
			checkFake(t, from, p.Imports)
			continue
		}
		floor, ok := floors[from]
		if !ok {
			t.Errorf("%s has no floor: add it to floors, or put the code where it belongs", from)
			continue
		}
		for _, imp := range p.Imports {
			checkArrow(t, from, floor, imp)
		}
	}
}

// The floors alone would allow such an import, since cluster/state is below poller and publisher.
func TestPollerAndPublisherImportNothingOfTheCluster(t *testing.T) {
	t.Parallel()
	under := func(path, dir string) bool { return strings.HasPrefix(path+"/", "scomconnector/"+dir+"/") }
	for _, p := range packages(t) {
		if !under(p.ImportPath, "poller") && !under(p.ImportPath, "publisher") {
			continue
		}
		for _, imp := range p.Imports {
			if under(imp, "cluster") {
				t.Errorf("%s imports %s: declare an interface, and let cmd/daemon connect the two", p.ImportPath, imp)
			}
		}
	}
}

func checkArrow(t *testing.T, from string, floor int, imp string) {
	t.Helper()
	to, ours := strings.CutPrefix(imp, "scomconnector/")
	if !ours {
		if floor == 0 || from == "api/v1" {
			if strings.Contains(strings.SplitN(imp, "/", 2)[0], ".") {
				t.Errorf("%s imports %s: only the standard library is allowed there", from, imp)
			}
		}
		return
	}
	if slices.Contains(fakes, to) {
		if from != "cmd/scomconnector" {
			t.Errorf("%s imports the fake %s: only tests and the demo may", from, to)
		}
		return
	}
	switch target := floors[to]; {
	case target < floor:
	case target == floor && slices.Contains(sideways[from], to):
	case target == floor:
		t.Errorf("%s imports its sibling %s", from, to)
	default:
		t.Errorf("%s (floor %d) imports %s (floor %d): arrows point down", from, floor, to, target)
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
