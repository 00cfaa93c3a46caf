package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/memdisk"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

const untoldAlarm = "nobody-told"

// withoutCatchAll runs f at a site whose pagers are three teams, and a fourth for the host noc1. Only
// the fourth gets the connector's alarms.
func withoutCatchAll(t *testing.T, s site, f func(s *teamSite)) {
	withTeams(t, s, func(s *teamSite) {
		s.change(s.leader(), teamSelections["noc"], `"Computers": ["noc1"]`,
			`"Name": "dba"`, `"Name": "dba", "Alarms": false`,
			`"Name": "web"`, `"Name": "web", "Alarms": false`,
			`"Name": "print"`, `"Name": "print", "Alarms": false`)
		s.pass(20 * time.Second)
		f(s)
	})
}

// expectUntoldAlarms compares the events of the alarm that all pagers have got.
func (s *teamSite) expectUntoldAlarms(when string, want ...string) {
	s.t.Helper()
	var got []string
	for name, pager := range s.pagers {
		for _, e := range pager.Received() {
			for _, action := range []string{"trigger", "resolve"} {
				if body := string(e.Body); strings.Contains(body, untoldAlarm) && strings.Contains(body, `"`+action+`"`) {
					got = append(got, name+" "+action)
				}
			}
		}
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("%s: got the alarms %q, want %q; the status: %s", when, got, want, s.status(s.leader()).Verdict.Text)
	}
}

func TestAlertsThatNoPagerSelectsPageOnceAcrossAFailover_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withoutCatchAll(t, site{nodes: 3, node: fewHeartbeats()}, func(s *teamSite) {
		s.awaitVoters()
		first := s.raiseOn("dc01", "Replication has stopped")
		s.pass(time.Minute)
		s.wantFinding("with a gap", alert.CauseUntold)
		s.expectUntoldAlarms("with a gap", "noc trigger")
		if got := fmt.Sprint(s.pagers["noc"].Incidents()); !strings.Contains(got, "Replication has stopped") {
			t.Errorf("got %s, want the alert's name", got)
		}

		if _, err := s.maintain("primary", "primary", "enter", true); err != nil {
			t.Fatal(err)
		}
		s.change(s.leader(), `["noc1"]`, `["noc1", "noc2"]`)
		for range 60 {
			if s.pass(time.Second); s.status(s.leader()).Verdict.Level == v1.OK {
				t.Fatal("the status is OK after a failover")
			}
		}
		for _, id := range s.members {
			if got := s.status(id).Verdict.Text; !wordingtest.HasExplanation(got, alert.CauseUntold) || !strings.Contains(got, "dc01") {
				t.Errorf("%s says %q, want the alert", id, got)
			}
		}

		s.group.SetState(first, scomtest.Closed, onCall)
		s.wantFinding("after the close", "")
		s.raiseOn("dc02", "Disk is full")
		s.pass(time.Minute)
		s.wantFinding("with another alert", alert.CauseUntold)
		s.expectUntoldAlarms("with another alert", "noc trigger", "noc resolve", "noc trigger")

		s.change(s.leader(), `"Computers": ["noc1", "noc2"]`, teamSelections["noc"])
		s.wantFinding("with a catch-all", "")
		s.expectUntoldAlarms("with a catch-all", "noc trigger", "noc resolve", "noc trigger", "noc resolve")
	})
}

func TestExcusedAlertsThatNoPagerHasAreNoFault(t *testing.T) {
	const globalFilter = `"GlobalFilter": "name != 'Noise' and managementPack != 'Noisy.Pack'",`
	withoutCatchAll(t, site{settings: globalFilter}, func(s *teamSite) {
		onDC := func(a scomtest.Alert) string {
			a.Severity = scomtest.Error
			a.PrincipalName = "dc01.contoso.corp"
			return s.group.Raise(a)
		}
		mute := s.muteForMinutes(60, onHosts("dc02.contoso.corp"))
		s.raiseOn("dc02", "Muted")
		s.printerFails()
		s.raiseOn("iis08", "Site is down")
		s.group.Raise(scomtest.Alert{Name: "Minor", Severity: scomtest.Warning})
		onDC(scomtest.Alert{Name: "Noise"})
		onDC(scomtest.Alert{Name: "Of a noisy pack", RuleID: s.group.SetRule(scomtest.Rule{Name: "Noisy.Rule", Pack: "Noisy.Pack"})})
		onDC(scomtest.Alert{Name: "In maintenance", InMaintenance: true})
		for _, state := range []uint8{alert.StateAcknowledged, alert.StateScheduled, alert.StateResolved} {
			s.group.SetState(onDC(scomtest.Alert{Name: fmt.Sprint("In state ", state)}), int(state), onCall)
		}
		deleted := onDC(scomtest.Alert{Name: "Deleted"})
		s.pass(time.Minute)
		s.group.Delete(deleted) // no poll shows that
		s.pass(time.Minute)
		s.wantFinding("with excuses", "")
		s.expectUntoldAlarms("with excuses")

		if _, err := s.operator("primary").EndMute(s.t.Context(), mute.ID); err != nil {
			t.Fatal(err)
		}
		s.pass(time.Minute)
		s.wantFinding("after the mute", alert.CauseUntold)
		if got := s.status("primary").Verdict.Text; !strings.Contains(got, ` 1 open Critical alert: "Muted"`) {
			t.Errorf("got %q, want only the alert that was muted", got)
		}
	})
}

