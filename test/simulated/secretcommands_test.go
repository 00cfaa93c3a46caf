package simulated

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// tapStandby returns a flag that leads a command to the standby. The test fails if a request has the secret in it.
func (w *world) tapStandby(secret string) (flag string) {
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: host("secondary") + ":8085"}) },
		Transport: &http.Transport{DialContext: w.net.Dialer(browserHost), DisableKeepAlives: true},
	}
	w.t.Cleanup(w.serve("127.0.3.1:80", http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if request, _ := httputil.DumpRequest(r, true); bytes.Contains(request, []byte(secret)) {
			w.t.Error("the secret was sent readable to the node")
		}
		forward.ServeHTTP(rw, r)
	})))
	return " --url http://127.0.3.1:80"
}

func (w *world) keygen(id string) {
	w.runs("secret keygen --node "+filepath.Join(w.folder(id), "node.json"), 0)
}

func TestSettingASecretInARunningCluster(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{nodes: 3}, func(w *world) {
		const password, set = "Grüße-2027", "secret set scomservers[0].password"
		w.startNodes()
		w.awaitVoters()
		standby := w.tapStandby(password)
		expect := func(input, line string, code int, wantOut, wantErrs string) {
			w.t.Helper()
			out, errs, got := w.typed(input, strings.Fields(line+standby)...)
			matches := regexp.MustCompile(wantOut).MatchString(out) && regexp.MustCompile(wantErrs).MatchString(errs)
			if got != code || !matches || strings.Contains(out+errs, password) {
				w.t.Fatalf("%s: exit code %d, prints\n%s%s\nwant %d, %s and %s", line, got, out, errs, code, wantOut, wantErrs)
			}
		}
		expect("", "secret set AuthTokenCode", 1, `^$`, `(?s)primary has no usable key.*secondary has no usable key`)
		w.keygen("primary")
		expect(password, set+" --yes", 1, `^$`, `^error: nothing was changed:\nsecondary has no usable key: there is no key file .*\nhint: .*secret keygen`)
		w.keygen("secondary")
		expect("", "secret set "+password, 1, `^$`, `^error: the argument is not the key.*\n  ScomServers\[0\].Password \(CONTOSO\\svc-moogsoft at `)
		expect("", "secret set etcd.password", 1, `^$`, `node.json.*\nhint: .*secret seal`)
		expect("n\n", set, 1, `^The new secret is encrypted for primary and secondary, and set in:\n  ScomServers\[0\].Password .*\n.*Nothing was changed.\n$`, `^$`)
		expect(password, set+" --json", 1, `^$`, `it was not confirmed\nhint: add --yes`)
		expect("\r\n", set+" --yes", 1, ``, `^error: no secret was given`)

		first := w.runs("config show"+standby, 0)
		expect("", "config apply --yes "+w.writeFile("new.json", first, `"test"`, `"test2"`), 0, `Version 2 is in use`, `^$`)
		w.changePassword(password)
		expect("\xef\xbb\xbf"+password+"\r\n", set+" --yes --json", 0, `(?s)"version": 3,.*"ScomServers\[0\].Password".*"primary",\s+"secondary"`, `^$`)

		// The wrong password comes second. Its failed logon and one with the replaced password would make the change above need --force.
		expect("mistyped ", set+" --yes --force", 0, `Version 4 is in use`, `^warning: the secret has a space`)
		expect("", "config rollback --yes", 1, `^note: ScomServers\[0\].Password .* keeps the secret`, `^error: nothing was changed.*\nhint: .*--old-secrets`)
		expect("", "config rollback --yes --old-secrets", 0, `~ ScomServers\[0\].Password: .*\nVersion 5 is in use`, `^$`)
		expect("", "config rollback 1 --yes", 0, `keeps the secret .*\n.*\n  ~ ConnectorName: "test2" -> "test"\nVersion 6 is in use`, `^$`)
		expect("", "config apply --yes "+w.writeFile("new.json", w.clusterText(), `"test"`, `"test3"`), 0,
			`:\n  ~ ConnectorName: "test" -> "test3"\n(?s:.*)Password keeps the secret(?s:.*)Version 7 is in use`, `^$`)
		expect("", "config rollback --yes", 0, `Version 8 is in use`, `^$`)
		w.raise(1)
		w.awaitDelivered(time.Minute)

		last := w.settingsOf("secondary").Text
		if got := regexp.MustCompile(`sealed:[\w-]+`).ReplaceAllString(last, "plain:(hidden)"); got != first || got == last {
			w.t.Errorf("the settings are\n%s\nwant those of the start with a sealed password", last)
		}
		if _, err := os.Stat(filepath.Join(w.folder("witness"), settings.SecretKeyFileName)); err == nil {
			w.t.Error("the witness has a key")
		}
	})
}

