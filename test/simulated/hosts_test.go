package simulated

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

const (
	printServers = "Print Servers"
	onePrinter   = "00000000-0000-4000-a000-000000000001"
	sqlServer    = "sql07.contoso.corp"
	ofOurDomain  = `"Filter": "host endsWith '.corp'",`
	ofPrinters   = `"Destinations": [{"Name": "default", "Groups": ["Print Servers"]}],`
)

func withComputers(form scomtest.ComputersForm) scomtest.Options {
	return scomtest.Options{
		Computers: []string{sqlServer}, ComputersForm: form, Groups: map[string][]string{printServers: {onePrinter}},
		GroupComputers: map[string][]string{printServers: {"prn1.contoso.corp", "PRN2.contoso.corp"}},
	}
}

func (w *world) serverDies(host string) string {
	return w.group.Raise(scomtest.Alert{
		Name: "Fehler beim Takt des Integritätsdiensts", Severity: scomtest.Error, ObjectPath: alert.WatchersPath, ObjectDisplayName: host,
	})
}

func (w *world) databaseFails(path string) string {
	return w.group.Raise(scomtest.Alert{Name: "Database is offline", Severity: scomtest.Error, ObjectPath: path, ObjectDisplayName: "Orders"})
}

func (w *world) printerFails() string {
	return w.group.Raise(scomtest.Alert{Name: "Spooler stopped", Severity: scomtest.Error, PrincipalName: "prn1.contoso.corp", ObjectID: onePrinter})
}

// eventsOf are the source and the resolution state of each event that the LAM has got for an alert.
func (w *world) eventsOf(id string) (all []string) {
	for _, e := range w.lams[0].Received() {
		var event struct{ Source string }
		if strings.EqualFold(e.ExternalID, id) && json.Unmarshal(e.Body, &event) == nil {
			all = append(all, fmt.Sprint(event.Source, " ", e.ResolutionState))
		}
	}
	return all
}

func (w *world) awaitEvents(id string, limit time.Duration, want ...string) {
	w.t.Helper()
	w.await(fmt.Sprint("the events ", want), limit, func() bool { return len(w.eventsOf(id)) >= len(want) })
	if got := w.eventsOf(id); !slices.Equal(got, want) {
		w.t.Fatalf("got the events %v, want %v", got, want)
	}
}

func (w *world) awaitWarning(cause alert.Cause, limit time.Duration) {
	w.t.Helper()
	w.await(string(cause), limit, func() bool {
		v := w.status("primary").Verdict
		return v.Level == v1.Degraded && wordingtest.HasExplanation(v.Text, cause)
	})
}

func (w *world) awaitLevelOK(limit time.Duration) {
	w.t.Helper()
	w.await("the status OK", limit, func() bool { return w.status("primary").Verdict.Level == v1.OK })
}

func (w *world) listsRead() int { return w.consoles[0].Counters().Requests[scomtest.ComputersPath] }

func TestADeadServersAlertReachesTheGroupThatHasTheComputer_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, form := range []scomtest.ComputersForm{scomtest.ComputersDocumented, scomtest.ComputersOtherForm} {
		t.Run(fmt.Sprint("form ", form), func(t *testing.T) {
			inWorld(t, site{scom: withComputers(form), settings: ofPrinters}, func(w *world) {
				w.awaitLevelOK(time.Minute)
				ours, other := w.serverDies("prn2.contoso.corp"), w.serverDies(sqlServer)
				w.awaitEvents(ours, 5*time.Second, "prn2.contoso.corp 0")
				w.group.SetState(ours, scomtest.Closed, "System")
				w.awaitEvents(ours, 5*time.Second, "prn2.contoso.corp 0", "prn2.contoso.corp 255")
				w.awaitEvents(other, 0)

				w.group.SetGroupComputers(printServers, sqlServer)
				w.awaitEvents(other, 12*time.Minute, sqlServer+" 0")
				w.group.SetGroupComputers(printServers)
				w.pass(11 * time.Minute)
				w.group.SetState(other, scomtest.Closed, "System")
				w.awaitEvents(other, 2*time.Minute, sqlServer+" 0", sqlServer+" 255")
				w.awaitLevelOK(0)
			})
		})
	}
}

