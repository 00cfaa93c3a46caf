package simulated

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

func onHosts(hosts ...string) v1.MuteSelection {
	return v1.MuteSelection{Hosts: hostname.NewList(hosts...)}
}

func (w *world) assertNotSent(ids ...string) {
	w.t.Helper()
	for _, id := range ids {
		if _, came := w.lams[0].Latest(id); came {
			w.t.Errorf("the muted alert %s was sent", id)
		}
	}
}

func (w *world) awaitSentToLAM(id string) {
	w.t.Helper()
	w.await("the alert "+id+" is sent", time.Minute, func() bool { _, came := w.lams[0].Latest(id); return came })
}

func TestAMuteOfAThousandHostsSurvivesAFailoverAndSparesOtherHosts(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		hosts := []string{"sql*"}
		for i := range hostname.MaxListed - 1 {
			hosts = append(hosts, fmt.Sprintf("web%03d.production.emea.contoso-international.com", i))
		}
		m := w.orderedMute("secondary", onHosts(hosts...))
		first := w.group.Raise(disk(hosts[1]))
		w.awaitHeldBack("primary", 1)

		w.crash("primary")
		last := w.group.Raise(disk(strings.ToUpper(hosts[len(hosts)-1])))
		byPattern := w.group.Raise(disk("sql07.contoso.com"))
		w.awaitSentToLAM(w.group.Raise(disk("web000.fabrikam.com")))
		w.awaitHeldBack("secondary", 3)
		w.assertNotSent(first, last, byPattern)

		if _, err := w.operator("secondary").EndMute(w.t.Context(), m.ID); err != nil {
			w.t.Fatal(err)
		}
		w.awaitDelivered(time.Minute)
	})
}

func TestAWindowMutesEachOfItsHosts(t *testing.T) {
	const window = `"MuteWindows": [{"Days": "Mon-Sun", "Hours": "00:00-23:00", "TimeZone": "UTC", "Hosts": ["web01", "sql07"]}],`
	inWorld(t, site{settings: window + quick}, func(w *world) {
		muted := []string{w.group.Raise(disk("web01.contoso.com")), w.group.Raise(disk("sql07.contoso.com"))}
		w.awaitSentToLAM(w.group.Raise(disk("web02.contoso.com")))
		w.awaitHeldBack("primary", 2)
		w.assertNotSent(muted...)
	})
}

func TestThePreviewOfAListNamesTheHostsThatSCOMDoesNotKnow(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.group.SetComputers("WEB01.contoso.com", "web02.contoso.com", "sql07.contoso.com")
		w.group.Raise(disk("switch1.contoso.com"))
		w.awaitDelivered(time.Minute)

		p := w.previewedMute("primary", onHosts("web01", "wbe02", "sql*", "switch1", "web02.fabrikam.com"))
		if want := []string{"wbe02", "web02.fabrikam.com"}; p.Open != 1 || !slices.Equal(p.UnknownHosts, want) {
			w.t.Errorf("got %+v, want one alert, and %q unknown", p, want)
		}
		w.textHas(fmt.Sprint(p.Warnings()), "2 of the 5 hosts: wbe02 and web02.fabrikam.com.")

		if p = w.previewedMute("primary", onHosts("web01", "web02")); len(p.Warnings()) > 0 {
			w.t.Errorf("got %q, want no warning of quiet servers", p.Warnings())
		}
	})
}

func TestAListOfVirtualMachinesNeverMutesTheirHypervisors(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 2}, func(v *vendorSite) {
		v.group.SetComputers("web01.contoso.com", "hv01.contoso.com")
		muteFile := func(text string) string {
			dir := t.TempDir()
			rig.WriteSecret(t, dir, "list.csv", text)
			return "mute --for 4h --yes --url http://" + host("secondary") + ":8085 --host @" + filepath.Join(dir, "list.csv")
		}

		machines := muteFile("VMName,State,ComputerName\nweb01,Running,hv01\nnew07,Running,hv01\n")
		v.runs(machines, 2, `"VMName" and "ComputerName": choose one with --column`)
		v.runs(machines+" --column VMName", 0, "on web01 and new07", "1 of the 2 hosts: new07")
		plan := muteFile("#;Owner;Rechner\n1;ann;web01\n2;ann;new07\n;;Total\n")
		v.runs(plan, 0, `the heading "Rechner"`, "on web01 and new07", "no host in line 4")

		v.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		v.runs(machines, 2, "SCOM's list of computers cannot be read")
		v.runs(plan+" --column Rechner --json", 0, `"new07"`)
	})
}

