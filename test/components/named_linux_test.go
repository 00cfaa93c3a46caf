package components

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// Two connectors on one machine have their own folders, services and ports. The package upgrades, stops and purges both.
func TestThePackageServesTwoConnectorsOnOneMachine_Slow(t *testing.T) {
	needDocker(t)
	rig.ParallelLong(t)
	const machine = "scomc1"
	s := newFleet(t, machine)
	emea, emeaURL := s.newSCOM(scomtest.Options{Name: "EMEA-MG", Seed: 2})
	s.installPackage(machine, newerPackage)
	install := `scomconnector init --install --primary scomc1 --scom %s --scom-user 'CONTOSO\svc-moogsoft' --lam %s` + s.accessFlags()
	s.on(machine, fmt.Sprintf(install, s.scomURL, s.lamURL), "simulated\n")
	s.on(machine, fmt.Sprintf(install+" --name emea --port 8095", emeaURL, s.lamURL), "simulated\n")
	bothDeliver := func() {
		t.Helper()
		s.awaitDelivery()
		id := strings.ToLower(emea.Raise(rig.NewAlert("probe")))
		rig.Await(t, "an alert of the second group arrives", time.Minute, func() bool { _, ok := s.Receiver.Latest(id); return ok })
		if code, _ := s.get(machine, ":8095/leader"); code != http.StatusOK {
			t.Errorf("the second connector's port answers %d", code)
		}
	}
	bothDeliver()

	// A process that still runs the replaced program has a link that ends in "(deleted)".
	const programs = `for s in scomconnector scomconnector-emea; do readlink /proc/$(systemctl show -P MainPID $s)/exe; done`
	said := s.installPackage(machine, newerPackage)
	if got := s.on(machine, programs, ""); got != "/usr/bin/scomconnector\n/usr/bin/scomconnector\n" || strings.Contains(said, "not asked") {
		t.Errorf("after the upgrade the services run\n%sthe package says\n%s", got, said)
	}
	bothDeliver()

	said = s.on(machine, "dpkg --remove scomconnector", "")
	state, _ := s.try(machine, "systemctl start scomconnector-emea 2>/dev/null || systemctl is-active scomconnector scomconnector-emea", "")
	if state != "inactive\ninactive\n" || !strings.Contains(said, "still in /etc/scomconnector-emea") {
		t.Errorf("after the removal the services are\n%sthe package says\n%s", state, said)
	}
	s.on(machine, "dpkg --purge scomconnector", "")
	if left := s.on(machine, "find /etc -name 'scomconnector*'", ""); left != "" {
		t.Errorf("the purge leaves\n%s", left)
	}
}
