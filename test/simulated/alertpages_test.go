package simulated

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// phoneHost is not on a node's machine, so it needs a logon to act.
const phoneHost = "192.0.2.7"

// visitor is somebody's browser.
type visitor struct {
	*world
	client *http.Client
}

// RoundTrip asks for a page, as a browser does.
func (v visitor) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept", "text/html")
	if r.Method == http.MethodPost {
		r.Header.Set("Origin", "http://"+r.URL.Host)
	}
	return (&http.Transport{DialContext: v.net.Dialer(phoneHost), DisableKeepAlives: true}).RoundTrip(r)
}

// read returns the page that a request has led to.
func (v visitor) read(resp *http.Response, err error) string {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	return string(body)
}

// button returns the fields that the page sends for an action. A mute lasts an hour.
func (v visitor) button(address, action string) url.Values {
	v.t.Helper()
	page := v.read(v.client.Get(address))
	form := regexp.MustCompile(`name="code" value="([^"]*)">\s*<[^>]*name="do" value="` + action + `"`).FindStringSubmatch(page)
	if form == nil {
		v.t.Fatalf("there is no button to %s in %s", action, mainText(page))
	}
	return url.Values{"code": {form[1]}, "do": {action}, "for": {"1 hour"}}
}

// press opens an alert's page, presses a button, and returns the text of the result.
func (v visitor) press(address, action string) string {
	v.t.Helper()
	return mainText(v.read(v.client.PostForm(address, v.button(address, action))))
}

func origin(node string) string { return "http://" + host(node) + ":8085" }

// pressOnAlert presses a button in a browser on the node's own machine, which needs no logon.
func (w *world) pressOnAlert(node, path, action string) string {
	w.t.Helper()
	return visitor{w, w.operator(node).HTTP}.press(origin(node)+path, action)
}

// addPerson gives somebody a token, with which their phone logs on at each of the nodes.
func (w *world) addPerson(name string, nodes ...string) visitor {
	w.t.Helper()
	added, err := w.operator("secondary").AddPerson(w.t.Context(), name)
	if err != nil {
		w.t.Fatal(err)
	}
	w.pass(time.Second)
	jar, _ := cookiejar.New(nil) // it fails only for bad options
	v := visitor{w, &http.Client{Jar: jar, Transport: visitor{world: w}}}
	for _, node := range nodes {
		w.textHas(v.read(v.client.PostForm(origin(node)+"/logon", url.Values{"token": {added.Token}})), name, "Log off")
	}
	return v
}

func (w *world) openAlerts(node, query string) (list v1.AlertList) {
	w.t.Helper()
	if err := json.Unmarshal([]byte(w.get(node, "/api/v1/alerts?"+query)), &list); err != nil {
		w.t.Fatal(err)
	}
	return list
}

func (w *world) expectState(id string, want int) {
	w.t.Helper()
	if a, _ := w.group.Get(id); a.ResolutionState != want {
		w.t.Errorf("got the state %d in SCOM, want %d", a.ResolutionState, want)
	}
}

func TestThePersonOnCallActsFromAMessageUntilTheyAreRemoved(t *testing.T) {
	atPagerDuty(t, nil, site{nodes: 3}, func(v *vendorSite) {
		alice := v.addPerson("Alice Smith", "primary", "secondary")
		id := v.group.Raise(offline("Sales <b>"))
		v.pass(v.hold + time.Minute)
		links := v.incidentTitled("Database is offline on sql07.example.net: Sales <b>").Links
		link := links[slices.IndexFunc(links, func(l string) bool { return strings.HasPrefix(l, origin("primary")) })]

		v.textHas(mainText(alice.read(alice.client.Get(link))), "Critical", "sql07.example.net: Sales <b>", "Open in SCOM")
		v.expectState(id, 0)
		acknowledge := alice.button(link, "acknowledge")
		v.pass(11 * time.Minute) // longer than a form's code lasts
		v.textHas(mainText(alice.read(alice.client.PostForm(link, acknowledge))), "The alert is acknowledged in SCOM.", "Acknowledged by Alice Smith")
		v.expectState(id, 249)
		history := v.group.History(id)
		v.textHas(history[len(history)-1].Comments, "Acknowledged by Alice Smith")

		v.crash("primary")
		v.await("the Secondary leads", time.Minute, func() bool { return v.leader() == "secondary" })
		link = strings.Replace(link, origin("primary"), origin("secondary"), 1)
		v.textHas(alice.press(link, "mute"), "Muted until", "by Alice Smith")
		v.pass(time.Second)
		if got := v.rowsOf("secondary", "/alerts?state=muted"); len(got) != 1 {
			v.t.Errorf("got %q, want the alert among the muted ones", got)
		}

		closeButton := alice.button(link, "close")
		removed, err := v.operator("secondary").RemovePerson(v.t.Context(), "alice smith")
		if err != nil || !strings.Contains(removed.Warning, "primary") {
			v.t.Fatalf("got %+v, %v, want a warning about the node that is down", removed, err)
		}
		v.textHas(mainText(alice.read(alice.client.PostForm(link, closeButton))), "Log on")
		v.pass(time.Minute)
		v.expectState(id, 249)
	})
}

