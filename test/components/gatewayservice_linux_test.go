package components

import (
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/rig"
)

// The gateway as a service of its own on a booted systemd, by the commands of the manual: it asks SCOM through its SDK from behind the
// unit's hardening, comes back after a crash, says what is wrong with a key that it cannot read, and goes as it came.
func TestAGatewayOnABootedSystemd_Slow(t *testing.T) {
	m := bootMachine(t)
	built := sdktest.Build(t)
	m.do("mkdir -p /opt/scom /etc/scomconnector-gateway")
	m.copy(built.Folder, "/opt/scom/sdk")
	m.copy("/etc/mono", "/etc/mono")
	m.do("chmod -R a+rX /opt/scom /etc/mono")
	const secret = "simulated"
	var service *sdktest.Service
	_ = m.network().Inside(func() error {
		service = sdktest.Serve(t, scomtest.New(scomtest.Options{Accounts: []scomtest.Account{{User: `CONTOSO\admin`, Password: secret, Role: "Administrator"}}}))
		return nil
	})
	service.SetAgents([]sdktest.Server{{Name: "ms1"}, {Name: "ms2"}}, []sdktest.Agent{{ID: "00000000-0000-0000-0000-000000000001", Name: "srv1", Primary: "ms1", Failover: []string{"ms2"}, Health: "Success"}})

	m.do("./scomconnector cert ca --out /root/ca && ./scomconnector cert issue --ca /root/ca --node gateway --host localhost --out /etc/scomconnector-gateway")
	install := `./scomconnector service install --gateway --scom ` + service.Host + ` --cert /etc/scomconnector-gateway/cluster.crt --key /etc/scomconnector-gateway/cluster.key` +
		` --sdk /opt/scom/sdk --bridge "/usr/bin/mono /opt/scom/sdk/scomsdk.exe"`
	if out := m.do(install); !strings.Contains(out, "scomconnector, must be able to read /etc/scomconnector-gateway/cluster.key") || !strings.Contains(out, "Start it: ./scomconnector service start --gateway") {
		t.Errorf("install: %s", out)
	}
	const start = "./scomconnector service start --gateway"
	if out := m.try(start); !strings.Contains(out, "cluster.crt: permission denied\nhint: let the account that runs the SDK gateway read that file") {
		t.Errorf("of a file of root's it says:\n%s", out)
	}
	m.do("chown -R scomconnector: /etc/scomconnector-gateway")
	if out := m.do(start); out != "Started: the SDK gateway is running." {
		t.Errorf("start: %s", out)
	}
	m.do("echo " + secret + " > /root/password")
	serves := func() bool {
		out := m.try(`./scomconnector agents list --url https://localhost:8087 --ca /root/ca/cluster-ca.crt --user 'CONTOSO\admin' --password-file /root/password`)
		return strings.Contains(out, "srv1")
	}
	rig.Await(t, "the gateway asks SCOM", time.Minute, serves)
	m.do("systemctl kill --kill-who=main -s KILL scomconnector-gateway")
	rig.Await(t, "it is back after a crash", time.Minute, serves)

	m.do("./scomconnector service stop --gateway")
	rig.Await(t, "no program is left that speaks with the SDK", 10*time.Second, func() bool { return len(service.ConnectedPIDs()) == 0 })
	m.do("./scomconnector service uninstall --gateway")
	if left := m.try("systemctl show -P LoadState scomconnector-gateway"); left != "not-found" {
		t.Errorf("left behind: %s", left)
	}
}
