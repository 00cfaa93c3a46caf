package cli

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/api/client"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

func TestANewPasswordAlsoGoesIntoTheProxiesOfItsAccount(t *testing.T) {
	const user, password = `CONTOSO\svc-moogsoft`, "n3w@:/%41 Grüße"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := live(t)
	hook := publishertest.NewWebhook(publishertest.Webhook{Headers: map[string]string{"X-Key": "hook-key"}})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	hook.Serve(ln)
	defer hook.Close()
	proxy, err := publishertest.ListenProxy("127.0.0.1:0", user, scomtest.DefaultAccount.Password)
	must(err)
	defer func() { proxy.Close() }()

	address := "http://" + url.UserPassword(user, scomtest.DefaultAccount.Password).String() + "@" + proxy.Addr()
	for i, n := range s.nodes[:2] {
		if _, errs, code := typed("", "secret", "keygen", "--node", filepath.Join(n.dir, "node.json")); code != 0 {
			t.Fatal(errs)
		}
		write(t, filepath.Join(n.dir, "same"), address)
		write(t, filepath.Join(n.dir, "differs"), fmt.Sprintf("http://svc-moogsoft%%40contoso:%s@127.0.0.1:%d", scomtest.DefaultAccount.Password, i+1))
	}
	var entries string
	for i, reference := range []string{"plain:" + address, "file:same", "file:same", "file:differs", "plain:http://other:word@127.0.0.1:1"} {
		entries += fmt.Sprintf(`{"Name": "h%d", "Type": "webhook", "Url": "http://%s/%[1]d", "Headers": {"X-Key": "plain:hook-key"}, "ProxyUrl": %[3]q},`,
			i, ln.Addr(), reference)
	}
	standby, seen := tapped(t, s.nodes[1].url, "Grüße")
	node := client.New(s.nodes[1].url, "")
	eventually(t, "the standby has the settings, and reaches the Primary", func() bool {
		_, err := node.Settings(t.Context(), 0)
		keys, _ := node.PublicKeys(t.Context())
		return err == nil && len(keys) == 2 && keys[0].PublicKey != ""
	})
	current, err := node.Settings(t.Context(), 0)
	must(err)
	text := strings.Replace(current.Text, `"Destinations": [`, `"Destinations": [`+entries, 1)
	_, err = node.ApplySettings(t.Context(), []byte(text), current.Version, 0)
	must(err)

	s.group.SetPassword(scomtest.DefaultAccount.User, password)
	proxy.Close()
	proxy, err = publishertest.ListenProxy(proxy.Addr(), user, password)
	must(err)
	out, errs, code := typed(password, "secret", "set", "ScomServers[0].Password", "--yes", "--url", standby)
	const listed = `set in:\n  ScomServers\[0\].Password .*\n  Destinations\[0\].ProxyUrl \(h0\)\n` +
		`  Destinations\[1\].ProxyUrl \(h1\), instead of file:same\n  Destinations\[2\].ProxyUrl \(h2\), instead of file:same\n[^ ]`
	const warned = `(?s)Destinations\[3\].ProxyUrl is not changed, because its value differs.*Password and Destinations\[3\].ProxyUrl have different passwords`
	if code != 0 || !regexp.MustCompile(listed).MatchString(out) || !regexp.MustCompile(warned).MatchString(errs) {
		t.Fatalf("exit code %d, prints\n%s%s", code, out, errs)
	}
	if said := out + errs; seen.Load() || strings.Contains(said, "n3w") || strings.Contains(said, scomtest.DefaultAccount.Password+"@") {
		t.Errorf("a password was shown, or sent readable to the node:\n%s", said)
	}
	s.group.RaiseAll([]scomtest.Alert{{Name: "After the change", Severity: scomtest.Error, PrincipalName: "sql01.contoso.com"}})
	eventually(t, "the alert arrives three times through the proxy", func() bool { return len(hook.Received()) >= 3 && hook.IDCount() == 1 })

	out, _, _ = typed("n\n", "secret", "set", "Destinations[h1].ProxyUrl", "--url", standby)
	if !strings.Contains(out, "(h2)") || strings.Contains(out, "(h0)") {
		t.Errorf("want that the entries of one file still change together:\n%s", out)
	}
	eventually(t, "the status warns only of the entry that was left", func() bool {
		status, _ := node.Status(t.Context())
		warnings := fmt.Sprint(status.Warnings)
		return strings.Contains(warnings, "ScomServers[0].Password and Destinations[3].ProxyUrl have different passwords") &&
			!strings.Contains(warnings, "ScomServers[0].Password and Destinations[0]")
	})
}
