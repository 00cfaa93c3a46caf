package simulated

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestAnIncidentThatIsHandedOnIsNotAcknowledgedAgain(t *testing.T) {
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		for _, repeats := range []bool{false, true} {
			id := v.incident(diskFull)
			v.acknowledge(id)
			v.awaitState(id, 249)
			if repeats {
				v.group.Repeat(id)
			}
			v.pager.Reassign(v.keyOf(id), responder)
			v.keepsEscalating(id)
		}
	})
}

func TestAnAcknowledgementThatExpiresWhileSCOMIsDownSilencesNothing_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{AckTimeout: time.Minute})
		expired := func(beforeSCOMReturns time.Duration) string {
			id := v.incident(diskFull)
			v.pass(30 * time.Second)
			v.consoles[0].SetFaults(scomtest.Faults{Down: true})
			v.acknowledge(id)
			v.pass(time.Minute + beforeSCOMReturns)
			v.consoles[0].Heal()
			v.keepsEscalating(id)
			return id
		}
		v.scomShows(expired(20*time.Second), 0)
		expired(time.Second) // no poll need have seen that, so SCOM may still get the acknowledgement
	})
}

func TestAnAcknowledgedAlertThatGetsWorseAfterItsResolvePagesAgain(t *testing.T) {
	withWarnings := syncBackRecipe(t, "pagerduty")
	delete(withWarnings, "Filter")
	withRecipe(t, withWarnings, site{}, func(v *vendorSite) {
		warning := unhealthyDisk()
		warning.Severity = scomtest.Warning
		id := v.incident(warning)
		v.acknowledge(id)
		v.scomShows(id, 249)
		v.resolve(id)
		v.scomShows(id, 249)
		v.escalate(id)
		v.keepsEscalating(id)
		v.sees("the rise", "resolved triggered")
	})
}

func TestAResolveThatWasTakenBackClosesNothingAfterTheTimer_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{ResolveAfter: 2 * time.Minute})
		id := v.incident(diskFull)
		v.pass(40 * time.Second)
		v.setConditions(publishertest.VendorConditions{ReadStatus: http.StatusBadGateway}) // so that no poll sees the resolve
		v.resolve(id)
		v.pass(2 * time.Second)
		v.pager.Reopen(v.keyOf(id), responder)
		v.setConditions(publishertest.VendorConditions{})
		v.staysOK(3 * time.Minute)
		v.sees("the timer", "resolved")
		v.scomShows(id, 0)
		v.restarted()
		v.staysOK(2 * time.Minute)
		v.scomShows(id, 0)
		v.warnsOf(id, true)
	})
}

func TestAResolveByAnotherToolIsAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		for _, named := range []bool{false, true} {
			v.configurePager(publishertest.PagerSetup{NamesIntegration: named})
			id := v.incident(diskFull)
			v.pager.ResolveByTool(v.keyOf(id))
			v.endedThere(id)
		}
	})
}

func TestResolvingOneAlertOfAGroupIsAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{Group: true})
		other, id := v.incident(diskFull), v.incident(diskFull)
		v.pass(time.Minute)
		v.pager.ResolveAlert(v.keyOf(id), responder)
		v.endedThere(id)
		v.scomShows(other, 0)
	})
}

func TestSyncBackFollowsAnIncidentIntoAnotherTeamsService_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		moved, merged, untouched := v.incident(diskFull), v.incident(diskFull), v.incident(diskFull)
		v.pass(time.Minute)
		v.pager.Move(v.keyOf(moved), nil)
		v.pager.MergeIntoOtherTeam(v.keyOf(merged), responder)
		v.pager.AddOtherToolIncident(v.keyOf(untouched), responder)
		v.staysOK(2 * time.Minute)
		v.scomShows(merged, 0)
		for _, id := range []string{moved, merged} {
			v.resolve(id)
			v.scomShows(id, scomtest.Closed)
		}
		v.scomShows(untouched, 0)
	})
}

func TestTheKeyOfAnotherAccountIsAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, incidents := range map[string]int{"empty": 0, "busy": 200} {
		t.Run(name, func(t *testing.T) {
			withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
				v.pager.AddOtherAccount(recipeSecrets["pagerduty-api-key"]).AddOtherTeamIncidents(incidents)
				for range 3 {
					v.incident(diskFull)
				}
				v.wantFinding("after three alerts", alert.CauseSyncBackFindsNothing)
				v.textHas(v.status("primary").Verdict.Do, `secret set "Destinations[pagerduty].ApiKey"`)
				v.serves("primary", "/destinations", "Failing", "shows none")

				v.restarted()
				v.wantFinding("after a restart", alert.CauseSyncBackFindsNothing)
			})
		})
	}
}

func TestAResolvedAlertClosesOnceItsMonitorIsHealthy_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		id := v.incident(unhealthyDisk())
		v.resolve(id)
		v.staysOK(3 * time.Minute)
		v.scomShows(id, 0)
		if err := v.group.ResetMonitor(id); err != nil {
			v.t.Fatal(err)
		}
		v.staysOK(2 * time.Minute)
		v.scomShows(id, scomtest.Closed)
	})
}

