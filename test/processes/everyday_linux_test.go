package processes

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/rig"
)

// An operator makes the usual mistakes on three nodes. Each is refused or reported, and alerts flow throughout.
func TestMistakesWithNodesAreRefusedOrReported_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes:           3,
		ClusterSettings: rig.FastSettings,
		NodeSettings:    rig.DefaultTiming + `"Auth": {"CallbackTokenFile": "callback-token"},`,
	})
	p.KeepLeader = true
	ownPasswords(p)
	for _, pr := range p.Procs {
		rig.WriteSecret(t, pr.Dir, "callback-token", "the-current-callback-token")
	}
	p.StartWithFlow()
	for _, mistake := range []func(*rig.Testbed){patchWithoutTheWitness, loseAFileOfTheStandby, closeWithAnOldToken, forgetTheWitnessInOneFile} {
		mistake(p)
		p.AwaitDeliveriesBy(p.Procs[0])
		rig.Await(t, "all nodes are OK and safe to stop again", time.Minute, func() bool {
			return !slices.ContainsFunc(p.Procs, func(pr *rig.Process) bool {
				s, err := pr.Status()
				return err != nil || s.Verdict.Level != v1.OK || s.Member(pr.ID).WhyUnsafe != ""
			})
		})
	}
	p.StopFlowAndVerify(rig.BatchSize)
	restoreASingleNode(p)
}

func patchWithoutTheWitness(p *rig.Testbed) {
	primary, witness := p.Procs[0], p.Procs[2]
	witness.Kill()
	const missing = "n3 (127.0.0.1)"
	wantAnswer(primary, 1, missing, "maintenance", "enter", "N1")
	wantAnswer(primary, 1, missing, "maintenance", "enter", "n2")
	wantAnswer(primary, 1, missing, "upgrade-check")
	wantAnswer(primary, 0, "not safe to stop n1", "members")
	if code, page := enterMaintenanceByPage(primary, false); code != http.StatusConflict || !strings.Contains(page, missing) {
		p.T.Fatalf("the form: got %d, want 409 and the witness:\n%s", code, page)
	}
	wantAnswer(primary, 0, "Delivery will stop", "maintenance", "enter", "n2", "--force")
	_, page := enterMaintenanceByPage(p.Procs[1], true)
	if !strings.Contains(page, `class="verdict degraded"`) || !strings.Contains(page, "Delivery will stop") || strings.Contains(page, "You can stop") {
		p.T.Fatalf("the form with force does not warn:\n%s", page)
	}
	witness.Start()
	p.AwaitFollower(witness, primary)
	rig.Await(p.T, "the standby may be stopped", time.Minute, func() bool {
		_, out := runCommand(primary, "maintenance", "enter", "n2")
		return strings.Contains(out, "n2 may be stopped now")
	})
	wantAnswer(primary, 0, "No node is in maintenance", "maintenance", "leave", "n2")
}

func loseAFileOfTheStandby(p *rig.Testbed) {
	primary, standby := p.Procs[0], p.Procs[1]
	file := filepath.Join(standby.Dir, "scom-password")
	password := p.ReadFile(file)
	standby.Kill()
	os.Remove(file)
	standby.Start()
	awaitReport(alert.CauseStandbyNotReady, primary)
	wantAnswer(primary, 0, file, "members")
	wantAnswer(primary, 1, file, "transfer")
	wantAnswer(primary, 1, file, "maintenance", "enter")
	p.WriteFile(file, string(password))
}

func closeWithAnOldToken(p *rig.Testbed) {
	id := p.Group.Raise(rig.NewAlert("closed in Moogsoft"))
	p.AwaitDeliveriesBy(p.Procs[0])
	post := func(to *rig.Process, token string, want int) {
		url := strings.Replace(to.URL, "//", "//moobot:"+token+"@", 1) + "/event_post/"
		res, err := http.Post(url, "application/json", strings.NewReader(`{"detail": "Closed", "id": "`+id+`"}`))
		if err != nil || res.StatusCode != want {
			p.T.Fatalf("got %v, %v, want %d", res, err, want)
		}
		res.Body.Close()
	}
	rig.Await(p.T, "the witness knows that the alert is open", time.Minute, func() bool {
		post(p.Procs[2], "an-old-token", http.StatusUnauthorized)
		s, err := p.Procs[2].Status()
		return err == nil && s.RefusedSenders[0].Blocked
	})
	awaitReport(alert.CauseSenderBlocked, p.Procs...)
	post(p.Procs[1], "the-current-callback-token", http.StatusOK)
}

func forgetTheWitnessInOneFile(p *rig.Testbed) {
	primary, standby := p.Procs[0], p.Procs[1]
	undo := keepMembers(standby, 2)
	awaitReport(alert.CauseMembersEdited, standby)
	standby.Kill()
	p.KeepLeader = false // a node of a pair refuses that Timing
	standby.Start()
	p.KeepLeader = true
	awaitReport(alert.CauseMembersDiffer, primary, standby)
	undo()
	standby.Kill()
	standby.Start()
}

// restoreASingleNode gives the Primary the files that it had before the cluster grew, and restarts the site with it first.
func restoreASingleNode(p *rig.Testbed) {
	for _, pr := range p.Procs {
		pr.Kill()
	}
	p.KeepLeader = false
	keepMembers(p.Procs[0], 1)
	os.RemoveAll(filepath.Join(p.Procs[0].Dir, "data"))
	for _, pr := range p.Procs {
		pr.Start()
	}
	awaitReport(alert.CauseTwoClusters, p.Procs...)
}

// keepMembers leaves only the first members in a node.json.
func keepMembers(pr *rig.Process, n int) (undo func()) {
	p, path := pr.Testbed, filepath.Join(pr.Dir, "node.json")
	before := p.ReadFile(path)
	var keys map[string]json.RawMessage
	var members []json.RawMessage
	json.Unmarshal(before, &keys)
	json.Unmarshal(keys["Members"], &members)
	keys["Members"], _ = json.Marshal(members[:n])
	after, _ := json.Marshal(keys)
	p.WriteFile(path, string(after))
	return func() { p.WriteFile(path, string(before)) }
}

func wantAnswer(pr *rig.Process, wantCode int, want string, args ...string) {
	t := pr.Testbed.T
	t.Helper()
	code, out := runCommand(pr, args...)
	if t.Logf("%v:\n%s", args, out); code != wantCode || !strings.Contains(out, want) {
		t.Fatalf("got exit code %d, want %d and %q", code, wantCode, want)
	}
}

// awaitReport waits until each node is not OK, and shows the cause in its verdict or a warning.
func awaitReport(cause alert.Cause, nodes ...*rig.Process) {
	for _, pr := range nodes {
		var s v1.Status
		rig.Await(pr.Testbed.T, pr.ID+" reports "+string(cause), time.Minute, func() bool {
			s, _ = pr.Status()
			return s.Verdict.Level != v1.OK && wordingtest.HasExplanation(s.Verdict.Text+"\n"+strings.Join(s.Warnings, "\n"), cause)
		})
		pr.Testbed.T.Logf("%s: %s", pr.ID, s.Verdict.Sentence())
	}
}
