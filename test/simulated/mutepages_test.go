package simulated

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/browser"
	"scomconnector/test/testmain"
)

var (
	hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)
	pageMain    = regexp.MustCompile(`(?s)<main.*</main>`)
	pageTag     = regexp.MustCompile(`<[^>]*>`)
)

// mainText is what a reader sees of a page, without its header.
func mainText(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(pageTag.ReplaceAllString(pageMain.FindString(page), ""))), " ")
}

func (w *world) textHas(text string, all ...string) {
	w.t.Helper()
	for _, want := range all {
		if !strings.Contains(text, want) {
			w.t.Errorf("got %s\nwant %q in it", text, want)
		}
	}
}

// linkTo is the first address on the page that matches.
func (w *world) linkTo(page, pattern string) string {
	w.t.Helper()
	found := regexp.MustCompile(`href="(` + pattern + `[^"]*)"`).FindStringSubmatch(page)
	if found == nil {
		w.t.Fatalf("there is no link to %s in %s", pattern, mainText(page))
	}
	return html.UnescapeString(found[1])
}

// submitAct opens the page of an action on the node's machine, and sends its form with these further fields.
func (w *world) submitAct(node, address string, typed url.Values) (form, result string) {
	w.t.Helper()
	v := visitor{w, w.operator(node).HTTP}
	form = v.read(v.client.Get(origin(node) + address))
	for _, field := range hiddenField.FindAllStringSubmatch(form, -1) {
		typed.Set(field[1], html.UnescapeString(field[2]))
	}
	path, _, _ := strings.Cut(address, "?")
	return mainText(form), mainText(v.read(v.client.PostForm(origin(node)+path, typed)))
}

func (w *world) orderMute(s v1.MuteSelection, length time.Duration, comment string) v1.Mute {
	w.t.Helper()
	m, err := w.operator("primary").Mute(w.t.Context(), v1.MuteOrder{MuteSelection: s, Seconds: int64(length.Seconds()), Comment: comment})
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

func (w *world) awaitHeldBack(node string, want int) {
	w.t.Helper()
	w.await(fmt.Sprint(node, " counts ", want, " muted alerts"), time.Minute, func() bool {
		got, known := v1.HeldBackBy(w.status(node).Mutes)
		return known && got == want
	})
}

func TestAnOperatorMutesAndEndsOnAStandbysPages(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.textHas(w.get("secondary", "/api/v1/status"), `"mutes":[]`)
		sent := w.group.Raise(disk("sql07.contoso.com"))
		w.awaitDelivered(time.Minute)
		w.pass(5 * time.Second)

		button := w.linkTo(w.get("secondary", "/alerts/"+sent), `/act/mute\?[^"]*sql07`)
		typed := url.Values{"host": {"sql07.contoso.com"}, "for": {"8 hours"}, "comment": {"<i>disk</i> swap"}}
		form, result := w.submitAct("secondary", button, typed)
		w.textHas(form, "It matches 1 open alert.", "does not withdraw a page")
		w.textHas(result, "is active until")
		m := w.status("secondary").Mutes[0]
		if m.MuteSelection != (v1.MuteSelection{Host: "sql07.contoso.com"}) || m.Until.Sub(m.From) != 8*time.Hour {
			t.Fatalf("got %+v, want the host for 8 hours", m)
		}
		w.textHas(w.log.String(), "page: mute "+m.ID+" set: alerts on sql07.contoso.com", "comment: <i>disk</i> swap")

		held := w.group.Raise(disk("sql07.contoso.com"))
		for _, node := range []string{"primary", "secondary"} {
			w.awaitHeldBack(node, 1)
			w.textHas(mainText(w.get(node, "/")), "except those that are muted.", "alerts on sql07.contoso.com until", "1 alert held back")
			w.textHas(w.get(node, "/metrics"), "scomconnector_mutes_active 1\n", "scomconnector_muted_alerts 1\n")
			if got := w.status(node).Verdict.Level; got != v1.OK {
				t.Errorf("%s: got %s, want ok", node, got)
			}
		}
		w.pass(time.Minute)
		found := w.get("secondary", "/alerts?state=muted")
		if !strings.Contains(found, strings.ToLower(held)) || !strings.Contains(found, strings.ToLower(sent)) {
			t.Errorf("got %s, want both alerts of the host", mainText(found))
		}

		list := w.get("secondary", "/mutes")
		w.textHas(mainText(list), "<i>disk</i> swap", "somebody on secondary")
		form, result = w.submitAct("secondary", w.linkTo(list, "/act/end-mute"), url.Values{})
		w.textHas(form, "1 open alert is then sent.")
		w.textHas(result, "has ended. It held back 1 open alert.")
		w.awaitDelivered(10 * time.Second)
		w.textHas(mainText(w.get("secondary", "/mutes")), "No mute is active.")
	})
}

