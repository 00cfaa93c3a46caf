package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// built is the program as a release of that version.
func built(t testing.TB, version string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "scomconnector-"+version)
	out, err := exec.Command("go", "build", "-ldflags", "-s -w -X main.version="+version, "-o", path, "scomconnector/cmd/scomconnector").CombinedOutput()
	if err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	return path
}

// releasedProgram is the program of a release, built once for all tests of a run from git's history.
func releasedProgram(t testing.TB, commit string) string {
	t.Helper()
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	older.Lock()
	defer older.Unlock()
	path := filepath.Join(filepath.Dir(bin), "scomconnector-"+commit) // which ends with the run
	if _, err := os.Stat(path); err != nil {
		if err := os.Rename(programOf(t, commit), path); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// commitOf is the release of a releasedProgram.
func commitOf(program string) string {
	return strings.TrimPrefix(filepath.Base(program), "scomconnector-")
}

var older sync.Mutex // guards the building of releasedProgram

// forEachRelease runs a long test with the program of each release.
func forEachRelease(t *testing.T, test func(t *testing.T, older string)) {
	t.Parallel()
	for _, commit := range []string{firstRelease, lastRelease} {
		t.Run(commit, func(t *testing.T) {
			long(t)
			test(t, releasedProgram(t, commit))
		})
	}
}

// A running cluster of a release is upgraded under flow, node by node in the order that upgrade-check says: nothing is lost, nothing
// comes twice, Moogsoft does not notice, and closes that waited for SCOM all the while are carried out. Then it goes back in the same way:
// the old program reads what the new one has written.
func TestARollingUpgradeOfEachReleaseIsNotNoticed(t *testing.T) { forEachRelease(t, rollingUpgrade) }

func rollingUpgrade(t *testing.T, older string) {
	newer := built(t, "v2.0.0")
	for shape, nodes := range map[string]int{"pair": 2, "pair with a witness": 3} {
		t.Run(shape, func(t *testing.T) {
			p := newPlant(t, plantOptions{nodes: nodes, node: `"Timing": "relaxed",`, more: haste + `"SendOwnChanges": true,`})
			for _, pr := range p.procs {
				pr.runs = older
			}
			kept := p.keepsakes(p.works())
			for _, program := range []string{newer, older} {
				closes := p.closesWait(20)
				since := time.Now()
				p.roll(program)
				p.flowsBy(p.assembled())
				p.checkGap(since, gapLimit)
				p.closesDone(closes)
				kept()
			}
			p.settled(0)
		})
	}
}

// A single node has nobody to hand over to: alerts wait in SCOM while it is replaced. Its folder is taken over whole, after a kill too, and
// read by the old program again.
func TestTheFolderOfEachReleaseIsTakenOver(t *testing.T) { forEachRelease(t, takeOverFolder) }

func takeOverFolder(t *testing.T, older string) {
	p := newPlant(t, plantOptions{more: haste + `"SendOwnChanges": true,`})
	node := p.procs[0]
	node.runs = older
	p.works()
	for _, program := range []string{"", older} { // the one that is tested, and back
		closes := p.closesWait(20)
		before, err := node.status()
		if err != nil {
			t.Fatal(err)
		}
		if program == "" {
			node.kill()
		} else if err := node.stop(); err != nil {
			t.Error(err)
		}
		node.runs = program
		node.start()
		p.flowsBy(p.newLeader(nil))
		p.closesDone(closes)
		if after, err := node.status(); err != nil || after.Totals.Processed < before.Totals.Processed || after.Config.Version != before.Config.Version {
			t.Errorf("before: %+v, settings %d; after: %+v, settings %d, %v", before.Totals, before.Config.Version, after.Totals, after.Config.Version, err)
		}
	}
	p.settled(batch)
}

// keepsakes makes a second version of the settings and a parked entry, and returns a check that all nodes still have both.
func (p *plant) keepsakes(leader *process) (check func()) {
	p.t.Helper()
	p.applyWith(leader, `"ConnectorDescription": "second version",`)
	p.lam.Set(publishertest.Faults{RefuseIf: func(event []byte) bool { return strings.Contains(string(event), "to be parked") }})
	id := p.group.Raise(alertOf("to be parked"))
	check = func() {
		p.t.Helper()
		for _, pr := range p.procs {
			await(p.t, pr.id+" has the parked entry and both versions of the settings", time.Minute, func() bool {
				s, err := pr.status()
				return err == nil && s.Parked.Count == 1 && len(s.Config.Versions) == 2
			})
		}
	}
	check()
	p.group.Delete(id) // which the LAM will never have
	return check
}

// applyWith puts the node's own file into use, with more keys.
func (p *plant) applyWith(pr *process, keys string) {
	p.t.Helper()
	if code, out := scomconnector(p.t, nil, "config", "apply", p.fileWith(pr, keys), "--yes", "--url", pr.url); code != 0 {
		p.t.Fatalf("config apply with %s: exit code %d\n%s", keys, code, out)
	}
}

// fileWith is a copy of the node's file of the shared settings, with more keys.
func (p *plant) fileWith(pr *process, keys string) string {
	p.t.Helper()
	path := filepath.Join(p.t.TempDir(), "new.json")
	p.put(path, strings.Replace(string(p.read(filepath.Join(pr.dir, "SCOMConnectorConfig.json"))), "{", "{"+keys, 1))
	return path
}

// closesWait has Moogsoft close alerts through all nodes while SCOM takes no changes.
func (p *plant) closesWait(n int) (ids []string) {
	p.t.Helper()
	for range n {
		ids = append(ids, p.group.Raise(alertOf("to be closed")))
	}
	await(p.t, "they are delivered", 30*time.Second, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { _, known := p.lam.Latest(strings.ToLower(id)); return !known })
	})
	p.console.Set(scomtest.Faults{Path: "data/alertresolutionstates", Status: http.StatusServiceUnavailable})
	for i, id := range ids {
		if code, answer := p.procs[i%len(p.procs)].order("/event_post/", map[string]string{"id": id}); code != http.StatusOK {
			p.t.Errorf("close %s: %d %s", id, code, answer)
		}
	}
	return ids
}

