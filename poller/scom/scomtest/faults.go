package scomtest

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"strings"
	"time"
)

// LookUpsPath is a value for Faults.Path. It selects the requests for rules, for knowledge articles
// and for the rules of alerts, but no polls. Changes of an alert's fields and, before SCOM 2022,
// searches of its history use some of the same routes.
const LookUpsPath = "look-ups"

// WatchersQueryPath is a value for Faults.Path. It selects the alert queries whose criteria contain
// MonitoringObjectPath.
const WatchersQueryPath = "watchers"

// OpenAlertsPath is a value for Faults.Path. It selects the queries whose criteria contain
// OpenAlertsCriteria, but no polls and no queries by id.
const OpenAlertsPath = "open alerts"

// OpenAlertsCriteria is how a client selects the alerts that are not closed.
const OpenAlertsCriteria = "ResolutionState <> '255'"

// Faults are the failures that a console simulates. The zero value is a healthy console. Several may
// be set at once. If more than one replaces SCOM's response, the first in this list wins.
type Faults struct {
	// Path limits the faults to requests whose path contains it ("data/alert", "authenticate"). Empty
	// means all requests. It may also be LookUpsPath, WatchersQueryPath, OpenAlertsPath, or the id that
	// ends a path.
	Path string
	// Every limits the faults to every n-th request that Path selects. 0 and 1 mean all.
	Every int
	// Count clears the faults after they have affected this many requests. 0 means never.
	Count int

	Down     bool // connections are closed without a response, even in the middle of a response
	Hang     bool // connections are accepted, but get no response
	HangBody bool // the headers are sent, but no body
	// RedirectToLogin redirects requests to a login page, as a wrong path or forms authentication
	// does.
	RedirectToLogin bool
	HTML            bool   // respond with an HTML page and status 200
	Status          int    // respond with this status, such as 503, and a small HTML page
	Message         string // with Status: respond with this SCOM error instead of the page
	ServiceDown     bool   // the Data Access service is stopped: SCOM's 500, except for authenticationMode
	BadJSON         bool   // status 200, and JSON that breaks off into garbage
	HangAfterChange bool   // a change is applied, but gets no response
	SessionGone     bool   // the session is dropped and reported as expired; this fault then clears itself
	WrongPassword   bool   // reject logons as after a password change; with Count, set Path to authenticate

	// Throws is the name of an exception in exceptionTexts. A state change reports it as the failure
	// of each alert. Other requests, except authenticationMode, get its message with status 500. If
	// Status is set, state changes and other requests alike get the message with that status.
	Throws string
	// OnlyWithRows limits Throws to the queries that match an alert.
	OnlyWithRows bool
	// FailsCriteria gives status 500 to the queries whose criteria contain this text.
	FailsCriteria string

	// Lag makes data/alert return the alerts as they were this long ago, like a lagging replica. The
	// Date header, the members of groups and all writes stay current. It needs
	// Options.KeepPastVersions.
	Lag time.Duration

	Latency time.Duration // delay before the database is read
	// DelayAfterRead is a pause between reading the database and sending the first byte, so that the
	// response's data is older than its Date header.
	DelayAfterRead time.Duration
	DelayPerRow    time.Duration // a pause for each row of data/alert, while the response is sent
	BytesPerSecond int64         // throttles the response's body
	// CutAfterBytes closes the connection after this many bytes of the response's body. A requested
	// change is still applied. With CutCleanly, the response instead ends there as if it were
	// complete.
	CutAfterBytes int64
	CutCleanly    bool

	ClockOffset time.Duration // added to the Date header
	NoDate      bool          // no Date header
}

// Counters are a console's statistics since its start.
type Counters struct {
	// Requests counts requests by path. A key is relative to the base path, in lower case and without
	// an id: "data/alert".
	Requests   map[string]int
	LookUps    int // requests that LookUpsPath selects
	Watchers   int // requests that WatchersQueryPath selects
	Logons     int // successful logons
	BadLogons  int
	Handshakes int   // successful NTLM handshakes
	Bytes      int64 // bytes of response bodies, after any compression
	Rows       int64
	Faulted    int // requests that a fault affected
}

// SetFaults replaces the console's faults. Down also aborts running requests.
func (c *Console) SetFaults(f Faults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = f
	c.matchedRequests = 0
	close(c.faultsChanged)
	c.faultsChanged = make(chan struct{})
}

// Faults returns the current faults, without any that have cleared themselves.
func (c *Console) Faults() Faults {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults
}

// Heal clears all faults. Hanging requests are closed without a response, as in a service restart.
func (c *Console) Heal() { c.SetFaults(Faults{}) }

// Counters returns a copy of the current counters.
func (c *Console) Counters() Counters {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.counters
	n.Requests = maps.Clone(n.Requests)
	return n
}

