package processes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// All commands go through the standby, which has the leader run the tests.
func TestNoChangeStopsDeliveryWithoutARefusalOrAWarning_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p, pager := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3, ClusterSettings: rig.FastSettings + "/* our comment */"}), rig.NewPager(t)
	p.KeepLeader = true
	for _, pr := range p.Procs[:2] {
		p.RunCommand("secret", "keygen", "--node", filepath.Join(pr.Dir, "node.json"))
	}
	leader, user := p.StartWithFlow(), scomtest.DefaultAccount.User
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	const key, wrong = "simulatedRoutingKey0123456789abc", "mistypedRoutingKey00123456789abc"
	run := func(args, input string, code int, want string) {
		t.Helper()
		cmd := exec.Command(bin, append(strings.Fields(args), "--url", p.Procs[1].LocalURL())...)
		cmd.Stdin, cmd.Env = strings.NewReader(input), append(os.Environ(), "TMPDIR="+p.Dir, "VISUAL=sed -i -f -") // the input is the edit
		out, _ := cmd.CombinedOutput()
		t.Logf("%s\n%s", args, out)
		if got := cmd.ProcessState.ExitCode(); got != code || !regexp.MustCompile("(?s)"+want).Match(out) || strings.Contains(string(out), "0123456789abc") {
			t.Fatalf("exit code %d, want %d, %s and no secret", got, code, want)
		}
	}

	// The right password comes first. After a second failed logon, which a slow machine leaves time for, it would not be tested.
	const setPassword = "secret set ScomServers[0].Password --yes"
	p.Group.SetPassword(user, "the next password")
	run(setPassword, "the next password", 0, `passed.*Version 2`)
	for range 3 {
		run(setPassword, "not "+wrong, 1, `nothing was changed.*rejected.*--force`)
	}
	if n := p.Group.BadLogons(user); n != 1 {
		t.Errorf("%d failed logons, want 1", n)
	}
	p.Console.DropSessions()
	p.AwaitDeliveriesBy(leader)
	run(setPassword+" --force", "not "+wrong, 0, `warning: .*rejected.*Version 3`)
	run("config rollback --yes", "", 1, `nothing was changed.*hint: .*--old-secrets`)
	run("config rollback --yes --old-secrets", "", 0, `Version 4`)
	run("config rollback 2 --yes", "", 1, `is the same as the settings in use`)
	p.AwaitDeliveriesBy(leader)

	address := regexp.MustCompile(`http://[\d.:]+`).FindString(pager.Entry)
	entry := `s|"ConnectorName"|"Destinations": [{"Name": "pd", "Type": "pagerduty", "Url": "` + address + `", "RoutingKey": "` + wrong + `"}], &|`
	add := "destination add pagerduty --set MaxRequestsPerMinute=100 --address " + address
	run("secret set Destinations[pagerduty].RoutingKey --yes", key, 1, `destination add`)
	run("config edit --yes", entry, 1, `kept edit holds .* unencrypted.*destination add`)
	run(add+" --yes --set RoutingKey="+key, "", 1, `--secret`)
	run("destination add webhook --yes", "", 1, `Url is missing`)
	run(add, key, 1, `None of these \d+ alerts is sent at the start.*routing_key: "\(hidden\)".*not confirmed`)
	p.WriteFile(filepath.Join(leader.Dir, "only-here"), key)
	run("config edit --yes", strings.Replace(entry, wrong, "file:only-here", 1), 1, `not usable.*only-here`)
	if n := pager.Counts().Requests; n != 0 {
		t.Errorf("%d requests for settings that were not confirmed, or not usable on the standby", n)
	}
	run("config edit --yes", strings.Replace(entry, wrong, "plain:"+wrong, 1), 1, `unencrypted.*destination pd: rejected`)
	run(add+" --yes", wrong, 1, `destination pagerduty: rejected`)
	p.AwaitDeliveriesBy(leader)
	p.WriteFile(p.Path("key"), "\xef\xbb\xbf"+key+"\r\n")
	run(add+" --yes --filter name=='Page' --secret RoutingKey="+p.Path("key"), "", 0, `not tested.*Version 5`)
	run(add+" --yes", key, 1, `already a destination.*--name`)
	run("secret set Destinations[pagerduty].RoutingKey --yes", wrong, 1, `rejected`)
	if got := pager.Incidents(); len(got) > 0 {
		t.Errorf("the tests have paged: %+v", got)
	}
	rig.Await(t, "an alert pages", time.Minute, func() bool { p.Group.Raise(rig.NewAlert("Page")); return len(pager.Triggers()) > 0 })
	rig.Await(t, "the standby lists it", time.Minute, func() bool {
		_, out := runCommand(p.Procs[1], "destination")
		return strings.Contains(out, "PagerDuty")
	})
	run("destination list --json", "", 0, `"name": "pagerduty"`)
	run("config show", "", 0, `our comment.*"RoutingKey": "sealed:`)

	run("config edit --yes --force", `s|//[0-9.:]*/events/scom|//`+freeport.Reserve(t)+`/events/scom|`, 0, `warning: LAM .*failed.*Version 6`)
	rig.Await(t, "the LAM is down", time.Minute, func() bool { s, err := leader.Status(); return err == nil && len(s.NextTries) > 0 })
	run("try PagerDuty", "", 0, `No delivery to pagerduty is failing`)
	run("config rollback --yes", "", 0, `Version 7.*cursors rewind alerts/default --to 20`)
	p.AwaitDeliveriesBy(leader)

	const addSyncBack = `s|"Type": "pagerduty"|&, "SyncBack": ["close"]|`
	run(add+` --yes --name other --set SyncBack=["close"]`, key, 1, `ApiKey is missing.*--secret ApiKey=FILE`)
	run("config edit --yes", addSyncBack, 1, `scomconnector secret set "Destinations\[pagerduty\].ApiKey"`)
	run("secret set Destinations[pagerduty].ApiKey --yes", "a-read-key", 0, `Version 8`)
	run("config edit --yes --force", addSyncBack, 0, `Version 9`)
	p.StopFlowAndVerify(rig.BatchSize)
}