func TestTheAlarmAboutAGapNamesEachAlertAndEndsWithTheLast(t *testing.T) {
	withoutCatchAll(t, site{}, func(s *teamSite) {
		first := s.raiseOn("dc01", "Replication has stopped")
		s.pass(3 * time.Minute)
		second := s.raiseOn("dc02", "Disk is full")
		s.pass(6 * time.Minute)
		s.expectUntoldAlarms("with a second alert", "noc trigger", "noc trigger")
		if events := s.pagers["noc"].Received(); !strings.Contains(string(events[len(events)-1].Body), "Disk is full") {
			t.Errorf("got %s, want the second alert's name", events[len(events)-1].Body)
		}

		s.group.SetScope(func(*scomtest.Alert) bool { return false })
		s.pass(30 * time.Second) // the suspects are read once
		s.group.SetScope(nil)
		s.pass(time.Minute)
		s.expectUntoldAlarms("after one empty response", "noc trigger", "noc trigger")

		s.group.SetState(first, int(alert.StateAcknowledged), onCall)
		s.group.SetState(second, scomtest.Closed, onCall)
		s.pass(time.Minute)
		s.expectUntoldAlarms("without alerts", "noc trigger", "noc trigger", "noc resolve")
	})
}

func TestAGapIsFoundAndClearedWhileCriticalAlertsFillTheCache(t *testing.T) {
	withoutCatchAll(t, site{}, func(s *teamSite) {
		for range 20 {
			s.raiseOn("iis08", "Site is down")
		}
		s.adjust = func(o *daemon.Options) { o.StoreBytes = 3000 }
		s.stop("primary")
		s.start("primary")
		s.pass(3 * time.Minute)

		id := s.raiseOn("dc01", "Replication has stopped")
		s.pass(3 * time.Minute)
		s.expectUntoldAlarms("with a gap", "noc trigger")
		s.stop("primary")
		s.group.SetState(id, scomtest.Closed, onCall)
		s.start("primary")
		s.pass(4 * time.Minute)
		s.expectUntoldAlarms("after the close", "noc trigger", "noc resolve")
	})
}

// leavePollsBehind raises a later alert, so that no poll returns the present ones any more.
func (s *teamSite) leavePollsBehind() {
	s.pass(5 * time.Minute)
	s.raiseOn("iis08", "Site is down")
	s.pass(2 * time.Minute)
}

func TestTheAlarmAboutAGapFollowsMaintenanceMode(t *testing.T) {
	withoutCatchAll(t, site{}, func(s *teamSite) {
		id := s.group.Raise(scomtest.Alert{Name: "Down", Severity: scomtest.Error, PrincipalName: "dc01.contoso.corp", InMaintenance: true})
		s.leavePollsBehind()
		s.setMaintenanceMode(false, []string{id})
		s.pass(3*time.Minute + 30*time.Second)
		s.expectUntoldAlarms("after maintenance mode", "noc trigger")
		s.setMaintenanceMode(true, []string{id})
		s.pass(time.Minute + 30*time.Second)
		s.expectUntoldAlarms("in maintenance mode again", "noc trigger", "noc resolve")
	})
}

// addPager adds a pager that selects the hosts dc*, and returns its receiver.
func (s *teamSite) addPager() (_ *publishertest.PagerDuty, stop func()) {
	pager := publishertest.NewPagerDuty(teamsRoutingKey)
	stop = s.serve("late:80", pager.Receiver)
	s.change(s.leader(), `"Destinations": [`, `"Destinations": [{"Name": "late", "Type": "pagerduty", "Url": "http://late:80", `+
		`"RoutingKey": "plain:`+teamsRoutingKey+`", "Computers": ["dc*"], "Filter": "!inMaintenance"},`)
	return pager, stop
}

func TestAnAlertRemainsUntoldIfANewPagerSkipsIt(t *testing.T) {
	withoutCatchAll(t, site{}, func(s *teamSite) {
		s.raiseOn("dc01", "Replication has stopped")
		s.pass(10 * time.Minute)
		pager, stop := s.addPager()
		defer stop()
		s.pass(2 * time.Minute)
		s.expectUntoldAlarms("with the new pager", "noc trigger")
		if got := fmt.Sprint(pager.Incidents()); !strings.Contains(got, "Replication has stopped") {
			t.Errorf("the new pager has %s, want the alarm with the alert's name", got)
		}
	})
}

