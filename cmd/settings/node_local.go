package settings

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"scomconnector/poller/kit/certfile"
)

// DialFunc replaces the machine's network, as for a simulation. Nil means plain TCP.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// DialContext connects through d. Plain TCP has a timeout of five seconds.
func (d DialFunc) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if d == nil {
		d = (&net.Dialer{Timeout: 5 * time.Second}).DialContext
	}
	return d(ctx, network, addr)
}

// ServiceLogFile returns the file to which the node logs when it runs as a service.
func (n *Node) ServiceLogFile() string {
	return cmp.Or(n.Log.File, filepath.Join(n.DataDir, "logs", "scomconnector.log"))
}

// LocalURL returns this node's address for programs on the same machine.
func (n *Node) LocalURL() string {
	host, port, err := net.SplitHostPort(n.ListenAddress)
	if err != nil {
		return n.AdvertiseUrl
	}
	ip := net.ParseIP(host)
	isWildcard := ip != nil && ip.IsUnspecified()
	if host == "" || isWildcard {
		host = "127.0.0.1"
	}
	return n.scheme() + "://" + net.JoinHostPort(host, port)
}

// ClusterBindAddress returns the address at which this node listens for the other nodes.
// ClusterAddress is the address that they connect to, and this node binds only its port.
func (n *Node) ClusterBindAddress() string {
	if isLoopback(n.ClusterAddress) {
		return n.ClusterAddress
	}
	return ":" + portOf(n.ClusterAddress)
}

// LocalTLS returns the TLS configuration for connecting to this machine's node, or nil if the node
// has no TLS. It trusts only the certificate in Tls.CertFile, whatever names that certificate has.
// If the node requires a client certificate, it presents the same certificate.
func (n *Node) LocalTLS() (*tls.Config, error) {
	files := n.Tls
	if files.CertFile == "" {
		return nil, nil
	}
	certs, err := certfile.Certificates(files.CertFile)
	if err != nil {
		return nil, fmt.Errorf("read the node's certificate: %w", err)
	}

	// VerifyConnection replaces the usual verification.
	conf := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 || !s.PeerCertificates[0].Equal(certs[0]) {
			return errors.New("its certificate is not the one in Tls.CertFile: is it another program, or was the file renewed without Tls.KeyFile?")
		}
		return nil
	}

	if files.RequireClientCert {
		pair, err := certfile.LoadKeyPair(files.CertFile, files.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("the node requires a client certificate, and its own cannot be read: %w", err)
		}
		// The node accepts its own certificate from any authority, so it is always sent.
		conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return conf, nil
}

// MemberCertificates returns the client certificates to present at another member's API port. It
// ignores unreadable files, which the check command reports.
func (n *Node) MemberCertificates() []tls.Certificate {
	pair, err := certfile.LoadKeyPair(n.ClusterTls.CertFile, n.ClusterTls.KeyFile)
	if err != nil || !n.Tls.RequireClientCert {
		return nil
	}
	return []tls.Certificate{pair}
}

// MemberTLS returns the TLS configuration for another member's API port. It trusts the CAs that may
// have signed its certificate: the system's and the cluster's.
func (n *Node) MemberTLS() *tls.Config {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	clusterCAs, _ := certfile.Certificates(n.ClusterTls.CaFile) // the check of the settings reports an unreadable file
	for _, ca := range clusterCAs {
		pool.AddCert(ca)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool, Certificates: n.MemberCertificates()}
}

// LocalTransport returns a transport for connecting to this machine's node. It ignores an
// unreadable certificate, which the check command reports.
func (n *Node) LocalTransport() *http.Transport {
	tr := &http.Transport{DialContext: n.Dial.DialContext, DisableKeepAlives: true}
	if conf, err := n.LocalTLS(); err == nil {
		tr.TLSClientConfig = conf
	}
	return tr
}

// LocalToken returns the most privileged token that this account can read, or "". Without a token,
// the node's response says which token it needs.
func (n *Node) LocalToken() string {
	for _, file := range []string{n.Auth.OperatorTokenFile, n.Auth.ReadTokenFile} {
		if token, err := ReadToken(file); err == nil {
			return token
		}
	}
	return ""
}
