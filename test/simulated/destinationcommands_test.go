package simulated

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// addPagerDuty starts a PagerDuty at the address, and adds it as a script does.
func (w *world) addPagerDuty(address, flags string, texts ...string) *rig.Pager {
	w.t.Helper()
	pager := publishertest.NewPagerDuty(recipeSecrets["pagerduty-key"])
	w.serveAt(address+":80", pager)
	w.runsWith(recipeSecrets["pagerduty-key"], "destination add pagerduty --yes --address http://"+address+" "+flags, 0, texts...)
	w.pass(10 * time.Second) // a new pager skips the alerts before its first poll
	return &rig.Pager{PagerDuty: pager}
}

func (w *world) expectIncidents(pager *rig.Pager, id string, want ...string) {
	w.t.Helper()
	w.pass(20 * time.Second)
	if got := pager.Statuses()[strings.ToLower(id)]; !slices.Equal(got, want) {
		w.t.Fatalf("got the incidents %q, want %q", got, want)
	}
}

func TestADestinationIsTestedRemovedAndBroughtBack(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{lams: noLAM, settings: quick}, func(w *world) {
		w.keygen("primary")
		w.start("primary")
		w.pass(10 * time.Second)
		w.runs("destination test pagerduty", 1, "there is no destination yet")
		earlier := w.group.Raise(diskFull)
		w.pass(time.Minute)
		pager := w.addPagerDuty("127.0.4.1", "", `dedup_key: "CONTOSO-MG::`+earlier+`"`)
		w.group.SetState(earlier, scomtest.Closed, onCall)
		w.runs("destination remove pagerduty --yes", 1, "the last destination")
		w.runs("destination test PagerDuty", 0, "destination pagerduty event")
		if got := pager.Incidents(); len(got) > 0 {
			w.t.Errorf("the test has paged: %+v", got)
		}

		stop := w.serve("127.0.4.2:80", http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
			rw.Header().Set("Retry-After", "60")
			rw.WriteHeader(http.StatusTooManyRequests)
		}))
		w.runs("destination add webhook --yes --address http://127.0.4.2", 0)
		w.runs("destination test webhook", 3)
		stop()
		w.runs("destination test webhook --json", 1, `"ok": false`)
		w.serveAt("127.0.2.1:80", publishertest.New(publishertest.Options{}))
		w.runs("destination add moogsoft --yes --address http://127.0.2.1/events/scom", 0)
		w.runs("destination remove webhook --yes", 0, "no alert is open at webhook")

		id := w.group.Raise(diskFull)
		w.expectIncidents(pager, id, "triggered")
		w.runsWith("n\n", "destination remove pagerduty", 1, "pagerduty has 1 open alert,")
		w.change("primary", `"ScomServers"`,
			`"MuteWindows": [{"Days": "Sun", "Hours": "03:00-04:00", "TimeZone": "UTC", "Host": "lab*", "Destination": "pagerduty"}], "ScomServers"`)
		w.runs("mute --host lab1 --destination pagerduty --for 1h --yes", 0)
		before := w.runs("config show", 0)
		w.runs("destination remove pagerdty --yes", 1, "did you mean pagerduty?")
		removal := w.runs("destination remove PAGERDUTY --yes", 0, "MuteWindows[0] is removed too", "applies again if")
		w.runs("config show", 0, `!"pagerduty"`)

		w.group.SetState(id, scomtest.Closed, onCall)
		w.runs(regexp.MustCompile(`config rollback \d+`).FindString(removal)+" --yes", 0)
		if after := w.runs("config show", 0); after != before {
			w.t.Errorf("after the rollback, got\n%s\nwant\n%s", after, before)
		}
		w.expectIncidents(pager, id, "resolved")
		w.runs("destination remove lam --yes", 0, "- MoogServers[0]")
	})
}

