package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const responder = "responder"

// withSyncBack runs f for the printed recipe of one type, or of each if that is empty.
func withSyncBack(t *testing.T, typ string, s site, f func(v *vendorSite)) {
	t.Parallel()
	for _, name := range []string{"pagerduty", "servicenow"} {
		r := syncBackRecipe(t, name)
		if typ != "" && r["Type"] != typ {
			continue
		}
		t.Run(r.text("Type"), func(t *testing.T) { withRecipe(t, r.withoutSummaries(), s, f) })
	}
}

func (v *vendorSite) keyOf(id string) string {
	group, _ := v.group.Identity()
	return group + "::" + id
}

// incident raises an alert, and waits until it has an incident.
func (v *vendorSite) incident(a scomtest.Alert) string {
	id := v.group.Raise(a)
	v.await("the incident", time.Minute, func() bool {
		if v.now != nil {
			return v.now.OpenIncident(v.keyOf(id), "") != ""
		}
		_, open := v.pager.IncidentOf(v.keyOf(id))
		return open
	})
	return id
}

func (v *vendorSite) resolve(id string) {
	v.t.Helper()
	if v.now != nil && !v.now.CloseAlert(v.keyOf(id), responder) || v.pager != nil && len(v.pager.Resolve(v.keyOf(id), responder)) == 0 {
		v.t.Fatal("the alert is not open at the destination")
	}
}

func (v *vendorSite) acknowledge(id string) {
	if v.now != nil {
		v.now.Acknowledge(v.keyOf(id), responder)
	} else {
		v.pager.Acknowledge(v.keyOf(id), responder)
	}
}

func (v *vendorSite) setConditions(c publishertest.VendorConditions) {
	if v.now != nil {
		v.now.SetConditions(c)
	} else {
		v.pager.SetConditions(c)
	}
}

// scomShows checks the alert's state after a minute.
func (v *vendorSite) scomShows(id string, state int) scomtest.Alert {
	v.t.Helper()
	v.pass(time.Minute)
	a, _ := v.group.Get(id)
	if a.ResolutionState != state {
		s := v.status(v.leader())
		v.t.Fatalf("got the state %d, want %d; %s %q", a.ResolutionState, state, s.Verdict.Text, s.Warnings)
	}
	return a
}

func (v *vendorSite) warnsOf(text string, want bool) {
	v.t.Helper()
	if all := v.status(v.leader()).Warnings; slices.ContainsFunc(all, func(w string) bool { return strings.Contains(w, text) }) != want {
		v.t.Fatalf("a warning with %q: want %v, got %q", text, want, all)
	}
}

// asksAbout checks that the status is amber because an alert has ended at the destination.
func (v *vendorSite) asksAbout(text string, want bool) {
	v.t.Helper()
	got := v.status(v.leader()).Verdict
	if (got.Level == v1.Degraded && wordingtest.HasExplanation(got.Text, alert.CauseEndedButOpenInSCOM) && strings.Contains(got.Text, text)) != want {
		v.t.Fatalf("amber with %q: want %v, got %+v", text, want, got)
	}
}

func (v *vendorSite) traceHas(id, text string) {
	v.t.Helper()
	if got := fmt.Sprint(v.trace(v.leader(), id)); !strings.Contains(got, text) {
		v.t.Fatalf("no %q in %s", text, got)
	}
}

func TestSyncBackFollowsAnAlertThatKeepsRepeating(t *testing.T) {
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		v.setConditions(publishertest.VendorConditions{ClockAhead: -20 * time.Minute})
		id := v.incident(diskFull)
		v.acknowledge(id)
		v.group.Repeat(id)
		if a := v.scomShows(id, 249); a.TicketID == "" {
			v.t.Error("there is no TicketId")
		}
		v.resolve(id)
		v.group.Repeat(id)
		v.scomShows(id, scomtest.Closed)
		v.traceHas(id, responder+" in ")
		v.warnsOf(id, false)
	})
}

func TestSyncBackKeepsTheSitesOwnStateAndTicket(t *testing.T) {
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		assigned := diskFull
		assigned.ResolutionState, assigned.TicketID = 248, "CHG7"
		id := v.incident(assigned)
		v.acknowledge(id)
		if a := v.scomShows(id, 248); a.TicketID != "CHG7" {
			v.t.Errorf("got the TicketId %q", a.TicketID)
		}
		v.warnsOf(id, false)
	})
}

