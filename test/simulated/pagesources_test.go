package simulated

import (
	"cmp"
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

var anyTag = regexp.MustCompile(`<[^>]*>`)

// page is what a person reads on the pages that show a node's status.
func (w *world) page(id string) string {
	w.t.Helper()
	body := ""
	for _, path := range []string{"/", "/destinations", "/system"} {
		_, part, _ := strings.Cut(w.get(id, path), `<div id="live"`)
		body += "<div" + part
	}
	body = strings.NewReplacer("<code>", "`", "</code>", "`").Replace(body) // as the findings mark commands
	return strings.Join(strings.Fields(html.UnescapeString(anyTag.ReplaceAllString(body, " "))), " ")
}

// source is a fault that the page shows.
type source struct {
	harm  func(w *world)
	level string // as the pages write it
	says  []string
	mend  func(w *world) // nil: it stays broken
}

func spareDown(cause alert.Cause, server string) string {
	return explanation(cause, wording.Facts{Subject: server, Time: anyText, Detail: anyText})
}

// memberAway is the explanation and the action for a node that is out of contact.
func memberAway(id string) []string {
	facts := wording.Facts{Subject: id, Node: id + anyText}
	return []string{explanation(alert.CauseMemberDown, facts), "What to do: " + action(alert.CauseMemberDown, facts)}
}

// sources are all that can break, one by one, in a cluster of three with two consoles and two LAMs.
var sources = map[string]source{
	"the console in use": {func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{Down: true}) }, "Degraded",
		[]string{spareDown(alert.CauseSpareConsoleDown, "scom1"), "What to do: " + alert.CauseUnreachable.Remedy(), "scom1 Down"},
		func(w *world) { w.consoles[0].Heal() }},
	"every console": {func(w *world) {
		for _, c := range w.consoles {
			c.SetFaults(scomtest.Faults{Status: 503})
		}
	}, "Not delivering", []string{"Not delivering for ", "503",
		"waiting for SCOM", "SCOM Server Status scom1 Down", "What to do: " + alert.CauseServerError.Remedy()}, func(w *world) {
		for _, c := range w.consoles {
			c.Heal()
		}
	}},
	"the LAM in use": {func(w *world) { w.lams[0].SetFaults(publishertest.Faults{Status: 502}) }, "Degraded",
		[]string{spareDown(alert.CauseSpareEndpointDown, "lam1"), "502", "What to do: " + alert.CauseEndpointServerError.Remedy(), "lam1 is down"},
		healLAM},
	"every LAM refuses the token": {func(w *world) {
		for _, l := range w.lams {
			l.SetFaults(publishertest.Faults{Status: 401})
		}
	}, "Not delivering", []string{"Not delivering for ", "401",
		"What to do: " + alert.CauseEndpointAccess.RemedyAt("lam1"), "waiting for the LAM", "MOOG Server Status Moogsoft Down"}, func(w *world) {
		for _, l := range w.lams {
			l.SetFaults(publishertest.Faults{})
		}
	}},
	"the secondary": {func(w *world) { w.cut("primary", "secondary"); w.cut("witness", "secondary") }, "Degraded",
		append(memberAway("secondary"), "Unreachable:"), func(w *world) { w.heal("primary", "secondary"); w.heal("witness", "secondary") }},
	"the witness": {func(w *world) { w.cut("primary", "witness"); w.cut("secondary", "witness") }, "Degraded",
		memberAway("witness"), func(w *world) { w.heal("primary", "witness"); w.heal("secondary", "witness") }},
	"everybody else": {func(w *world) { w.cut("primary", "secondary"); w.cut("primary", "witness") }, "Not delivering",
		[]string{"there is no leader", "Backlog unknown"}, func(w *world) { w.heal("primary", "secondary"); w.heal("primary", "witness") }},
	"an alert that a LAM refuses for good": {func(w *world) {
		refuses := publishertest.Faults{RejectIf: func(e []byte) bool { return strings.Contains(string(e), "Poison") }}
		w.lams[0].SetFaults(refuses)
		w.lams[1].SetFaults(refuses)
		w.raiseNamed("Poison", 1)
		w.pass(time.Minute)
		w.raiseNamed("Fine", 3)
	}, "Degraded", []string{
		explanation(alert.CauseParked, wording.Facts{Count: 1, Alert: `"Poison" on srv.contoso.com`, Detail: "LAM lam" + anyText}),
		"What to do: " + action(alert.CauseParked, wording.Facts{Count: 1}),
		"Parked 1", "HTTP 400", "Send again…",
	}, nil},
	"an alert that a LAM refuses, and nothing else comes": {func(w *world) {
		refuses := publishertest.Faults{RejectIf: func(e []byte) bool { return strings.Contains(string(e), "Poison") }}
		w.lams[0].SetFaults(refuses)
		w.lams[1].SetFaults(refuses)
		w.raiseNamed("Poison", 1)
	}, "Degraded", []string{`"Poison" on srv.contoso.com`}, nil},
	"a close that SCOM refuses for good": {func(w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "Disk", Severity: scomtest.Error, PrincipalName: "srv.contoso.com", IsMonitorAlert: true, Unhealthy: true})
		w.awaitDelivered(time.Minute)
		w.post("witness", "/event_post/?wait=10s", fmt.Sprintf(`{"detail": "Closed", "id": %q}`, id))
	}, "Degraded", []string{
		explanation(alert.CauseClosesRejected, wording.Facts{Count: 1}),
		"Parked: rejected by SCOM", "still unhealthy", "Retry…", "Parked 1",
	}, nil},
	"closes that SCOM does not take": {func(w *world) {
		ids := w.raise(1)
		w.awaitDelivered(time.Minute)
		for _, c := range w.consoles {
			c.SetFaults(scomtest.Faults{Status: 500, Path: "data/alertResolutionStates"})
		}
		w.post("secondary", "/event_post/", fmt.Sprintf(`{"detail": "Closed", "id": %q}`, ids[0]))
	}, "Degraded", []string{
		explanation(alert.CauseClosesWait, wording.Facts{Count: 1, Detail: anyText}), "Blocked:", "Pending closes 1", "by secondary",
	}, func(w *world) {
		for _, c := range w.consoles {
			c.Heal()
		}
	}},
	"maintenance of the leader": {func(w *world) {
		if _, err := w.maintain("secondary", "primary", "enter", true); err != nil {
			w.t.Error(err)
		}
	}, "OK", []string{
		"secondary (127.0.0.2) Leader", "on, sticky", "Maintenance maintenance of primary", wording.OtherInMaintenance.Fill(wording.Facts{Node: "primary"}),
	}, func(w *world) {
		if _, err := w.maintain("secondary", "primary", "leave", false); err != nil {
			w.t.Error(err)
		}
	}},
	"other settings": {func(w *world) { w.change("secondary", `"MaxBatchEvents": 20`, `"MaxBatchEvents": 21`) }, "OK",
		[]string{"Settings version 2"},
		func(w *world) { w.change("primary", `"MaxBatchEvents": 21`, `"MaxBatchEvents": 20`) }},
	"a Filter that nothing passes": {func(w *world) {
		w.change("secondary", `"MaxBatchEvents": 20`, `"Filter": "category == 'no such category'", "MaxBatchEvents": 20`)
		w.pass(10 * time.Second)
		w.raise(25)
	}, "OK", []string{
		wording.AllFiltered.Fill(wording.Facts{Subject: "default", Time: anyText, Count: anyCount}),
	},
		func(w *world) {
			w.change("secondary", `"Filter": "category == 'no such category'", `, "")
		}},
}

