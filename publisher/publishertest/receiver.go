package publishertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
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

// Receiver is a simulated HTTP receiver of events: a LAM (Moogsoft's receiver), or another
// destination if it has a dialect. Its methods are safe for concurrent use.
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
	countsChanged chan struct{} // closed and replaced when a count other than Connections grows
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
	recv := &Receiver{
		opts:          o,
		faultsChanged: make(chan struct{}),
		countsChanged: make(chan struct{}),
		conns:         map[net.Conn]struct{}{},
	}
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
func (recv *Receiver) Serve(ln net.Listener) {
	recv.mu.Lock()
	recv.addr = ln.Addr()
	recv.mu.Unlock()
	ln = &trackingListener{Listener: ln, receiver: recv}
	if recv.opts.TLS != nil {
		ln = tls.NewListener(ln, recv.opts.TLS)
	}
	recv.served.Go(func() { recv.server.Serve(ln) }) // ends with ErrServerClosed
}

// URL returns the address to which events are posted. Call it only after Serve.
func (recv *Receiver) URL() string {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	scheme := "http"
	if recv.opts.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + recv.addr.String() + cmp.Or(recv.opts.path, "/events/scom_lam_contoso")
}

// Close stops the receiver at once, and closes all its connections.
func (recv *Receiver) Close() {
	recv.mu.Lock()
	recv.closed = true
	close(recv.faultsChanged)
	recv.faultsChanged = make(chan struct{})
	recv.mu.Unlock()
	recv.server.Close()
	recv.served.Wait()
}

// Counts returns the totals.
func (recv *Receiver) Counts() Counts {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	c := recv.counts
	c.ByStatus = maps.Clone(c.ByStatus)
	return c
}

// Received lists the recorded events in the order of their arrival.
func (recv *Receiver) Received() []Event {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	all := make([]Event, len(recv.store.rows))
	for i := range all {
		all[i] = recv.store.event(i)
	}
	return all
}

// Latest returns the last event that arrived with this external_id.
func (recv *Receiver) Latest(externalID string) (Event, bool) {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	i, ok := recv.store.latest[recv.store.idOf(externalID)]
	if !ok {
		return Event{}, false
	}
	return recv.store.event(int(i)), true
}

// IDCount returns how many different external_ids have arrived.
func (recv *Receiver) IDCount() int {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	return len(recv.store.latest)
}

// Duplicates lists the events that repeat an earlier one, with the same id, lastModified and
// resolutionState.
func (recv *Receiver) Duplicates() []Event {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	var duplicates []Event
	for i := range recv.store.rows {
		if recv.store.rows[i].isDuplicate {
			duplicates = append(duplicates, recv.store.event(i))
		}
	}
	return duplicates
}

// Reset drops all recorded events and totals.
func (recv *Receiver) Reset() {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	recv.store.reset()
	recv.counts = Counts{ByStatus: map[int]int{}}
}

// WaitFor waits until n events are recorded.
func (recv *Receiver) WaitFor(ctx context.Context, n int) error {
	return recv.WaitUntil(ctx, func(c Counts, _ int) bool { return c.Events >= n })
}

// WaitUntil waits until done returns true. done is called with the totals and the number of
// different ids, at first and after each request, recorded batch and response. It must not keep
// ByStatus, nor call the Receiver.
func (recv *Receiver) WaitUntil(ctx context.Context, done func(c Counts, ids int) bool) error {
	for {
		recv.mu.Lock()
		isDone := done(recv.counts, len(recv.store.latest))
		eventCount := recv.counts.Events
		changed := recv.countsChanged
		recv.mu.Unlock()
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
