package components

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/browser"
	"scomconnector/test/rig"
)

// hostile is what somebody writes who wants the operator's browser to do something.
const hostile = `<script>alert(1)</script><img src=x onerror="alert(2)"><a href="javascript:alert(3)">here</a></code></dd></dl></details>`

// refusing is a LAM that refuses the hostile alert, in the same vein, and takes all else.
func refusing(lam http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		if bytes.Contains(body, []byte("onerror")) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusBadRequest)
			answer := json.NewEncoder(w)
			answer.SetEscapeHTML(false) // a stranger's encoder does not, either
			answer.Encode(map[string]any{"success": false, "message": "refused: " + hostile})
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		lam.ServeHTTP(w, r)
	})
}

// The status page of a real node in a real browser, on a telephone and on a wall: it shows what the original
// connector showed and the verdict, fits, loads nothing from elsewhere, breaks no rule of its own policy, and
// what an attacker wrote into an alert and a LAM's answer stays text.
func TestThePageInARealBrowser(t *testing.T) {
	rig.ParallelLong(t)
	b := browser.New(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{WrapReceiver: refusing, ClusterSettings: `"MinPollCycleTime": 0.5,`})
	p.Group.Populate(40, time.Hour)
	p.Group.Raise(rig.NewAlert(hostile))
	node := p.Procs[0]
	node.Start()
	rig.Await(t, "the others are delivered", 60*time.Second, func() bool { return p.Receiver.IDCount() >= 40 })
	p.Group.Raise(rig.NewAlert("accepted after the refusal, which parks what was refused"))
	rig.Await(t, "the hostile alert is parked", 60*time.Second, func() bool {
		s, err := node.Status()
		return err == nil && s.Parked.Count == 1 && s.Totals.Processed >= 40
	})
	for _, width := range []int{360, 1920} {
		t.Run(fmt.Sprintf("%d pixels", width), func(t *testing.T) {
			b.T = t
			for path, wanted := range map[string][]string{
				"/":             {"What to do: ", "<script>alert(1)</script>"},
				"/destinations": {"refused: <script>alert(1)</script>"},
			} {
				b.Load(node.URL+path, width)
				b.AwaitTrue("it lives", 20*time.Second, isLive) // what is shown then came as an event
				text := b.Texts("body")[0]
				for _, want := range wanted {
					if !strings.Contains(text, want) {
						t.Errorf("%s does not show %q", path, want)
					}
				}
				if path == "/" {
					checkOverview(t, b)
				}
				var harm []string
				b.Eval(`[...document.querySelectorAll("script:not([src='/page.js'], [src='/zone.js']), img, iframe, form:not([role=search]), `+
					`[onerror], [onclick], a[href^='javascript']")].map(e => e.outerHTML)`, &harm)
				if len(harm) > 0 {
					t.Errorf("%s holds %q", path, harm)
				}
				b.CheckAccessibility()
				for _, c := range b.Problems(node.URL) {
					t.Error(c)
				}
			}
		})
	}
}

// isLive is true in a page that has had an event.
const isLive = `document.getElementById("pace").textContent.startsWith("Live")`

// checkOverview reads the page as a person does who looks for a moment: how many, and whether both sides respond.
func checkOverview(t *testing.T, b *browser.Browser) {
	t.Helper()
	if got, want := strings.Join(b.Texts(".rows .state"), ", "), "Connected, Running, Rejected"; got != want {
		t.Errorf("SCOM, the node and the LAM are %s, want %s", got, want)
	}
	labels, totals := b.Texts(".totals h2"), b.Texts(".totals .big")
	if processed, _ := strconv.Atoi(totals[0]); processed < 40 || totals[slices.Index(labels, "Parked")] != "1" {
		t.Errorf("%q are %q, want at least 40 processed and 1 parked", labels, totals)
	}
	if headline := b.Texts("#headline")[0]; !wordingtest.Has(headline, alert.CauseParked.Wording().Headline) {
		t.Errorf("the headline is %q, and an alert is parked", headline)
	}
	if !b.OnFirstScreen(".verdict") {
		t.Error("the verdict is not on the first screen")
	}
}