func unhealthyDisk() scomtest.Alert {
	a := diskFull
	a.IsMonitorAlert, a.Unhealthy = true, true
	return a
}

func TestSyncBackWarnsOfAnUnhealthyMonitorAcrossARestart(t *testing.T) {
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		id := v.incident(unhealthyDisk())
		v.resolve(id)
		v.scomShows(id, 0)
		v.stop("primary")
		v.start("primary")
		v.scomShows(id, 0)
		v.warnsOf("still unhealthy", true)
		v.traceHas(id, "still unhealthy")
		if s := v.status("primary"); s.Refused.Count != 0 || s.Outbox.Settled[0].Status != "skipped" || s.Verdict.Level != v1.OK {
			v.t.Errorf("got %+v, %+v, %s; want a skipped request", s.Refused, s.Outbox, s.Verdict.Text)
		}
		if err := v.group.ResetMonitor(id); err != nil {
			v.t.Fatal(err)
		}
		v.group.SetState(id, scomtest.Closed, "Auto-resolve")
		v.scomShows(id, scomtest.Closed)
		v.warnsOf(id, false)
	})
}

func TestSyncBackResetsAMonitorIfTheSettingsSaySo(t *testing.T) {
	withSyncBack(t, "pagerduty", site{settings: `"CloseUnhealthyMonitor": "reset",`}, func(v *vendorSite) {
		id := v.incident(unhealthyDisk())
		v.resolve(id)
		v.scomShows(id, scomtest.Closed)
	})
}

func TestSyncBackThatFailsIsAmberAndCatchesUp_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		for _, c := range []publishertest.VendorConditions{{ReadStatus: http.StatusForbidden}, {ReadStatus: http.StatusOK}, {ReadHangs: true}} {
			v.setConditions(c)
			id := v.incident(diskFull)
			v.resolve(id)
			v.scomShows(id, 0)
			v.pass(6 * time.Minute)
			if got := v.status("primary").Verdict; got.Level != v1.Degraded || !wordingtest.HasExplanation(got.Text, alert.CauseSyncBack) {
				v.t.Errorf("with %+v: got %+v", c, got)
			}
			v.setConditions(publishertest.VendorConditions{})
			if c.ReadStatus == http.StatusForbidden {
				v.pass(keyPause)
			}
			v.scomShows(id, scomtest.Closed)
			v.awaitLevel(v1.OK)
		}
	})
}

func TestSyncBackClosesNothingForMergesTimersAndOtherServices(t *testing.T) {
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		merged, target, timedOut := v.incident(diskFull), v.incident(diskFull), v.incident(diskFull)
		v.pager.Merge(v.keyOf(merged), v.keyOf(target), responder)
		v.pager.AutoResolve(v.keyOf(timedOut))
		v.pager.AddForeignIncident(v.keyOf(timedOut), responder)
		v.pager.AddForeignIncident(v.keyOf(target), "")
		v.scomShows(merged, 0)
		v.resolve(target)
		v.scomShows(merged, scomtest.Closed)
		v.scomShows(target, scomtest.Closed)
		v.scomShows(timedOut, 0)
		v.warnsOf(timedOut, true)
	})
}

func TestSyncBackTellsAPersonsCloseOfAnOldAlertFromTheIdleClose(t *testing.T) {
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		const day = 24 * time.Hour
		idle, byPerson, byAdmin := v.incident(diskFull), v.incident(diskFull), v.incident(diskFull)
		v.setConditions(publishertest.VendorConditions{ClockAhead: 3*day + 5*time.Hour})
		v.now.Annotate(v.keyOf(idle), responder) // this restarts the timer
		v.pass(time.Minute)

		v.setConditions(publishertest.VendorConditions{ClockAhead: 10*day + 5*time.Hour})
		v.resolve(byPerson)
		v.now.CloseAlert(v.keyOf(byAdmin), "admin")
		v.now.Configure(publishertest.ServiceNowSetup{JobUser: "scheduler"})
		v.now.CloseIdle(7 * day)
		v.scomShows(byPerson, scomtest.Closed)
		v.warnsOf("2 alerts ended there", true)

		v.stop("primary")
		v.pass(day + 2*time.Hour) // the outbox forgets the skipped close
		v.now.Annotate(v.keyOf(idle), responder)
		v.start("primary")
		v.scomShows(idle, 0)
		v.warnsOf("idle", true)
	})
}

