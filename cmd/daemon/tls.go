package daemon

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/peer"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/certfile"
)

// serverTLS returns the TLS configuration of the API. Renewed files are used without a restart.
func serverTLS(t settings.Tls, log hclog.Logger) (*tls.Config, error) {
	files := &certfile.Reloader{
		Name:  "Tls",
		Paths: []string{t.CertFile, t.KeyFile, t.CaFile},
		Load:  func() (*tls.Config, error) { return loadTLS(t) },
		Log:   log,
	}
	return files.ServerConfig()
}

func loadTLS(files settings.Tls) (*tls.Config, error) {
	cert, err := certfile.LoadKeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("certificate of the API (Tls): %w", err)
	}
	cfg := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{cert},
		NextProtos:   []string{"h2", "http/1.1"},
	}
	if files.CaFile == "" {
		if files.RequireClientCert {
			return nil, errors.New(
				"Tls.RequireClientCert needs Tls.CaFile: the CA certificate that signs the clients' certificates")
		}
		return cfg, nil
	}

	cfg.ClientCAs, err = certfile.Pool(files.CaFile)
	if err != nil {
		return nil, fmt.Errorf("CA certificate of the API's clients (Tls.CaFile): %w", err)
	}
	cfg.ClientAuth = tls.RequestClientCert
	if files.RequireClientCert {
		cfg.ClientAuth = tls.RequireAnyClientCert
	}
	cfg.VerifyConnection = verifyClientCert(cert.Certificate[0], cfg.ClientCAs)
	return cfg, nil
}

// verifyClientCert accepts a certificate that the authorities have signed, or the node's own. This
// machine's command line presents the latter, and few CAs sign one certificate for both server and
// client use. A connection without a certificate passes too.
func verifyClientCert(ownCert []byte, authorities *x509.CertPool) func(tls.ConnectionState) error {
	return func(c tls.ConnectionState) error {
		if len(c.PeerCertificates) == 0 || bytes.Equal(c.PeerCertificates[0].Raw, ownCert) {
			return nil
		}
		return peer.VerifyChain(c.PeerCertificates, authorities, x509.ExtKeyUsageClientAuth)
	}
}