func TestANewLeaderThatCannotReadSCOMDoesNotCountZeroMutedAlerts(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		m := w.orderMute(v1.MuteSelection{Host: "sql07"}, time.Hour, "")
		w.group.Raise(disk("sql07.contoso.com"))
		w.awaitHeldBack("secondary", 1)
		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		w.crash("primary")
		w.pass(time.Minute)
		w.textHas(mainText(w.get("secondary", "/")), "not known how many alerts are held back")
		w.textHas(mainText(w.get("secondary", "/act/end-mute?id="+m.ID)), "has not told how many", "Delivery is stopped")
		w.textHas(w.get("secondary", "/metrics"), "scomconnector_muted_alerts NaN\n")
		w.consoles[0].Heal()
		w.awaitHeldBack("secondary", 1)
	})
}

func TestTheButtonMutesAlertsWithUnusualHostsAndNames(t *testing.T) {
	for name, c := range map[string]struct {
		alert        scomtest.Alert
		host, object string
	}{
		"a host with blanks": {
			alert:  scomtest.Alert{Name: "Slow <b>checkout</b> & `more` + 100%", ObjectDisplayName: "Order Processing"},
			object: "Order Processing",
		},
		"no host":               {alert: scomtest.Alert{Name: "Licence expires"}, host: "unknown"},
		"a name beyond a title": {alert: scomtest.Alert{Name: strings.Repeat("語", 256), PrincipalName: "web01"}, host: "web01"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: quick}, func(w *world) {
				id := w.group.Raise(c.alert)
				w.awaitDelivered(time.Minute)
				w.textHas(w.pressOnAlert("primary", "/alerts/"+id, "mute"), c.alert.Name, "Muted until")
				want := v1.MuteSelection{Host: c.host, Alert: c.alert.Name, Object: c.object}
				if got := w.status("primary").Mutes; len(got) != 1 || got[0].MuteSelection != want {
					t.Fatalf("got %+v, want %+v", got, want)
				}
				w.group.Raise(c.alert)
				w.awaitHeldBack("primary", 1)
			})
		})
	}
}

func TestTheButtonMutesOneObjectAndSparesItsNeighbour(t *testing.T) {
	const name = "It is offline"
	object := func(path, displayName string) scomtest.Alert {
		return scomtest.Alert{Name: name, ObjectPath: path, ObjectDisplayName: displayName}
	}
	const instance = "sql07.contoso.com;SALES"
	long := strings.Repeat("語", 300)
	for what, c := range map[string]struct {
		muted, neighbour scomtest.Alert
	}{
		"a database":      {object(instance, "TestCopy"), object(instance, "Payroll")},
		"a long name":     {object(instance, long+"1"), object(instance, long+"2")},
		"a switch's port": {object("00-1B-54-C2-10-80", "IF-12"), object("00-1B-54-77-A3-00", "IF-12")},
		"an application":  {object("", "Order Processing"), object("", "Web Shop")},
		"no host":         {object("", "C:"), object("web01.contoso.com", "C:")},
	} {
		t.Run(what, func(t *testing.T) {
			inWorld(t, site{settings: quick}, func(w *world) {
				id := w.group.Raise(c.muted)
				w.awaitDelivered(time.Minute)
				w.pressOnAlert("primary", "/alerts/"+id, "mute")
				neighbour := strings.ToLower(w.group.Raise(c.neighbour))
				w.group.Raise(c.muted)
				w.awaitHeldBack("primary", 1)
				w.traced(neighbour, neighbour, "Delivered")
			})
		})
	}
}

