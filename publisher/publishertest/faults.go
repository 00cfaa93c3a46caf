package publishertest

import (
	"bytes"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"
)

// Faults makes a Receiver misbehave. The zero value is a healthy receiver. If several faults are
// set, they apply roughly in the order of the fields.
type Faults struct {
	Down  bool          // close connections as soon as they are accepted
	Hang  bool          // read requests but do not respond; cut them when the faults change
	Delay time.Duration // wait before handling each request
	// FailEvery makes every nth request fail with FailEveryStatus, or 502 if that is 0.
	FailEvery, FailEveryStatus int
	Status                     int // respond to every request with this status
	// For Status and FailEvery; the default is nginx's page for 500 and above, otherwise JSON.
	Body, ContentType string
	RetryAfter        string // the Retry-After header, for Status and FailEvery
	HTMLLogin         bool   // respond with 200 and a login page, as nginx does for a wrong path
	MaxBodyBytes      int64  // reject a larger body with TooLargeStatus
	TooLargeStatus    int    // default 413
	SuccessFalse      bool   // record nothing, but respond with success; a LAM's body has "success":false
	// RejectIf makes a whole request fail with 400 if it returns true for one of its events.
	RejectIf func(event []byte) bool
	// RejectRules are other ways in which one event makes a whole request fail. The first matching
	// rule applies.
	RejectRules    []RejectRule
	ResetOverBytes int64 // reset the connection for a larger body, as some proxies do instead of 413
	Starting       bool  // respond with 502, 404 and 503 in turn, like a LAM that is starting behind nginx
	Version6       bool  // respond like a version 6 LAM: no body on success, and errors without "success"
	AcceptThenCut  bool  // record the events, and cut the connection instead of responding
}

// RejectRule describes how a request fails if it contains a certain event.
type RejectRule struct {
	If                func(event []byte) bool
	Status            int  // 0 resets the connection
	Hang              bool // never respond
	Body, ContentType string
}

// FirewallBlocks rejects events that contain text, as a web firewall does: with an HTML page and
// the given status. Real firewalls use 403 or, in some setups, 200.
func FirewallBlocks(text string, status int) RejectRule {
	return RejectRule{
		If:          contains(text),
		Status:      status,
		ContentType: "text/html; charset=utf-8",
		Body: "<html><head><title>Request Rejected</title></head><body>The requested URL was rejected. " +
			"Please consult with your administrator.<br><br>Your support ID is: 4711</body></html>",
	}
}

// MappingFailsOn simulates a LAM whose mapping script (LAMbot) fails on events that contain text.
func MappingFailsOn(text string, status int) RejectRule {
	return RejectRule{
		If:          contains(text),
		Status:      status,
		ContentType: "application/json",
		Body:        `{"success":false,"message":"TypeError: Cannot read property of undefined"}`,
	}
}

// ResetsOn simulates a network device that resets the connection if an event contains text.
func ResetsOn(text string) RejectRule { return RejectRule{If: contains(text)} }

// HangsOn simulates a LAMbot that never returns if an event contains text.
func HangsOn(text string) RejectRule { return RejectRule{If: contains(text), Hang: true} }

func contains(text string) func([]byte) bool {
	return func(event []byte) bool { return bytes.Contains(event, []byte(text)) }
}

// SetFaults replaces the faults, and releases requests that hang or are delayed.
func (recv *Receiver) SetFaults(f Faults) {
	recv.mu.Lock()
	recv.faults = f
	close(recv.faultsChanged)
	recv.faultsChanged = make(chan struct{})
	var toClose map[net.Conn]struct{}
	if f.Down {
		toClose = maps.Clone(recv.conns)
	}
	recv.mu.Unlock()

	for c := range toClose {
		c.Close()
	}
}

// Faults returns the current faults.
func (recv *Receiver) Faults() Faults {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	return recv.faults
}

// CloseIdleConns closes all connections, as a LAM does after its keep-alive time. The caller must
// ensure that no request is in progress.
func (recv *Receiver) CloseIdleConns() {
	recv.mu.Lock()
	toClose := maps.Clone(recv.conns)
	recv.mu.Unlock()
	for c := range toClose {
		c.Close()
	}
}

