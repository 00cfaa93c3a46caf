package processes

import (
	"html"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// ownPasswords has each node read the password of SCOM from a file in its own folder.
func ownPasswords(p *rig.Testbed) {
	for _, pr := range p.Procs {
		path := filepath.Join(pr.Dir, "SCOMConnectorConfig.json")
		p.WriteFile(path, strings.Replace(string(p.ReadFile(path)), "plain:simulated", "file:scom-password", 1))
		rig.WriteSecret(p.T, pr.Dir, "scom-password", scomtest.DefaultAccount.Password)
	}
}

// enterMaintenanceByPage fills in the form of the maintenance page, and returns the answer.
func enterMaintenanceByPage(pr *rig.Process, force bool) (code int, page string) {
	t := pr.Testbed.T
	t.Helper()
	_, form, err := pr.Get("/maintenance")
	hidden := regexp.MustCompile(`name="code" value="([^"]*)"`).FindStringSubmatch(form)
	if err != nil || hidden == nil {
		t.Fatalf("the maintenance page has no form: %v\n%s", err, form)
	}
	resp, err := http.PostForm(pr.URL+"/maintenance", url.Values{"code": {hidden[1]}, "node": {pr.ID}, "action": {"enter"}, "force": {strconv.FormatBool(force)}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, html.UnescapeString(string(body))
}

// An operator changes the password on the leader only, is stopped by command and page, and finishes the change.
func TestThePasswordIsChangedNodeByNode_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	t.Run("raft", func(t *testing.T) {
		rig.ParallelLong(t)
		changePasswordNodeByNode(t, rig.TestbedOptions{Nodes: 3, ClusterSettings: rig.FastSettings})
	})
	t.Run("etcd", func(t *testing.T) {
		etcdrig.Require(t)
		rig.ParallelLong(t)
		changePasswordNodeByNode(t, rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5))
	})
}

func changePasswordNodeByNode(t *testing.T, o rig.TestbedOptions) {
	p := rig.NewTestbed(t, o)
	p.KeepLeader = true
	ownPasswords(p)
	leader, standby := p.StartWithFlow(), p.Procs[1]
	const password = "the new password"
	rig.WriteSecret(t, leader.Dir, "scom-password", password)
	p.Group.SetPassword(scomtest.DefaultAccount.User, password)
	file := filepath.Join(standby.Dir, "scom-password")
	rig.Await(t, "every node is amber and names the file", time.Minute, func() bool {
		return !slices.ContainsFunc(p.Procs, func(pr *rig.Process) bool {
			s, err := pr.Status()
			return err != nil || s.Verdict.Level != v1.Degraded || !strings.Contains(s.Verdict.Text, file)
		})
	})
	for _, pr := range p.Procs {
		for _, args := range [][]string{{"transfer", "--yes"}, {"maintenance", "enter", leader.ID, "--yes"}} {
			code, out := runCommand(pr, args...)
			if code != 1 || !strings.Contains(out, file) {
				t.Fatalf("%s through %s: exit code %d\n%s\nwant 1, and the file", args[0], pr.ID, code, out)
			}
			t.Logf("%s through %s:\n%s", args[0], pr.ID, out)
		}
	}
	code, page := enterMaintenanceByPage(leader, false)
	if code != http.StatusConflict || !wordingtest.HasExplanation(page, alert.CauseStandbyPassword) || !strings.Contains(page, file) {
		t.Fatalf("the form: got %d, want 409 and the reason:\n%s", code, page)
	}
	rig.Await(t, "leader and standby log it", time.Minute, func() bool {
		return !slices.ContainsFunc(p.Procs[:2], func(pr *rig.Process) bool {
			return !strings.Contains(string(p.ReadFile(filepath.Join(pr.Dir, "log"))), file)
		})
	})
	rig.WriteSecret(t, standby.Dir, "scom-password", password)
	if code, out := runCommand(standby, "maintenance", "enter", leader.ID, "--yes"); code != 0 {
		t.Fatalf("maintenance after the correction: exit code %d\n%s", code, out)
	}
	p.AwaitDeliveriesBy(standby)
	p.StopFlowAndVerify(rig.BatchSize)
	if n := p.Group.BadLogons(scomtest.DefaultAccount.User); n > 0 {
		t.Errorf("%d bad log-ons, want none", n)
	}
}
