package publishertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// Options configures the credentials that a Receiver requires, and how much it records.
type Options struct {
	Token          string // required in the body, unless it is empty
	User, Password string // for Basic authentication; not required if User is empty
	TLS            *tls.Config
	// Lightweight records events without their Body, and skips the full validation of the JSON. It
	// is for benchmarks of 100,000 events per second.
	Lightweight bool
	// ExpectedEvents is roughly how many events will arrive. Their memory is allocated in advance,
	// so that it does not distort a measurement.
	ExpectedEvents int

	dialect      dialect // nil for a LAM
	path         string  // the path in URL(); empty for a LAM's default
	maxBodyBytes int64   // limit of a body unless Faults sets one; 0 means none
}

// Receiver is a simulated HTTP receiver of events: a LAM, or another destination if it has a
// dialect. Its methods are safe for concurrent use.
type Receiver struct {
	opts    Options
	server  *http.Server
	served  sync.WaitGroup
	buffers sync.Pool // of *requestBuffers

	mu            sync.Mutex // guards the fields below
	faults        Faults
	faultsChanged chan struct{} // closed and replaced by SetFaults and Close
	closed        bool
	conns         map[net.Conn]struct{}
	addr          net.Addr
	store         store
	counts        Counts
	onEvent       func(Event)   // set by Watch; may be nil
	requestNumber int           // counts requests for Faults; not cleared by Reset
	countsChanged chan struct{} // closed and replaced when a count grows
}

// Counts are a Receiver's totals since its start or its last Reset.
type Counts struct {
	Connections int
	Requests    int
	Events      int // recorded events
	Dropped     int // events too large for Moogsoft, which acknowledges and discards them
	Duplicates  int // events recorded before with the same id, lastModified and resolutionState
	Bytes       int64
	ByStatus    map[int]int // responses by status; 0 counts the requests that got none
}

// New returns a simulated LAM. Call Serve to start it.
func New(o Options) *Receiver {
	recv := &Receiver{opts: o, faultsChanged: make(chan struct{}), countsChanged: make(chan struct{}), conns: map[net.Conn]struct{}{}}
	recv.store.lightweight = o.Lightweight
	recv.store.expectedEvents = o.ExpectedEvents
	recv.store.reset()
	recv.counts.ByStatus = map[int]int{}
	recv.buffers.New = func() any { return new(requestBuffers) }
	recv.server = &http.Server{
		Handler:           recv,
		ReadHeaderTimeout: time.Minute,
		ErrorLog:          log.New(io.Discard, "", 0), // the simulated faults would fill the log
	}
	return recv
}

// Listen starts a simulated LAM on a TCP address, such as "127.0.0.1:0".
func Listen(addr string, o Options) (*Receiver, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen for the LAM: %w", err)
	}
	recv := New(o)
	recv.Serve(ln)
	return recv, nil
}

// Serve serves ln in the background until Close.
func (l *Receiver) Serve(ln net.Listener) {
	l.mu.Lock()
	l.addr = ln.Addr()
	l.mu.Unlock()
	ln = &trackingListener{Listener: ln, receiver: l}
	if l.opts.TLS != nil {
		ln = tls.NewListener(ln, l.opts.TLS)
	}
	l.served.Go(func() { l.server.Serve(ln) }) // ends with ErrServerClosed
}

// URL returns the address to which events are posted. Call it only after Serve.
func (l *Receiver) URL() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	scheme := "http"
	if l.opts.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + l.addr.String() + cmp.Or(l.opts.path, "/events/scom_lam_contoso")
}

// Close stops the receiver at once, and closes all its connections.
func (l *Receiver) Close() {
	l.mu.Lock()
	l.closed = true
	close(l.faultsChanged)
	l.faultsChanged = make(chan struct{})
	l.mu.Unlock()
	l.server.Close()
	l.served.Wait()
}

// Counts returns the totals.
func (l *Receiver) Counts() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.counts
	c.ByStatus = maps.Clone(c.ByStatus)
	return c
}

// Received lists the recorded events in the order of their arrival.
func (l *Receiver) Received() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]Event, len(l.store.rows))
	for i := range all {
		all[i] = l.store.event(i)
	}
	return all
}

// Latest returns the last event that arrived with this external_id.
func (l *Receiver) Latest(externalID string) (Event, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, ok := l.store.latest[l.store.idOf(externalID)]
	if !ok {
		return Event{}, false
	}
	return l.store.event(int(i)), true
}

// IDCount returns how many different external_ids have arrived.
func (l *Receiver) IDCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.store.latest)
}