func TestTheMuteFormTakesAPastedTable(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.group.SetComputers("web01.contoso.com", "web02.contoso.com", "web03.contoso.com")
		w.raise(1)
		w.awaitDelivered(time.Minute)
		paste := func(text string) string {
			_, result := w.submitAct("primary", "/act/new-mute", url.Values{"host": {text}, "alert": {"Disk"}, "for": {"1 hour"}})
			return result
		}

		w.textHas(paste("web01\tann\r\nweb02\tbob"), "nothing was muted", "no headings", "web02 bob")
		w.textHas(paste("VM\tHost\r\nweb01\tweb02"), "nothing was muted", "paste only one")
		w.textHas(paste("Owner\tServer\r\nann\tweb01\r\nann\tweb02\r\nbob\tweb03\r\nbob\twbe04\r\nTotal\t4"),
			"on web01, web02 and 2 more", "no host in line 6", "1 of the 4 hosts: wbe04.")
		w.textHas(mainText(w.get("primary", "/mutes")), "web01 web02 web03 wbe04")
	})
}

func TestAnExtendedMuteHoldsItsAlertsBackUntilItsNewEnd(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		m := w.orderMute(onHosts("web01", "web02"), 2*time.Minute, "patching")
		held := w.group.Raise(disk("web01.contoso.com"))
		w.awaitHeldBack("secondary", 1)

		button := w.linkTo(w.get("secondary", "/mutes"), "/act/extend-mute")
		_, result := w.submitAct("secondary", button, url.Values{"for": {"30 minutes"}})
		w.textHas(result, "Mute "+m.ID+" now lasts until")
		w.pass(time.Until(m.Until) + time.Minute)
		w.awaitHeldBack("secondary", 1)
		w.crash("primary")
		w.pass(time.Until(m.Until) + 29*time.Minute)
		w.assertNotSent(held)

		w.pass(time.Minute)
		w.awaitSentToLAM(held)
	})
}

func TestAPreviewCountsOnlyTheAlertsOfTheMutedDestination(t *testing.T) {
	withTeams(t, site{}, func(s *teamSite) {
		s.raiseOn("sql07", "Database is offline")
		s.raiseOn("iis08", "Site is down")
		s.printerFails()
		s.pass(10 * time.Second)

		for _, team := range []string{"dba", "web", "print"} {
			p := s.previewedMute("primary", v1.MuteSelection{Destination: team})
			if p.Open != 1 {
				t.Errorf("%s: got %+v, want its one alert", team, p)
			}
			s.textHas(fmt.Sprint(p.Effects()), "not even a catch-all")
		}
	})
}

func TestAGroupsComputersAreMutedAsTheyAreNow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{nodes: 2, settings: quick, scom: scomtest.Options{Version: "2019UR1"}}, func(w *world) {
		w.raise(1) // it shows that this version ignores groups in queries for alerts
		for _, name := range []string{"Wave1", "Wave2", "Empty"} {
			w.group.SetMembers(name, nil)
		}
		w.group.SetComputers("web01.contoso.com", "web02.contoso.com", "sql07.contoso.com")
		w.group.SetGroupComputers("Wave1", "web01.contoso.com", "web02.contoso.com")
		w.startNodes()

		w.runs("mute --for 1h --yes --group wvae1", 1, `"Wave1", "Wave2"`)
		w.runs("mute --for 1h --yes --group Empty --alert Disk", 1, "has no computers")
		w.runs("mute --for 1h --yes --group wave1", 0, "has 2 computers", "web01.contoso.com web02.contoso.com")
		w.group.SetGroupComputers("Wave1", "sql07.contoso.com")
		muted := w.group.Raise(disk("web02.contoso.com"))
		w.awaitSentToLAM(w.group.Raise(disk("sql07.contoso.com")))
		w.assertNotSent(muted)

		_, result := w.submitAct("secondary", "/act/mute", url.Values{"group": {"Wave1"}, "author": {"on call"}, "from": {"2000-12-01T22:00"}})
		w.textHas(result, "has 1 computer", "sql07.contoso.com", "planned from 2000-12-01")
		w.runs("mute list", 0, "group wave1")
	})
}

func TestAWindowLetsThePagerRingOnAHoliday(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{settings: quick}, func(w *world) { // it is Saturday, 1 January 2000
		w.keygen("primary")
		w.startNodes()
		pager := w.addPagerDuty("127.0.4.1", "")
		const window = `"MuteWindows": [{"Days": "Sat", "Hours": "00:00-18:00", "TimeZone": "UTC", "Destination": "pagerduty", "Except": ["01-08"]}],`
		edited := w.writeFile("edited.json", w.runs("config show", 0), `"ScomServers"`, window+`"ScomServers"`)
		w.runs("config apply --yes "+edited, 0, "Sat 8 January 2000")
		w.textHas(w.get("primary", "/mutes"), "Next exception: Sat 8 January 2000")
		id := w.group.Raise(diskFull)
		w.expectIncidents(pager, id)

		w.change("primary", `"01-08"`, `"2000-01-01"`)
		w.expectIncidents(pager, id, "triggered")
		w.runs("status", 0, "!Except")
		w.stop("primary")
		w.pass(24 * time.Hour)
		w.start("primary")
		w.pass(time.Minute)
		w.textHas(fmt.Sprint(w.status("primary").Warnings), "MuteWindows[0].Except")
	})
}
