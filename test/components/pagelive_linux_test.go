package components

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/browser"
	"scomconnector/test/rig"
)

// leaderIs is true in an Overview that shows this node as the leader.
func leaderIs(node string) string {
	return fmt.Sprintf(`document.querySelector("[aria-labelledby=h-nodes] [data-key^=%s] .state").textContent === "Leader"`, node)
}

// operated is three nodes that take an operator token.
func operated(t *testing.T) *rig.Testbed {
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes: 3, NodeSettings: `"Timing": "relaxed", "Auth": {"OperatorTokenFile": "operator.token"},`,
		ClusterSettings: `"MinPollCycleTime": 0.5, "Failback": "manual",`,
	})
	for _, n := range p.Procs {
		p.WriteFile(filepath.Join(n.Dir, "operator.token"), "s3cret\n")
		p.EditFile(filepath.Join(n.Dir, "SCOMConnectorConfig.json"), `"ScomAddressHost": "sim"`, `"ScomAddressHost": "scom1"`, `{"MoogUrl"`,
			`{"MoogAddressDisplay": "lam1", "MoogUrl"`)
		n.Start()
	}
	rig.Await(t, "the Primary leads", 30*time.Second, p.Procs[0].IsLeader)
	p.Group.Populate(30, time.Hour)
	p.AwaitAllDelivered(30 * time.Second)
	rig.AwaitVoters(t, p.Procs[0], 3)
	return p
}

// makeLeader has this node lead: on a busy machine another one may have taken over.
func makeLeader(pr *rig.Process) {
	t := pr.Testbed.T
	t.Helper()
	rig.Await(t, pr.ID+" leads", time.Minute, func() bool {
		if pr.IsLeader() {
			return true
		}
		// It is refused until the others are ready.
		rig.RunProgram(t.(*testing.T), nil, "transfer", "--to", pr.ID, "--url", pr.URL, "--token-file", filepath.Join(pr.Dir, "operator.token"))
		return pr.IsLeader()
	})
}