func TestAListOfComputersThatTakesMinutesIsUsed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	slow := scomtest.Faults{Path: scomtest.ComputersPath, Latency: 290 * time.Second}
	t.Run("for Groups", func(t *testing.T) {
		inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
			w.consoles[0].SetFaults(slow)
			dead := w.serverDies("prn2.contoso.corp")
			w.awaitWarning(alert.CauseNoWatchers, time.Minute)
			w.awaitEvents(w.printerFails(), 5*time.Second, "prn1.contoso.corp 0")
			w.awaitEvents(dead, 2*slow.Latency+time.Minute, "prn2.contoso.corp 0") // the list, the test with an unknown group, and a poll
			w.awaitLevelOK(time.Minute)
		})
	})
	t.Run("for a Filter", func(t *testing.T) {
		inWorld(t, site{scom: withComputers(0), settings: ofOurDomain}, func(w *world) {
			w.consoles[0].SetFaults(slow)
			w.awaitEvents(w.databaseFails(sqlServer+".SALES"), slow.Latency+time.Minute, sqlServer+" 0")
			w.awaitLevelOK(time.Minute)
		})
	})
}

func TestADeadGatewayOrManagementServerReachesItsGroup(t *testing.T) {
	inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
		w.awaitLevelOK(time.Minute)
		for _, path := range []string{scomtest.GatewayWatchersPath, scomtest.ManagementServerWatchersPath} {
			heartbeat := scomtest.Alert{Name: "Heartbeat", Severity: scomtest.Error, ObjectPath: path, ObjectDisplayName: sqlServer}
			other := w.group.Raise(heartbeat)
			heartbeat.ObjectDisplayName = "prn1.contoso.corp"
			ours := w.group.Raise(heartbeat)

			w.awaitEvents(ours, 5*time.Second, "prn1.contoso.corp 0")
			w.awaitEvents(other, 0)
		}
	})
}

func TestAFailingQueryForWatchersIsOnlyAWarning_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, f := range map[string]scomtest.Faults{
		"error": {Path: scomtest.WatchersQueryPath, Status: 500}, "hang": {Path: scomtest.WatchersQueryPath, Hang: true},
		"no list": {Path: scomtest.ComputersPath, Status: 404},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
				w.consoles[0].SetFaults(f)
				dead := w.serverDies("prn2.contoso.corp")
				w.awaitWarning(alert.CauseNoWatchers, 2*time.Minute)
				for range 20 {
					w.awaitEvents(w.printerFails(), 35*time.Second, "prn1.contoso.corp 0")
					w.pass(30 * time.Second)
					w.awaitWarning(alert.CauseNoWatchers, 0)
				}
				if got := w.own("scom-outage"); len(got) > 0 {
					t.Errorf("got the alarms %v", got)
				}
				w.consoles[0].SetFaults(scomtest.Faults{})
				w.awaitEvents(dead, 18*time.Minute, "prn2.contoso.corp 0")
				w.awaitLevelOK(time.Minute)
			})
		})
	}
}

func TestAPassingErrorOfTheWatchersQueryLosesNoShortAlert(t *testing.T) {
	inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
		w.awaitLevelOK(time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.WatchersQueryPath, Status: 500})
		dead := w.serverDies("prn2.contoso.corp")
		w.group.SetState(dead, scomtest.Closed, "System")
		for range 15 {
			w.printerFails()
			w.pass(time.Second)
			w.awaitLevelOK(0)
		}
		w.consoles[0].SetFaults(scomtest.Faults{})
		w.awaitEvents(dead, 5*time.Second, "prn2.contoso.corp 255")
	})
}

func TestTheListOfComputersIsReadOnlyForAnAlertInDoubtAndThenSixTimesAnHour_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{scom: withComputers(0), settings: ofOurDomain + `"MinPollCycleTime": 5, "ReconcileMinutes": 1440,`}, func(w *world) {
		w.printerFails()
		w.serverDies(sqlServer)
		w.pass(15 * time.Minute)
		if got := w.listsRead(); got > 0 {
			t.Errorf("the list was read %d times, although no host was in doubt", got)
		}
		id := w.databaseFails(sqlServer + ".SALES")
		w.awaitEvents(id, time.Minute, sqlServer+" 0")
		for i := range 58 {
			w.group.SetComputers(sqlServer, fmt.Sprint("new", i))
			w.pass(time.Minute)
		}
		if got := w.listsRead(); got != 6 {
			t.Errorf("the list was read %d times in an hour, want 6", got)
		}
		if trace := w.get("primary", "/api/v1/trace?q="+id); !strings.Contains(trace, `"host":"`+sqlServer+`"`) {
			t.Errorf("the trace lacks the host: %s", trace)
		}
	})
}

