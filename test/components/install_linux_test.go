package components

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/setup/install"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// The passwords are unlike any other text, so that a disk can be searched for them.
const firstPassword, secondPassword = "first-Pä55 $word", "second-Pä55 'word'"

// newInstallation boots machines with the package, and runs init --install on the first one. It returns the files that this has written.
func newInstallation(t *testing.T, flags string, machines ...string) (*fleet, map[string]install.ExportedFile) {
	t.Helper()
	needDocker(t)
	rig.ParallelLong(t)
	packed(t, newerPackage, "deb")
	s := newFleet(t, machines...)
	for _, machine := range machines {
		s.installPackage(machine, newerPackage)
	}
	s.Group.SetPassword(scomtest.DefaultAccount.User, firstPassword)
	s.Group.Populate(20, time.Hour)
	s.startFlow()
	var result struct{ Files []install.ExportedFile }
	s.decode(machines[0], fmt.Sprintf(`scomconnector init --install %s --scom %s --scom-user 'CONTOSO\svc-moogsoft' --lam %s`,
		flags+s.accessFlags(), s.scomURL, s.lamURL),
		firstPassword, &result)
	files := map[string]install.ExportedFile{}
	for _, f := range result.Files {
		files[path.Base(f.Path)] = f
	}
	return s, files
}

