// Package browser drives a headless Chromium through the DevTools protocol. The tests of the pages,
// in the other folders of test/, use it. Start with browser.go.
package browser

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// Browser is a headless Chromium with one tab. It is driven over its debugging pipe, which carries
// JSON messages that each end with a zero byte.
type Browser struct {
	T        *testing.T // receives the failures; set it in each subtest
	ctx      context.Context
	commands io.Writer // the pipe to Chromium
	session  string    // ID of the session that is attached to the tab

	mu           sync.Mutex           // guards the fields below
	lastID       int                  // of the last command
	responses    map[int]chan message // for each pending command, by ID
	events       []message            // since the last load or click
	eventArrived chan struct{}        // closed and replaced with each event
}

// message is a command, a response or an event of the DevTools protocol. An event has no ID.
type message struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   json.RawMessage `json:"error,omitempty"`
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
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	profile, err := os.MkdirTemp("", "chromium-")
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(ctx, path, "--headless", "--remote-debugging-pipe", "--user-data-dir="+profile,
		"--no-first-run", "--disable-gpu",
		"--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update", "--no-proxy-server")
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // Chromium does not run as root with the sandbox
	}

	theirIn, ourOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ourIn, theirOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.ExtraFiles = []*os.File{theirIn, theirOut} // descriptors 3 and 4, for --remote-debugging-pipe
	cmd.WaitDelay = 10 * time.Second
	err = cmd.Start()
	theirIn.Close()
	theirOut.Close()
	if err != nil {
		t.Fatal(err)
	}

	b := &Browser{T: t, ctx: ctx, commands: ourOut, responses: map[int]chan message{}, eventArrived: make(chan struct{})}
	readerDone := make(chan struct{})
	go func() {
		defer close(readerDone)
		b.readMessages(ourIn)
	}()
	t.Cleanup(func() {
		ourOut.Close() // Chromium exits when its pipe is closed
		exited := make(chan struct{})
		go func() { cmd.Wait(); close(exited) }() //nolint:errcheck // how it ends does not matter
		select {
		case <-exited:
		case <-time.After(10 * time.Second):
			cmd.Process.Kill() //nolint:errcheck // it may have ended meanwhile
			<-exited
		}
		cancel()
		ourIn.Close()
		<-readerDone
		os.RemoveAll(profile)
	})
	b.openTab()
	return b
}

// readMessages passes each response to its caller and records each event, until the pipe is closed.
func (b *Browser) readMessages(r io.Reader) {
	dec := json.NewDecoder(&zeroToSpaceReader{r})
	for {
		var m message
		if err := dec.Decode(&m); err != nil {
			return
		}
		b.mu.Lock()
		if m.ID != 0 {
			b.responses[m.ID] <- m
			delete(b.responses, m.ID)
		} else {
			b.events = append(b.events, m)
			close(b.eventArrived)
			b.eventArrived = make(chan struct{})
		}
		b.mu.Unlock()
	}
}

// zeroToSpaceReader replaces the zero bytes between messages with spaces, which a json.Decoder
// skips.
type zeroToSpaceReader struct{ r io.Reader }

func (u *zeroToSpaceReader) Read(p []byte) (int, error) {
	n, err := u.r.Read(p)
	copy(p, bytes.ReplaceAll(p[:n], []byte{0}, []byte{' '}))
	return n, err
}

// Call sends one command, and decodes its result into the value that into points to. into may be
// nil.
func (b *Browser) Call(method string, params, into any) {
	b.T.Helper()
	args, err := json.Marshal(params)
	if err != nil {
		b.T.Fatal(err)
	}

	response := make(chan message, 1)
	b.mu.Lock()
	b.lastID++
	m := message{ID: b.lastID, Session: b.session, Method: method, Params: args}
	b.responses[m.ID] = response
	b.mu.Unlock()

	text, err := json.Marshal(m)
	if err != nil {
		b.T.Fatal(err)
	}
	if _, err := b.commands.Write(append(text, 0)); err != nil {
		b.T.Fatalf("%s: %v", method, err)
	}

	select {
	case reply := <-response:
		if reply.Error != nil {
			b.T.Fatalf("%s: %s", method, reply.Error)
		}
		if into != nil {
			if err := json.Unmarshal(reply.Result, into); err != nil {
				b.T.Fatalf("%s: %v in %s", method, err, reply.Result)
			}
		}
	case <-b.ctx.Done():
		b.T.Fatalf("%s: %v", method, b.ctx.Err())
	}
}