// One open page of a real node lives through an operator's night: it follows what happens without being loaded again, keeps what
// is focused and unfolded, has maintenance and a hand-over done by click, with and without JavaScript, follows a fail-over, and says that
// its node is gone when it is.
func TestThePageLives_Slow(t *testing.T) {
	rig.ParallelLong(t)
	b := browser.New(t)
	p := operated(t)
	n1, n2 := p.Procs[0], p.Procs[1]
	part := func(name string, f func(t *testing.T)) {
		t.Run(name, func(t *testing.T) { b.T = t; f(t) })
	}
	part("what a screen reader is given", func(t *testing.T) {
		for _, width := range []int{360, 1920} {
			b.Load(n1.URL+"/cluster", width)
			b.AwaitTrue("it lives", 20*time.Second, isLive)
			spoken := b.AccessibleNames()
			for role, want := range map[string]string{
				"banner": "", "navigation": "", "search": "", "main": "", "contentinfo": "", "status": "",
				"table": "", "columnheader": "State", "rowheader": "n2", "heading": "Members", "region": "Members", "link": "Overview",
			} {
				names := spoken[role]
				if len(names) == 0 || want != "" && !slices.ContainsFunc(names, func(s string) bool { return strings.Contains(s, want) }) {
					t.Errorf("%d pixels: a screen reader finds no %s %q: %q", width, role, want, names)
				}
			}
			b.CheckAccessibility()
		}
		for _, path := range []string{"/maintenance", "/settings", "/act/transfer"} {
			for _, width := range []int{360, 1920} {
				b.Load(n1.URL+path, width)
				b.CheckAccessibility()
			}
		}
	})
	part("long texts and narrow windows", func(t *testing.T) {
		for _, path := range []string{"/maintenance", "/maintenance?node=secondary&action=enter", "/settings", "/act/transfer", "/act/rewind?pipeline=alerts/default&to=6h", "/act/retry-request?id=none"} {
			for _, width := range []int{360, 1920} {
				b.Load(n1.URL+path, width)
				var over int
				b.Eval("document.documentElement.scrollWidth - document.documentElement.clientWidth", &over)
				if over > 0 {
					t.Errorf("%s is %d pixels wider than a window of %d", path, over, width)
				}
			}
		}
		b.Load(n1.URL+"/settings", 360)
		// A line of code stays one line, which scrolls inside its block, and its indentation leaves room for it.
		var lines, shown, indent float64
		b.Eval(`document.querySelector("pre").textContent.trimEnd().split("\n").length`, &lines)
		b.Eval(`(s => (document.querySelector("pre").clientHeight - parseFloat(s.paddingTop) - parseFloat(s.paddingBottom)) / `+
			`parseFloat(s.lineHeight))(getComputedStyle(document.querySelector("pre")))`, &shown)
		b.Eval(`Number(getComputedStyle(document.querySelector("pre")).tabSize)`, &indent)
		if shown > lines+1.5 || shown < lines-0.5 || indent > 2 {
			t.Errorf("the settings' %v lines take the room of %.1f at 360 pixels, with tabs of %v; want one each, and at most 2", lines, shown, indent)
		}
	})
	part("maintenance on a phone's first screen", func(t *testing.T) {
		b.LoadOn(n1.URL+"/maintenance?node=n1&action=enter", browser.Phone)
		if !b.OnFirstScreen("#token") || !b.OnFirstScreen("form[method=post] button") {
			t.Error("the token's field and the button are not both on the first screen")
		}
		if form := b.Texts("form[method=post]")[0]; !strings.Contains(form, filepath.Join(n1.Dir, "operator.token")) {
			t.Errorf("the form says %q, want the token's file", form)
		}
	})
	part("by keyboard", func(t *testing.T) {
		b.Load(n1.URL+"/", 1920)
		var stops []string
		for range 9 {
			b.Press("\t")
			var stop string
			b.Eval(`(e => (e.textContent || e.name) + ": " + getComputedStyle(e).outlineStyle)(document.activeElement)`, &stop)
			stops = append(stops, strings.TrimSuffix(stop, ": solid"))
		}
		want := "Skip to the content, scomconnector, Overview, Alerts, Mutes, History, Destinations, System, q"
		if got := strings.Join(stops, ", "); got != want {
			t.Errorf("Tab leads to %s, want %s, each with an outline", got, want)
		}
	})
	part("one time zone on all pages", func(t *testing.T) {
		b.SetTimeZone("Asia/Tokyo")
		defer b.SetTimeZone("")
		const inTokyo = `document.querySelector("footer")?.textContent.includes("JST (UTC+09:00)")`
		for _, path := range []string{"/", "/alerts", "/history", "/destinations", "/settings", "/maintenance", "/cluster"} {
			b.Load(n1.URL+path, 1920)
			b.AwaitTrue(path+" in Tokyo's time", 20*time.Second, inTokyo)
		}
		b.AwaitTrue("Tokyo's time in an update", 20*time.Second, isLive+` && (t => t.textContent.endsWith(`+
			`new Date(t.dateTime).toLocaleTimeString("en-GB")))(document.querySelector("main time[title$=Z]"))`)
	})
	part("figures follow, and nothing else moves", func(t *testing.T) {
		b.Load(n1.URL+"/", 1920)
		b.AwaitTrue("it lives in the browser's own zone", 20*time.Second, `document.querySelector("footer") && `+isLive)
		b.Eval(`(() => { window.mark = 1; document.querySelector(".rows a").focus(); window.kept = document.activeElement; return 1 })()`, new(int))
		for range 5 {
			p.Group.Raise(rig.NewAlert("one more"))
		}
		p.AwaitAllDelivered(30 * time.Second)
		b.AwaitTrue("more alerts processed", 20*time.Second, `+document.querySelector(".totals .big").textContent >= 35`)
		b.AwaitTrue("the same page with the same focus", time.Second, `window.mark === 1 && document.activeElement === window.kept && window.kept.isConnected`)
	})
	part("maintenance by click", func(t *testing.T) {
		makeLeader(n1)
		b.Load(n1.URL+"/cluster", 1920)
		b.Click(`a[href^="/maintenance?node=n1"]`)
		var says string
		b.Eval(`document.querySelector("#effect").textContent`, &says)
		if !strings.Contains(says, "n1 finishes its work in progress, and n2 becomes the leader") {
			t.Errorf("before it is done the page says %q", says)
		}
		b.Fill("#token", "s3cret")
		b.Click(`form[aria-labelledby=order] button`)
		b.AwaitTrue("done", 20*time.Second, `document.querySelector(".verdict").textContent.includes("n1 is in maintenance. n2 is the leader.")`)
		rig.Await(t, "n2 leads", 10*time.Second, n2.IsLeader)
		b.Load(n1.URL+"/", 1920)
		b.AwaitTrue("the page tells", 20*time.Second, leaderIs("n2"))
		b.Click(`nav a[href="/system"]`)
		b.Click(`a[href="/maintenance?node=n1&action=leave"]`)
		b.Fill("#token", "s3cret")
		b.Click(`form[aria-labelledby=order] button`)
		b.AwaitTrue("undone", 20*time.Second, `document.querySelector(".verdict").textContent.includes("n1 has left maintenance")`)
		for _, c := range b.Problems(n1.URL) {
			t.Error(c)
		}
	})
	part("a hand-over without JavaScript", func(t *testing.T) {
		b.SetJavaScript(false)
		defer b.SetJavaScript(true)
		makeLeader(n2)
		b.Load(n2.URL+"/cluster", 1920)
		b.Click(`a[href="/act/transfer"]`)
		b.Fill("#token", "wrong")
		b.Click("form[method=post] button")
		b.AwaitTrue("refused", 5*time.Second, `document.querySelector(".verdict").textContent.includes("not the operator token")`)
		if n1.IsLeader() {
			t.Error("a wrong token has handed over")
		}
		b.Fill("#token", "s3cret")
		b.Click("form[method=post] button")
		b.AwaitTrue("done", 20*time.Second, `document.querySelector(".verdict").textContent.includes("n1 is the leader.")`)
		rig.Await(t, "n1 leads", 10*time.Second, n1.IsLeader)
	})
	part("a fail-over as it happens", func(t *testing.T) {
		makeLeader(n1)
		b.Load(n2.URL+"/", 1920)
		b.AwaitTrue("n1 leads", 20*time.Second, leaderIs("n1"))
		b.Eval(`window.mark = 2`, new(int))
		n1.Kill()
		began := time.Now()
		b.AwaitTrue("n2 leads", 30*time.Second, leaderIs("n2"))
		t.Logf("the page shows the new leader %v after the old one was killed", time.Since(began).Round(time.Millisecond))
		away := wordingtest.Pattern(alert.CauseMemberDown.Wording().Headline)
		b.AwaitTrue("that n1 is away", 30*time.Second, fmt.Sprintf(`[%q, "n1"].every(pattern => document.querySelector("h1").textContent.match(pattern)) &&
			document.title.startsWith("Degraded") && document.querySelector("link[rel=icon]").href.includes("bf8700")`, away))
		b.AwaitTrue("the same page", time.Second, `window.mark === 2`)
		for _, c := range b.Problems(n2.URL) {
			t.Error(c)
		}
		n1.Start()
		b.AwaitTrue("that n1 is back", 60*time.Second, `document.title.startsWith("OK")`)
	})
	part("its node hangs, and is killed", func(t *testing.T) {
		b.Load(n1.URL+"/", 1920)
		b.AwaitTrue("it lives", 20*time.Second, isLive)
		const gone = `!document.getElementById("gone").hidden && document.title.startsWith("Unreachable")`
		for _, how := range []string{"hangs", "is killed", "is stopped"} {
			began := time.Now()
			switch how {
			case "hangs":
				n1.Cmd.Process.Signal(syscall.SIGSTOP)
			case "is killed":
				n1.Kill()
			case "is stopped":
				if err := n1.Stop(); err != nil {
					t.Error(err)
				}
			}
			b.AwaitTrue("that its node is gone", 30*time.Second, gone)
			t.Logf("the page says so %v after the node %s", time.Since(began).Round(100*time.Millisecond), how)
			var links []string
			b.Eval(`[...document.querySelectorAll("#gone a")].map(a => a.href)`, &links)
			if want := []string{n2.URL + "/", p.Procs[2].URL + "/"}; !slices.Equal(links, want) {
				t.Errorf("it links to %q, want %q", links, want)
			}
			var text string
			b.Eval(`document.getElementById("gone-text").textContent`, &text)
			if want := map[bool]string{true: ") was stopped", false: ") is unreachable"}[how == "is stopped"]; !strings.Contains(text, want) {
				t.Errorf("it says %q, want %q", text, want)
			}
			if how == "hangs" {
				n1.Cmd.Process.Signal(syscall.SIGCONT)
			} else {
				n1.Start()
			}
			b.AwaitTrue("that it is back", 60*time.Second, `document.getElementById("gone").hidden && !document.title.startsWith("Unreachable")`)
		}
	})
}