// decode runs a command with --json.
func (s *fleet) decode(machine, line, input string, into any) {
	s.t.Helper()
	out := s.on(machine, line+" --json 2>/tmp/stderr || { cat /tmp/stderr; false; }", input)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// awaitHealthy waits until each machine has a vote, and no page has a finding.
func (s *fleet) awaitHealthy() {
	s.t.Helper()
	for _, machine := range s.nodes {
		rig.Await(s.t, machine+" is OK", time.Minute, func() bool { return s.status(machine).Verdict.Level == v1.OK })
	}
	s.awaitVoters(len(s.nodes))
}

// closeFromMoogsoft runs the moobot for a new alert, and waits until SCOM has closed it.
func (s *fleet) closeFromMoogsoft(script string) {
	s.t.Helper()
	var byAddress []string // only the machines resolve each other's names
	for machine, address := range s.address {
		byAddress = append(byAddress, "//"+machine+":", "//"+address+":")
	}
	resolve := strings.NewReplacer(byAddress...).Replace
	id, m := s.awaitDelivery(), load(s.t, resolve(script))
	var event struct {
		Location string          `json:"agent_location"`
		Info     json.RawMessage `json:"custom_info"`
	}
	delivered, _ := s.Receiver.Latest(id)
	m.must(json.Unmarshal(delivered.Body, &event))
	stored := m.raise(id, resolve(string(event.Info)))
	stored.fields["agent_location"] = event.Location
	m.close(stored)
	rig.Await(s.t, "SCOM closes the alert; the moobot says: "+m.log.String(), 30*time.Second, func() bool {
		a, _ := s.Group.Get(id)
		return a.ResolutionState == scomtest.Closed
	})
	s.Group.Delete(id) // a close is not sent back to the LAM that asked for it, so it would count as missing
}

// checkWitnessHasNoSecret searches its folder, including the replicated state.
func (s *fleet) checkWitnessHasNoSecret(machine string) {
	s.t.Helper()
	search := "cd /etc/scomconnector; test -s data/raft/raft.db; grep -rlaF -f - . || test $? = 1"
	if found := s.on(machine, search, strings.Join([]string{firstPassword, secondPassword, "AGE-SECRET-KEY-"}, "\n")); found != "" {
		s.t.Errorf("the witness has a password or the key to it in\n%s", found)
	}
}

// One command on each of three fresh machines, then the everyday changes and the loss of the leader's machine, while alerts flow.
func TestThreeNodesAreInstalledChangedAndRebuilt_Slow(t *testing.T) {
	s, files := newInstallation(t, "--secondary scomc2 --witness scomw", "scomc1", "scomc2", "scomw")
	for _, name := range []string{"secondary.join", "witness.join"} {
		s.carry("scomc1", files[name].Path, files[name].Host)
		s.on(files[name].Host, "sudo scomconnector join "+name, files[name].Passphrase)
	}
	s.awaitHealthy()
	moobot := s.on("scomc1", "cat "+files["AlertMgr.js"].Path, "")
	s.closeFromMoogsoft(moobot)

	// The backup is older than the next changes, as backups are.
	var backup struct{ Passphrase string }
	s.decode("scomc1", "scomconnector backup primary.backup", "", &backup)
	s.carry("scomc1", "primary.backup", "scomc2")

	pid := s.on("scomc1", "systemctl show -P MainPID scomconnector", "")
	s.on("scomc1", `sed -i 's|^{|{ "MaxBatchEvents": 49,|' /etc/scomconnector/SCOMConnectorConfig.json && systemctl reload scomconnector`, "")
	rig.Await(t, "the Secondary has the reloaded settings", 0, func() bool {
		return strings.Contains(s.on("scomc2", "scomconnector config show", ""), `"MaxBatchEvents": 49`)
	})
	if now := s.on("scomc1", "systemctl show -P MainPID scomconnector", ""); now != pid {
		t.Errorf("the reload has restarted the node")
	}

	s.Group.SetPassword(scomtest.DefaultAccount.User, secondPassword)
	s.on("scomc1", "sudo scomconnector secret set 'ScomServers[0].Password' --yes", secondPassword)
	s.awaitDelivery()
	s.awaitHealthy()
	refused := s.Group.BadLogons(scomtest.DefaultAccount.User)

	s.destroy("scomc1")
	s.closeFromMoogsoft(moobot)
	if leader := s.leader(); leader != "scomc2" {
		t.Errorf("%q leads, want the Secondary", leader)
	}

	s.boot("scomc1")
	s.installPackage("scomc1", newerPackage)
	s.carry("scomc2", "primary.backup", "scomc1")
	s.on("scomc1", "sudo scomconnector join primary.backup", backup.Passphrase)
	s.awaitHealthy()
	s.on("scomc2", "systemctl stop scomconnector", "")
	s.closeFromMoogsoft(moobot)
	if leader := s.leader(); leader != "scomc1" {
		t.Errorf("%q leads, want the rebuilt Primary", leader)
	}

	s.awaitNoneLost()
	s.checkRepeatedBatches("scomc1", 2) // the first start, and the stop of the Secondary
	if now := s.Group.BadLogons(scomtest.DefaultAccount.User); now > refused {
		t.Errorf("SCOM has refused %d logons since secret set", now-refused)
	}
	s.checkWitnessHasNoSecret("scomw")
}

var (
	printedFile = regexp.MustCompile(`(?m)^  ([a-z2-7-]{24})  (\S+)$`)
	printedStep = regexp.MustCompile(`(?m)^ ?\d+\. (?:Copy (\S+) to ([a-z0-9]+)[,.])?.*:\n      (.*)$`)
)

// follow runs the commands that members add has printed, and returns the passphrases.
func (s *fleet) follow(machine, printed string) map[string]string {
	s.t.Helper()
	s.t.Log(printed)
	passphrases := map[string]string{}
	for _, m := range printedFile.FindAllStringSubmatch(printed, -1) {
		passphrases[m[2]] = m[1]
	}
	for _, step := range printedStep.FindAllStringSubmatch(printed, -1) {
		file, host, command := step[1], step[2], step[3]
		if file == "" {
			host = machine
		} else {
			s.carry(machine, file, host)
		}
		s.t.Logf("%s: %s\n%s", host, command, s.on(host, command, passphrases[file]))
		s.awaitDelivery() // the next step may come hours later
	}
	return passphrases
}

// One node grows to three by the printed steps. Nothing is sent again, and all nodes have the first one's settings and tokens,
// except that the witness has its own operator token.
func TestOneNodeGrowsToThree_Slow(t *testing.T) {
	s, files := newInstallation(t, "", "scomc1", "scomc2", "scomw")
	moobot := s.on("scomc1", "cat "+files["AlertMgr.js"].Path, "")
	s.on("scomc1", `scomconnector config show | sed 's|^{|{ "MaxBatchEvents": 49,|' > new.json && scomconnector config apply new.json --yes`, "")
	s.awaitDelivery()
	before := s.status("scomc1")

	passphrases := s.follow("scomc1", s.on("scomc1", "sudo scomconnector members add scomc2 --role secondary", ""))
	const ca = "add-secondary/cluster-ca.age"
	s.follow("scomc1", s.on("scomc1", "sudo scomconnector members add scomw --role witness --ca "+ca, passphrases[ca]))
	s.awaitHealthy()
	s.checkWitnessHasNoSecret("scomw")

	const shared = `cd /etc/scomconnector; cat callback-token; grep '^\s*"Timing"' node.json`
	for _, machine := range s.nodes {
		if now := s.status(machine); now.ClusterID != before.ClusterID || now.Config.Version != before.Config.Version {
			t.Errorf("%s has version %d of cluster %s, want %d of %s", machine, now.Config.Version, now.ClusterID, before.Config.Version, before.ClusterID)
		}
		if s.on(machine, shared, "") != s.on("scomc1", shared, "") {
			t.Errorf("%s has another callback token or Timing", machine)
		}
		const operator = "cat /etc/scomconnector/operator-token"
		if got, want := s.on(machine, operator, "") == s.on("scomc1", operator, ""), machine != "scomw"; got != want {
			t.Errorf("%s has the Primary's operator token: got %v, want %v", machine, got, want)
		}
	}
	s.on("scomc2", `grep -q '"MaxBatchEvents": 49' /etc/scomconnector/SCOMConnectorConfig.json && scomconnector check`, "")

	// The Secondary delivers and closes alone, with a renewed certificate, a changed password, and the token of the first day.
	s.carry("scomc1", ca, "scomc2")
	s.on("scomc2", "sudo scomconnector cert renew --ca cluster-ca.age", passphrases[ca])
	s.Group.SetPassword(scomtest.DefaultAccount.User, secondPassword)
	s.on("scomc1", "sudo scomconnector secret set 'ScomServers[0].Password' --yes", secondPassword)
	s.on("scomc1", "scomconnector service status && systemctl stop scomconnector && ! scomconnector service status", "")
	s.closeFromMoogsoft(strings.ReplaceAll(moobot, `"http://scomc1:8085"`, `"http://scomc1:8085", "http://scomc2:8085"`)) // the last printed step
	s.awaitNoneLost()
	s.checkRepeatedBatches("scomc2", 3) // the first start, and two restarts of the Primary
}
