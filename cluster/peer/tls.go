package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"

	"scomconnector/poller/kit/certfile"
)

// TLS supplies the configuration for each handshake, so that renewed certificates are used at once.
// The Port also requires the other side's certificate to name its NodeID. The zero value disables
// TLS.
type TLS struct {
	Server func() (*tls.Config, error)
	Client func() (*tls.Config, error)
}

// Enabled reports whether TLS is configured.
func (t TLS) Enabled() bool { return t.Server != nil && t.Client != nil }

// FileTLS returns mutual TLS from files that are reread for each handshake. Only the authorities in
// caFile are trusted. If the files are unusable, for example half copied, their last good content
// is used.
func FileTLS(certFile, keyFile, caFile string) TLS {
	f := &tlsFiles{certPath: certFile, keyPath: keyFile, caPath: caFile}
	return TLS{
		Server: func() (*tls.Config, error) {
			cert, pool, err := f.load()
			return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert}, ClientCAs: pool}, err
		},
		Client: func() (*tls.Config, error) {
			cert, pool, err := f.load()
			return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert}, RootCAs: pool}, err
		},
	}
}

// tlsFiles holds the paths of a node's TLS files, and their last usable content.
type tlsFiles struct {
	certPath, keyPath, caPath string

	mu       sync.Mutex // guards the fields below
	goodCert tls.Certificate
	goodPool *x509.CertPool // nil until the first successful read
}

// load reads the files, and falls back to their last usable content.
func (f *tlsFiles) load() (tls.Certificate, *x509.CertPool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	cert, pool, err := f.read()
	switch {
	case err == nil:
		f.goodCert = cert
		f.goodPool = pool
	case f.goodPool == nil:
		return cert, nil, err
	}
	return f.goodCert, f.goodPool, nil
}

func (f *tlsFiles) read() (tls.Certificate, *x509.CertPool, error) {
	cert, err := certfile.LoadKeyPair(f.certPath, f.keyPath)
	if err != nil {
		return cert, nil, fmt.Errorf("read the node-to-node certificate: %w", err)
	}
	pool, err := certfile.Pool(f.caPath)
	if err != nil {
		return cert, nil, fmt.Errorf("read the node-to-node CA certificates: %w", err)
	}
	return cert, pool, nil
}

// secureIn runs the server side of the TLS handshake. Without TLS it returns conn.
func (t TLS) secureIn(ctx context.Context, conn net.Conn) (net.Conn, error) {
	if !t.Enabled() {
		return conn, nil
	}
	cfg, err := t.Server()
	if err != nil {
		return nil, err
	}
	cfg = cfg.Clone()
	cfg.ClientAuth = tls.RequireAndVerifyClientCert
	tlsConn := tls.Server(conn, cfg)
	return tlsConn, tlsConn.HandshakeContext(ctx)
}

// secureOut runs the client side of the TLS handshake, and requires a certificate that names
// nodeID. Without TLS it returns conn.
func (t TLS) secureOut(ctx context.Context, conn net.Conn, nodeID string) (net.Conn, error) {
	if !t.Enabled() {
		return conn, nil
	}
	cfg, err := t.Client()
	if err != nil {
		return nil, err
	}
	cfg = cfg.Clone()
	cfg.ServerName = nodeID
	tlsConn := tls.Client(conn, cfg)
	return tlsConn, tlsConn.HandshakeContext(ctx)
}

// checkName verifies that a caller's certificate names nodeID, so that a member cannot pose as
// another.
func (t TLS) checkName(conn net.Conn, nodeID string) error {
	if !t.Enabled() {
		return nil
	}
	tlsConn, ok := conn.(*tls.Conn)
	if !ok || len(tlsConn.ConnectionState().PeerCertificates) == 0 {
		return errors.New("no certificate was presented")
	}
	if err := tlsConn.ConnectionState().PeerCertificates[0].VerifyHostname(nodeID); err != nil {
		return fmt.Errorf("the certificate does not belong to %s: %w", nodeID, err)
	}
	return nil
}