func TestAnOperatorMutesAHealthyServerFromTheMutesPage(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		button := w.linkTo(w.get("primary", "/mutes"), "/act/mute")
		for host, want := range map[string]string{" ": "give a host", "*": "give a narrower host", "*.*": "give a narrower host"} {
			_, result := w.submitAct("primary", button, url.Values{"host": {host}, "for": {"1 hour"}})
			w.textHas(result, "nothing was muted", want)
		}
		typed := url.Values{"host": {"sql07 "}, "object": {"C:"}, "for": {"8 hours"}, "end": {"monitors"}, "author": {"<b>Ann</b>"}}
		_, result := w.submitAct("primary", button, typed)
		w.textHas(result, "is active until", "No alert matches")
		w.textHas(mainText(w.get("primary", "/mutes")),
			`alerts of "C:" on sql07`, "Then unhealthy monitors page", "<b>Ann</b> (somebody on primary)")

		w.group.Raise(scomtest.Alert{Name: "Disk is full", PrincipalName: "sql07.contoso.com", ObjectDisplayName: "C:"})
		w.awaitHeldBack("primary", 1)
	})
}

func TestTraceFollowsAnAlertThroughItsMutes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		short := w.orderMute(v1.MuteSelection{Host: "sql07"}, 10*time.Minute, "disk swap")
		var open, brief, urgent string
		for _, id := range []*string{&open, &brief, &urgent} {
			*id = strings.ToLower(w.group.Raise(disk("sql07.contoso.com")))
		}
		want := "Not sent to Moogsoft: it is muted. It is held back by mute `" + short.ID + "` until TT, and is sent if it is still open then. " +
			`That mute is for alerts on sql07, and was set by somebody on primary: "disk swap". ` +
			"Do: to end the mute: `scomconnector mute remove " + short.ID + "`. To send only this alert now: `scomconnector send ID`"
		w.textHas(w.traced(open, open, "Muted"), want)

		long := w.orderMute(v1.MuteSelection{Host: "sql*"}, time.Hour, "")
		w.pass(time.Minute)
		w.textHas(w.traced(open, open, "Muted"), "mute remove "+long.ID)
		if _, err := w.operator("primary").EndMute(w.t.Context(), long.ID); err != nil {
			t.Fatal(err)
		}
		w.pass(4 * time.Minute)
		w.textHas(w.traced(open, open, "Muted"), want)
		if got := strings.Count(fmt.Sprint(w.trace("primary", open).Alerts[0].Steps), "held back by mute"); got != 3 {
			t.Errorf("got %d steps with a mute, want one for each change of mute", got)
		}

		w.group.SetState(brief, scomtest.Closed, `CONTOSO\ann`)
		if _, err := w.operator("primary").Send(w.t.Context(), v1.SendOrder{Alert: urgent}); err != nil {
			t.Fatal(err)
		}
		w.pass(6 * time.Minute)
		w.textHas(w.traced(brief, brief, "Ended while muted"), "It ended in SCOM during mute `"+short.ID)
		w.textHas(w.traced(urgent, urgent, "Delivered late"), "at the request of", "mute `"+short.ID)
		w.textHas(w.traced(open, open, "Delivered"), "after its mute ended.", "It was held back by mute `"+short.ID+"`, and sent when that ended.")
	})
}