// closesDone has SCOM take changes again, and waits until it shows all of them closed.
func (p *plant) closesDone(ids []string) {
	p.t.Helper()
	for _, id := range ids {
		if a, _ := p.group.Get(id); a.ResolutionState == scomtest.Closed {
			p.t.Fatalf("%s is closed already: this tests nothing", id)
		}
	}
	p.console.Heal()
	await(p.t, "the closes that waited are carried out", time.Minute, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { a, _ := p.group.Get(id); return a.ResolutionState != scomtest.Closed })
	})
}

// roll brings all nodes to a program, in the order that its upgrade-check says, the leader last.
func (p *plant) roll(program string) {
	p.t.Helper()
	p.rollBy(program, program)
}

// rollBy is roll with the upgrade-check of another program, and its flags.
func (p *plant) rollBy(program, checker string, flags ...string) {
	p.t.Helper()
	leader := p.assembled()
	var order []string
	for next := p.upgradeCheck(checker, flags...); next != ""; next = p.upgradeCheck(checker, flags...) {
		if len(order) == len(p.procs) {
			p.t.Fatalf("after %v it says %s", order, next)
		}
		order = append(order, next)
		p.replace(next, program)
	}
	p.t.Logf("replaced %v", order)
	if len(order) != len(p.procs) || order[len(order)-1] != leader.id {
		p.t.Errorf("replaced %v, want all, and %s, which led, last", order, leader.id)
	}
}

// replace stops a node in good order and starts another program in its place.
func (p *plant) replace(id, program string) {
	p.t.Helper()
	for _, pr := range p.procs {
		if pr.id == id {
			if err := pr.stop(); err != nil {
				p.t.Errorf("stop %s: %v", id, err)
			}
			pr.runs = program
			pr.start()
		}
	}
}

// upgradeCheck asks, as an operator does, until it is time: which node is to be stopped next? Empty: none is left.
func (p *plant) upgradeCheck(program string, flags ...string) (next string) {
	p.t.Helper()
	var said string
	defer func() {
		if p.t.Failed() {
			p.t.Log(said)
		}
	}()
	await(p.t, "upgrade-check names a node", 60*time.Second, func() bool {
		for _, pr := range p.procs { // any node will do, if it answers
			out, err := exec.Command(program, append([]string{"upgrade-check", "--json", "--url", pr.url}, flags...)...).Output()
			said = fmt.Sprintf("%s %v", out, err)
			var u struct{ Next string }
			if err == nil && json.Unmarshal(out, &u) == nil {
				next = u.Next
				return true
			}
		}
		return false
	})
	return next
}

// The commands of this machine's node need neither its address nor its token, with a certificate that no authority knows, too.
func TestCommandsFindThisMachinesNode(t *testing.T) {
	realTime.enter(t)
	p := newPlant(t, plantOptions{nodes: 1, node: `"Auth": {"OperatorTokenFile": "token", "ReadTokenFile": "read"}, "Tls": {"CertFile": "api.crt", "KeyFile": "api.key"},`})
	dir := p.procs[0].dir
	for _, name := range []string{"api", "other"} {
		cert, err := publishertest.SelfSigned(publishertest.Leaf{Hosts: []string{"scomc1.contoso.com"}})
		if err != nil {
			t.Fatal(err)
		}
		p.put(filepath.Join(dir, name+".crt"), string(cert.CertPEM))
		p.put(filepath.Join(dir, name+".key"), string(cert.KeyPEM))
	}
	p.put(filepath.Join(dir, "token"), "s3cret\n")
	p.put(filepath.Join(dir, "read"), "r3ad\n")
	p.procs[0].start()
	node := filepath.Join(dir, "node.json")
	await(t, "the node has settings", 30*time.Second, func() bool {
		code, _ := scomconnector(t, nil, "config", "show", "--node", node)
		return code == 0
	})
	text, err := os.ReadFile(filepath.Join(dir, "SCOMConnectorConfig.json"))
	if err != nil {
		t.Fatal(err)
	}
	p.put(filepath.Join(dir, "new.json"), strings.Replace(string(text), `"ConnectorName": "test"`, `"ConnectorName": "other"`, 1))
	for _, args := range [][]string{{"status"}, {"members"}, {"maintenance"}, {"outbox"}, {"parked", "list"}, {"config", "apply", filepath.Join(dir, "new.json"), "--yes"}} {
		if code, out := scomconnector(t, nil, append(args, "--node", node)...); code != 0 {
			t.Errorf("%v: exit code %d\n%s", args, code, out)
		}
	}
	// Another certificate: somebody else listens there, and gets no token.
	text, err = os.ReadFile(node)
	if err != nil {
		t.Fatal(err)
	}
	stranger := filepath.Join(dir, "stranger.json")
	p.put(stranger, strings.Replace(string(text), "api.crt", "other.crt", 1))
	if code, out := scomconnector(t, nil, "status", "--node", stranger); code != 1 || !strings.Contains(out, "its certificate is not the one in Tls.CertFile") {
		t.Errorf("a node with another certificate is believed: exit code %d\n%s", code, out)
	}
}