func TestANewPasswordAlsoGoesIntoTheProxiesOfItsAccount(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{nodes: 3}, func(w *world) {
		const user, password = `CONTOSO\svc-moogsoft`, "n3w@:/%41 Grüße"
		old := scomtest.DefaultAccount.Password
		hook := publishertest.NewWebhook(publishertest.Webhook{Headers: map[string]string{"X-Key": "hook-key"}})
		w.serveAt("127.0.4.1:80", hook)
		proxy := w.serveProxy(&publishertest.Proxy{User: user, Password: old})
		address := "http://" + url.UserPassword(user, old).String() + "@" + proxy.Addr()
		for _, id := range w.members[:2] {
			w.keygen(id)
			rig.WriteSecret(w.t, w.folder(id), "same", address)
			rig.WriteSecret(w.t, w.folder(id), "differs", "http://svc-moogsoft%40contoso:"+old+"@"+host(id)+":1")
		}
		var entries string
		for i, reference := range []string{"plain:" + address, "file:same", "file:same", "file:differs", "plain:http://other:word@127.0.0.1:1"} {
			entries += fmt.Sprintf(`{"Name": "h%d", "Type": "webhook", "Url": "http://127.0.4.1/%[1]d", "Headers": {"X-Key": "plain:hook-key"},
				"ProxyUrl": %q},`, i, reference)
		}
		w.startNodes()
		w.awaitVoters()
		w.change("secondary", `"ConnectorName"`, `"Destinations": [`+entries+`], "ConnectorName"`)

		w.group.SetPassword(scomtest.DefaultAccount.User, password)
		proxy.Close()
		w.serveProxy(&publishertest.Proxy{User: user, Password: password})
		standby := w.tapStandby("Grüße")
		out := w.runsWith(password, "secret set ScomServers[0].Password --yes"+standby, 0, "!n3w", "!"+old+"@",
			"Destinations[3].ProxyUrl is not changed, because its value differs", "Password and Destinations[3].ProxyUrl have different passwords")
		const listed = `set in:\n  ScomServers\[0\].Password .*\n  Destinations\[0\].ProxyUrl \(h0\)\n` +
			`  Destinations\[1\].ProxyUrl \(h1\), instead of file:same\n  Destinations\[2\].ProxyUrl \(h2\), instead of file:same\n[^ ]`
		if !regexp.MustCompile(listed).MatchString(out) {
			w.t.Fatalf("got\n%s\nwant %s", out, listed)
		}
		w.raise(1)
		w.await("the alert arrives three times through the proxy", time.Minute, func() bool { return len(hook.Received()) >= 3 && hook.IDCount() == 1 })

		w.runsWith("n\n", "secret set Destinations[h1].ProxyUrl"+standby, 1, "(h2)", "!(h0)") // the entries of one file still change together
		w.await("the status warns only of the entry that was left", time.Minute, func() bool {
			warnings := fmt.Sprint(w.status("secondary").Warnings)
			return strings.Contains(warnings, "ScomServers[0].Password and Destinations[3].ProxyUrl have different passwords") &&
				!strings.Contains(warnings, "ScomServers[0].Password and Destinations[0]")
		})
	})
}

// Without a password history, the outdated password locks the account. SCOM then rejects the right one too.
func TestTheAdviceForALockedAccountSaysToUnlockIt(t *testing.T) {
	atTerminal(t, site{settings: quick, scom: scomtest.Options{LockAfter: 1, NoPasswordHistory: true}}, func(w *world) {
		w.keygen("primary")
		w.startNodes()
		w.changePassword("changed")
		w.awaitLevel(v1.Stopped)
		if !w.group.Locked(scomtest.DefaultAccount.User) {
			w.t.Fatal("the account is not locked")
		}
		w.runsWith("changed\n", "secret set ScomServers[0].Password --yes", 0, "have to be unlocked; then run scomconnector try scom --unlocked")
	})
}
