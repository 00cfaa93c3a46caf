package cli

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"scomconnector/api/client"
	"scomconnector/poller/scom/scomtest"
)

// tapped stands between a command and a node, and notes whether a request has the text in it.
func tapped(t *testing.T, node, text string) (address string, seen *atomic.Bool) {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	seen = new(atomic.Bool)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: &http.Transport{DisableKeepAlives: true}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if request, _ := httputil.DumpRequest(r, true); bytes.Contains(request, []byte(text)) {
			seen.Store(true)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL, seen
}

func TestSettingASecretInARunningCluster(t *testing.T) {
	const password = "Grüße-2027"
	s := live(t)
	standby, seen := tapped(t, s.nodes[1].url, password)
	eventually(t, "the standby has the settings, and reaches the others", func() bool {
		_, errs, _ := typed("", "secret", "set", "AuthTokenCode", "--url", standby)
		return strings.Count(errs, "has no usable key") == 2
	})
	expect := func(input, args string, code int, wantOut, wantErrs string) {
		t.Helper()
		out, errs, got := typed(input, append(strings.Fields(args), "--url", standby)...)
		if got != code || !regexp.MustCompile(wantOut).MatchString(out) || !regexp.MustCompile(wantErrs).MatchString(errs) || strings.Contains(out+errs, password) {
			t.Fatalf("%s: exit code %d, prints\n%s%s\nwant %d, %s and %s", args, got, out, errs, code, wantOut, wantErrs)
		}
	}
	keygen := func(n *demoNode) {
		if _, errs, code := typed("", "secret", "keygen", "--node", filepath.Join(n.dir, "node.json")); code != 0 {
			t.Fatal(errs)
		}
	}
	const set = "secret set scomservers[0].password"
	keygen(s.nodes[0])
	expect(password, set+" --yes", 1, `^$`, `^error: nothing was changed:\nsecondary has no usable key: there is no key file .*\nhint: .*secret keygen`)
	keygen(s.nodes[1])
	expect("", "secret set "+password, 1, `^$`, `^error: the argument is not the key.*\n  ScomServers\[0\].Password \(CONTOSO\\svc-moogsoft at `)
	expect("", "secret set etcd.password", 1, `^$`, `node.json.*\nhint: .*secret seal`)
	expect("n\n", set, 1, `^The new secret is encrypted for primary and secondary, and set in:\n  ScomServers\[0\].Password .*\n.*Nothing was changed.\n$`, `^$`)
	expect(password, set+" --json", 1, `^$`, `it was not confirmed\nhint: add --yes`)
	expect("\r\n", set+" --yes", 1, ``, `^error: no secret was given`)

	first, _, _ := typed("", "config", "show", "--url", standby)
	original, err := os.ReadFile(filepath.Join(s.nodes[0].dir, "SCOMConnectorConfig.json"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "new.json")
	write(t, file, strings.Replace(first, `"demo"`, `"demo2"`, 1))
	expect("", "config apply --yes "+file, 0, `Version 2 is in use`, `^$`)

	s.group.SetPassword(scomtest.DefaultAccount.User, password)
	s.console.DropSessions()
	expect("\xef\xbb\xbf"+password+"\r\n", set+" --yes --json", 0, `(?s)"version": 3,.*"ScomServers\[0\].Password".*"primary",\s+"secondary"`, `^$`)

	// The wrong password comes second. Its failed logon and one with the replaced password would make the change above need --force.
	expect("mistyped ", set+" --yes --force", 0, `Version 4 is in use`, `^warning: the secret has a space`)
	expect("", "config rollback --yes", 1, `^note: ScomServers\[0\].Password .* keeps the secret`, `^error: nothing was changed.*\nhint: .*--old-secrets`)
	expect("", "config rollback --yes --old-secrets", 0, `~ ScomServers\[0\].Password: .*\nVersion 5 is in use`, `^$`)
	expect("", "config rollback 1 --yes", 0, `keeps the secret .*\n.*\n  ~ ConnectorName: "demo2" -> "demo"\nVersion 6 is in use`, `^$`)
	write(t, file, strings.Replace(string(original), `"demo"`, `"demo3"`, 1))
	expect("", "config apply --yes "+file, 0, `:\n  ~ ConnectorName: "demo" -> "demo3"\n(?s:.*)Password keeps the secret(?s:.*)Version 7 is in use`, `^$`)
	expect("", "config rollback --yes", 0, `Version 8 is in use`, `^$`)
	id := s.group.RaiseAll([]scomtest.Alert{{Name: "After the change", Severity: scomtest.Error, PrincipalName: "sql01.contoso.com"}})[0]
	eventually(t, "an alert arrives", func() bool { _, has := s.lam.Latest(strings.ToLower(id)); return has })

	last, err := client.New(s.nodes[1].url, "").Settings(context.Background(), 0)
	if got := regexp.MustCompile(`sealed:[\w-]+`).ReplaceAllString(last.Text, "plain:(hidden)"); err != nil || got != first || got == last.Text {
		t.Errorf("the settings are\n%s\n%v, want those of the start with a sealed password", last.Text, err)
	}
	if seen.Load() {
		t.Error("the password was sent to the node")
	}
	if _, err := os.Stat(filepath.Join(s.nodes[2].dir, "secret.key")); err == nil {
		t.Error("the witness has a key")
	}
}

func TestSettingASecretWhileMembersDoNotTellTheirKeys(t *testing.T) {
	t.Parallel()
	const (
		primary   = `{"node": "primary", "publicKey": "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"}`
		secondary = `{"node": "secondary", "unanswered": "secondary is out of contact"}`
	)
	for _, c := range []struct {
		name, members string
		code          int
		errs          string
	}{
		{"one is away", primary + "," + secondary, 0, `^warning: the key of secondary is unknown .*out of contact.*same secret.key as primary.*secret set once`},
		{"all are away", secondary, 1, `^error: nothing was changed:\nthe key of secondary is unknown.*\nhint: start the Primary`},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1/config" {
				fmt.Fprint(w, `{"version": 1, "text": "{}"}`)
				return
			}
			fmt.Fprintf(w, `{"members": [%s]}`, c.members)
		}))
		_, errs, code := typed("token", "secret", "set", "AuthTokenCode", "--yes", "--url", s.URL)
		s.Close()
		if code != c.code || !regexp.MustCompile(c.errs).MatchString(errs) {
			t.Errorf("%s: exit code %d, prints\n%s\nwant %d and %s", c.name, code, errs, c.code, c.errs)
		}
	}
}
