package processes

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// addAtTerminal runs destination add, and returns the screen. dialogue has pairs of a question and its answer.
func addAtTerminal(t *testing.T, nodeFile, args string, dialogue ...string) string {
	t.Helper()
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	keyboard, tty := newTerminal(t)
	cmd := exec.CommandContext(t.Context(), bin, append(strings.Fields("destination add "+args), "--node", nodeFile)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	must(t, cmd.Start())
	tty.Close()
	defer time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }).Stop() // it waits at an unexpected question
	screen, answered := "", 0
	for buf := make([]byte, 4096); err == nil; {
		var n int
		n, err = keyboard.Read(buf)
		screen += string(buf[:n])
		if len(dialogue) > 0 && strings.Contains(screen[answered:], dialogue[0]) {
			fmt.Fprintln(keyboard, dialogue[1])
			dialogue, answered = dialogue[2:], len(screen)
		}
	}
	cmd.Wait()
	t.Log(screen)
	if len(dialogue) > 0 {
		t.Fatalf("it has not asked %q", dialogue[0])
	}
	return screen
}

func TestDestinationAddGuidesAPersonAtATerminal_Slow(t *testing.T) {
	rig.ParallelLong(t)
	const key = "simulatedRoutingKey0123456789abc"
	serve := func(l *publishertest.Receiver) string {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l.Serve(ln)
		t.Cleanup(l.Close)
		return "http://" + ln.Addr().String()
	}
	teams, pager := publishertest.NewTeams(), serve(publishertest.NewPagerDuty(key).Receiver)
	workflow := serve(teams.Receiver) + publishertest.TeamsPath + publishertest.TeamsQuery
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	nodeFile := filepath.Join(p.Procs[0].Dir, "node.json")
	p.RunCommand("secret", "keygen", "--node", nodeFile)
	p.Procs[0].Start()
	rig.Await(t, "it leads, and has settings", time.Minute, func() bool {
		code, _ := runCommand(p.Procs[0], "config", "show")
		return code == 0 && p.Procs[0].IsLeader()
	})
	add := func(args, want string, dialogue ...string) {
		t.Helper()
		if !regexp.MustCompile("(?s)" + want).MatchString(addAtTerminal(t, nodeFile, args, dialogue...)) {
			t.Errorf("%s: the screen lacks %s", args, want)
		}
	}
	const askKey, askWorkflow, apply = "Enter the Integration Key", "Enter the workflow URL", "Apply this"
	const askPage = "Open a test incident"
	add("pagerduty --address "+pager, `not 32 letters.*\+ .*!inMaintenance.*is in use`,
		"Shall SCOM follow", "", askKey, "short", askKey, key, "Page only", "what?", "Page only", "", apply, "y", askPage, "")
	add("pagerduty --name all --filter= --address "+pager, `Filter"?: ?"".*is in use`,
		"Shall SCOM follow", "n", askKey, key, "Make all the catch-all", "", "Turn those alarms off for all?", "", apply, "y", askPage, "")
	add("pagerduty --name team --filter= --address "+pager, `Destination pagerduty already gets.*Alarms"?: ?false.*is in use`,
		"Shall SCOM follow", "n", askKey, key, "Make team the catch-all", "n", "Turn those alarms off for team?", "y", apply, "y", askPage, "")
	add("pagerduty --name unasked --yes --address "+pager, `is in use`, askKey, key, "Type it again", key)
	add("pagerduty --name noc --filter= --address "+pager, `Unless"?: ?\["pagerduty", ?"unasked"\].*is in use`,
		"Shall SCOM follow", "n", askKey, key, "not for pagerduty or unasked?", "y", apply, "y", askPage, "")
	if _, shown := runCommand(p.Procs[0], "config", "show"); strings.Count(shown, `"Alarms"`) != 1 {
		t.Errorf("want Alarms only in the entry of team:\n%s", shown)
	}
	add("servicenow --set SyncBack=close", `Try again.*Url is missing`, "Enter the instance URL", "127.0.0.1", "Enter the instance URL", "")
	add("servicenow --address 127.0.0.1", `^error: nothing was changed`)
	add("teams", `test message was accepted`, askWorkflow, "workflows/1", askWorkflow, "ftp://127.0.0.1/1", askWorkflow, workflow, apply, "y", "Send a test", "")
	add("teams --name declined", `destination test declined.*is in use`, askWorkflow, workflow+"&other=1", apply, "y", "Send a test", "n")
	add("teams --name scripted --yes", `is in use`, askWorkflow, workflow, "Type it again", workflow)
	add("teams --name wrong --force", `test message .* has failed`, askWorkflow, workflow+"x", apply, "y", "Send a test", "y")
	add("teams --name rejected", "nothing was changed.*`scomconnector destination add`", askWorkflow, workflow+"y", apply, "y")
	missing := httptest.NewServer(http.NotFoundHandler())
	defer missing.Close()
	add("teams --name missing", `has failed.*Nothing was changed`, askWorkflow, missing.URL+publishertest.TeamsPath+publishertest.TeamsQuery,
		apply, "y", "change anyway", "y", "Send a test", "y", "destination anyway", "")
	add("moogsoft --yes --force --address "+missing.URL+"/events/scom", `is in use.*moobot`)
	if got := teams.Messages(); len(got) != 1 || !strings.Contains(fmt.Sprint(got), "Test: scomconnector on") {
		t.Errorf("the channel has %+v, want one card that is titled as a test", got)
	}
}
