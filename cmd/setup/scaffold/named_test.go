package scaffold

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

// initialised runs Init, and returns the Primary's settings and what was printed.
func initialised(t *testing.T, o Options) (*settings.Node, *settings.Cluster, string) {
	t.Helper()
	o.Out = filepath.Join(t.TempDir(), "made")
	out := mustInit(t, o, nil)
	node, faults := settings.LoadNode(filepath.Join(o.Out, "primary", nodeFile))
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	c, _ := settings.ParseCluster("", []byte(read(t, o.Out, "primary", settings.ClusterFileName)), settings.Options{})
	return node, c, out
}

func TestANamedConnectorSharesNothingWithTheFirst(t *testing.T) {
	o := three()
	o.Witness, o.Etcd, o.Name, o.Port, o.GOOS, o.Packaged = "", []string{"https://etcd1:2379"}, "emea", 8095, "linux", true
	node, c, out := initialised(t, o)
	got := strings.Join([]string{node.ListenAddress, node.AdvertiseUrl, node.Members[1].ClusterAddress, node.Etcd.Prefix, c.ConnectorName}, " ")
	if want := "0.0.0.0:8095 https://scomc1.contoso.com:8095 scomc2.contoso.com:8096 /scomconnector-emea/ emea"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	o.GOOS = "windows"
	_, _, windows := initialised(t, o)
	for _, want := range []string{
		"root@scomc2.contoso.com:/etc/scomconnector-emea\n", "doctor --node /etc/scomconnector-emea/node.json\n",
		"service install --name scomconnector-emea\n", "service start --name scomconnector-emea\n",
		`\c$\ProgramData\scomconnector-emea` + "\n", `check --node C:\ProgramData\scomconnector-emea\node.json`,
	} {
		if !strings.Contains(out+windows, want) {
			t.Errorf("there is no %q in\n%s%s", want, out, windows)
		}
	}
}

func TestTheImportKeepsTheOldPort(t *testing.T) {
	for _, c := range []struct {
		address      string
		flag         int
		listen, said string
	}{
		{"http://old:17695", 0, "0.0.0.0:17695", "the nodes listen on its port, 17695"},
		{"HTTP://old:17695/", 17695, "0.0.0.0:17695", "the nodes listen on its port, 17695"},
		{"http://old:17695", 8095, "0.0.0.0:8095", "go to port 17695, but the nodes listen on 8095"},
		{"https://old", 0, "0.0.0.0:443", "the nodes listen on its port, 443"},
		{"http://old", 0, "0.0.0.0:80", "keep the original one and add --no-https"},
		{"old", 0, "0.0.0.0:8085", "it names no usable port, so the nodes listen on 8085"},
		{"http://old:99999", 0, "0.0.0.0:8085", "it names no usable port"},
	} {
		old := filepath.Join(t.TempDir(), "old.json")
		text := strings.Replace(read(t, original), `"SCOMConnectorRestUrl": ""`, `"SCOMConnectorRestUrl": "`+c.address+`"`, 1)
		must(t, os.WriteFile(old, []byte(text), 0o600))
		node, cfg, out := initialised(t, Options{Primary: "a", Import: old, Port: c.flag, Name: "emea"})
		if node.ListenAddress != c.listen || !strings.Contains(out, c.said) || cfg.ConnectorName != "emea" {
			t.Errorf("%s: %q listens on %s, want emea on %s and %q in\n%s", c.address, cfg.ConnectorName, node.ListenAddress, c.listen, c.said, out)
		}
	}
}

func TestNamesAndPortsThatCannotWorkAreRefused(t *testing.T) {
	for _, o := range []Options{{Name: "../x"}, {Name: "EMEA"}, {Name: "gateway"}, {Name: "-x"}, {Name: strings.Repeat("a", 33)}, {Port: -1}, {Port: 65535}} {
		o.Primary, o.Scom, o.Out = "a", []string{"s"}, filepath.Join(t.TempDir(), "made")
		if err := Init(o, nil, new(bytes.Buffer)); err == nil || !strings.HasPrefix(err.Error(), "--") {
			t.Errorf("name %q, port %d: got %v, want an error about the flag", o.Name, o.Port, err)
		}
	}
}
