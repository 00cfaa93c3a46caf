package processes

import (
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/test/browser"
	"scomconnector/test/rig"
)

var readmePictures = flag.String("readme-pictures", "",
	"TestTheDemosPageInABrowser writes the manual's pictures into this folder")

var receivingURL = regexp.MustCompile(`Open (http://\S+) to see what Moogsoft`)

// demoPage waits for the demo's first alerts, and returns the address of the page that shows them.
func (s *show) demoPage() string {
	s.t.Helper()
	s.await("examples", time.Minute, lastExample)
	return s.await("address of the demo's page", time.Second, receivingURL)[1]
}

var closedEverywhere = regexp.MustCompile(`(?s)class="closed" data-system="SCOM".*class="closed" data-system="Moogsoft".*` +
	`class="closed" data-system="PagerDuty".*class="closed" data-system="Slack"`)

// A storm must not keep the pager and the chat from showing a close.
func TestAVisitorsCloseReachesSCOMAndTheOthers(t *testing.T) {
	rig.Parallel(t)
	skipWithoutSignals(t)
	s := steadyDemo(t, "--storm", "500")
	page := s.demoPage()
	s.await("end of the storm", time.Minute, regexp.MustCompile(`Storm: 500 alerts delivered`))
	_, shown := fetch(t, page)
	ids := map[string]string{}
	for path, database := range map[string]string{"/moogsoft/close": "HR", "/pagerduty/resolve": "Sales"} {
		incident := regexp.MustCompile(`(?s)<h3>Database is offline on sql07.contoso.com: ` + database + `</h3>.*?name="alert" value="([^"]+)">Resolve`)
		found := incident.FindStringSubmatch(shown)
		if found == nil {
			t.Fatalf("PagerDuty has no open incident of %s:\n%s", database, shown)
		}
		ids[path] = found[1]
		resp, err := http.PostForm(page+path, url.Values{"alert": {found[1]}})
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("%s answers %s", path, resp.Status)
		}
	}
	for path, id := range ids {
		rig.Await(t, "the alert is closed everywhere after "+path, time.Minute, func() bool {
			_, shown = fetch(t, page+"/?alert="+id)
			return closedEverywhere.MatchString(shown)
		})
		if !regexp.MustCompile(`<dt>SCOM</dt><dd>Closed by CONTOSO.svc-moogsoft<`).MatchString(shown) {
			t.Errorf("after %s, somebody other than the connector has closed the alert in SCOM:\n%s", path, shown)
		}
	}
	node := client.New(s.await("address", time.Second, firstURL)[1], "")
	rig.Await(t, "the status is OK", time.Minute, func() bool {
		status, err := node.Status(t.Context())
		return err == nil && status.Verdict.Level == v1.OK
	})
	s.interrupt()
}

// awaitTexts opens a live page, and waits until it shows all the texts.
func awaitTexts(b *browser.Browser, url string, texts ...string) {
	b.T.Helper()
	b.LoadOn(url, browser.Laptop)
	for _, text := range texts {
		b.AwaitTrue(text, 3*time.Minute, fmt.Sprintf("document.body.innerText.includes(%q)", text))
	}
}

// renewPicture writes one of the manual's pictures, if -readme-pictures asks for that.
func renewPicture(b *browser.Browser, name string, height int) {
	if *readmePictures != "" {
		b.Screenshot(filepath.Join(*readmePictures, name), browser.Laptop.Width, height)
	}
}

// renewStormPictures waits for the demo's storm, which begins after a minute.
func renewStormPictures(b *browser.Browser, nodeURL, receivingURL string) {
	b.T.Helper()
	b.LoadOn(receivingURL, browser.Laptop)
	b.AwaitTrue("a summary at PagerDuty and Slack", 3*time.Minute,
		`["pagerduty", "slack"].every(id => document.getElementById(id).innerText.includes("on 15 objects"))`)
	renewPicture(b, "storm.png", 400)
	awaitTexts(b, nodeURL+"/alerts", "25 alerts")
	b.AwaitTrue("a complete list", 3*time.Minute, `!document.getElementById("incomplete")`)
	renewPicture(b, "alerts.png", 455)
	awaitTexts(b, nodeURL, "Delivering")
	renewPicture(b, "status.png", 620)
	awaitTexts(b, nodeURL+"/act/mute?host=sql07", "Comment")
	renewPicture(b, "mute.png", 500)
}

