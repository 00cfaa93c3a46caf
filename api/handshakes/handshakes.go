// Package handshakes counts the failed TLS handshakes on the API's port. Package daemon hooks a
// FailureCounter into its HTTP server. Such clients never send a request, so nothing else reveals
// them. The counts do not degrade the status, because browsers and scanners cause failures too.
package handshakes

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
)

// FailureCounter counts failed handshakes. It keeps one entry for each cause, so that a scan from
// many addresses needs no extra memory. It is safe for concurrent use.
type FailureCounter struct {
	counter *prometheus.CounterVec

	mu      sync.Mutex            // guards byCause
	byCause []v1.FailedHandshakes // in the order of v1.HandshakeFaults
}

// New returns a FailureCounter for the node, and registers its metric.
func New(node string, reg prometheus.Registerer) *FailureCounter {
	c := &FailureCounter{counter: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "scomconnector_tls_handshake_failed_total",
		Help: "Failed TLS handshakes on this node's API port, by cause.",
	}, []string{"cause"})}
	for _, cause := range v1.HandshakeFaults() {
		c.counter.WithLabelValues(string(cause))
		c.byCause = append(c.byCause, v1.FailedHandshakes{Node: node, Cause: cause})
	}
	reg.MustRegister(c.counter)
	return c
}

// Failures lists the causes that have occurred.
func (c *FailureCounter) Failures() []v1.FailedHandshakes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.byCause), func(f v1.FailedHandshakes) bool { return f.Count == 0 })
}

// ConnState implements http.Server.ConnState. It counts a closed connection whose handshake failed.
func (c *FailureCounter) ConnState(conn net.Conn, state http.ConnState) {
	tlsConn, ok := conn.(*tls.Conn)
	if !ok || state != http.StateClosed {
		return
	}

	err := tlsConn.HandshakeContext(context.Background()) // returns the stored outcome
	cause := causeOf(err, tlsConn.ConnectionState().Version != 0)
	if cause == "" {
		return
	}

	c.counter.WithLabelValues(string(cause)).Inc()
	address, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	c.mu.Lock()
	defer c.mu.Unlock()
	f := &c.byCause[slices.Index(v1.HandshakeFaults(), cause)]
	f.Count++
	f.Address = address
	f.Last = time.Now().UTC()
}

// causeOf classifies a handshake error. It returns "" for a success, and for a client that
// disconnected before its hello, as a TCP health check does. It matches texts, because crypto/tls
// exports neither the alerts that it receives nor most of its errors.
func causeOf(err error, afterHello bool) v1.HandshakeFault {
	op, isOp := errors.AsType[*net.OpError](err)
	header, isHeader := errors.AsType[tls.RecordHeaderError](err)
	isIOError := isOp && (op.Op == "read" || op.Op == "write")
	disconnected := errors.Is(err, io.EOF) || isIOError
	switch {
	case err == nil, disconnected && !afterHello:
		return ""
	case disconnected:
		return v1.HandshakeAborted
	case isHeader &&
		slices.Contains([]string{"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI"}, string(header.RecordHeader[:4])):
		return v1.HandshakePlainHTTP
	case isOp && strings.Contains(err.Error(), "certificate"), strings.Contains(err.Error(), "bad record MAC"):
		// The client has rejected the server's certificate. OpenSSL does not encrypt that alert, so
		// it arrives as a bad record MAC.
		return v1.HandshakeUntrusted
	case strings.Contains(err.Error(), "certificate"):
		return v1.HandshakeClientCertificate
	}
	return v1.HandshakeOther
}
