// Package browser drives a headless Chromium with chromedp. The tests of the pages,
// in the other folders of test/, use it. Start with browser.go.
package browser

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/audits"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// Browser is a headless Chromium with one tab.
type Browser struct {
	T   *testing.T // receives the failures; set it in each subtest
	ctx context.Context

	mu     sync.Mutex // guards events
	events []any      // since the last load or click
}

// testTimeout limits a whole test with a browser. A busy machine needs seconds just to start
// Chromium.
const testTimeout = 5 * time.Minute

// Require returns the path of Chromium. If it is not installed, the test is skipped, or fails with
// SCOMCONNECTOR_REAL=1. A test with a browser is a long test, so a plain "go test" skips it.
func Require(t *testing.T) string {
	t.Helper()
	testmain.SkipUnlessReal(t)
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	rig.Require(t, false, "chromium")
	return ""
}

// New starts a browser, which runs until the test ends.
func New(t *testing.T) *Browser {
	t.Helper()
	path := Require(t)
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)

	b := &Browser{T: t}
	options := chromedp.WithAllocatorOptions(chromedp.ExecPath(path), chromedp.DisableGPU,
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true))
	ctx, stop := chromedp.NewContext(ctx, options, chromedp.WithListener(b.recordEvent))
	t.Cleanup(func() {
		chromedp.Cancel(ctx) //nolint:errcheck // unlike stop alone, it lets Chromium remove its temporary files
		stop()
	})
	b.ctx = ctx
	call(b, audits.Enable, cdp.Empty{})
	return b
}

func (b *Browser) recordEvent(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = append(b.events, event)
}

func (b *Browser) clearEvents() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = nil
}

// call sends one command of the DevTools protocol, and returns its result.
func call[P, R any](b *Browser, command cdp.Command[P, R], params P) R {
	b.T.Helper()
	result, err := chromedp.Call(b.ctx, command, params)
	b.check(command.Method, err)
	return result
}

// check ends the test if the given step has failed.
func (b *Browser) check(step string, err error) {
	b.T.Helper()
	if err != nil {
		b.T.Fatalf("%s: %v", step, err)
	}
}

// Screen is the size of a window's content, in CSS pixels.
type Screen struct{ Width, Height int }

// The screens that the pages are designed for. The phone's height excludes its browser's bars.
var (
	Laptop = Screen{Width: 1366, Height: 768}
	Phone  = Screen{Width: 390, Height: 664}
)

// Load opens url in a window of the given width, and waits until the page has loaded.
func (b *Browser) Load(url string, width int) {
	b.T.Helper()
	b.LoadOn(url, Screen{Width: width, Height: 900})
}

// LoadOn is like Load, in a window of the size of s.
func (b *Browser) LoadOn(url string, s Screen) {
	b.T.Helper()
	call(b, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width:             int64(s.Width),
		Height:            int64(s.Height),
		DeviceScaleFactor: 1,
		Mobile:            s.Width < 600,
	})
	b.clearEvents()
	b.check(url, chromedp.Do(b.ctx, chromedp.Navigate(url)))
}

// Eval evaluates a JavaScript expression in the page, and decodes its value into the value that
// into points to.
func (b *Browser) Eval(expression string, into any) {
	b.T.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]byte](expression))
	b.check(expression, err)
	b.check(expression, json.Unmarshal(value, into))
}

// Texts returns the trimmed text of each element that matches selector.
func (b *Browser) Texts(selector string) []string {
	b.T.Helper()
	var texts []string
	b.Eval(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent.trim())`, selector), &texts)
	return texts
}

// OnFirstScreen reports whether the first element that matches selector is fully visible without
// scrolling.
func (b *Browser) OnFirstScreen(selector string) bool {
	b.T.Helper()
	var seen bool
	b.Eval(fmt.Sprintf(`(r => !!r && r.height > 0 && r.top >= 0 && r.bottom <= innerHeight && r.left >= 0 && r.right <= innerWidth)`+
		`(document.querySelector(%q)?.getBoundingClientRect())`, selector), &seen)
	return seen
}

// Problems returns the console messages, exceptions, audit issues and dialogs since the last load
// or click, and any requests to servers other than origin.
func (b *Browser) Problems(origin string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []string
	for _, event := range b.events {
		switch e := event.(type) {
		case *audits.EventIssueAdded, *log.EventEntryAdded, *runtime.EventConsoleAPICalled,
			*runtime.EventExceptionThrown, *page.EventJavascriptDialogOpening:
			details, err := json.Marshal(e)
			b.check("describe an event", err)
			// Ignore the hint that reading a cookie is slow. api/page/zone.js reads one on purpose.
			if !bytes.Contains(details, []byte(`"DocumentCookie"`)) {
				all = append(all, fmt.Sprintf("%T %s", e, details))
			}
		case *network.EventRequestWillBeSent:
			if url := e.Request.URL; !strings.HasPrefix(url, origin+"/") && !strings.HasPrefix(url, "data:") {
				all = append(all, "it asks for "+url)
			}
		}
	}
	return all
}

// AwaitTrue waits until an expression is true in the page.
func (b *Browser) AwaitTrue(what string, limit time.Duration, expression string) {
	b.T.Helper()
	defer func() {
		if b.T.Failed() {
			var text string
			b.Eval("document.title + ': ' + document.body.innerText.slice(0, 1500)", &text)
			b.T.Logf("the page shows %s", text)
		}
	}()
	rig.Await(b.T, what, limit, func() bool {
		var isTrue bool
		b.Eval("!!("+expression+")", &isTrue)
		return isTrue
	})
}

// SetDarkMode emulates a user who prefers dark colours, or light ones if on is false.
func (b *Browser) SetDarkMode(on bool) {
	b.T.Helper()
	scheme := emulation.MediaFeature{Name: "prefers-color-scheme", Value: "light"}
	if on {
		scheme.Value = "dark"
	}
	call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{&scheme}})
}

// SetTimeZone emulates a zone such as Asia/Tokyo, or restores the machine's zone if name is empty.
func (b *Browser) SetTimeZone(name string) {
	b.T.Helper()
	call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: name})
}

// SetJavaScript turns the scripts of pages on or off.
func (b *Browser) SetJavaScript(on bool) {
	b.T.Helper()
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !on})
}

// Screenshot writes a PNG of the page's top left area, of the given size, to file.
func (b *Browser) Screenshot(file string, width, height int) {
	b.T.Helper()
	shot := call(b, page.CaptureScreenshot, page.CaptureScreenshotParams{
		CaptureBeyondViewport: new(true),
		Clip:                  &page.Viewport{Width: float64(width), Height: float64(height), Scale: 1},
	})
	b.check("save the screenshot", os.WriteFile(file, shot.Data, 0o644))
}
