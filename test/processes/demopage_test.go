package processes

import (
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/test/browser"
	"scomconnector/test/rig"
)

var readmePictures = flag.String("readme-pictures", "",
	"TestTheDemosPageInABrowser writes the README's pictures into this folder")

var receivingURL = regexp.MustCompile(`Open (http://\S+) to see what Moogsoft, PagerDuty and Slack show`)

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

// checkReadmeViews checks that the two pages in the README's pictures show what its text says.
// With -readme-pictures, it also renews the pictures.
func checkReadmeViews(b *browser.Browser, nodeURL, receivingURL string) {
	b.T.Helper()
	views := []struct {
		picture string
		url     string
		texts   []string
		height  int
	}{
		{
			picture: "alerts.png",
			url:     nodeURL + "/alerts",
			texts:   []string{"Delivered", "Filtered out", "Resolve sent"},
			height:  455,
		},
		{
			picture: "receiving.png",
			url:     receivingURL,
			texts:   []string{"Closed by an operator", "Resolved", "Closed: Backup job failed"},
			height:  490,
		},
	}
	for _, view := range views {
		rig.Await(b.T, fmt.Sprintf("%s shows %q", view.url, view.texts), time.Minute, func() bool {
			b.LoadOn(view.url, browser.Laptop)
			shown := strings.Join(b.Texts("body"), "")
			return !slices.ContainsFunc(view.texts, func(text string) bool { return !strings.Contains(shown, text) })
		})
		if *readmePictures != "" {
			b.Screenshot(filepath.Join(*readmePictures, view.picture), browser.Laptop.Width, view.height)
		}
	}
}

// renewStormPicture waits for the summary of the demo's storm, which begins after a minute.
func renewStormPicture(b *browser.Browser, receivingURL string) {
	b.T.Helper()
	rig.Await(b.T, "PagerDuty and Slack show a summary", 3*time.Minute, func() bool {
		b.LoadOn(receivingURL, browser.Laptop)
		return !slices.ContainsFunc([]string{"#pagerduty", "#slack"}, func(column string) bool {
			return !strings.Contains(strings.Join(b.Texts(column), ""), "on 15 objects")
		})
	})
	b.Screenshot(filepath.Join(*readmePictures, "storm.png"), browser.Laptop.Width, 400)
}

func TestTheDemosPageInABrowser_Slow(t *testing.T) {
	rig.ParallelLong(t)
	skipWithoutSignals(t)
	b := browser.New(t)
	s := steadyDemo(t)
	page := s.demoPage()
	checkReadmeViews(b, s.await("address", time.Second, firstURL)[1], page)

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

	var link string
	b.Eval(`document.querySelector("#slack a").href`, &link)
	b.LoadOn(link, browser.Laptop)
	b.AwaitTrue("the alert of a message's link", time.Minute,
		fmt.Sprintf(`%q.endsWith(new URLSearchParams(location.search).get("alert")) && document.querySelector("#followed dl")`, link))

	if *readmePictures != "" {
		renewStormPicture(b, page)
	}

	s.interrupt()
	b.AwaitTrue("that the demo has stopped", time.Minute, `!document.getElementById("stopped").hidden`)
}
