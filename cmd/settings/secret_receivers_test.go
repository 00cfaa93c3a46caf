package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"scomconnector/cluster/state"
)

// rotated gives the folder a new key.
func rotated(t *testing.T, dir string) age.Recipient {
	t.Helper()
	public, err := RotateKey(dir, time.Now())
	must(t, err)
	to, err := ParseRecipient(public)
	must(t, err)
	return to
}

func sealedValue(t *testing.T, secret string, to ...age.Recipient) string {
	t.Helper()
	value, err := Seal(secret, to...)
	must(t, err)
	return value
}

const siteWithSecrets = `{
  "ScomServers": [{"ScomAddressHost": "scom1", "Domain": "C", "UserId": "svc", "Password": "PASSWORD"}],
  "MoogServers": [{"MoogUrl": "http://lam1/events"},
    {"MoogUrl": "https://lam2/events", "IsProxyRequired": true, "MoogProxyIP": "p1", "MoogProxyPort": 3128, "ProxyUsername": "u", "ProxyPassword": "plain:p"}],
  "AuthTokenRequired": true, "AuthTokenCode": "plain:lam-token",
  "Destinations": [
    {"Name": "hook", "Type": "webhook", "Url": "https://hook/in", "Headers": {"X-Key": "plain:hook-key"}},
    {"Name": "oauth", "Type": "webhook", "Url": "https://api/in", "TokenUrl": "https://idp/token", "ClientId": "c", "ClientSecret": "plain:client"},
    {"Name": "pd", "Type": "pagerduty", "RoutingKey": "plain:simulatedRoutingKey0123456789abc"},
  ]
}`

func siteWith(t *testing.T, dir, password string, edit ...string) *Cluster {
	t.Helper()
	text := strings.ReplaceAll(strings.NewReplacer(edit...).Replace(siteWithSecrets), "PASSWORD", password)
	c := mustParse(t, text, Options{Dir: dir})
	return c
}

func describeReceivers(all []NewReceiver) (text string) {
	for _, r := range all {
		text += fmt.Sprint(r.PreviousKey, r.Receivers)
	}
	return text
}

func TestWhichChangesHaveNewReceivers(t *testing.T) {
	const password = "plain:scom-password"
	for _, c := range []struct{ old, edited, want string }{
		{"https://hook/in", "https://HOOK:443/other", ""},
		{"http://lam1", "https://lam1", ""},
		{"hook-key", "another-key", ""},
		{`hook/in", "Headers": {"X-Key": "plain:hook-key"`, `new/in", "Headers": {"X-Key": "plain:new-key"`, ""},
		{"https://hook", "https://new", "Destinations[0].Headers.X-Key[https://new]"},
		{"https://hook", "https://hook:8443", "Destinations[0].Headers.X-Key[https://hook:8443]"},
		{"https://hook", "http://hook", "Destinations[0].Headers.X-Key[http://hook]"},
		{`"hook",`, `"hook", "ProxyUrl": "plain:http://u:secret@p2:8080",`, "Destinations[0].Headers.X-Key[the proxy http://p2:8080]"},
		{`"scom1"`, `"scom2"`, "ScomServers[0].Password[https://scom2]"},
		{`"scom1"`, `"scom2", "Api": "sdk"`, "ScomServers[0].Password[sdk://scom2]"},
		{`"scom1"`, `"scom1", "ProxyUrl": "http://p2:8080"`, "ScomServers[0].Password[the proxy http://p2:8080]"},
		{"plain:hook-key", "plain:Bearer lam-token", "AuthTokenCode[https://hook]"},
		{`"hook",`, `"hook", "UrlSecret": "plain:https://hook/lam-token",`, "AuthTokenCode[https://hook]"},
		{`"scom1"`, `"scom1", "ProxyUrl": "plain:http://u:p@p2"`, "MoogServers[1].ProxyPassword[the proxy http://p2]ScomServers[0].Password[the proxy http://p2]"},
		{"lam1", "lam3", "AuthTokenCode[http://lam3]"},
		{`"p1"`, `"p2"`, "MoogServers[1].ProxyPassword[the proxy http://p2:3128]AuthTokenCode[the proxy http://p2:3128]"},
		{"//idp", "//new", "Destinations[1].ClientSecret[https://new]"},
		{"//api", "//new", "Destinations[1].ClientSecret[https://new]"},
		{`"pd",`, `"pd", "Url": "https://new/v2/enqueue",`, "Destinations[2].RoutingKey[https://new]"},
	} {
		if got := describeReceivers(siteWith(t, "", password, c.old, c.edited).NewReceivers(siteWith(t, "", password))); got != c.want {
			t.Errorf("%s -> %s: got %q, want %q", c.old, c.edited, got, c.want)
		}
	}
}