// precedesAuthentication reports whether the faults affect all requests before IIS authenticates them.
func (f Faults) precedesAuthentication() bool {
	hitsAll := f.Path == "" && f.Every <= 1 && f.Count == 0
	replacesResponse := f.Down || f.Hang || f.HangBody || f.RedirectToLogin || f.HTML || f.Status != 0 || f.BadJSON
	return hitsAll && f.Throws == "" && replacesResponse
}

// faultsFor counts a request, and returns the faults that apply to it.
func (c *Console) faultsFor(r *request) Faults {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.faults
	path := r.path
	selected := strings.Contains(path, strings.ToLower(f.Path)) || f.Path == r.id
	if r.isLookUp() {
		c.counters.LookUps++
		selected = selected || f.Path == LookUpsPath
	}
	if path == "data/alert" && bytes.Contains(r.body, []byte("MonitoringObjectPath")) {
		c.counters.Watchers++
		selected = selected || f.Path == WatchersQueryPath
	}
	if f.Path == OpenAlertsPath && path == "data/alert" {
		q, err := c.parseQuery(r)
		selected = err == nil && q.Criteria != nil && strings.Contains(*q.Criteria, OpenAlertsCriteria)
	}
	if f == (Faults{}) || !selected {
		return Faults{}
	}
	if f.SessionGone && (path == "authenticate" || path == "authenticationmode") {
		f.SessionGone = false // there is no session to lose yet
		return f
	}
	c.matchedRequests++
	if f.Every > 1 && c.matchedRequests%f.Every != 0 {
		return Faults{}
	}
	c.counters.Faulted++
	if f.SessionGone {
		c.faults.SessionGone = false
	}
	if f.Count > 0 {
		c.faults.Count--
		if c.faults.Count == 0 {
			c.faults = Faults{}
		}
	}
	return f
}

// isDown reports whether the fault Down applies to every request for this path.
func (c *Console) isDown(path string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults.Down && strings.Contains(path, strings.ToLower(c.faults.Path)) && c.faults.Every <= 1 && c.faults.Count == 0
}

// hang waits until the client gives up, the faults change or the console closes. It then aborts the
// connection, and never returns.
func (c *Console) hang(ctx context.Context) {
	c.mu.Lock()
	faultsChanged := c.faultsChanged
	c.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-faultsChanged:
	case <-c.closing:
	}
	panic(http.ErrAbortHandler)
}

// pause waits for d. It aborts the connection if the client gives up or the console closes first.
func (c *Console) pause(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
		panic(http.ErrAbortHandler)
	case <-c.closing:
		panic(http.ErrAbortHandler)
	}
}

const htmlPage = `<!DOCTYPE html><html><head><title>Operations Manager</title></head>` +
	`<body><h1>%s</h1><form action="login.aspx"><input name="user"><input name="password" type="password"></form></body></html>`

// faultyWriter is a ResponseWriter that a fault may slow down or cut.
type faultyWriter struct {
	http.ResponseWriter
	console *Console
	ctx     context.Context
	path    string
	faults  Faults
	written int64 // bytes of the body written so far
	cut     bool  // the rest of the body is discarded
}

func (fw *faultyWriter) Write(p []byte) (int, error) {
	whole := len(p)
	for len(p) > 0 {
		if fw.cut {
			return whole, nil
		}
		if fw.console.isDown(fw.path) {
			panic(http.ErrAbortHandler)
		}
		part := p[:min(len(p), fw.nextChunkSize())]
		n, err := fw.ResponseWriter.Write(part)
		fw.written += int64(n)
		if err != nil {
			return whole - len(p) + n, err
		}
		p = p[n:]
		fw.throttleOrCut(int64(n))
	}
	return whole, nil
}

// nextChunkSize returns how many bytes may be written next.
func (fw *faultyWriter) nextChunkSize() int {
	step := int64(1 << 20)
	if r := fw.faults.BytesPerSecond; r > 0 {
		step = max(1, r/10) // ten chunks a second
	}
	if fw.faults.CutAfterBytes > 0 {
		step = min(step, fw.faults.CutAfterBytes-fw.written)
	}
	return int(step)
}

func (fw *faultyWriter) throttleOrCut(n int64) {
	f := &fw.faults
	if f.BytesPerSecond > 0 {
		http.NewResponseController(fw.ResponseWriter).Flush()
		fw.console.pause(fw.ctx, time.Duration(n)*time.Second/time.Duration(f.BytesPerSecond))
	}
	if f.CutAfterBytes == 0 || fw.written < f.CutAfterBytes {
		return
	}
	fw.cut = f.CutCleanly
	if !fw.cut {
		http.NewResponseController(fw.ResponseWriter).Flush()
		panic(http.ErrAbortHandler)
	}
}
