package pipenet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// stream is one direction of a connection. As with net.Pipe, a write blocks until it has been read,
// unless the link has a delay or the data is a TLS alert. net.Pipe is not used because it creates
// two timers for each deadline, a large part of the cost of simulating an hour of heartbeats.
type stream struct {
	mu      sync.Mutex // guards the fields below
	cut     bool       // the link is cut, so new writes block
	writing bool       // a write is in progress
	unread  []byte     // the rest of that write
	reader  side
	writer  side

	delay    time.Duration // one-way delay; if it is set, a write returns at once
	inFlight []packet      // written and not read yet, oldest first
}

// side is the reading or the writing end of a stream.
type side struct {
	changed    sync.Cond
	closed     bool // by its owner
	peerClosed bool // the other side's close has reached this side
	deadline   time.Time
	timer      *time.Timer // wakes the waiters at the deadline
	firesAt    time.Time   // when timer fires
}

func newStream() *stream {
	s := &stream{}
	s.reader.changed.L = &s.mu
	s.writer.changed.L = &s.mu
	return s
}

// update calls f under the lock, and then wakes the waiting reader and writer.
func (s *stream) update(f func()) {
	s.mu.Lock()
	f()
	s.mu.Unlock()
	s.reader.changed.Broadcast()
	s.writer.changed.Broadcast()
}

func (s *stream) setDeadline(e *side, t time.Time) {
	s.mu.Lock()
	e.deadline = t
	s.mu.Unlock()
	e.changed.Broadcast()
}

// wait blocks until the stream changes, or at most until the deadline of e. The caller must hold
// s.mu. A pending timer that is due before the deadline is left to fire early, because the deadline
// has usually moved again by then.
func (s *stream) wait(e *side) {
	now := time.Now()
	firesInTime := e.firesAt.After(now) && !e.firesAt.After(e.deadline)
	if !e.deadline.IsZero() && !firesInTime {
		e.firesAt = e.deadline
		if e.timer == nil {
			e.timer = time.AfterFunc(e.deadline.Sub(now), func() { s.update(func() {}) })
		} else {
			e.timer.Reset(e.deadline.Sub(now))
		}
	}
	e.changed.Wait()
}

func (e *side) expired() bool { return !e.deadline.IsZero() && !e.deadline.After(time.Now()) }

func (e *side) close() {
	e.closed = true
	if e.timer != nil {
		e.timer.Stop()
	}
}

func (s *stream) read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.reader.closed:
			return 0, io.ErrClosedPipe
		case s.reader.peerClosed && len(s.inFlight) == 0:
			return 0, io.EOF
		case s.reader.expired():
			return 0, timeoutError("read")
		case s.hasArrivedPacket():
			return s.readPacket(p), nil
		case len(s.unread) > 0:
			n := copy(p, s.unread)
			s.unread = s.unread[n:]
			if len(s.unread) == 0 {
				s.writer.changed.Broadcast()
			}
			return n, nil
		}
		s.wait(&s.reader)
	}
}

func (s *stream) write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if err := s.writeError(); err != nil {
			return 0, err
		}
		if !s.cut && !s.writing {
			break
		}
		s.wait(&s.writer)
	}

	if s.delay > 0 || len(s.inFlight) > 0 || isTLSAlert(p) {
		s.sendPacket(p)
		return len(p), nil
	}

	s.writing = true
	s.unread = p
	defer func() {
		s.writing = false
		s.unread = nil
		s.writer.changed.Broadcast()
	}()
	s.reader.changed.Broadcast()
	for len(s.unread) > 0 {
		if err := s.writeError(); err != nil {
			return len(p) - len(s.unread), err
		}
		s.wait(&s.writer)
	}
	return len(p), nil
}

// isTLSAlert reports whether p looks like a TLS alert record, such as close_notify. These are
// buffered. Otherwise, if both ends closed at once, neither would read the other's alert, and each
// would wait for its deadline. That deadline might never come: an http.Server closes connections
// under a mutex, and simulated time stands still while a goroutine waits for a mutex.
func isTLSAlert(p []byte) bool {
	const (
		alertOfTLS12 = "\x15\x03\x03"
		alertOfTLS13 = "\x17\x03\x03\x00\x13" // encrypted, so it looks like two bytes of data
	)
	return bytes.HasPrefix(p, []byte(alertOfTLS12)) || bytes.HasPrefix(p, []byte(alertOfTLS13))
}

// writeError returns the error that ends a write now, if any. A writer behind a cut link does not
// notice that the reader has closed.
func (s *stream) writeError() error {
	switch {
	case s.writer.closed, s.writer.peerClosed && !s.cut:
		return io.ErrClosedPipe
	case s.writer.expired():
		return timeoutError("write")
	}
	return nil
}

func timeoutError(op string) error {
	return &net.OpError{Op: op, Net: "pipe", Err: os.ErrDeadlineExceeded}
}

// conn is one end of a connection.
type conn struct {
	net           *Net
	from, to      string // host names of this end and of the far end
	local, remote net.Addr
	in, out       *stream
}

func (c *conn) Read(p []byte) (int, error)  { return c.in.read(p) }
func (c *conn) Write(p []byte) (int, error) { return c.out.write(p) }
func (c *conn) LocalAddr() net.Addr         { return c.local }
func (c *conn) RemoteAddr() net.Addr        { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.setDeadline(&c.in.reader, t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.setDeadline(&c.out.writer, t)
	return nil
}

// Close closes this end. Over a cut link, the far end does not notice at once, and its reads hang.
func (c *conn) Close() error {
	c.in.update(c.in.reader.close)
	c.out.update(c.out.writer.close)
	c.net.removeConn(c)
	return nil
}

// hangUp signals the far end that c is closed.
func (c *conn) hangUp() {
	c.in.update(func() { c.in.writer.peerClosed = true })
	c.out.update(func() { c.out.reader.peerClosed = true })
}
