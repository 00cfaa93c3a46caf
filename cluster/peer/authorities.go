package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"

	"scomconnector/poller/kit/retry"
)

// caReloadInterval is how often the CA file is read.
const caReloadInterval = 10 * time.Second

// watchAuthorities closes the connections whose certificates are no longer trusted after the CA
// file has changed. A CA is mostly replaced because a key was stolen, and a connection can last for
// months. The members then reconnect, so over a slow link a member may show as unreachable for a
// second. Renewing a node's certificate closes nothing.
func (p *Port) watchAuthorities(ctx context.Context) {
	var trusted *x509.CertPool
	for {
		cfg, err := p.TLS.Server()
		if err == nil && (trusted == nil || !trusted.Equal(cfg.ClientCAs)) {
			trusted = cfg.ClientCAs
			p.closeWhere(func(c *trackedConn) bool { return len(c.certs) > 0 && VerifyChain(c.certs, trusted, c.usage) != nil })
		}
		if !retry.Sleep(ctx, caReloadInterval) {
			return
		}
	}
}

// VerifyChain verifies certs[0] against authorities for the given usage. The other certificates
// come from the same handshake, and serve as intermediates.
func VerifyChain(certs []*x509.Certificate, authorities *x509.CertPool, usage x509.ExtKeyUsage) error {
	intermediates := x509.NewCertPool()
	for _, c := range certs[1:] {
		intermediates.AddCert(c)
	}
	_, err := certs[0].Verify(x509.VerifyOptions{
		Roots:         authorities,
		Intermediates: intermediates,
		KeyUsages:     []x509.ExtKeyUsage{usage},
	})
	return err
}

// recordCertificates stores the certificates that the other side presented in the TLS handshake.
func (t *trackedConn) recordCertificates(secured net.Conn, usage x509.ExtKeyUsage) {
	if tlsConn, ok := secured.(*tls.Conn); ok {
		t.update(func() {
			t.certs = tlsConn.ConnectionState().PeerCertificates
			t.usage = usage
		})
	}
}