// spared is the level if, after everything is fixed, a spare has failed when it was last tried, and nothing but an event can show that
// this is over.
var spared = map[string]string{"every LAM refuses the token": "Degraded"}

// Each source is broken in whole daemons, and the page changes: the leader's and, where the two can still speak, that of the other
// node, in the same words. After the fault is fixed the page no longer mentions it.
func TestThePageTellsOfEverySource_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, s := range sources {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, consoles: 2, lams: 2, settings: quick + `"MaxBatchEvents": 20, "AlertPollCycleTime": 5,`}, func(w *world) {
				w.formed()
				node := "primary"
				first := w.page(node)
				if !strings.Contains(first, levelOnPage("OK")) || !strings.Contains(first, "Moogsoft Up to date") {
					t.Fatalf("at first the page says %s", first)
				}
				s.harm(w)
				if name == "maintenance of the leader" {
					node = "secondary"
				}
				w.pageUntil(node, s.level, s.says, first)
				if name != "everybody else" && name != "the secondary" && name != "other settings" {
					other := map[string]string{"primary": "secondary", "secondary": "primary"}[node]
					w.pageUntil(other, s.level, s.says[:1], "")
				}
				if s.mend == nil {
					return
				}
				s.mend(w)
				w.pageUntil(node, cmp.Or(spared[name], "OK"), nil, "")
				w.await("the page does not speak of it any more", 2*time.Minute, func() bool { return !contains(w.page(node), s.says[0]) })
			})
		})
	}
}

