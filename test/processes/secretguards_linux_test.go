package processes

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/api/client"
	"scomconnector/cmd/settings"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

func TestSecretsStayWhereTheyBelong(t *testing.T) {
	testmain.SkipUnlessReal(t)
	site := newEmptySite(t)
	site.KeepLeader = true
	s := installThree(site)
	s.readWithTheReadToken()
	s.copyThePasswordToAWebhook()
	s.loseTheKeys()
}

func (s *securedSite) readWithTheReadToken() {
	for _, pr := range s.Procs {
		for _, path := range []string{"/", "/settings", "/settings?version=1", "/api/v1/config", "/api/v1/config?version=1", "/api/v1/status"} {
			if code, body, _ := pr.Get(path); code != http.StatusOK || regexp.MustCompile(`sealed:[\w…]|private note`).MatchString(body) {
				s.T.Errorf("%s%s: %d\n%s", pr.ID, path, code, body)
			}
		}
	}
	url := s.Procs[0].URL
	asReader := []string{"--url", url, "--ca", "primary/cluster-ca.crt", "--token-file", "primary/read-token"}
	s.run(0, "", append([]string{"config", "diff", "primary/" + settings.ClusterFileName}, asReader...), "is the same as version 1", "not compared")
	s.run(0, "", append([]string{"config", "show", "--out", "short.json"}, asReader...))
	s.EditFile(s.Path("short.json"), `"ScomServers"`, `"HeartbeatSeconds": 77, "ScomServers"`)
	s.on("primary", 1, "", "config apply short.json", "is shortened", "not confirmed")
	operator := client.New(url, s.tokenIn("primary", "operator-token"))
	operator.HTTP = s.Procs[0].Client(time.Minute)
	applied, err := operator.ApplySettings(s.T.Context(), s.ReadFile(s.Path("short.json")), 1, 0)
	if err != nil || len(applied.Warnings) != 1 || s.opened("primary") != 1 {
		s.T.Fatalf("got %+v, %v, want a warning and the sealed password", applied, err)
	}
}

func (s *securedSite) copyThePasswordToAWebhook() {
	var requests atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	s.T.Cleanup(hook.Close)
	text := s.on("primary", 0, "", "config show")
	write := func(value string) {
		entry := `{"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "` + hook.URL + `", "Headers": {"X-Key": "` + value + `"}}],`
		s.WriteFile(s.Path("hook.json"), strings.Replace(text, "{", entry, 1))
	}
	write("file:operator-token")
	for command, code := range map[string]int{"config apply --yes": 1, "config diff": 1, "doctor --config": 1, "check --config": 1} {
		s.on("primary", code, "", command+" hook.json", "the node's own Auth.OperatorTokenFile")
	}

	write(regexp.MustCompile(`sealed:[\w-]+`).FindString(text))
	s.on("witness", 1, "", "config apply hook.json --yes", "use the Primary or the Secondary")
	witness := client.New(s.Procs[2].URL, s.tokenIn("witness", "operator-token"))
	witness.HTTP = s.Procs[2].Client(time.Minute)
	if _, err := witness.TestSettings(s.T.Context(), s.ReadFile(s.Path("hook.json"))); err == nil || !strings.Contains(err.Error(), "a witness cannot") {
		s.T.Errorf("a test through the witness: %v", err)
	}
	s.on("primary", 1, "", "config apply hook.json --yes --token-file witness/operator-token", "a token is needed")
	warning := "sends the secret of ScomServers[0].Password to a new host, as Destinations[0].Headers.X-Key: " + hook.URL
	s.on("primary", 0, "", "config diff hook.json", warning)
	s.on("primary", 1, "", "config apply hook.json", warning, "not confirmed")
	s.on("primary", 1, "", "config apply hook.json --yes", warning, "add --force")
	audited := func() int {
		return strings.Count(string(s.ReadFile(s.Path("primary", "log"))), `warning="this change `+warning)
	}
	if requests.Load() > 0 || audited() > 0 {
		s.T.Fatalf("%d requests and %d audit lines before the confirmation", requests.Load(), audited())
	}
	s.on("primary", 0, "", "config apply hook.json --yes --force", warning)
	s.on("primary", 0, "", "config rollback --yes")
	s.on("primary", 0, "", "config rollback --yes", warning)
	if n := audited(); n != 3 {
		s.T.Errorf("%d audit lines, want those of the test, the change and the second rollback", n)
	}
}

func (s *securedSite) loseTheKeys() {
	lose := func(id string) { s.must(os.Remove(s.Path(id, settings.SecretKeyFileName))) }
	s.on("witness", 1, "", "secret rotate --yes", "use the Primary or the Secondary")
	s.on("primary", 0, "", "secret rotate --yes", "2 secrets sealed again", "on secondary too")
	s.on("primary", 1, "", "secret set AuthTokenCode", "secondary still uses a key that the other node has replaced")
	rig.Await(s.T, "the status says so too", time.Minute, func() bool { return s.warns("secondary still uses the secret.key") })

	// The other node repairs a lost key.
	lose("secondary")
	s.awaitWhole()
	s.on("primary", 1, "", "secret rotate --yes", "secondary has no usable key")
	s.on("secondary", 1, "", "secret rotate --yes", "no key of this node opens ScomServers[0].Password and Destinations[0].Headers.X-Key")
	s.on("primary", 0, "", "secret rotate --yes")
	if n := s.opened("secondary"); n != 2 {
		s.T.Errorf("the Secondary opens %d secrets, want 2", n)
	}

	// Without any key, the secrets are entered one by one.
	for _, id := range threeNodes[:2] {
		lose(id)
		s.on(id, 0, "", "secret keygen")
	}
	s.on("primary", 0, "simulated", "secret set ScomServers[0].Password --yes")
	s.on("primary", 0, "a key of its own", "secret set Destinations[hook].Headers.X-Key --yes")
	s.Group.Raise(rig.NewAlert("with the new keys"))
	s.AwaitAllDelivered(time.Minute)

	// A simulation without a running node logs on by itself.
	s.WriteFile(s.Path("moved.json"), strings.ReplaceAll(s.on("primary", 0, "", "config show"), s.scom, "127.0.0.1:1"))
	s.must(s.Procs[0].Stop())
	s.on("primary", 1, "", "simulate moved.json --yes", "to a new host: https://127.0.0.1:1", "--force")
	s.WriteFile(s.Path("moved.json"), regexp.MustCompile(`sealed:[\w-]+`).ReplaceAllString(string(s.ReadFile(s.Path("moved.json"))), "file:operator-token"))
	s.on("primary", 1, "", "simulate moved.json --yes", "the node's own Auth.OperatorTokenFile")
	s.must(os.RemoveAll(s.Path("primary", "data"))) // as before the first start
	s.on("primary", 1, "", "doctor --config moved.json", "the node's own Auth.OperatorTokenFile")
	s.on("secondary", 1, "", "secret rotate --yes", "the key of primary is unknown")
}
