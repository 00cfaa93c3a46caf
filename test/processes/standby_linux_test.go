package test

import (
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/etcdrig"
)

// ownPasswords has each node read the password of SCOM from a file in its own folder.
func (p *plant) ownPasswords() {
	for _, pr := range p.procs {
		path := filepath.Join(pr.dir, "SCOMConnectorConfig.json")
		p.put(path, strings.Replace(string(p.read(path)), "plain:simulated", "file:scom-password", 1))
		writeSecret(p.t, pr.dir, "scom-password", scomtest.DefaultAccount.Password)
	}
}

// enterMaintenanceByPage fills in the form of the maintenance page, and returns the answer.
func (pr *process) enterMaintenanceByPage() (code int, page string) {
	t := pr.plant.t
	t.Helper()
	_, form, err := pr.get("/maintenance")
	hidden := regexp.MustCompile(`name="code" value="([^"]*)"`).FindStringSubmatch(form)
	if err != nil || hidden == nil {
		t.Fatalf("the maintenance page has no form: %v\n%s", err, form)
	}
	resp, err := http.PostForm(pr.url+"/maintenance", url.Values{"code": {hidden[1]}, "node": {pr.id}, "action": {"enter"}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// An operator changes the password on the leader only, is stopped by command and page, and finishes the change.
func TestThePasswordIsChangedNodeByNode(t *testing.T) {
	t.Parallel()
	t.Run("raft", func(t *testing.T) {
		realTime.enter(t)
		changePasswordNodeByNode(t, plantOptions{nodes: 3, more: haste})
	})
	t.Run("etcd", func(t *testing.T) {
		etcdrig.Need(t)
		realTime.enter(t)
		changePasswordNodeByNode(t, etcdPair(etcdrig.Installed.Start(t, 1), 5))
	})
}

func changePasswordNodeByNode(t *testing.T, o plantOptions) {
	p := newPlant(t, o)
	p.ownPasswords()
	leader, standby := p.works(), p.procs[1]
	const password = "the new password"
	writeSecret(t, leader.dir, "scom-password", password)
	p.group.SetPassword(scomtest.DefaultAccount.User, password)
	file := filepath.Join(standby.dir, "scom-password")
	await(t, "every node is amber and names the file", time.Minute, func() bool {
		return !slices.ContainsFunc(p.procs, func(pr *process) bool {
			s, err := pr.status()
			return err != nil || s.Verdict.Level != v1.Degraded || !strings.Contains(s.Verdict.Text, file)
		})
	})
	for _, pr := range p.procs {
		for _, args := range [][]string{{"transfer", "--yes"}, {"maintenance", "enter", leader.id, "--yes"}} {
			code, out := pr.tool(args...)
			if code != 1 || !strings.Contains(out, file) {
				t.Fatalf("%s through %s: exit code %d\n%s\nwant 1, and the file", args[0], pr.id, code, out)
			}
			t.Logf("%s through %s:\n%s", args[0], pr.id, out)
		}
	}
	if code, page := leader.enterMaintenanceByPage(); code != http.StatusConflict || !strings.Contains(page, "n2 is not ready to take over") {
		t.Fatalf("the form: got %d, want 409 and the reason:\n%s", code, page)
	}
	await(t, "leader and standby log it", time.Minute, func() bool {
		return !slices.ContainsFunc(p.procs[:2], func(pr *process) bool { return !strings.Contains(string(p.read(filepath.Join(pr.dir, "log"))), file) })
	})
	writeSecret(t, standby.dir, "scom-password", password)
	if code, out := standby.tool("maintenance", "enter", leader.id, "--yes"); code != 0 {
		t.Fatalf("maintenance after the correction: exit code %d\n%s", code, out)
	}
	p.flowsBy(standby)
	p.settled(batch)
	if n := p.group.BadLogons(scomtest.DefaultAccount.User); n > 0 {
		t.Errorf("%d bad log-ons, want none", n)
	}
}

// A release cannot compare passwords. Whichever side runs it, nothing is known and nothing is refused.
func TestThePasswordOfAnOlderNodeIsUnknown(t *testing.T) {
	forEachRelease(t, func(t *testing.T, older string) {
		p := newPlant(t, plantOptions{nodes: 2, more: haste + `"Failback": "manual",`})
		p.ownPasswords()
		old := p.procs[1]
		old.runs = older
		newer := p.works()
		for _, step := range []struct{ from, to *process }{{newer, old}, {old, newer}} {
			writeSecret(t, step.to.dir, "scom-password", "changed for "+step.to.id)
			p.group.SetPassword(scomtest.DefaultAccount.User, "changed for "+step.to.id) // the leader's session goes on
			if code, out := newer.tool("transfer", "--yes"); code != 0 {
				t.Fatalf("transfer to %s: exit code %d\n%s", step.to.id, code, out)
			}
			p.flowsBy(step.to)
			p.follows(step.from, step.to)
		}
		p.settled(batch)
	})
}