func TestANewPagerKnowsThePresentMaintenanceModeOfOlderAlerts(t *testing.T) {
	withoutCatchAll(t, site{}, func(s *teamSite) {
		left := s.group.Raise(scomtest.Alert{Name: "Has left", PrincipalName: "dc01.contoso.corp", InMaintenance: true})
		entered := s.group.Raise(scomtest.Alert{Name: "Has entered", PrincipalName: "dc02.contoso.corp"})
		s.leavePollsBehind()
		s.setMaintenanceMode(false, []string{left})
		s.setMaintenanceMode(true, []string{entered})
		pager, stop := s.addPager()
		defer stop()
		s.pass(time.Minute)
		s.setMaintenanceMode(false, []string{entered})
		s.pass(2 * time.Minute)
		if got := fmt.Sprint(pager.Incidents()); strings.Contains(got, "Has left") || !strings.Contains(got, "Has entered") {
			t.Errorf("got %s, want only the alert whose maintenance mode has ended since", got)
		}
	})
}

func TestTheOnlyPagerHasChosenItsFilter(t *testing.T) {
	entry := printedRecipe(t, "pagerduty")
	entry["Filter"] = "name != 'Noise'"
	withRecipe(t, entry, site{lams: noLAM}, func(v *vendorSite) {
		v.group.Raise(scomtest.Alert{Name: "Noise", Severity: scomtest.Error})
		v.pass(time.Minute)
		v.wantFinding("with an excluded alert", "")
		v.sees("an excluded alert", "")
	})
}

func TestAPagerThatRejectsACriticalAlertIsPagedAboutIt(t *testing.T) {
	for name, c := range map[string]struct {
		rejectedText string
		isParked     bool
		storeBytes   int
	}{
		"parked":                    {rejectedText: "poison", isParked: true},
		"parked, with a full cache": {rejectedText: "poison", isParked: true, storeBytes: 1},
		"retried":                   {rejectedText: "poison"},
		"the alarm quotes the name": {rejectedText: "Database is offline"},
	} {
		t.Run(name, func(t *testing.T) {
			entry := printedRecipe(t, "pagerduty")
			entry["Alarms"] = false
			withRecipe(t, entry, site{lams: noLAM}, func(v *vendorSite) {
				v.adjust = func(o *daemon.Options) { o.StoreBytes = c.storeBytes } // from the restart on
				v.pager.SetFaults(publishertest.Faults{RejectIf: func(event []byte) bool { return strings.Contains(string(event), c.rejectedText) }})
				id := v.group.Raise(scomtest.Alert{Name: "Database is offline", Description: "poison", Severity: scomtest.Error})
				if v.pass(20 * time.Second); c.isParked {
					v.raise(1)
					v.awaitParked(1)
				}
				v.pass(3 * time.Minute)
				v.expectPagerAlarms("after the rejection", untoldAlarm, "trigger")

				v.stop("primary")
				v.start("primary")
				v.pass(3 * time.Minute)
				v.expectPagerAlarms("after a restart", untoldAlarm, "trigger")

				v.group.SetState(id, int(alert.StateAcknowledged), onCall)
				v.pass(time.Minute)
				v.expectPagerAlarms("after the acknowledgement", untoldAlarm, "trigger", "resolve")
			})
		})
	}
}

func TestAFirstStartExcusesAnUnselectedAlertUnlessDataWasLost(t *testing.T) {
	for name, isLost := range map[string]bool{"first start": false, "restore": true} {
		t.Run(name, func(t *testing.T) {
			other := `{"Name": "other", "Type": "pagerduty", "Url": "http://pager:80", "RoutingKey": "plain:` + teamsRoutingKey + `", "Computers": ["web*"]}`
			pagers := other + "," + strings.NewReplacer("other", "dba", "web*", "sql*").Replace(other)
			inWorld(t, site{home: t.TempDir(), lams: noLAM, settings: quick + `"Destinations": [` + pagers + `],`}, func(w *world) {
				pager := publishertest.NewPagerDuty(teamsRoutingKey)
				defer w.serve("pager:80", pager.Receiver)()
				w.stop("primary")
				w.disks["primary"] = memdisk.New()
				if isLost {
					rig.WriteSecret(t, w.folder("primary"), settings.RestoredFileName, "")
				}
				w.raise(1)
				taken := w.group.Raise(scomtest.Alert{Name: "Taken", Severity: scomtest.Error})
				w.pass(10 * time.Minute)
				w.start("primary")
				w.pass(time.Minute)
				w.group.SetState(taken, 248, onCall) // Assigned to Engineering
				w.pass(3 * time.Minute)
				if got := fmt.Sprint(pager.Incidents()); strings.Contains(got, untoldAlarm) != isLost {
					t.Errorf("got the incidents %s; want the alarm: %t", got, isLost)
				}
			})
		})
	}
}