func TestSyncBackNamesADroppedAlertUntilItIsSentAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.pager.Configure(publishertest.PagerSetup{APIKey: recipeSecrets["pagerduty-api-key"], NobodyOnCall: true})
		dropped := v.group.Raise(diskFull)
		v.staysOK(2 * time.Minute)
		v.warnsOf(dropped, true)
		v.pager.Configure(publishertest.PagerSetup{APIKey: recipeSecrets["pagerduty-api-key"]})
		v.incident(diskFull)
		v.staysOK(2 * time.Minute)
		v.warnsOf(dropped, true)
		if _, err := v.operator("primary").Send(v.t.Context(), v1.SendOrder{Alert: dropped, Destination: "pagerduty"}); err != nil {
			v.t.Fatal(err)
		}
		v.staysOK(time.Minute)
		v.warnsOf(dropped, false)
	})
}

func TestSyncBackReportsACloseThatItsTicketHasUndone(t *testing.T) {
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.consoles[0].SetFaults(scomtest.Faults{Path: "alertdetails", Latency: 4 * time.Second})
		id := v.incident(diskFull)
		v.await("the write of the ticket", time.Minute, func() bool { return v.consoles[0].Counters().Faulted == 2 })
		v.group.SetState(id, scomtest.Closed, "Auto-resolve")
		v.scomShows(id, 0)
		v.warnsOf("undone", true)
	})
}

func TestSyncBackPutsClosesBeforeTheTicketsOfAStorm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		ids := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 1100))
		v.pass(30 * time.Second)
		v.consoles[0].SetFaults(scomtest.Faults{Latency: 50 * time.Millisecond})
		for _, id := range ids {
			v.now.OpenIncident(v.keyOf(id), "")
		}
		v.pass(20 * time.Second)
		v.resolve(ids[0])
		v.scomShows(ids[0], scomtest.Closed)
		v.pass(4 * time.Minute)
		if slices.ContainsFunc(v.group.Snapshot(), func(a scomtest.Alert) bool { return a.TicketID == "" }) {
			v.t.Error("some alert has no TicketId")
		}
	})
}

func TestSyncBackWithdrawsAWaitingCloseWhoseIncidentIsReopened_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		for _, restart := range []bool{false, true} {
			reopened, resolved := v.incident(diskFull), v.incident(diskFull)
			v.pass(30 * time.Second)
			v.consoles[0].SetFaults(scomtest.Faults{Path: "data/", Status: http.StatusServiceUnavailable})
			v.resolve(reopened)
			v.resolve(resolved)
			v.pass(25 * time.Second)
			if v.now != nil {
				v.now.Reopen(v.keyOf(reopened), responder)
			} else {
				v.pager.Reopen(v.keyOf(reopened), responder)
			}
			if v.now != nil && !restart {
				v.now.Annotate(v.keyOf(resolved), "")
			}
			v.pass(time.Minute)
			if restart {
				v.stop("primary")
				v.start("primary")
			}
			v.consoles[0].Heal()
			v.scomShows(resolved, scomtest.Closed)
			v.scomShows(reopened, 0)
			v.warnsOf(reopened, false)
			if v.now != nil {
				v.resolve(reopened)
				v.scomShows(reopened, scomtest.Closed)
			}
		}
	})
}

func TestSyncBackTakesNoNoteForACloseAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		id := v.incident(diskFull)
		v.now.CloseAlert(v.keyOf(id), "system")
		v.scomShows(id, 0)
		v.now.Annotate(v.keyOf(id), responder)
		v.scomShows(id, 0)
		v.stop("primary")
		v.start("primary")
		v.pass(time.Minute)
		v.scomShows(id, 0)
		v.asksAbout(id, true)
		v.now.Reopen(v.keyOf(id), responder)
		v.scomShows(id, 0)
		v.resolve(id)
		v.scomShows(id, scomtest.Closed)
	})
}

