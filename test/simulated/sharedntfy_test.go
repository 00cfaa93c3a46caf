package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// keyPause is how long a rejected token or key is not tried.
const keyPause = 5 * time.Minute

func TestARevokedTokenDoesNotLockOutAnotherTeam(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const entry = `{"Name": "%[1]s", "Type": "ntfy", "Url": "http://ntfy", "Topic": "topic-%[1]s", "ApiKey": "plain:tk_%[1]s",
		"Filter": "name startsWith '%[1]s'", "SummariseAfter": 0},`
	settings := quick + `"Destinations": [` + fmt.Sprintf(entry, "dba") + fmt.Sprintf(entry, "erp") + `],`
	inWorld(t, site{settings: settings, lams: noLAM}, func(w *world) {
		server := publishertest.NewNtfy(publishertest.NtfySetup{Tokens: map[string]string{"tk_erp": "topic-erp"}})
		w.serveAt("ntfy:80", server)
		w.pass(20 * time.Second)
		hasArrived := func(name string) bool {
			return slices.ContainsFunc(server.Notifications(), func(n publishertest.Notification) bool {
				return strings.HasPrefix(n.Title, name)
			})
		}
		page := func(name string) {
			a := diskFull
			a.Name = name
			w.group.Raise(a)
		}

		for minute := range 12 {
			name := fmt.Sprintf("erp %02d", minute)
			page(name)
			page(fmt.Sprintf("dba %02d", minute))
			w.await(name+" has arrived", 20*time.Second, func() bool { return hasArrived(name) })
			w.pass(50 * time.Second)
		}
		if got := server.FailedLogons(); got != 5 {
			w.t.Errorf("got %d failed logons, want 3 and then one in five minutes", got)
		}
		status := w.status("primary")
		w.textHas(status.Verdict.Text, publisher.WrongAPIKey.Summary, "paused until "+status.NextTries[0].At.Format(time.TimeOnly))

		server.SetToken("tk_dba", "topic-dba")
		if tried, err := w.operator("primary").Try(w.t.Context(), v1.TryOrder{What: v1.TryLAM, Destination: "dba"}); !tried.Works {
			w.t.Errorf("try: got %+v, %v", tried, err)
		}
		w.await("the waiting pages have arrived", 2*time.Minute, func() bool { return hasArrived("dba 00") && hasArrived("dba 11") })
	})
}

func TestAProbeConfirmsTheRecoveryOnlyFromAnOutageThatItWouldMeet_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for status, want := range map[int]v1.Level{http.StatusServiceUnavailable: v1.OK, http.StatusInternalServerError: v1.Degraded} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			withRecipe(t, printedRecipe(t, "ntfy"), site{}, func(v *vendorSite) {
				v.server.SetFaults(publishertest.Faults{Status: status})
				id := v.group.Raise(diskFull)
				v.pass(20 * time.Second)
				v.closeInSCOM(id)
				v.pass(90 * time.Second)
				v.expectLevel("while it still fails", v1.Degraded)
				v.server.SetFaults(publishertest.Faults{})
				v.sees("the repair", "")
				v.expectLevel("after the repair", want)
			})
		})
	}
}

// The return does not wait for such a close, which a firewall might forbid for ever.
func TestARejectedCloseIsLeftOutOnceItsFaultHasReturned_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, status := range []int{http.StatusForbidden, http.StatusInternalServerError} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			atEach(t, []string{"ntfy", "slack"}, site{settings: `"MinPollCycleTime": 5,`}, func(v *vendorSite, _ string) {
				id := v.group.Raise(diskFull)
				v.pass(20 * time.Second)
				v.server.SetFaults(publishertest.Faults{Status: status})
				v.closeInSCOM(id)
				v.pass(time.Minute)
				v.server.SetFaults(publishertest.Faults{})
				returnID := v.group.Raise(diskFull)
				v.pass(keyPause + time.Minute)

				received := v.server.Received()
				if last := string(received[len(received)-1].Body); !strings.Contains(last, returnID) {
					v.t.Errorf("the last message is not the return: %s", last)
				}
				v.expectLevel("at the end", v1.OK)
			})
		})
	}
}

func TestAFaultsCloseNeverFollowsItsReturnWherePeopleReadEnds_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failsWith := func(faults ...publishertest.Faults) func(v *vendorSite, closeAlert, raiseAgain func()) {
		return func(v *vendorSite, closeAlert, raiseAgain func()) {
			for i, step := range []func(){closeAlert, raiseAgain} {
				v.server.SetFaults(faults[i%len(faults)])
				v.pass(15 * time.Second)
				step()
				v.pass(15 * time.Second)
			}
			v.server.SetFaults(publishertest.Faults{})
		}
	}
	unavailable := publishertest.Faults{Status: http.StatusServiceUnavailable}
	for name, play := range map[string]func(v *vendorSite, closeAlert, raiseAgain func()){
		"a restart": func(v *vendorSite, closeAlert, raiseAgain func()) {
			v.stop("primary")
			closeAlert()
			v.pass(time.Second)
			raiseAgain()
			v.pass(time.Minute)
			v.start("primary")
		},
		"a restart with more changes than fit a batch": func(v *vendorSite, closeAlert, raiseAgain func()) {
			v.stop("primary")
			closeAlert()
			v.raiseNamed(20)
			v.pass(time.Second)
			raiseAgain()
			v.start("primary")
		},
		"waiting alerts": func(v *vendorSite, closeAlert, raiseAgain func()) {
			v.raiseStorm(3)
			closeAlert()
			v.pass(time.Second)
			raiseAgain()
		},
		"an outage":            failsWith(unavailable),
		"an outage that grows": failsWith(unavailable, publishertest.Faults{Down: true}),
	} {
		for _, severity := range []int{scomtest.Error, scomtest.Warning} {
			entries := []recipe{printedRecipe(t, "ntfy"), pastedRecipe(t, "ntfy"), printedRecipe(t, "slack"), pastedRecipe(t, "mattermost")}
			for _, entry := range entries {
				entry["Filter"] = "true"
			}
			t.Run(fmt.Sprint(name, "/", severity), func(t *testing.T) {
				atEachEntry(t, entries, func(v *vendorSite) {
					fault := diskFull
					fault.IsMonitorAlert = true
					first := fault
					first.Severity = severity
					id := v.group.Raise(first)
					v.pass(20 * time.Second)
					var returnID string
					play(v, func() { v.closeInSCOM(id) }, func() { returnID = v.group.Raise(fault) })
					v.pass(3 * time.Minute)

					var bodies string
					for _, event := range v.server.Received() {
						bodies += string(event.Body)
					}
					if !strings.Contains(bodies, "Closed") || strings.LastIndex(bodies, id) > strings.LastIndex(bodies, returnID) {
						v.t.Errorf("no close is followed by the return: %s", bodies)
					}
				})
			})
		}
	}
}
