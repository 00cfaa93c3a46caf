package scom

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom/rest"
)

// trustedCerts holds the certificates of Console.CAFile. It reloads the file when that changes, so that a
// renewed certificate needs no restart. It is safe for concurrent use.
//
// Each certificate in the file is also pinned: a console whose certificate has the same public key
// is trusted, whatever the name and validity dates in that certificate. The reason is that IIS and
// PowerShell create self-signed certificates, which mostly name the machine differently than the
// URL does. Certificates that were signed by a certificate in the file are trusted too, if their
// name and dates are valid.
type trustedCerts struct {
	path       string
	serverCert *netfault.ServerCertificate // is given each verified chain, to track the expiry of the console's certificate

	mu    sync.Mutex // guards the fields below
	mtime time.Time
	size  int64
	certs []*x509.Certificate
}

// verify checks the server's chain and name as crypto/tls would, but also accepts a pinned
// certificate. The parameter host is the name to check if the connection has no server name (SNI),
// as when the URL holds an IP address.
func (r *trustedCerts) verify(s tls.ConnectionState, host string) error {
	certs, err := r.load()
	if err != nil {
		return err
	}
	host = cmp.Or(s.ServerName, host)
	if len(s.PeerCertificates) == 0 {
		return errors.New("the server presented no certificate")
	}
	leaf := s.PeerCertificates[0]
	opts := x509.VerifyOptions{Roots: x509.NewCertPool(), DNSName: host, Intermediates: x509.NewCertPool()}
	for _, cert := range certs {
		if bytes.Equal(cert.RawSubjectPublicKeyInfo, leaf.RawSubjectPublicKeyInfo) {
			r.serverCert.Observe(nil)
			return nil
		}
		opts.Roots.AddCert(cert)
	}
	for _, cert := range s.PeerCertificates[1:] {
		opts.Intermediates.AddCert(cert)
	}
	chains, err := leaf.Verify(opts)
	if err == nil {
		r.serverCert.Observe(chains)
	}
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		if missing := findMissingIssuer(s.PeerCertificates, certs); missing != nil {
			return missing
		}
	}
	return err
}

// missingIssuerError means that a chain does not reach the CAs in CAFile, because the certificate
// of one issuer is missing. url is where that certificate can be downloaded, or empty.
type missingIssuerError struct{ issuer, url string }

// Unwrap makes the error match x509.UnknownAuthorityError.
func (e *missingIssuerError) Unwrap() error { return x509.UnknownAuthorityError{} }

func (e *missingIssuerError) Error() string {
	text := fmt.Sprintf("the certificate of %q, which has signed the console's, is missing: the console does not send it, and it is not in CaFile",
		e.issuer)
	if e.url != "" {
		text += "; it can be downloaded from " + e.url
	}
	return text
}

// findMissingIssuer returns an error that names the issuer at which the server's chain breaks off.
// It returns nil if that issuer is in the file, or the chain is complete.
func findMissingIssuer(chain, file []*x509.Certificate) *missingIssuerError {
	top := chain[0]
	for range chain {
		for _, c := range chain {
			if !bytes.Equal(top.RawIssuer, top.RawSubject) && bytes.Equal(c.RawSubject, top.RawIssuer) {
				top = c
			}
		}
	}
	isIssuer := func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, top.RawIssuer) }
	if isIssuer(top) || slices.ContainsFunc(file, isIssuer) {
		return nil
	}
	e := &missingIssuerError{issuer: cmp.Or(top.Issuer.CommonName, top.Issuer.String())}
	if len(top.IssuingCertificateURL) > 0 {
		e.url = rest.Clip(top.IssuingCertificateURL[0])
	}
	return e
}

// describeCertToTrust describes the certificate that must be put into CAFile for cert to be trusted.
func describeCertToTrust(cert *x509.Certificate) string {
	switch {
	case cert == nil:
		return "the CA certificate that signed the console's"
	case bytes.Equal(cert.RawIssuer, cert.RawSubject):
		return "the console's own certificate, which is self-signed"
	}
	return fmt.Sprintf("the certificate of %q, which has signed the console's", cert.Issuer.CommonName)
}

// load returns the file's certificates. While the file is unreadable, as during its replacement, it
// returns the previous certificates.
func (r *trustedCerts) load() ([]*x509.Certificate, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	info, err := os.Stat(r.path)
	if err == nil && r.certs != nil && info.ModTime().Equal(r.mtime) && info.Size() == r.size {
		return r.certs, nil
	}
	var certs []*x509.Certificate
	if err == nil {
		certs, err = certfile.Certificates(r.path)
	}
	if err != nil {
		if r.certs != nil {
			return r.certs, nil
		}
		return nil, fmt.Errorf("CA file: %w", err)
	}
	r.certs = certs
	r.mtime = info.ModTime()
	r.size = info.Size()
	return certs, nil
}