// Duplicates lists the events that repeat an earlier one, with the same id, lastModified and
// resolutionState.
func (l *Receiver) Duplicates() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	var duplicates []Event
	for i := range l.store.rows {
		if l.store.rows[i].isDuplicate {
			duplicates = append(duplicates, l.store.event(i))
		}
	}
	return duplicates
}

// Reset drops all recorded events and totals.
func (l *Receiver) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.store.reset()
	l.counts = Counts{ByStatus: map[int]int{}}
}

// WaitFor waits until n events are recorded.
func (l *Receiver) WaitFor(ctx context.Context, n int) error {
	return l.WaitUntil(ctx, func(c Counts, _ int) bool { return c.Events >= n })
}

// WaitUntil waits until done returns true. done is called with the totals and the number of
// different ids, at first and after the totals change. It must not keep ByStatus, nor call the
// Receiver.
func (l *Receiver) WaitUntil(ctx context.Context, done func(c Counts, ids int) bool) error {
	for {
		l.mu.Lock()
		isDone := done(l.counts, len(l.store.latest))
		eventCount := l.counts.Events
		changed := l.countsChanged
		l.mu.Unlock()
		if isDone {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("the LAM has %d events: %w", eventCount, ctx.Err())
		}
	}
}

// ServeHTTP applies the faults, checks the credentials, and records the request's events.
func (l *Receiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if l.opts.dialect != nil && l.opts.dialect.serveOther(w, r) {
		return
	}

	faults, requestNumber := l.beginRequest()
	if faults.Down {
		l.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	if faults.Hang {
		l.hang(r)
	}
	if faults.Delay > 0 {
		l.sleep(r, faults.Delay)
	}
	if status := faults.forcedStatus(requestNumber); status != 0 {
		l.writeForcedStatus(w, faults, status)
		return
	}
	if faults.HTMLLogin {
		l.writeHTMLPage(w, http.StatusOK)
		return
	}

	if !l.hasValidBasicAuth(r) {
		w.Header().Set("WWW-Authenticate", `Basic realm="LAM"`)
		l.writeResponse(w, http.StatusUnauthorized, false, "Authentication failed")
		return
	}
	if l.opts.dialect != nil {
		if status, message := l.opts.dialect.checkAccess(r); status != 0 {
			l.writeResponse(w, status, false, message)
			return
		}
	}
	if r.Method != http.MethodPost {
		l.writeResponse(w, http.StatusMethodNotAllowed, false, "POST expected")
		return
	}

	if faults.MaxBodyBytes > 0 && r.ContentLength > faults.MaxBodyBytes {
		l.writeTooLarge(w, faults)
		return
	}
	if faults.ResetOverBytes > 0 && r.ContentLength > faults.ResetOverBytes {
		l.resetConn(w)
	}

	buffers := l.buffers.Get().(*requestBuffers)
	defer l.buffers.Put(buffers)
	var err error
	buffers.body, err = readBody(r, buffers.body[:0])
	if err != nil {
		l.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	l.handleBody(w, r, faults, buffers)
}

// requestBuffers is pooled memory for handling one request.
type requestBuffers struct {
	body   []byte
	events []scannedEvent
}

// handleBody parses a complete body, records its events unless it rejects them, and responds.
func (l *Receiver) handleBody(w http.ResponseWriter, r *http.Request, faults Faults, buffers *requestBuffers) {
	body := buffers.body
	if faults.MaxBodyBytes > 0 && int64(len(body)) > faults.MaxBodyBytes {
		l.writeTooLarge(w, faults)
		return
	}

	var env envelope
	var err error
	if l.opts.dialect != nil {
		env.events, err = scanRequest(l.opts.dialect, r.URL, body)
	} else {
		env, err = scanLAMBody(body, buffers.events[:0], l.opts.Lightweight)
		buffers.events = env.events
	}

	var rejected *rejection
	switch {
	case errors.As(err, &rejected):
		l.writeResponse(w, rejected.status, false, rejected.message)
		return
	case err != nil:
		l.writeResponse(w, http.StatusBadRequest, false, "Cannot parse the request: "+err.Error())
		return
	case l.opts.Token != "" && env.token != l.opts.Token:
		l.writeResponse(w, http.StatusUnauthorized, false, "Invalid auth_token")
		return
	case faults.SuccessFalse:
		l.writeResponse(w, http.StatusOK, false, "Events were not processed")
		return
	}

	if faults.RejectIf != nil {
		for _, e := range env.events {
			if faults.RejectIf(e.raw) {
				l.writeResponse(w, http.StatusBadRequest, false, "Event cannot be mapped")
				return
			}
		}
	}
	if l.applyRejectRules(w, r, faults, env.events) {
		return
	}

	l.record(env, len(body))
	if faults.AcceptThenCut {
		l.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	if faults.Version6 {
		l.countResponse(http.StatusOK)
		w.WriteHeader(http.StatusOK)
		return
	}
	l.writeResponse(w, http.StatusOK, true, "Processed "+strconv.Itoa(len(env.events))+" events")
}

// maxEventBytes is the size of the largest event that Moogsoft keeps.
const maxEventBytes = 64_000

func (l *Receiver) record(env envelope, size int) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range env.events {
		if l.opts.dialect == nil && len(env.events[i].raw) > maxEventBytes {
			l.counts.Dropped++
			continue
		}
		l.counts.Events++
		if l.store.add(&env.events[i], l.counts.Requests, now) {
			l.counts.Duplicates++
		}
		if l.onEvent != nil {
			l.onEvent(l.store.event(len(l.store.rows) - 1))
		}
	}
	l.counts.Bytes += int64(size)
	l.notifyWaiters()
}

// notifyWaiters wakes the callers of WaitUntil. The caller must hold mu.
func (l *Receiver) notifyWaiters() {
	close(l.countsChanged)
	l.countsChanged = make(chan struct{})
}

// beginRequest counts a request, and returns the current faults and the request's number.
func (l *Receiver) beginRequest() (Faults, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Requests++
	l.requestNumber++
	l.notifyWaiters()
	f := l.faults
	f.MaxBodyBytes = cmp.Or(f.MaxBodyBytes, l.opts.maxBodyBytes)
	return f, l.requestNumber
}

// countResponse counts the status of a response. 0 means that the request got none.
func (l *Receiver) countResponse(status int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.ByStatus[status]++
	l.notifyWaiters()
}

func (l *Receiver) hasValidBasicAuth(r *http.Request) bool {
	if l.opts.User == "" {
		return true
	}
	user, password, ok := r.BasicAuth()
	return ok && user == l.opts.User && password == l.opts.Password
}

func (l *Receiver) writeResponse(w http.ResponseWriter, status int, success bool, message string) {
	if l.opts.dialect != nil {
		l.countResponse(l.opts.dialect.writeResponse(w, status, message))
		return
	}
	l.countResponse(status)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if l.Faults().Version6 {
		fmt.Fprintf(w, `{"message":%q}`, message)
		return
	}
	fmt.Fprintf(w, `{"success":%t,"message":%q}`, success, message)
}

// writeTooLarge rejects a body that is too large. For a LAM the response is nginx's HTML page.
func (l *Receiver) writeTooLarge(w http.ResponseWriter, f Faults) {
	if l.opts.dialect != nil {
		l.writeResponse(w, cmp.Or(f.TooLargeStatus, http.StatusRequestEntityTooLarge), false, "Request Entity Too Large")
		return
	}
	l.writeHTMLPage(w, cmp.Or(f.TooLargeStatus, http.StatusRequestEntityTooLarge))
}

// writeHTMLPage responds with Moogsoft's login page for status 200, and otherwise with nginx's
// error page.
func (l *Receiver) writeHTMLPage(w http.ResponseWriter, status int) {
	l.countResponse(status)
	w.Header().Set("Content-Type", "text/html;charset=UTF-8")
	w.WriteHeader(status)
	if status == http.StatusOK {
		io.WriteString(w, "<!DOCTYPE html>\n<html><body><form action=\"/moog/Login.php\" method=\"post\">User name</form></body></html>\n")
		return
	}
	fmt.Fprintf(w, "<html>\r\n<head><title>%d %[2]s</title></head>\r\n<body>\r\n<center><h1>%[1]d %[2]s</h1></center>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n",
		status, http.StatusText(status))
}

// maxReadBytes limits how much of one request is read. It exceeds the largest MaxPayloadSizeInMB,
// which is 100.
const maxReadBytes = 128 << 20

// readBody reads the request's body into buf, which it replaces if it is too small.
func readBody(r *http.Request, buf []byte) ([]byte, error) {
	if n := r.ContentLength; n > 0 && n <= maxReadBytes && int64(cap(buf)) < n {
		buf = make([]byte, 0, n+512) // the extra space lets Read report EOF without growing buf
	}
	for {
		if len(buf) == cap(buf) {
			if len(buf) > maxReadBytes {
				return buf, fmt.Errorf("a body of more than %d bytes", maxReadBytes)
			}
			buf = append(buf, 0)[:len(buf)]
		}
		n, err := r.Body.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			return buf, nil
		}
		if err != nil {
			return buf, err
		}
	}
}

// ClientCAs returns a pool of the CAs, for the TLS configuration of a receiver that requires client
// certificates.
func ClientCAs(cas ...*CA) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca.cert)
	}
	return pool
}