func TestRetriesOfUnhealthyClosesLeaveOtherRequestsInTheOutbox_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		first := v.incident(diskFull)
		unhealthy := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{unhealthyDisk()}, 40)) // three tries of each exceed the 100 that are listed
		v.resolve(first)
		v.scomShows(first, scomtest.Closed)
		for _, id := range unhealthy {
			v.resolve(id)
		}
		v.staysOK(8 * time.Minute)
		list, err := v.operator("primary").Outbox(context.Background())
		if err != nil || !slices.ContainsFunc(list.Settled, func(e v1.SettledEntry) bool { return e.Alert == first && e.Status == "closed" }) {
			v.t.Errorf("got %d settled requests without the first close, and %v", len(list.Settled), err)
		}
	})
}

func TestALaterWriterOfAnIncidentDoesNotHideWhoResolvedIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		for _, note := range []bool{false, true} {
			v.now.Configure(publishertest.ServiceNowSetup{NoteOnClose: note})
			id := v.incident(diskFull)
			v.pass(30 * time.Second)
			v.now.ResolveIncident(v.keyOf(id), responder)
			v.setConditions(publishertest.VendorConditions{ReadStatus: http.StatusBadGateway}) // so that no poll comes between the close and the edit
			v.pass(18 * time.Second)
			if !note {
				v.now.EditIncident(v.keyOf(id), "colleague")
			}
			v.setConditions(publishertest.VendorConditions{})
			v.scomShows(id, scomtest.Closed)
			v.traceHas(id, responder+" in ")
		}
	})
}

func TestANoteDoesNotMakeARulesAcknowledgementAPersons(t *testing.T) {
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		id := v.incident(diskFull)
		v.now.Acknowledge(v.keyOf(id), "")
		v.scomShows(id, 0)
		v.now.Annotate(v.keyOf(id), responder)
		v.scomShows(id, 0)
	})
}

func TestASecondaryAlertThatEndsWithItsPrimary_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		group := func() (primary, secondary string) {
			primary, secondary = v.incident(diskFull), v.incident(diskFull)
			v.now.Group(v.keyOf(secondary), v.keyOf(primary))
			v.pass(30 * time.Second)
			return primary, secondary
		}
		primary, secondary := group()
		v.group.SetState(primary, scomtest.Closed, onCall)
		v.endedThere(secondary)

		primary, secondary = group()
		v.now.ResolveIncident(v.keyOf(primary), responder)
		v.scomShows(primary, scomtest.Closed)
		v.endedThere(secondary)

		primary, secondary = group()
		v.resolve(primary) // this closes the secondary in the person's name
		v.scomShows(secondary, scomtest.Closed)
	})
}

func TestOldRowsCostFewRequestsIfServiceNowIgnoresConditions_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		v.now.AddOldRows(60_000, v.keyOf(""), 30*24*time.Hour)
		v.now.Configure(publishertest.ServiceNowSetup{NoConditions: true})
		id := v.incident(diskFull)
		before := v.now.Reads()
		v.staysOK(time.Minute)
		if got := v.now.Reads() - before; got > 12 {
			v.t.Errorf("got %d requests in a minute, want at most 12", got)
		}
		v.resolve(id)
		v.scomShows(id, scomtest.Closed)
	})
}

func TestAPageWithMoreEntriesThanAskedForIsRefused_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		id := v.incident(diskFull)
		v.pass(30 * time.Second)
		v.setConditions(publishertest.VendorConditions{Padding: 2000})
		v.resolve(id)
		v.wantFinding("with long pages", alert.CauseSyncBack)
		v.scomShows(id, 0)
		v.incident(diskFull) // delivery goes on
		v.setConditions(publishertest.VendorConditions{})
		v.scomShows(id, scomtest.Closed)
		v.awaitLevel(v1.OK)
	})
}

func TestPagesOfUnhealthyMonitorsThatPeopleResolveAreNeverAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		for range 4 {
			v.resolve(v.incident(unhealthyDisk()))
		}
		v.staysOK(5 * time.Minute)
		v.restarted()
		v.staysOK(5 * time.Minute)
		v.warnsOf("still unhealthy", true)
	})
}

func TestPagerDutysTimerIsNeverAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		var ids []string
		for _, channel := range []string{"timeout", "auto"} {
			v.configurePager(publishertest.PagerSetup{ResolveAfter: time.Minute, TimerChannel: channel, EntryDelay: 90 * time.Second})
			ids = append(ids, v.incident(diskFull), v.incident(diskFull))
			v.staysOK(4 * time.Minute)
		}
		v.restarted()
		v.staysOK(3 * time.Minute)
		v.sees("the timers", "resolved resolved resolved resolved")
		for _, id := range ids {
			v.scomShows(id, 0)
		}
	})
}

func TestSuppressedAlertsAreNeverAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		v.awaitVoters()
		v.configurePager(publishertest.PagerSetup{Suppress: func(_ string, p publishertest.PagerPayload) bool { return strings.Contains(p.Summary, "Heartbeat") }})
		paged := v.incident(diskFull)
		v.raise(5)
		v.staysOK(3 * time.Minute)
		v.resolve(paged)
		v.scomShows(paged, scomtest.Closed)
		v.staysOK(5 * time.Minute) // until the cluster has forgotten the closed alert

		v.crashAndStart(v.leader())
		v.pass(30 * time.Second)
		v.raise(5)
		v.staysOK(4 * time.Minute)
		v.sees("the suppressed alerts", "resolved")
	})
}

func TestIncidentsFromBeforeSyncBackAreNeverAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{}, func(v *vendorSite) {
		var old []string
		for range 5 {
			old = append(old, v.incident(diskFull))
		}
		v.resolve(old[0])
		v.change("primary", `"RoutingKey"`, `"ApiKey": "file:pagerduty-api-key", "SyncBack": ["close", "acknowledge", "ticket"], "RoutingKey"`)
		v.pass(10 * time.Second)
		v.resolve(old[1])
		v.staysOK(4 * time.Minute)
		v.restarted()
		v.staysOK(4 * time.Minute)
		v.warnsOf(old[1], true)
		id := v.incident(diskFull)
		v.staysOK(time.Minute)
		v.warnsOf("cannot follow 5 open alerts", true)
		v.resolve(id)
		v.scomShows(id, scomtest.Closed)
		v.scomShows(old[1], 0)
	})
}

func TestAResolveOlderThanADayClosesOnlyAnUnchangedAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Run("with reminders", func(t *testing.T) { resolveADayAgo(t, true) })
	t.Run("without reminders", func(t *testing.T) { resolveADayAgo(t, false) })
}

func resolveADayAgo(t *testing.T, reminders bool) {
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		if !reminders {
			v.change("primary", `"SyncBack"`, `"RemindMinutes":0, "SyncBack"`)
		}
		unchanged, repeated := v.incident(diskFull), v.incident(diskFull)
		v.pass(time.Minute)
		v.stop("primary")
		for _, id := range []string{unchanged, repeated} {
			if v.now != nil {
				v.now.ResolveIncident(v.keyOf(id), responder)
			} else {
				v.resolve(id)
			}
		}
		v.pass(time.Hour)
		v.group.Repeat(repeated)
		v.pass(24 * time.Hour)
		v.start("primary")
		v.scomShows(unchanged, scomtest.Closed)
		v.staysOK(2 * time.Minute)
		v.scomShows(repeated, 0)
		v.warnsOf(repeated, !reminders)
		if seen := v.seen(); reminders != (strings.Contains(seen, "triggered") || strings.Contains(seen, "open")) {
			v.t.Errorf("got %q, want the repeated alert open there only with reminders", seen)
		}
	})
}

func TestOnlyAnEndSinceSCOMWasToFollowIsAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, before := range map[string]string{"no SyncBack": `[]`, "no close": `["ticket"]`} {
		t.Run(name, func(t *testing.T) {
			withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
				without, with := `"SyncBack":`+before, `"SyncBack":["close","acknowledge","ticket"]`
				v.change("primary", with, without)
				earlier, later := v.incident(diskFull), v.incident(diskFull)
				v.now.CloseAlert(v.keyOf(earlier), "system")
				v.pass(time.Minute)
				v.change("primary", without, with)
				v.staysOK(2 * time.Minute)
				v.restarted()
				v.staysOK(2 * time.Minute)
				v.warnsOf(earlier, true)
				v.now.CloseAlert(v.keyOf(later), "system")
				v.endedThere(later)
			})
		})
	}
}

func TestAReopenedIncidentWithdrawsTheCloseAlthoughItsAlertStaysClosed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		id := v.incident(unhealthyDisk())
		v.pass(30 * time.Second)
		v.now.ResolveIncident(v.keyOf(id), responder)
		v.scomShows(id, 0)
		v.now.ReopenIncident(v.keyOf(id), responder)
		if err := v.group.ResetMonitor(id); err != nil {
			v.t.Fatal(err)
		}
		v.staysOK(3 * time.Minute)
		v.scomShows(id, 0)
		v.warnsOf(id, true)
	})
}

func TestIncidentsOfAnEarlierRoutingKeyDoNotProveTheAPIKey_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.incident(diskFull)
		v.pass(time.Minute)
		v.pager.AddService(routingKeyOf(1))
		v.configurePager(publishertest.PagerSetup{Suppress: func(string, publishertest.PagerPayload) bool { return true }}) // as if in another account
		v.change("primary", "file:pagerduty-key", "plain:"+routingKeyOf(1))
		v.pass(10 * time.Second)
		v.raise(3)
		v.wantFinding("after three alerts", alert.CauseSyncBackFindsNothing)
	})
}

func TestAJobsEditDoesNotMakeAnUnhealthyCloseAmber_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		id := v.incident(unhealthyDisk())
		v.resolve(id)
		v.staysOK(11 * time.Minute)
		v.now.Annotate(v.keyOf(id), "")
		v.restarted()
		v.staysOK(2 * time.Minute)
		v.warnsOf(id, true)
	})
}