func TestACloseOnAPageSaysWhatSCOMDid(t *testing.T) {
	inWorld(t, site{nodes: 2, settings: quick}, func(w *world) {
		w.pass(20 * time.Second)
		monitor := offline("Sales")
		monitor.IsMonitorAlert, monitor.Unhealthy = true, true
		unhealthy, rule, late := w.group.Raise(monitor), w.group.Raise(offline("HR")), w.group.Raise(offline("Payroll"))
		w.awaitDelivered(time.Minute)

		w.textHas(w.pressOnAlert("secondary", "/alerts/"+unhealthy, "close"), "The alert is not closed.", "SCOM has refused")
		w.textHas(w.pressOnAlert("secondary", "/alerts/"+rule, "close"), "The alert is closed in SCOM.")
		w.awaitDelivered(time.Minute) // unlike a close from Moogsoft, this one is news there

		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		for _, id := range []string{late, unhealthy} {
			w.textHas(w.pressOnAlert("secondary", "/alerts/"+id, "close"), "not closed yet", "the request is saved")
		}
		w.consoles[0].Heal()
		w.pass(10 * time.Minute)
		w.expectState(late, scomtest.Closed)
		w.expectState(unhealthy, 0)
		if page := mainText(w.get("secondary", "/alerts/"+unhealthy)); strings.Count(page, "Not set to Closed") != 2 {
			w.t.Errorf("got %s, want both refusals", page)
		}
		if s := w.status("primary"); s.Verdict.Level != v1.OK {
			w.t.Errorf("got %+v, want OK: a person cannot remove a parked request", s.Verdict)
		}
	})
}

func TestALateAcknowledgementUndoesNoLaterState(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		closed, resolved := w.group.Raise(offline("Sales")), w.group.Raise(offline("HR"))
		w.awaitDelivered(time.Minute)
		local, link := visitor{w, w.operator("primary").HTTP}, origin("primary")+"/alerts/"+closed
		acknowledge := local.button(link, "acknowledge")
		w.group.SetState(closed, scomtest.Closed, onCall)
		w.textHas(mainText(local.read(local.client.PostForm(link, acknowledge))), "left unchanged")

		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		w.textHas(w.pressOnAlert("primary", "/alerts/"+resolved, "acknowledge"), "the request is saved")
		w.group.SetState(resolved, 254, onCall)
		w.consoles[0].Heal()
		w.pass(10 * time.Minute)
		w.expectState(closed, scomtest.Closed)
		w.expectState(resolved, 254)
	})
}

func TestASummarysLinkActsOnItsStormAlsoAfterItHasGrown(t *testing.T) {
	atPagerDuty(t, nil, site{nodes: 2}, func(v *vendorSite) {
		ids := v.raiseStorm(40)
		v.pass(v.hold + time.Minute)
		_, first, _ := strings.Cut(v.incidentTitled(heartbeatName + " on 30 objects").Links[0], ":8085")
		ids = append(ids, v.raiseStorm(8, func(a *scomtest.Alert) {
			a.PrincipalName = "new" + a.PrincipalName
			a.ObjectID = "1" + a.ObjectID[1:]
		})...)
		v.pass(3 * time.Minute)
		held := v.held(ids)
		v.group.SetState(held[0], 250, onCall)

		page := v.get("secondary", first)
		v.textHas(mainText(page), "has replaced the one in your message", "Summary of 38 open alerts")
		second := regexp.MustCompile(`action="(/alerts/[^"]+)"`).FindStringSubmatch(page)[1]
		v.textHas(v.pressOnAlert("secondary", second, "acknowledge"), "37 alerts are acknowledged in SCOM.", "1 alert is left unchanged")
		byName := ids[slices.IndexFunc(ids, func(id string) bool { return !slices.Contains(held, id) })]
		v.expectState(byName, 0)
		v.expectState(held[0], 250)
		v.expectState(held[1], 249)

		v.closeAll(held)
		v.pass(10 * time.Minute)
		v.textHas(mainText(v.get("secondary", first)), "has ended", "Still open with this name")
		v.textHas(v.get("secondary", first), byName)
	})
}

