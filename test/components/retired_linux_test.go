package components

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// A single node moves away from a machine that has a second connector. The old machine is upgraded, uninstalled as advised, and used again.
func TestARetiredServiceIdlesBesideAnotherConnector_Slow(t *testing.T) {
	const old, next = "scomc1", "scomc2"
	s, _ := newInstallation(t, "", old, next)
	emea, emeaURL := s.newSCOM(scomtest.Options{Name: "EMEA-MG", Seed: 2})
	s.on(old, fmt.Sprintf(`scomconnector init --install --name emea --port 8095 --scom %s --scom-user 'CONTOSO\svc-moogsoft' --lam %s`+s.accessFlags(),
		emeaURL, s.lamURL), "simulated\n")
	passphrases := s.follow(old, s.on(old, "sudo scomconnector members add scomc2 --role secondary", ""))
	s.awaitHealthy()
	show := func(property, units string) string { return s.on(old, "systemctl show -P "+property+" "+units, "") }

	before := show("MainPID", "scomconnector scomconnector-emea")
	t.Log(s.on(next, "sudo scomconnector members remove primary --yes && scomconnector service restart", ""))
	rig.Await(t, "systemctl status shows the retirement", 0, func() bool { return strings.Contains(show("StatusText", "scomconnector"), "retired") })
	beat := show("WatchdogTimestampMonotonic", "scomconnector")
	rig.Await(t, "the watchdog is served", time.Minute, func() bool { return show("WatchdogTimestampMonotonic", "scomconnector") != beat })
	if now := show("MainPID", "scomconnector scomconnector-emea"); now != before {
		t.Errorf("the processes were %q, and are %q", before, now)
	}
	if said := s.installPackage(old, newerPackage); strings.Contains(said, "Waiting") || strings.Contains(said, "not started") {
		t.Errorf("the upgrade says\n%s", said)
	}

	before = show("MainPID", "scomconnector-emea")
	said, err := s.try(old, "sudo scomconnector service status", "")
	advice := regexp.MustCompile("This machine is retired.*?`(.*?)`").FindStringSubmatch(said)
	if code, _ := s.get(old, ":8085/healthz"); err == nil || advice == nil || code != http.StatusServiceUnavailable {
		t.Fatalf("the node answers %d, and service status says (%v)\n%s", code, err, said)
	}
	t.Log(said, s.on(old, advice[1]+" && rm -r /etc/scomconnector", ""))
	if got := show("ActiveState", "scomconnector") + show("UnitFileState", "scomconnector"); got != "inactive\ndisabled\n" {
		t.Errorf("after the advice the service is %q", got)
	}

	const ca = "add-secondary/cluster-ca.age"
	s.carry(old, ca, next)
	s.follow(next, s.on(next, "sudo scomconnector members add scomc1 --role primary --ca cluster-ca.age", passphrases[ca]))
	s.awaitHealthy()
	s.on(old, "systemctl is-enabled scomconnector && scomconnector service status && scomconnector service status --name scomconnector-emea", "")
	s.awaitNoneLost()
	id := strings.ToLower(emea.Raise(rig.NewAlert("probe")))
	rig.Await(t, "the other connector delivers", time.Minute, func() bool { _, ok := s.Receiver.Latest(id); return ok })
	if now := show("MainPID", "scomconnector-emea"); now != before {
		t.Errorf("the other connector's process was %q, and is %q", before, now)
	}
}
