package components

import (
	"regexp"
	"strings"
	"testing"

	"scomconnector/test/freeport"
)

// Root can read every file, so check has to test them as the service's account. Each cure that is printed is carried out.
func TestCheckTestsFilesAsTheServicesAccount_Slow(t *testing.T) {
	d := newDebian(t)
	d.put(packed(t, newerPackage, "deb"), "root/newer.deb")
	d.do(`dpkg -i newer.deb && scomconnector init --primary localhost --scom 127.0.0.1 --scom-user 'CONTOSO\svc' --lam https://127.0.0.1/events --out nodes`)
	d.do("cp -r nodes/primary /etc/scomconnector")
	const (
		node  = " --node /etc/scomconnector/node.json"
		check = "scomconnector check" + node
		file  = "/etc/scomconnector/SCOMConnectorConfig.json"
		// What the unit does. The node ends with the line.
		start = "chown -R scomconnector: /etc/scomconnector\n" +
			"setpriv --reuid scomconnector --regid scomconnector --clear-groups scomconnector run" + node + " >log 2>&1 &\n" +
			"timeout 60 sh -c 'until scomconnector config show" + node + " >new.json 2>&1; do sleep 0.1; done'\n"
	)
	cure := func(command, said string) string {
		t.Helper()
		found := regexp.MustCompile(`run (sudo ch.*)`).FindStringSubmatch(said)
		if found == nil {
			t.Fatalf("%s names no cure:\n%s", command, said)
		}
		return strings.ReplaceAll(found[1], "sudo ", "")
	}
	// The copy shares this machine's network.
	d.do("sed -i -e 's/127.0.0.1/" + freeport.Reserve(t) + "/' " + file)
	for _, port := range []string{"8085", "8086"} {
		d.do(`sed -i -E 's/(localhost|127.0.0.1):` + port + "/" + freeport.Reserve(t) + "/g' /etc/scomconnector/node.json")
	}
	d.do("umask 077 && echo secret > /etc/scomconnector/scom-password && " + check) // the unit gives it to the account

	d.do("umask 077 && mkdir '/srv/the keys' && echo secret > '/srv/the keys/password' && cp '/srv/the keys/password' /root")
	d.do("sed 's|file:scom-password|file:/root/password|' " + file + " > home.json")
	if said := d.do("! " + check + " --config home.json"); !strings.Contains(said, "a service does not see what is in /root") {
		t.Errorf("of a file in root's home it says\n%s", said)
	}
	d.do("sed 's|file:scom-password|file:/srv/the keys/password|' " + file + " > outside.json")
	d.do(cure("check", d.do("! "+check+" --config outside.json")) + " && " + check + " --config outside.json")

	newSecret := start + "(umask 077 && cd /etc/scomconnector && rm -f key && echo secret > key)\n" +
		"sed 's|file:scom-password|file:key|' " + file + " > new.json\n"
	apply := "scomconnector config apply new.json --yes --force" + node
	byCheck := cure("check", d.do(newSecret+"! "+check+" --config new.json"))
	if byApply := cure("config apply", d.do(newSecret+"! "+apply)); byApply != byCheck {
		t.Errorf("check says %s, and config apply %s", byCheck, byApply)
	}
	if owner := d.do(newSecret + byCheck + "\n" + apply + " >log && grep -q file:key " + file + " && stat -c %U " + file); owner != "scomconnector\n" {
		t.Errorf("the node's file now belongs to %s", owner)
	}
}
