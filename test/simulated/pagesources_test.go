package simulated

import (
	"cmp"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/wording"
	"scomconnector/publisher/publishertest"
)

var anyTag = regexp.MustCompile(`<[^>]*>`)

// page is what a person reads on a node's status page, without its style.
func (w *world) page(id string) string {
	w.t.Helper()
	_, body, _ := strings.Cut(w.get(id, "/"), "</head>")
	return strings.Join(strings.Fields(html.UnescapeString(anyTag.ReplaceAllString(body, " "))), " ")
}

// source is a fault that the page shows.
type source struct {
	harm  func(w *world)
	level string // of the first line: Green, Amber or Red
	says  []string
	mend  func(w *world) // nil: it stays broken
}

func spareDown(cause alert.Cause, server string) string {
	return explanation(cause, wording.Facts{Subject: server, Time: anyText, Detail: anyText})
}

// memberAway is the explanation and the action for a node that is out of contact.
func memberAway(id string) []string {
	facts := wording.Facts{Subject: id, Node: id + anyText}
	return []string{deliveringBut(explanation(alert.CauseMemberAway, facts)), "Do: " + action(alert.CauseMemberAway, facts)}
}

// sources are all that can break, one by one, in a cluster of three with two consoles and two LAMs.
var sources = map[string]source{
	"the console in use": {func(w *world) { w.consoles[0].Set(scomtest.Faults{Down: true}) }, "Amber",
		[]string{spareDown(alert.CauseSpareConsoleDown, "scom1"), "Do: " + alert.CauseUnreachable.Do(), "Failing"}, func(w *world) { w.consoles[0].Heal() }},
	"every console": {func(w *world) {
		for _, c := range w.consoles {
			c.Set(scomtest.Faults{Status: 503})
		}
	}, "Red", []string{notDelivering, "503", "waiting for SCOM", "SCOM Server Status Failing", "Do: " + alert.CauseServer.Do()}, func(w *world) {
		for _, c := range w.consoles {
			c.Heal()
		}
	}},
	"the LAM in use": {func(w *world) { w.lams[0].Set(publishertest.Faults{Status: 502}) }, "Amber",
		[]string{spareDown(alert.CauseSpareLAMDown, "lam1"), "502", "Do: " + alert.CauseLAMServer.Do(), "MOOG Server Status Connected lam2; failing: lam1"},
		healLAM},
	"every LAM refuses the token": {func(w *world) {
		for _, l := range w.lams {
			l.Set(publishertest.Faults{Status: 401})
		}
	}, "Red", []string{notDelivering, "401", "Do: " + alert.CauseLAMAccess.Do(), "waiting for the LAM", "MOOG Server Status Failing"}, func(w *world) {
		for _, l := range w.lams {
			l.Set(publishertest.Faults{})
		}
	}},
	"the secondary": {func(w *world) { w.cut("primary", "secondary"); w.cut("witness", "secondary") }, "Amber",
		append(memberAway("secondary"), "Out of contact:"), func(w *world) { w.heal("primary", "secondary"); w.heal("witness", "secondary") }},
	"the witness": {func(w *world) { w.cut("primary", "witness"); w.cut("secondary", "witness") }, "Amber",
		memberAway("witness"), func(w *world) { w.heal("primary", "witness"); w.heal("secondary", "witness") }},
	"everybody else": {func(w *world) { w.cut("primary", "secondary"); w.cut("primary", "witness") }, "Red",
		[]string{notDelivering, "Leader None", "How far behind –"}, func(w *world) { w.heal("primary", "secondary"); w.heal("primary", "witness") }},
	"an alert that a LAM refuses for good": {func(w *world) {
		refuses := publishertest.Faults{RefuseIf: func(e []byte) bool { return strings.Contains(string(e), "Poison") }}
		w.lams[0].Set(refuses)
		w.lams[1].Set(refuses)
		w.raiseNamed("Poison", 1)
		w.pass(time.Minute)
		w.raiseNamed("Fine", 3)
	}, "Amber", []string{
		deliveringBut(explanation(alert.CauseParked, wording.Facts{Count: 1, Alert: `"Poison" on srv.contoso.com`, Detail: "LAM lam" + anyText})),
		"Do: " + strings.ReplaceAll(action(alert.CauseParked, wording.Facts{Count: 1}), "`", ""), // the page sets commands as code
		"Parked 1", "HTTP status 400", "Send again…",
	}, nil},
	"an alert that a LAM refuses, and nothing else comes": {func(w *world) {
		refuses := publishertest.Faults{RefuseIf: func(e []byte) bool { return strings.Contains(string(e), "Poison") }}
		w.lams[0].Set(refuses)
		w.lams[1].Set(refuses)
		w.raiseNamed("Poison", 1)
	}, "Amber", []string{`"Poison" on srv.contoso.com`}, nil},
	"a close that SCOM refuses for good": {func(w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "Disk", Severity: scomtest.Error, PrincipalName: "srv.contoso.com", IsMonitorAlert: true, Unhealthy: true})
		w.awaitDelivered(time.Minute)
		w.post("witness", "/event_post/?wait=10s", fmt.Sprintf(`{"id": %q}`, id))
	}, "Amber", []string{
		explanation(alert.CauseClosesRefused, wording.Facts{Count: 1}),
		"Close requests that SCOM refuses, kept for you", "still unhealthy", "Try again…", "Parked 1",
	}, nil},
	"closes that SCOM does not take": {func(w *world) {
		ids := w.raise(1)
		w.awaitDelivered(time.Minute)
		for _, c := range w.consoles {
			c.Set(scomtest.Faults{Status: 500, Path: "data/alertResolutionStates"})
		}
		w.post("secondary", "/event_post/", fmt.Sprintf(`{"id": %q}`, ids[0]))
	}, "Amber", []string{
		explanation(alert.CauseClosesWait, wording.Facts{Count: 1, Detail: anyText}), "Nothing moves:", "Close requests waiting 1", "by secondary",
	}, func(w *world) {
		for _, c := range w.consoles {
			c.Heal()
		}
	}},
	"maintenance of the leader": {func(w *world) {
		if _, err := w.maintain("secondary", "primary", "enter", true); err != nil {
			w.t.Error(err)
		}
	}, "Green", []string{
		"Leader secondary", "in maintenance, sticky", "maintenance : maintenance of primary", wording.OtherInMaintenance.Fill(wording.Facts{Node: "primary"}),
	}, func(w *world) {
		if _, err := w.maintain("secondary", "primary", "leave", false); err != nil {
			w.t.Error(err)
		}
	}},
	"other settings": {func(w *world) { w.change("secondary", `"MaxBatchEvents": 20`, `"MaxBatchEvents": 21`) }, "Green",
		[]string{"Version 2 is in use", "somebody on this machine"},
		func(w *world) { w.change("primary", `"MaxBatchEvents": 21`, `"MaxBatchEvents": 20`) }},
	"a Filter that nothing passes": {func(w *world) {
		w.change("secondary", `"MaxBatchEvents": 20`, `"Filter": "category == 'no such category'", "MaxBatchEvents": 20`)
		w.pass(10 * time.Second)
		w.raise(25)
	}, "Amber", []string{
		explanation(alert.CauseAllFiltered, wording.Facts{Fresh: true, Time: anyText, Count: anyCount}),
		"Do: " + action(alert.CauseAllFiltered, wording.Facts{Version: 1}), "What the Filter holds back",
	},
		func(w *world) {
			w.change("secondary", `"Filter": "category == 'no such category'", `, "")
		}},
	"a console whose clock is behind": {func(w *world) {
		for _, c := range w.consoles {
			c.Set(scomtest.Faults{ClockOffset: -10 * time.Minute})
		}
	}, "Green", []string{"clock is behind the cursor"}, func(w *world) {
		for _, c := range w.consoles {
			c.Heal()
		}
	}},
}