func TestOnlyAnAlertInDoubtWaitsForTheFirstListAndAtMost30Seconds(t *testing.T) {
	inWorld(t, site{scom: withComputers(0)}, func(w *world) {
		w.awaitLevelOK(time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.ComputersPath, Hang: true})
		inDoubt := w.databaseFails(sqlServer + ".SALES")
		for range 4 {
			w.awaitEvents(w.printerFails(), 3*time.Second, "prn1.contoso.corp 0")
			w.pass(2 * time.Second)
		}
		w.awaitEvents(inDoubt, 0)
		w.awaitEvents(inDoubt, 18*time.Second, sqlServer+".SALES 0")
		w.awaitEvents(w.databaseFails(sqlServer+".SALES"), 3*time.Second, sqlServer+".SALES 0")
		w.pass(time.Minute)
		w.awaitLevelOK(0) // nothing selects by host
	})
}

func TestWithoutAListThereIsAWarningAndThenTheAlertsAreJudgedAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, form := range []scomtest.ComputersForm{scomtest.ComputersEmpty, scomtest.ComputersMissing, scomtest.ComputersError} {
		t.Run(fmt.Sprint("form ", form), func(t *testing.T) {
			inWorld(t, site{scom: withComputers(form), settings: ofOurDomain + `"ReconcileMinutes": 1440,`}, func(w *world) {
				id := w.databaseFails(sqlServer + ".SALES")
				w.awaitWarning(alert.CauseNoComputers, time.Minute)
				for range 4 { // the cursor passes the alert
					w.printerFails()
					w.pass(time.Minute)
				}
				w.awaitEvents(id, 0)
				w.group.SetComputersForm(scomtest.ComputersDocumented)
				w.awaitEvents(id, 5*time.Minute, sqlServer+" 0")
				w.awaitLevelOK(time.Minute)

				w.group.SetComputersForm(form)
				w.pass(15 * time.Minute)
				w.awaitEvents(w.databaseFails(sqlServer+".HR"), time.Minute, sqlServer+" 0")
				w.awaitLevelOK(0)
			})
		})
	}
}

func TestAConsoleThatListsNoComputersAtAllIsAWarningForGroups_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{scom: withComputers(scomtest.ComputersEmpty), settings: ofPrinters}, func(w *world) {
		w.printerFails()
		dead := w.serverDies("prn2.contoso.corp")
		w.awaitWarning(alert.CauseNoWatchers, time.Minute)
		w.group.SetComputersForm(scomtest.ComputersDocumented)
		w.awaitEvents(dead, 2*time.Minute, "prn2.contoso.corp 0")
		w.group.SetComputersForm(scomtest.ComputersEmpty)
		w.pass(15 * time.Minute)
		w.awaitEvents(w.serverDies("prn1.contoso.corp"), time.Minute, "prn1.contoso.corp 0") // by the last list

		w.group.SetComputersForm(scomtest.ComputersDocumented)
		w.group.SetGroupComputers(printServers)
		w.pass(11 * time.Minute)
		w.awaitLevelOK(0) // a group may have no computers
	})
}

func TestASlowQueryForWatchersSucceedsAndLengthensNoPause(t *testing.T) {
	inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.WatchersQueryPath, Latency: 12 * time.Second})
		w.pass(2 * time.Minute)
		w.awaitEvents(w.serverDies("prn2.contoso.corp"), time.Minute, "prn2.contoso.corp 0")
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.WatchersQueryPath, Latency: 4 * time.Second})
		for range 10 {
			w.pass(13 * time.Second)
			w.awaitEvents(w.printerFails(), 12*time.Second, "prn1.contoso.corp 0")
		}
	})
}

func TestAMissingListAfterARestartSendsNoOldAlertOfAnotherTeam_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const filter = `"Filter": "not (host endsWith '.corp') and not inMaintenance",`
	inWorld(t, site{scom: withComputers(0), settings: filter}, func(w *world) {
		restartWithoutList := func() {
			w.pass(5 * time.Minute)
			w.stop("primary")
			w.group.SetComputersForm(scomtest.ComputersError)
			w.start("primary")
			w.pass(5 * time.Minute)
		}
		theirs := w.databaseFails(sqlServer + ".SALES")
		row := scomtest.Alert{Name: "Database is offline", ObjectPath: "sql09.contoso.de", ObjectDisplayName: "Orders", InMaintenance: true}
		row.ID = w.group.Raise(row)
		row.LastModified = time.Now()
		w.pass(time.Minute)
		w.printerFails()
		restartWithoutList()
		w.group.SetComputersForm(scomtest.ComputersDocumented)
		w.awaitLevelOK(5 * time.Minute)
		w.awaitEvents(theirs, 0)

		restartWithoutList() // and none comes
		row.InMaintenance = false
		w.group.Raise(row)
		w.awaitEvents(row.ID, 17*time.Minute, "sql09.contoso.de 0")
	})
}
