package components

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// What became of an alert, and how the night went, in a real browser: a hostile name stays text, nothing is wider than a
// telephone, and an alert that is held back is sent with a click.
func TestTheAnswerInARealBrowser(t *testing.T) {
	rig.Parallel(t)
	b := newBrowser(t)
	p := rig.NewPlant(t, rig.PlantOptions{More: `"MinPollCycleTime": 0.5, "Filter": "priority != 'Low'",`})
	p.Group.Populate(30, time.Hour)
	evil := rig.AlertOf(hostile + " \u202egnp.exe")
	evil.PrincipalName, evil.Priority = "sql07.contoso.com", 0
	id := strings.ToLower(p.Group.Raise(evil))
	node := p.Procs[0]
	node.Start()
	rig.Await(t, "the node leads", 30*time.Second, node.Leads) // the browser's error page would reload itself under the test
	answer := node.URL + "/alerts?q=" + url.QueryEscape("sql07")
	rig.Await(t, "it is held back", time.Minute, func() bool {
		b.load(answer, 1280)
		var text string
		b.ask("document.body.textContent", &text)
		return strings.Contains(text, "It did not match the Filter")
	})
	rig.Await(t, "the history has begun", time.Minute, func() bool {
		var drawn bool
		b.load(node.URL+"/", 1280)
		b.ask(`!!document.querySelector("#past svg")`, &drawn)
		return drawn
	})
	for _, width := range []int{390, 1280} {
		for name, address := range map[string]string{
			"answer": answer, "status": node.URL + "/", "history": node.URL + "/history",
			"send": node.URL + "/act/send?id=" + id + "&destination=default",
		} {
			t.Run(fmt.Sprintf("%s, %d pixels", name, width), func(t *testing.T) {
				b.t = t
				for _, script := range []bool{false, true} {
					b.call("Emulation.setScriptExecutionDisabled", object{"value": !script}, nil)
					b.load(address, width)
				}
				var harm []string
				b.ask(`[...document.querySelectorAll("script:not([src='/page.js'], [src='/zone.js']), img, iframe, `+
					`[onerror], [onclick], [style], a[href^='javascript']")].map(e => e.outerHTML)`, &harm)
				var over int
				b.ask("document.documentElement.scrollWidth - document.documentElement.clientWidth", &over)
				if len(harm) > 0 || over > 0 {
					t.Errorf("the page is %d pixels too wide, and holds %q", over, harm)
				}
				checkAccess(t, b)
				for _, c := range b.complaints(node.URL) {
					t.Error(c)
				}
				if *screenshots != "" {
					for _, dark := range []bool{false, true} {
						b.dark(dark)
						b.shoot(filepath.Join(*screenshots, fmt.Sprintf("past-%s-%d-%v.png", name, width, dark)), width, 1700)
					}
					b.dark(false)
				}
			})
		}
	}
	b.t = t
	b.load(answer, 1280)
	b.click(`a[href^="/act/send"]`)
	b.click(`form[method=post] button`)
	b.sees("it is delivered", time.Minute, `document.querySelector("header").textContent.includes("It is delivered to default.")`)
	if _, came := p.LAM.Latest(id); !came {
		t.Error("the LAM does not have it")
	}

	// Pages that are opened directly use the browser's zone, as the status page does. This one has no summer time.
	b.call("Emulation.setTimezoneOverride", object{"timezoneId": "Pacific/Marquesas"}, nil)
	typed := time.Now().In(time.FixedZone("", -570*60)).Format("3:04 PM")
	b.load(node.URL+"/alerts?q="+url.QueryEscape("sql07* "+typed), 1280)
	b.sees("the alert is found by its local time", time.Minute, `!!document.querySelector(".fate.delivered, .fate.late")`)
	b.load(node.URL+"/history", 1280)
	b.sees("the history is in that zone", time.Minute, `document.querySelector("#past")?.dataset.offset === "-570"`)
}