func TestOnlyANewClusterMayHaveNoDestination(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{lams: noLAM}, func(w *world) {
		w.keygen("primary")
		w.start("primary")
		w.pass(10 * time.Second)
		w.runs("check", 0, "destination add")
		w.runs("doctor", 0, "destination add")
		w.runs("send --open --yes", 1, "destination add")
		w.runs("simulate --noise", 1, "destination add")
		w.runs("cursors rewind --to 1h", 2, "no cursor yet")
		none := w.writeFile("none.json", w.clusterText(), `"ScomServers"`, `"MoogServers": [], "ScomServers"`)
		w.runs("config apply --yes "+none, 0, "Version 2 is in use")
		w.addPagerDuty("127.0.4.1", "", "!rollback") // it would be refused

		const refusal = "the last destination cannot be removed"
		for _, line := range []string{"config rollback --yes", "config apply --yes --force " + none, "config diff " + none, "check --config " + none} {
			w.runs(line, 1, refusal)
		}
		if _, err := w.operator("primary").ApplySettings(w.t.Context(), []byte(w.readFile("none.json")), 3, 0); !strings.Contains(fmt.Sprint(err), refusal) {
			w.t.Errorf("the API answers %v, want: %s", err, refusal)
		}
	})
}

func TestAPagerThatAScriptAddsGetsTheProposedFilter(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{}, func(w *world) {
		w.keygen("primary")
		w.startNodes()
		proposed := w.addPagerDuty("127.0.4.1", "--name proposed")
		unfiltered := w.addPagerDuty("127.0.4.2", "--name unfiltered --filter= --force") // it has the same key
		for _, needless := range []scomtest.Alert{
			{Name: "Backup has begun", Severity: scomtest.Information},
			{Name: "Server is being patched", Severity: scomtest.Error, InMaintenance: true},
		} {
			id := w.group.Raise(needless)
			w.expectIncidents(unfiltered, id, "triggered")
			w.expectIncidents(proposed, id)
		}
		w.expectIncidents(proposed, w.group.Raise(diskFull), "triggered")
	})
}

func TestAPagerThatWasJustAddedPagesAgainForARuleAlsoAcrossAFailover(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{nodes: 3}, func(w *world) {
		w.keygen("primary")
		w.keygen("secondary")
		w.startNodes()
		w.awaitVoters()
		pager := w.addPagerDuty("127.0.4.1", "")
		backup, job := w.group.Raise(rig.NewAlert("The backup has failed")), w.group.Raise(rig.NewAlert("A job has failed"))
		for _, id := range []string{backup, job} {
			w.expectIncidents(pager, id, "triggered")
			pager.Resolve("CONTOSO-MG::"+id, onCall)
		}
		w.group.Repeat(backup)
		w.expectIncidents(pager, backup, "resolved", "triggered")
		w.stop("primary")
		w.group.Repeat(job)
		w.expectIncidents(pager, job, "resolved", "triggered")
	})
}

func TestTheCommandsCountWhatANewAddressIsSent(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := site{settings: quick + `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://127.0.4.1", "UrlSecret": "plain:/one"}],`}
	atTerminal(t, s, func(w *world) {
		const stay, sent = "keeps 5 open alerts", "The new system is sent 5 open alerts."
		next := publishertest.New(publishertest.Options{})
		w.serveAt("127.0.2.2:80", next)
		w.serveAt("127.0.4.1:80", publishertest.NewWebhook(publishertest.Webhook{}))
		w.startNodes()
		w.raise(5)
		w.pass(10 * time.Second)
		file := w.writeFile("new.json", w.runs("config show", 0), "127.0.2.1", "127.0.2.2")
		w.runs("simulate "+file, 0, stay, sent, "Destination default "+file+" selects the same")
		w.runs("config apply --yes "+file, 0, stay, sent, "default: 5 open alerts are sent now.", "!send --open")
		w.await("the new LAM has the alerts", time.Minute, func() bool { return next.IDCount() == 5 })
		w.runsWith("n\n", "send --open --destination default", 1, "5 open alerts", "pages for each")
		w.runs("send --open --destination default --yes", 0, "request is saved")
		w.runs("send", 2, "one of ID, --open and --ended")

		const set = "secret set Destinations[hook].UrlSecret --yes"
		w.keygen("primary")
		w.runsWith("/one", set, 0, "!new system")
		w.runsWith("https://127.0.4.2/refused", set, 1, stay, "!with the new secret")
		w.runsWith("/two", set, 0, stay, sent)

		w.stop("primary")
		w.runs("simulate "+w.writeFile("new.json", w.readFile("new.json"), `"UrlSecret": "plain:(hidden)"`, `"UrlSecret": "plain:/three"`), 0,
			"is sent its open alerts")
	})
}
