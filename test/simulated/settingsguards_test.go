package simulated

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/api/client"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func (w *world) expectNeedsForce(what string, err error) {
	w.t.Helper()
	if refusal, is := errors.AsType[*client.Error](err); !is || refusal.Code != http.StatusConflict {
		w.t.Errorf("%s: got %v, want 409", what, err)
	}
}

func TestAStoredSecretReachesANewHostOnlyByForceOrAPersonsYes(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{settings: quick}, func(w *world) {
		var requests atomic.Int32
		w.t.Cleanup(w.serve("127.0.1.9:80", http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			http.NotFound(rw, r)
		})))
		w.startNodes()
		const warning = "sends the secret of ScomServers[0].Password to a new host: http://127.0.1.9"
		moved := w.writeFile("moved.json", w.clusterText(), "127.0.1.1", "127.0.1.9")
		w.runs("check --config "+moved, 0, warning)
		w.runs("doctor --config "+moved, 1, warning, "no server was tested")
		w.runs("destination test default --config "+moved, 1, "no server was tested")
		w.runs("config apply --yes "+moved, 1, warning, "--force")
		_, err := w.operator("primary").TestSettings(w.t.Context(), []byte(w.readFile("moved.json")))
		w.expectNeedsForce("a test", err)
		_, err = w.operator("primary").ApplySettings(w.t.Context(), []byte(w.readFile("moved.json")), 1, 0)
		w.expectNeedsForce("a change", err)

		w.writeFile(settings.ClusterFileName, w.readFile("moved.json"))
		w.runs("config reload", 1, warning, "config apply --force")
		w.runs("check", 0, warning, "!applies it")
		w.group.Raise(diskFull)
		w.awaitDelivered(time.Minute)
		w.runs("status", 0, warning, "config apply --force")
		if n := requests.Load(); n > 0 {
			w.t.Fatalf("the new host got %d requests", n)
		}

		// A new password needs no force, but its failed test does.
		renewed := w.writeFile("renewed.json", w.readFile("moved.json"), w.password, "plain:new")
		w.runs("config apply --yes "+renewed, 1, "a server has failed its test", "!new host")
		w.runsWith("y\n", "config apply "+moved, 1, "Apply the change anyway?")
		w.runs("config apply --yes --force "+moved, 0, "Version 2 is in use")
		w.runs("config rollback --yes", 0, "Version 3 is in use")
	})
}

func TestEveryChangeThatTakesTheLastPagerNeedsForce(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{lams: noLAM, settings: quick}, func(w *world) {
		w.keygen("primary")
		w.start("primary")
		w.pass(10 * time.Second)
		w.t.Cleanup(w.serve("127.0.4.9:80", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		w.runs("destination add webhook --yes --address http://127.0.4.9", 0)
		w.addPagerDuty("127.0.4.1", "--name sql --set Computers=sql*")
		for _, line := range []string{"destination remove sql --yes", "config rollback --yes"} {
			w.runs(line, 1, "nothing was changed: this change removes the last destination that is known to page")
		}

		w.runs("destination add webhook --yes --name web --address http://127.0.4.9/web --set Pages=true --set Computers=iis*", 0)
		w.group.Raise(scomtest.Alert{Name: "Site is down", Severity: scomtest.Error, PrincipalName: "iis08.contoso.com"})
		for _, line := range []string{"destination remove web --yes", "config rollback --yes"} {
			w.runs(line, 1, "NO PAGER would select 1 Critical alert")
		}
		_, err := w.operator("primary").ApplySettings(w.t.Context(), w.edited("iis*", "www*"), 4, 0)
		w.expectNeedsForce("the API", err)

		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		w.runs("destination remove web --yes", 1, "it is unknown whether every Critical alert would keep a pager")
		w.consoles[0].SetFaults(scomtest.Faults{})
		w.pass(time.Minute)

		w.runs("destination remove sql --yes", 0, "Version 5 is in use") // no Critical alert needs it
		w.runsWith("y\n", "destination remove web", 0, "Version 6 is in use")
		w.runs("config rollback --yes", 0)
		w.runs("config rollback --yes --force", 0)
	})
}
