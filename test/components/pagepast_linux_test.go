package components

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"scomconnector/test/browser"
	"scomconnector/test/rig"
)

// What became of an alert, and how the night went, in a real browser: a hostile name stays text, nothing is wider than a
// telephone, and an alert that is held back is sent with a click.
func TestTheAnswerInARealBrowser_Slow(t *testing.T) {
	rig.ParallelLong(t)
	b := browser.New(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"MinPollCycleTime": 0.5, "Filter": "priority != 'Low'",`})
	p.Group.Populate(30, time.Hour)
	evil := rig.NewAlert(hostile + " \u202egnp.exe")
	evil.PrincipalName, evil.Priority = "sql07.contoso.com", 0
	id := strings.ToLower(p.Group.Raise(evil))
	node := p.Procs[0]
	node.Start()
	rig.Await(t, "the node leads", 30*time.Second, node.IsLeader) // the browser's error page would reload itself under the test
	answer := node.URL + "/alerts?q=" + url.QueryEscape("sql07")
	rig.Await(t, "it is held back", time.Minute, func() bool {
		b.Load(answer, 1280)
		var text string
		b.Eval("document.body.textContent", &text)
		return strings.Contains(text, "It did not match the Filter")
	})
	rig.Await(t, "the history has begun", time.Minute, func() bool {
		var drawn bool
		b.Load(node.URL+"/", 1280)
		b.Eval(`!!document.querySelector(".chart svg")`, &drawn)
		return drawn
	})
	for _, width := range []int{390, 1280} {
		for name, address := range map[string]string{
			"answer": answer, "status": node.URL + "/", "history": node.URL + "/history",
			"send": node.URL + "/act/send?id=" + id + "&destination=default",
		} {
			t.Run(fmt.Sprintf("%s, %d pixels", name, width), func(t *testing.T) {
				b.T = t
				for _, script := range []bool{false, true} {
					b.SetJavaScript(script)
					b.Load(address, width)
				}
				var harm []string
				b.Eval(`[...document.querySelectorAll("script:not([src='/page.js'], [src='/zone.js']), img, iframe, `+
					`[onerror], [onclick], [style], a[href^='javascript']")].map(e => e.outerHTML)`, &harm)
				var over int
				b.Eval("document.documentElement.scrollWidth - document.documentElement.clientWidth", &over)
				if len(harm) > 0 || over > 0 {
					t.Errorf("the page is %d pixels too wide, and holds %q", over, harm)
				}
				b.CheckAccessibility()
				for _, c := range b.Problems(node.URL) {
					t.Error(c)
				}
			})
		}
	}
	b.T = t
	b.Load(answer, 1280)
	b.Click(`a[href^="/act/send"]`)
	b.Click(`form[method=post] button`)
	b.AwaitTrue("it is delivered", time.Minute, `document.querySelector(".verdict").textContent.includes("It was delivered to default.")`)
	if _, came := p.Receiver.Latest(id); !came {
		t.Error("the LAM does not have it")
	}

	// Pages that are opened directly use the browser's zone, as the status page does. This one has no summer time.
	b.SetTimeZone("Pacific/Marquesas")
	typed := time.Now().In(time.FixedZone("", -570*60)).Format("3:04 PM")
	b.Load(node.URL+"/alerts?q="+url.QueryEscape("sql07* "+typed), 1280)
	b.AwaitTrue("the alert is found by its local time", time.Minute, `!!document.querySelector(".fate.delivered, .fate.late")`)
	b.Load(node.URL+"/history", 1280)
	b.AwaitTrue("the history is in that zone", time.Minute, `document.querySelector("footer")?.textContent.includes("UTC-09:30")`)
}