// Params are the parameters of a command.
type Params map[string]any

// openTab opens the tab, and enables the events that report page loads and errors.
func (b *Browser) openTab() {
	b.T.Helper()
	var target struct{ TargetID string }
	b.Call("Target.createTarget", Params{"url": "about:blank"}, &target)
	var session struct{ SessionID string }
	b.Call("Target.attachToTarget", Params{"targetId": target.TargetID, "flatten": true}, &session)
	b.session = session.SessionID
	for _, domain := range []string{"Page", "Runtime", "Log", "Network", "Audits"} {
		b.Call(domain+".enable", Params{}, nil)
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
	b.Call("Emulation.setDeviceMetricsOverride",
		Params{"width": s.Width, "height": s.Height, "deviceScaleFactor": 1, "mobile": s.Width < 600}, nil)
	b.mu.Lock()
	b.events = nil
	b.mu.Unlock()
	b.Call("Page.navigate", Params{"url": url}, nil)
	b.awaitLoad(url)
}

// awaitLoad waits for the page's load event. url is only used in the failure message.
func (b *Browser) awaitLoad(url string) {
	b.T.Helper()
	if !b.awaitEvent(time.Minute, "Page.loadEventFired") {
		b.T.Fatalf("%s does not load within a minute: %v", url, b.ctx.Err())
	}
}

// awaitEvent waits until b.events holds an event with one of the methods, and reports whether that
// happened within limit.
func (b *Browser) awaitEvent(limit time.Duration, methods ...string) bool {
	timeout := time.After(limit)
	for {
		b.mu.Lock()
		found := slices.ContainsFunc(b.events, func(m message) bool { return slices.Contains(methods, m.Method) })
		eventArrived := b.eventArrived
		b.mu.Unlock()
		if found {
			return true
		}
		select {
		case <-eventArrived:
		case <-timeout:
			return false
		case <-b.ctx.Done():
			return false
		}
	}
}

// Eval evaluates a JavaScript expression in the page, and decodes its value into the value that
// into points to.
func (b *Browser) Eval(expression string, into any) {
	b.T.Helper()
	var r struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails json.RawMessage
	}
	b.Call("Runtime.evaluate", Params{"expression": expression, "returnByValue": true}, &r)
	if r.ExceptionDetails != nil {
		b.T.Fatalf("%s: %s", expression, r.ExceptionDetails)
	}
	if err := json.Unmarshal(r.Result.Value, into); err != nil {
		b.T.Fatalf("%s: %v in %s", expression, err, r.Result.Value)
	}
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
	for _, e := range b.events {
		switch e.Method {
		case "Audits.issueAdded":
			// Ignore the hint that reading a cookie is slow. api/page/zone.js reads one on purpose.
			if !bytes.Contains(e.Params, []byte(`"DocumentCookie"`)) {
				all = append(all, fmt.Sprintf("%s %s", e.Method, e.Params))
			}
		case "Log.entryAdded", "Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Page.javascriptDialogOpening":
			all = append(all, fmt.Sprintf("%s %s", e.Method, e.Params))
		case "Network.requestWillBeSent":
			var r struct{ Request struct{ URL string } }
			err := json.Unmarshal(e.Params, &r)
			isLocal := strings.HasPrefix(r.Request.URL, origin+"/") || strings.HasPrefix(r.Request.URL, "data:")
			if err != nil || !isLocal {
				all = append(all, "it asks for "+r.Request.URL)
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
	b.Call("Emulation.setEmulatedMedia",
		Params{"features": []Params{{
			"name":  "prefers-color-scheme",
			"value": map[bool]string{true: "dark", false: "light"}[on],
		}}}, nil)
}

// Screenshot writes a PNG of the page's top left area, of the given size, to file.
func (b *Browser) Screenshot(file string, width, height int) {
	b.T.Helper()
	var shot struct{ Data string }
	b.Call("Page.captureScreenshot",
		Params{
			"format":                "png",
			"captureBeyondViewport": true,
			"clip":                  Params{"x": 0, "y": 0, "width": width, "height": height, "scale": 1},
		}, &shot)
	png, err := base64.StdEncoding.DecodeString(shot.Data)
	if err != nil {
		b.T.Fatal(err)
	}
	if err := os.WriteFile(file, png, 0o644); err != nil {
		b.T.Fatal(err)
	}
}