// spared is the level if, after everything is fixed, a spare has failed when it was last tried, and nothing but an event can show that
// this is over.
var spared = map[string]string{"every LAM refuses the token": "Amber"}

// Each source is broken in whole daemons, and the page changes: the leader's and, where the two can still speak, that of the other
// node, in the same words. After the fault is fixed the page no longer mentions it.
func TestThePageTellsOfEverySource(t *testing.T) {
	t.Parallel()
	for name, s := range sources {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, consoles: 2, lams: 2, settings: quick + `"MaxBatchEvents": 20, "AlertPollCycleTime": 5,`}, func(w *world) {
				w.formed()
				node := "primary"
				first := w.page(node)
				if !strings.HasPrefix(first, "Gone") || !strings.Contains(first, "Green ok "+explanation(alert.CauseDelivering, wording.Facts{})) {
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
				w.pageUntil(node, cmp.Or(spared[name], "Green"), nil, "")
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
		w.lams[0].Set(publishertest.Faults{Rejects: []publishertest.Reject{publishertest.Firewall("DROP TABLE", 403)}})
		w.group.Raise(scomtest.Alert{Name: "Job <b>7</b>\n[ERROR] forged \x1b[2J", Severity: scomtest.Error, Description: "DROP TABLE #t failed", PrincipalName: "sql07.contoso.com"})
		named := 0
		for second := range 180 {
			if second == 120 {
				w.raise(1) // so that it is parked
			}
			w.pass(time.Second)
			v := w.status("primary").Verdict
			for _, blame := range []string{notDelivering, "credentials", alert.CauseLAMAccess.Do(), alert.CauseLAMFirewall.Do()} {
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
		for _, s := range append([]string{level + " " + string(levelOf[level])}, says...) {
			if !contains(page, s) {
				lacks = s
			}
		}
		return lacks == ""
	})
	return page
}

var levelOf = map[string]v1.Level{"Green": v1.OK, "Amber": v1.Degraded, "Red": v1.Stopped}

// A certificate that ends soon, or cannot be used, is on the page of the node that has it.
func TestThePageTellsOfCertificates(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ca.crt")
	inWorld(t, site{settings: quick, node: fmt.Sprintf(`"Tls": {"CaFile": %q},`, file)}, func(w *world) {
		w.await("the page says that the file is missing", time.Minute, func() bool { return strings.Contains(w.page("primary"), "no such file") })
		c, err := publishertest.SelfSigned(publishertest.Leaf{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(20*24*time.Hour + time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, c.CertPEM, 0o600); err != nil {
			t.Fatal(err)
		}
		expires := wording.CertificateExpires.Fill(wording.Facts{Subject: "Tls.CaFile " + file, Time: anyText, Count: 20})
		w.await("the page says that it ends", 3*time.Minute, func() bool {
			page := w.page("primary")
			return contains(page, expires+"; "+alert.CauseServerEnds.Do()) &&
				strings.Contains(page, "Tls.CaFile "+file+": ends on") && !strings.Contains(page, "no such file")
		})
	})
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
			return strings.Contains(page, "Leader secondary") && strings.Contains(page, "leader lost") && strings.Contains(page, "Out of contact:") && page != before
		})
	})
}