// addPager adds a second destination. The caller closes it.
func (v *vendorSite) addPager(syncBack string) *publishertest.PagerDuty {
	pager := publishertest.NewPagerDuty(routingKeyOf(0))
	pager.Configure(publishertest.PagerSetup{APIKey: "shared"})
	ln, err := v.net.Listen("team:80")
	if err != nil {
		v.t.Fatal(err)
	}
	pager.Serve(ln)
	v.change("primary", `"Destinations": [`, `"Destinations": [{"Name": "team", "Type": "pagerduty", "Url": "http://team:80",
		"RoutingKey": "plain:`+routingKeyOf(0)+`", "ApiKey": "plain:shared", "SyncBack": `+syncBack+`},`)
	v.pass(20 * time.Second)
	return pager
}

func TestAnUnreadableDestinationDelaysNoCloseFromAnother_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		pager := v.addPager(`["close", "acknowledge"]`)
		defer pager.Close()
		v.setConditions(publishertest.VendorConditions{ReadStatus: http.StatusForbidden})
		id := v.incident(diskFull)
		v.pass(30 * time.Second)
		v.consoles[0].SetFaults(scomtest.Faults{Down: true})
		pager.Acknowledge(v.keyOf(id), responder)
		v.pass(30 * time.Second)
		pager.Resolve(v.keyOf(id), responder)
		v.pass(30 * time.Second)
		v.consoles[0].Heal()
		v.scomShows(id, scomtest.Closed)
	})
}

func TestAnAcknowledgementThatOvertakesAResolveDoesNotPreventTheClose_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		pager := v.addPager(`["close"]`)
		defer pager.Close()
		for later, want := range map[time.Duration]int{10 * time.Second: scomtest.Closed, 2 * time.Minute: 249} {
			id := v.incident(diskFull)
			v.pass(30 * time.Second)
			pager.SetConditions(publishertest.VendorConditions{ReadStatus: http.StatusBadGateway})
			pager.Resolve(v.keyOf(id), responder)
			v.pass(later)
			v.acknowledge(id)
			v.scomShows(id, 249)
			pager.SetConditions(publishertest.VendorConditions{})
			v.scomShows(id, want)
		}
	})
}

func TestAnUnhealthyCloseStaysAWarningAfterTheOutboxHasForgottenIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		assigned, edited, healed := v.incident(unhealthyDisk()), v.incident(unhealthyDisk()), v.incident(unhealthyDisk())
		for _, id := range []string{assigned, edited, healed} {
			v.resolve(id)
		}
		others := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 1000))
		v.pass(time.Minute)
		v.group.SetState(assigned, 248, onCall)
		v.now.Annotate(v.keyOf(edited), "")
		for _, id := range others {
			v.resolve(id)
		}
		v.staysOK(3 * time.Minute)
		if err := v.group.ResetMonitor(healed); err != nil {
			v.t.Fatal(err)
		}
		v.staysOK(3 * time.Minute)
		v.scomShows(healed, scomtest.Closed)
		v.restarted()
		v.staysOK(2 * time.Minute)
		v.warnsOf("2 alerts ended there", true)
	})
}

func TestRejectedCredentialsAreNamedAfterThreeFailedPolls(t *testing.T) {
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		v.incident(diskFull)
		v.setConditions(publishertest.VendorConditions{ReadStatus: http.StatusUnauthorized})
		v.staysOK(30 * time.Second)
		v.pass(20 * time.Second)
		if got := v.status("primary").Verdict; got.Level != v1.Degraded || !strings.Contains(got.Text, "does not accept the credentials") {
			v.t.Errorf("got %+v", got)
		}
	})
}

func TestSyncBackOnlyWarnsOfOneAlertThatServiceNowHides_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		v.incident(diskFull)
		v.pass(10 * time.Minute)
		hidden := v.incident(diskFull)
		hiddenKey := v.keyOf(hidden)
		v.now.Configure(publishertest.ServiceNowSetup{HideRow: func(key string) bool { return key == hiddenKey }})
		v.pass(3 * time.Minute)
		if got := v.status("primary").Verdict; got.Level != v1.OK {
			v.t.Errorf("got %+v, want OK", got)
		}
		v.warnsOf(hidden, true)

		v.incident(diskFull)
		v.incident(diskFull)
		v.now.Configure(publishertest.ServiceNowSetup{HideRow: func(string) bool { return true }})
		v.pass(3 * time.Minute)
		v.awaitLevel(v1.Degraded)
	})
}