func TestAKeyInAPathIsAStoredSecret(t *testing.T) {
	before := siteWith(t, "", "plain:p", "hook/in", "hook/in/KEY1")
	after := siteWith(t, "", "plain:p", "hook/in", "new/in/KEY1", "hook-key", "new-key")
	if got, want := describeReceivers(after.NewReceivers(before)), "Destinations[0].Url[https://new]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANodeThatLostItsStateSendsNoSecretToANewHostOfItsFile(t *testing.T) {
	last := Active{Version: 3, Text: siteWith(t, "", "plain:p").Text}
	for password, wantsFile := range map[string]bool{"plain:p": false, "plain:new": true} {
		file := siteWith(t, "", password, "scom1", "scom2").Text
		if text, _ := last.Seed(&Node{}, file, true); (string(text) == string(file)) != wantsFile {
			t.Errorf("with %s: got %s", password, text)
		}
	}
}

func TestASecretIsRecognisedInAnyFormAndFromEarlierVersions(t *testing.T) {
	dir := t.TempDir()
	key := rotated(t, dir)
	t.Setenv("SC_TEST_SECRET", "scom-password")
	must(t, os.WriteFile(filepath.Join(dir, "pw"), []byte("scom-password\r\n"), 0o600))
	forms := []string{"plain:scom-password", "env:SC_TEST_SECRET", "file:pw", sealedValue(t, "scom-password", key), sealedValue(t, "scom-password", key)}
	for _, stored := range forms {
		for _, copied := range forms {
			next := siteWith(t, dir, "plain:other", "plain:hook-key", copied)
			got := next.NewReceivers(siteWith(t, dir, "plain:other"), siteWith(t, dir, stored)).String()
			if got != "this change sends the secret of ScomServers[0].Password to a new host, as Destinations[0].Headers.X-Key: https://hook" {
				t.Errorf("%.10s as %.10s: got %s", stored, copied, got)
			}
		}
	}
}

func TestANewFileValueCannotNameTheNodesOwnSecrets(t *testing.T) {
	dir := t.TempDir()
	n, faults := ParseNode(filepath.Join(dir, "node.json"), []byte(`{"NodeID": "a", "Role": "Primary", "ListenAddress": "127.0.0.1:1",
		"ClusterAddress": "127.0.0.1:2", "DataDir": ".", "Auth": {"OperatorTokenFile": "token"},
		"Members": [{"NodeID": "a", "Role": "Primary", "ClusterAddress": "127.0.0.1:2"}]}`), dir)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	for _, name := range []string{"token", SecretKeyFileName, ActiveCopyName, "key"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("one line"), 0o600))
	}
	must(t, os.Link(filepath.Join(dir, "token"), filepath.Join(dir, "link")))
	inUse := siteWith(t, dir, "plain:x", "plain:lam-token", "file:token")
	stored := func() []state.ConfigVersion { return []state.ConfigVersion{{Text: inUse.Text}} }
	for file, want := range map[string]int{"token": 1, "./link": 1, SecretKeyFileName: 1, ActiveCopyName: 1, "key": 0, "missing": 0} {
		next := siteWith(t, dir, "plain:x", "plain:lam-token", "file:token", "plain:hook-key", "file:"+file)
		if got := n.CheckLeaksNodeSecrets(next, "", stored); len(got) != want || want > 0 && got[0].Key != "Destinations[0].Headers.X-Key" {
			t.Errorf("%s: got %v, want %d faults, and none for the value in use", file, got, want)
		}
	}
}