// acknowledgeFromAMessage taps the link of an incident and then a button, and looks into SCOM.
func acknowledgeFromAMessage(b *browser.Browser, receivingURL string) {
	b.T.Helper()
	b.LoadOn(receivingURL, browser.Phone)
	b.Click(`#pagerduty article.bad a[href*="/alerts/"]`)
	const button = `button[value=acknowledge]`
	b.AwaitTrue("the alert's page", time.Minute, fmt.Sprintf("!!document.querySelector(%q)", button))
	if !b.OnFirstScreen(button) {
		b.T.Error("the button is not on a phone's first screen")
	}
	b.CheckAccessibility()
	if *readmePictures != "" {
		b.Screenshot(filepath.Join(*readmePictures, "alert.png"), browser.Phone.Width, 730)
	}
	b.Click(button)
	b.AwaitTrue("SCOM's answer", time.Minute, `document.body.innerText.includes("The alert is acknowledged in SCOM.")`)

	var scomURL string
	b.Eval(`[...document.links].find(a => a.textContent === "Open in SCOM").href`, &scomURL)
	b.LoadOn(scomURL, browser.Phone)
	b.AwaitTrue("the state in SCOM", time.Minute, `document.querySelector("[data-system=SCOM] dd")?.textContent === "Acknowledged"`)
}

func TestTheDemosPageInABrowser_Slow(t *testing.T) {
	rig.ParallelLong(t)
	skipWithoutSignals(t)
	b := browser.New(t)
	s := steadyDemo(t)
	page := s.demoPage()
	node := s.await("address", time.Second, firstURL)[1]
	awaitTexts(b, node+"/alerts", "Database is offline", "Told pagerduty")
	awaitTexts(b, node+"/journal?from=7d", "Patch night", "Page: summary")
	b.CheckAccessibility()
	awaitTexts(b, node+"/history", "Most pages for pagerduty", "branch01")
	b.CheckAccessibility()
	renewPicture(b, "report.png", 752)
	awaitTexts(b, page, "Closed by an operator", "Resolved", "Closed: Backup job failed")
	renewPicture(b, "receiving.png", 490)

	const closedSystems = `document.querySelectorAll("#followed .closed").length`
	for screen, column := range map[browser.Screen]string{browser.Laptop: "#pagerduty", browser.Phone: "#moogsoft"} {
		b.LoadOn(page, screen)
		b.CheckAccessibility()
		b.Click(column + " article.bad button")
		b.AwaitTrue("the close in all four systems, without a reload", time.Minute, closedSystems+" === 4")
		if !b.OnFirstScreen("#followed") {
			t.Errorf("%v: the closed alert is not on the first screen", screen)
		}
		b.CheckAccessibility()
		if complaints := b.Problems(page); len(complaints) > 0 {
			t.Errorf("%v: %v", screen, complaints)
		}
	}

	acknowledgeFromAMessage(b, page)

	var link string
	b.Eval(`[...document.querySelectorAll("#slack a")].find(a => a.textContent === "Open in SCOM").href`, &link)
	b.LoadOn(link, browser.Laptop)
	b.AwaitTrue("the alert of a message's link", time.Minute,
		fmt.Sprintf(`%q.endsWith(new URLSearchParams(location.search).get("alert")) && document.querySelector("#followed dl")`, link))

	if *readmePictures != "" {
		renewStormPictures(b, node, page)
		b.LoadOn(page, browser.Laptop)
	}

	s.interrupt()
	b.AwaitTrue("that the demo has stopped", time.Minute, `!document.getElementById("stopped").hidden`)
}
