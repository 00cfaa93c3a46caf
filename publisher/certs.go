package publisher

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/netfault"
)

// certStore verifies an endpoint's server certificate and supplies the client certificate, from
// files that may change at any time.
//
// A certificate in caFile is a pin: a server that holds its key is trusted regardless of name,
// chain and dates. Moogsoft's own certificates need that, because they are self-signed, often lack
// the host name, and are rarely renewed. A CA certificate in caFile also verifies the certificates
// that it has issued, including their names and dates. A CA is pinned too, because openssl marks
// self-signed certificates as CAs.
type certStore struct {
	caFile              string      // empty means the system's roots
	caSetting           string      // name of the setting for caFile, for messages
	certFile, keyFile   string      // empty if there is no client certificate
	clientCertRequested atomic.Bool // the server has requested a client certificate

	host       string                     // the endpoint's host, as opposed to that of its token endpoint
	serverCert netfault.ServerCertificate // the certificate that host last presented
	tokenCert  netfault.ServerCertificate // the certificate that the token endpoint last presented

	mu         sync.Mutex // guards all below
	loaded     bool
	stamps     [3]fileStamp // of caFile, certFile and keyFile
	trusted    []*x509.Certificate
	clientCert *tls.Certificate
}

// newCertStore returns the certStore of an endpoint. It does not read the files yet.
func newCertStore(c EndpointConfig, kind Kind) *certStore {
	s := &certStore{
		caFile:    c.PublicKeyFile,
		caSetting: "MoogPublicKey",
		certFile:  c.ClientCertFile,
		keyFile:   c.ClientKeyFile,
	}
	if !kind.RequestFormat().IsLAM {
		s.caSetting = "CaFile"
	}
	return s
}

// fileStamp is used to detect that a file has changed.
type fileStamp struct {
	modTime time.Time
	size    int64
}

// fileError is a problem with a certificate file, worded for an operator.
type fileError struct{ error }

func (e *fileError) Unwrap() error { return e.error }

// refresh loads the files, unless they are loaded and their stamps are unchanged. changed reports
// that it has replaced an earlier load.
func (s *certStore) refresh() (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	stamps, err := s.stat()
	if err != nil {
		s.loaded = false
		return false, err
	}
	if s.loaded && stamps == s.stamps {
		return false, nil
	}

	wasLoaded := s.loaded || s.stamps != [3]fileStamp{}
	s.loaded = false
	if s.caFile != "" {
		s.trusted, err = certfile.Certificates(s.caFile)
		if err != nil {
			return false, &fileError{fmt.Errorf("%s: %w", s.caSetting, err)}
		}
	}
	if s.certFile != "" {
		pair, err := certfile.LoadKeyPair(s.certFile, s.keyFile)
		if err != nil {
			files := s.certFile
			if s.keyFile != s.certFile {
				files += " with ClientKeyFile " + s.keyFile
			}
			return false, &fileError{fmt.Errorf("ClientCertFile %s cannot be used: %w", files, err)}
		}
		s.clientCert = &pair
	}

	s.loaded = true
	s.stamps = stamps
	return wasLoaded, nil
}

func (s *certStore) stat() (stamps [3]fileStamp, err error) {
	for i, f := range []struct{ key, path string }{
		{s.caSetting, s.caFile}, {"ClientCertFile", s.certFile}, {"ClientKeyFile", s.keyFile},
	} {
		if f.path == "" {
			continue
		}
		info, err := os.Stat(f.path)
		if err != nil {
			return stamps, &fileError{fmt.Errorf("%s cannot be read: %w", f.key, err)}
		}
		stamps[i] = fileStamp{modTime: info.ModTime(), size: info.Size()}
	}
	return stamps, nil
}

// tlsConfig returns a configuration that verifies the server in VerifyConnection, which runs for
// every handshake. The standard verification supports no pins, and would keep the roots from when
// the transport was created.
func (s *certStore) tlsConfig(host string) *tls.Config {
	config := netfault.ClientTLS(func() *tls.Certificate {
		s.clientCertRequested.Store(true)
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.clientCert
	})
	config.ServerName = host
	config.InsecureSkipVerify = true // verified below
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chains, err := s.verify(host, state, time.Now())
		if err != nil {
			return err
		}
		if host == s.host {
			s.serverCert.Observe(chains)
		} else {
			s.tokenCert.Observe(chains)
		}
		return nil
	}
	return config
}

// clientCertMissing reports whether the server has requested a client certificate, and none is
// configured.
func (s *certStore) clientCertMissing() bool { return s.certFile == "" && s.clientCertRequested.Load() }

// checkClientCertExpiry returns an error if the server has requested a client certificate, and the
// configured certificate has expired. Requests are still sent, because some servers ignore the
// dates.
func (s *certStore) checkClientCertExpiry() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clientCert == nil || !s.clientCertRequested.Load() || time.Now().Before(s.clientCert.Leaf.NotAfter) {
		return nil
	}
	return &fileError{fmt.Errorf("ClientCertFile %s expired on %s",
		s.certFile, s.clientCert.Leaf.NotAfter.UTC().Format(time.DateOnly))}
}

var errNotPinned = errors.New("the server's certificate is not the one in the settings")

// verify checks the server's certificate, and returns its chains. It returns no chains for a pinned
// certificate.
func (s *certStore) verify(host string, state tls.ConnectionState, now time.Time) ([][]*x509.Certificate, error) {
	if len(state.PeerCertificates) == 0 {
		return nil, errors.New("the server has no certificate")
	}
	leaf := state.PeerCertificates[0]
	options := x509.VerifyOptions{DNSName: host, CurrentTime: now, Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(c)
	}

	if s.caFile != "" {
		s.mu.Lock()
		certs := s.trusted
		s.mu.Unlock()
		options.Roots = x509.NewCertPool()
		hasCA := false
		for _, c := range certs {
			if bytes.Equal(c.RawSubjectPublicKeyInfo, leaf.RawSubjectPublicKeyInfo) {
				return nil, nil
			}
			if c.IsCA {
				hasCA = true
				options.Roots.AddCert(c)
			}
		}
		if !hasCA {
			return nil, errNotPinned
		}
	}
	return leaf.Verify(options)
}