func TestTraceNamesAWindowAsItWasAtTheTime(t *testing.T) {
	const window = `"MuteWindows": [{"Days": "Mon-Sun", "Hours": "00:00-00:05", "TimeZone": "UTC", "Host": "sql07", "Comment": "backup"}],`
	inWorld(t, site{settings: window + quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		id := strings.ToLower(w.group.Raise(disk("sql07.contoso.com")))
		w.textHas(w.traced(id, id, "Muted"), "the weekly mute `window-1` until TT", "each `Mon-Sun TT-TT UTC`: \"backup\".", "edit `MuteWindows`")
		w.textHas(w.trace("primary", id).Alerts[0].Why, "until 00:05:00")
		if list := w.get("primary", "/mutes"); strings.Contains(list, "/act/end-mute") || !strings.Contains(list, "Weekly: Mon-Sun") {
			t.Errorf("got %s, want the window without a button", mainText(list))
		}
		w.pass(6 * time.Minute)
		w.change("primary", `"sql07"`, `"web01"`, `"backup"`, `"another"`)
		w.textHas(w.traced(id, id, "Delivered"), "after its mute ended.", "alerts on sql07, each", `"backup".`)
	})
}

// mutedPages are those of a node with 500 mutes whose SCOM is down, by name.
func mutedPages(w *world) map[string]string {
	wide := disk("sql07.contoso.com")
	wide.Name = "<script>alert(1)</script> " + strings.Repeat("W", 200)
	w.group.Raise(wide)
	w.raise(4)
	w.awaitDelivered(time.Minute)
	for i := range 497 {
		w.orderMute(v1.MuteSelection{Host: fmt.Sprintf("web%03d.contoso.com", i)}, time.Hour, "patch night")
	}
	m := w.orderMute(v1.MuteSelection{Alert: wide.Name}, 8*time.Hour, strings.Repeat("W", 256))
	w.orderMute(v1.MuteSelection{Alarms: true}, 9*time.Hour, "")
	held := w.group.Raise(wide)
	w.awaitHeldBack("primary", 1)
	w.pass(5 * time.Second)
	pages := map[string]string{
		"alerts": w.get("primary", "/alerts"), "alert": w.get("primary", "/alerts/"+held), "mutes": w.get("primary", "/mutes"),
		"end": w.get("primary", "/act/end-mute?id="+m.ID), "new": w.get("primary", "/act/new-mute"),
	}
	pages["mute"] = w.get("primary", w.linkTo(pages["alert"], `/act/mute\?[^"]*sql07`))
	w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
	w.await("the status is red", 5*time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.Stopped })
	pages["overview"] = w.get("primary", "/")
	w.textHas(pages["overview"], "alarms about outages")
	return pages
}

func TestThePagesOf500MutesFitALaptopAndAPhone_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	browser.Require(t)
	const window = `"MuteWindows": [{"Days": "Wed", "Hours": "02:00-06:00", "TimeZone": "Europe/Berlin", "Host": "sql*"}],`
	var pages map[string]string
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{settings: window + quick})
		defer w.close()
		w.start("primary")
		pages = mutedPages(w)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", page.LivePolicy)
		w.Write([]byte(pages[r.URL.Path[1:]]))
	}))
	t.Cleanup(server.Close)
	b := browser.New(t)
	for name, c := range map[string]struct{ selector, want string }{
		"overview": {"#headline", "SCOM"},
		"mutes":    {"#active tbody tr", "alarms about outages"},
		"alerts":   {".alert-rows .title", "4 alerts"},
		"alert":    {"h1", "<script>alert(1)</script>"},
		"mute":     {"label[for=host]", "Host"},
		"new":      {"label[for=host]", "Host"},
		"end":      {"main section p", "<script>alert(1)</script>"},
	} {
		for _, screen := range []browser.Screen{browser.Laptop, browser.Phone} {
			t.Run(fmt.Sprint(name, screen.Width), func(t *testing.T) {
				b.T = t
				b.LoadOn(server.URL+"/"+name, screen)
				if got := b.Texts(c.selector); !b.OnFirstScreen(c.selector) || !strings.Contains(got[0], c.want) {
					t.Errorf("got %.200q, want %q on the first screen", got[:min(len(got), 1)], c.want)
				}
				b.CheckAccessibility()
				if *screenshots != "" {
					b.Screenshot(filepath.Join(*screenshots, fmt.Sprintf("muted-%s-%d.png", name, screen.Width)), screen.Width, 2*screen.Height)
				}
			})
		}
	}
}
