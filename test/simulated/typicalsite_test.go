package simulated

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// typicalSettings returns the complete settings file that the manual prints.
func typicalSettings(t *testing.T) string {
	t.Helper()
	_, section, _ := strings.Cut(rig.ReadManualPage(t, "docs/settings.md").Text, "\n## A complete example\n")
	block := rig.FencedBlockPattern.FindStringSubmatch(section)
	if block == nil {
		t.Fatal("docs/settings.md has no complete example")
	}
	return block[1]
}

func TestTheManualsCompleteSettingsHaveNoFaultOrWarning(t *testing.T) {
	t.Parallel()
	text := []byte(typicalSettings(t))
	parsed, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: t.TempDir()})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if len(parsed.Warnings) > 0 {
		t.Errorf("got the warnings %v, want none", parsed.Warnings)
	}
}

// startTypicalSite starts a pair with a witness that uses the manual's complete settings. Only the
// SCOM servers are replaced, and each destination trusts the stand-ins' certificates.
func startTypicalSite(t *testing.T) *vendorSite {
	t.Helper()
	_, afterServers, found := strings.Cut(typicalSettings(t), "\n\t],\n")
	if !found {
		t.Fatal("the example does not begin with the list of SCOM servers")
	}
	keys := strings.TrimSuffix(strings.TrimSpace(afterServers), "}")
	keys = strings.ReplaceAll(keys, `"Type":`, `"CaFile": "ca.crt", "Type":`)

	w := newWorld(t, site{nodes: 3, consoles: 2, lams: noLAM, home: t.TempDir(), settings: keys})
	pager := publishertest.NewPagerDuty(recipeSecrets["pagerduty-key"])
	pager.Configure(publishertest.PagerSetup{APIKey: recipeSecrets["pagerduty-api-key"]})
	t.Cleanup(func() { pager.Close() })
	slack := publishertest.NewSlack()
	t.Cleanup(func() { slack.Close() })
	w.useHTTPS(map[string]func(net.Listener){
		"scom1":                w.consoles[0].Serve,
		"scom2":                w.consoles[1].Serve,
		"events.pagerduty.com": pager.Serve,
		"api.pagerduty.com":    pager.Serve,
		"hooks.slack.com":      slack.Serve,
	})

	for _, id := range w.members {
		rig.WriteSecret(t, w.folder(id), "pagerduty-key", recipeSecrets["pagerduty-key"])
		rig.WriteSecret(t, w.folder(id), "pagerduty-api-key", recipeSecrets["pagerduty-api-key"])
		rig.WriteSecret(t, w.folder(id), "slack-address", "https://hooks.slack.com"+publishertest.SlackPath)
		w.start(id)
	}
	return &vendorSite{world: w, pager: pager, messages: slack.Messages}
}

func TestTheManualsCompleteSettingsDoWhatTheirCommentsSay(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := startTypicalSite(t)
		defer v.close()
		v.pass(20 * time.Second)

		raise := func(name, host string, severity int) string {
			return v.group.Raise(scomtest.Alert{Name: name, PrincipalName: host + ".contoso.com", Severity: severity})
		}
		expect := func(after string, incidents int, inChat map[string]bool) {
			t.Helper()
			v.pass(time.Minute)
			if got := v.pager.Incidents(); len(got) != incidents {
				t.Errorf("after %s: got the incidents %v, want %d", after, got, incidents)
			}
			chat := fmt.Sprint(v.messages())
			for name, want := range inChat {
				if got := strings.Contains(chat, name); got != want {
					t.Errorf("after %s: %q is in the chat: got %t, want %t", after, name, got, want)
				}
			}
		}

		id := raise("Database is offline", "sql01", scomtest.Error)
		raise("Disk space is low", "sql01", scomtest.Warning)
		raise("Backup has finished", "sql01", scomtest.Information)
		raise("Power Shell Script failed to run", "sql01", scomtest.Error)
		expect("four alerts", 1, map[string]bool{
			"Database is offline":              true,
			"Disk space is low":                true,
			"Backup has finished":              false,
			"Power Shell Script failed to run": false,
		})

		v.resolve(id)
		v.scomShows(id, scomtest.Closed)

		// The simulated clock starts on Saturday at 00:00 UTC. That is 01:00 in Berlin, when the window begins.
		raise("Service has stopped", "web01", scomtest.Error)
		expect("an alert in the weekly window", 1, map[string]bool{"Service has stopped": false})

		if verdict := v.status(v.leader()).Verdict; verdict.Level != v1.OK {
			t.Errorf("got the status %q, want OK", verdict.Text)
		}
	})
}