// A web firewall answers 403 to one alert's text. At no second does the first line blame our credentials for it, and it names the alert
// within seconds, whether or not another one comes.
func TestOneAlertIsNoFaultOfTheCredentials(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(3)
		w.awaitDelivered(time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.FirewallBlocks("DROP TABLE", 403)}})
		w.group.Raise(scomtest.Alert{Name: "Job <b>7</b>\n[ERROR] forged \x1b[2J", Severity: scomtest.Error, Description: "DROP TABLE #t failed", PrincipalName: "sql07.contoso.com"})
		named := 0
		for second := range 180 {
			if second == 120 {
				w.raise(1) // so that it is parked
			}
			w.pass(time.Second)
			v := w.status("primary").Verdict
			for _, blame := range []string{notDelivering, "credentials", alert.CauseEndpointAccess.RemedyAt("lam1"), alert.CauseEndpointFirewall.Remedy()} {
				if line := v.Text + " " + v.Do; contains(line, blame) {
					t.Fatalf("second %d: the first line says %q", second, line)
				}
			}
			if strings.Contains(v.Text, `"Job <b>7</b> [ERROR] forged`) && strings.Contains(v.Text, "on sql07.contoso.com") {
				named++
			}
		}
		if named < 150 {
			t.Errorf("the alert is named for %d of 180 s", named)
		}
		log := w.log.String()
		if !strings.Contains(log, "forged") || strings.Contains(log, "\n[ERROR] forged") || strings.Contains(log, "\x1b") {
			t.Error("the log does not name the alert, or its name makes a line or a colour there")
		}
	})
}

// levelOnPage is how the Overview shows a level: a fault with its age, and OK before the warnings, which every world has.
func levelOnPage(level string) string {
	if level == "OK" {
		return "OK · "
	}
	return level + " for "
}

// pageUntil waits until a node's page has the level and says all that, which it did not before.
func (w *world) pageUntil(node, level string, says []string, before string) (page string) {
	w.t.Helper()
	for _, s := range says {
		if before != "" && contains(before, s) {
			w.t.Errorf("before anything broke the page said %q", s)
		}
	}
	lacks := ""
	defer func() {
		if lacks != "" {
			w.t.Logf("%s's page lacks %q:\n%s", node, lacks, page)
		}
	}()
	w.await(fmt.Sprintf("%s's page is %s and says %q", node, level, says), 12*time.Minute, func() bool {
		if lacks = ""; !w.t.Failed() {
			w.raise(1) // something is there to be delivered
		}
		w.pass(2 * time.Second)
		page = w.page(node)
		for _, s := range append([]string{levelOnPage(level)}, says...) {
			if !contains(page, s) {
				lacks = s
			}
		}
		return lacks == ""
	})
	return page
}

// A disk that fails ends the node, and the pages of the others tell who leads since, and why; its own page is the business of a browser.
func TestThePageTellsOfADiskThatFails(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		before := w.page("secondary")
		w.breakDisk("primary")
		w.await("secondary's page tells who leads, and why", time.Minute, func() bool {
			w.raise(1)
			page := w.page("secondary")
			return strings.Contains(page, "secondary (127.0.0.2) Leader") && strings.Contains(page, " Failover ") &&
				strings.Contains(page, "Unreachable:") && page != before
		})
	})
}