func TestTheOpenListPutsFirstWhatNobodyKnows(t *testing.T) {
	withoutCatchAll(t, site{nodes: 2}, func(s *teamSite) {
		untold := s.raiseOn("dc2", "Disk is full")
		s.pass(time.Second)
		s.pagers["dba"].SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		s.raiseOn("sql07", "Database is offline")
		for range 30 {
			s.raiseOn("web01", "Site is down")
		}
		for range 25 {
			s.group.Raise(scomtest.Alert{Name: "Backup is slow", Severity: scomtest.Warning, PrincipalName: "dc2"})
		}
		s.group.Update(untold, onCall, func(a *scomtest.Alert) { a.Owner = "Bob" })
		s.pass(2 * time.Minute)

		want := []string{"Disk is full on dc2.contoso.corp", "Database is offline on sql07.contoso.corp", "Site is down 30 alerts", "Backup is slow 25 alerts"}
		for _, node := range s.members {
			for path, want := range map[string][]string{
				"/":                         want[:3],
				"/alerts":                   want,
				"/alerts?open=true":         want,
				"/alerts?text=BOB":          want[:1],
				"/alerts?state=waiting":     want[1:2],
				"/alerts?destination=web":   want[2:3],
				"/alerts?severity=warning":  want[3:],
				"/alerts?severity=Critical": want[:3],
			} {
				if got := s.rowsOf(node, path); !slices.Equal(got, want) {
					s.t.Errorf("%s on %s: got %q, want %q", path, node, got, want)
				}
			}
			list := s.openAlerts(node, "")
			if list.Counts != (v1.AlertCounts{Total: 57, Untold: 1, Waiting: 1, Paged: 30, Other: 25}) || list.Incomplete != "" {
				s.t.Fatalf("%s: got %+v, %q, want a whole list of 57", node, list.Counts, list.Incomplete)
			}
			for i, teams := range [][]v1.AlertTeam{nil, {{Destination: "dba", Waiting: 1}}, {{Destination: "web", Told: 30}}, nil} {
				if got := list.Rows[i].Destinations; !slices.Equal(got, teams) {
					s.t.Errorf("%s, %s: got %+v, want %+v", node, want[i], got, teams)
				}
			}
		}

		s.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		s.pass(5 * time.Minute)
		s.textHas(mainText(s.get("secondary", "/alerts")), "This list is incomplete.", "Disk is full")
		s.crash("primary")
		s.textHas(mainText(s.get("secondary", "/alerts")), "This list is incomplete.", "are unknown")
	})
}

func TestARollbackBringsNobodyBackAndAWitnessAddsNobody_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick + `"Filter": "true",`}, func(w *world) {
		w.formed()
		alice := w.addPerson("alice", "witness")
		before := w.change("primary", `"true"`, `"name != 'x'"`)
		w.change("primary", `'x'`, `'y'`)
		_, addErr := w.operator("witness").AddPerson(w.t.Context(), "mallory")
		_, testErr := w.operator("witness").TestSettings(w.t.Context(), []byte(w.settingsOf("primary").Text)) // it would send secrets
		w.textHas(fmt.Sprint(addErr), "a witness cannot")
		w.textHas(fmt.Sprint(testErr), "a witness cannot")
		if _, err := w.operator("primary").RemovePerson(w.t.Context(), "alice"); err != nil {
			w.t.Fatal(err)
		}
		old, err := w.operator("primary").Settings(w.t.Context(), before)
		if err != nil {
			w.t.Fatal(err)
		}
		if _, err := w.operator("primary").ApplySettings(w.t.Context(), []byte(old.Text), before+1, before); err != nil {
			w.t.Fatal(err)
		}
		w.pass(time.Second)
		if page := alice.read(alice.client.Get(origin("witness"))); strings.Contains(page, "Log off") {
			w.t.Error("alice is still logged on")
		}
		w.textHas(w.get("secondary", "/api/v1/people"), `"people":[]`)
	})
}