// forcedStatus returns the status that the request with this number gets regardless of its content,
// or 0 if there is none.
func (f Faults) forcedStatus(requestNumber int) int {
	if f.FailEvery > 0 && requestNumber%f.FailEvery == 0 {
		if f.FailEveryStatus != 0 {
			return f.FailEveryStatus
		}
		return http.StatusBadGateway
	}
	if f.Starting {
		return []int{http.StatusBadGateway, http.StatusNotFound, http.StatusServiceUnavailable}[requestNumber%3]
	}
	return f.Status
}

func (recv *Receiver) writeForcedStatus(w http.ResponseWriter, f Faults, status int) {
	if f.RetryAfter != "" {
		w.Header().Set("Retry-After", f.RetryAfter)
	}
	if status >= 300 && status <= 399 {
		w.Header().Set("Location", "/moog/Login.php")
	}
	switch {
	case f.Body != "" || f.ContentType != "":
		recv.countResponse(status)
		w.Header().Set("Content-Type", f.ContentType)
		w.WriteHeader(status)
		w.Write([]byte(f.Body))
	case status >= 500:
		recv.writeHTMLPage(w, status)
	default:
		recv.writeResponse(w, status, status < 300, http.StatusText(status))
	}
}

// applyRejectRules fails the request if one of its events matches a RejectRule, and reports whether
// it did.
func (recv *Receiver) applyRejectRules(w http.ResponseWriter, r *http.Request, f Faults, events []scannedEvent) bool {
	for _, rule := range f.RejectRules {
		if !slices.ContainsFunc(events, func(e scannedEvent) bool { return rule.If(e.raw) }) {
			continue
		}
		switch {
		case rule.Hang:
			recv.hang(r)
		case rule.Status == 0:
			recv.resetConn(w)
		}
		recv.countResponse(rule.Status)
		w.Header().Set("Content-Type", rule.ContentType)
		w.WriteHeader(rule.Status)
		io.WriteString(w, rule.Body)
		return true
	}
	return false
}

// resetConn aborts the request, with a TCP reset if the connection is plain TCP. It does not
// return.
func (recv *Receiver) resetConn(w http.ResponseWriter) {
	recv.countResponse(0)
	if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
		if tracked, ok := c.(*trackedConn); ok {
			if tcp, ok := tracked.Conn.(*net.TCPConn); ok {
				tcp.SetLinger(0)
			}
		}
		c.Close()
	}
	panic(http.ErrAbortHandler)
}

// hang blocks until the client disconnects or the faults change, and then aborts the request. It
// does not return.
func (recv *Receiver) hang(r *http.Request) {
	recv.mu.Lock()
	changed := recv.faultsChanged
	closed := recv.closed
	recv.mu.Unlock()
	if !closed {
		// Read the body, as a hanging server's kernel would. net/http notices a disconnect only
		// after that.
		io.Copy(io.Discard, r.Body)
		select {
		case <-changed:
		case <-r.Context().Done():
		}
	}
	recv.countResponse(0)
	panic(http.ErrAbortHandler)
}

// sleep waits for d, or until the client disconnects or the faults change.
func (recv *Receiver) sleep(r *http.Request, d time.Duration) {
	recv.mu.Lock()
	changed := recv.faultsChanged
	recv.mu.Unlock()
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-changed:
	case <-r.Context().Done():
	}
}

// trackingListener records open connections in its Receiver, and closes new ones while Faults.Down
// is set.
type trackingListener struct {
	net.Listener
	receiver *Receiver
}

func (ln *trackingListener) Accept() (net.Conn, error) {
	for {
		c, err := ln.Listener.Accept()
		if err != nil {
			return nil, err
		}
		recv := ln.receiver
		recv.mu.Lock()
		if recv.faults.Down {
			recv.mu.Unlock()
			c.Close()
			continue
		}
		recv.counts.Connections++
		tracked := &trackedConn{Conn: c, receiver: recv}
		recv.conns[tracked] = struct{}{}
		recv.mu.Unlock()
		return tracked, nil
	}
}

// trackedConn removes itself from its Receiver's connections when it is closed.
type trackedConn struct {
	net.Conn
	receiver *Receiver
}

func (c *trackedConn) Close() error {
	c.receiver.mu.Lock()
	delete(c.receiver.conns, c)
	c.receiver.mu.Unlock()
	return c.Conn.Close()
}

// CloseWrite lets the HTTP server finish a response cleanly when it has not read the whole request.
func (c *trackedConn) CloseWrite() error {
	if w, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return w.CloseWrite()
	}
	return nil
}
