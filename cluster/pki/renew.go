package pki

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"scomconnector/poller/kit/certfile"
)

// ErrNotTrusted means that none of a node's CAs has signed a certificate, or that the certificate
// is not valid.
var ErrNotTrusted = errors.New("is not trusted")

// Renewal holds the expiry of the old and the new certificate.
type Renewal struct{ OldNotAfter, NotAfter time.Time }

// Renew replaces certFile with a new certificate for the same key. A running node uses it from its
// next connection. The old certificate may have expired.
//
// caFile holds the CAs that the nodes trust. The old certificate must verify against them, so that
// an unknown key is not certified. So must the new one, so that the node is not cut off.
func (a *Authority) Renew(certFile, caFile, nodeID, host string, now time.Time) (Renewal, error) {
	all, err := readCertificates(certFile)
	if err != nil {
		return Renewal{}, err
	}
	old := all[0]
	if err := old.VerifyHostname(nodeID); err != nil {
		return Renewal{}, fmt.Errorf("%s does not belong to node %s: %w", certFile, nodeID, err)
	}

	trusted, err := readCertificates(caFile)
	if err != nil {
		return Renewal{}, err
	}
	checkAt := now
	if checkAt.After(old.NotAfter) {
		checkAt = old.NotAfter
	}
	if err := verifyAt(old, trusted, checkAt); err != nil {
		return Renewal{}, fmt.Errorf("%s %w by %s: %w", certFile, ErrNotTrusted, caFile, err)
	}

	cert, err := a.signNodeKey(nodeID, host, old.PublicKey, now)
	if err != nil {
		return Renewal{}, err
	}
	if err := verifyAt(cert, trusted, now); err != nil {
		return Renewal{}, fmt.Errorf("a certificate from this CA %w by %s, so the other nodes would reject it: %w",
			ErrNotTrusted, caFile, err)
	}
	if err := Replace(certFile, nodePEM(nodeID, cert)); err != nil {
		return Renewal{}, fmt.Errorf("replace %s: %w", certFile, err)
	}
	return Renewal{OldNotAfter: old.NotAfter.UTC(), NotAfter: cert.NotAfter.UTC()}, nil
}

// Verify returns ErrNotTrusted if a node with this caFile would reject the PEM certificate, and
// another error if caFile is unusable.
func Verify(certificate []byte, caFile string) error {
	trusted, err := readCertificates(caFile)
	if err != nil {
		return err
	}
	if block, _ := pem.Decode(certificate); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && verifyAt(cert, trusted, time.Now()) == nil {
			return nil
		}
	}
	return fmt.Errorf("the certificate %w by %s", ErrNotTrusted, caFile)
}

// verifyAt verifies cert as the other nodes would at the given time, for both client and server
// use.
func verifyAt(cert *x509.Certificate, trusted []*x509.Certificate, at time.Time) error {
	roots := x509.NewCertPool()
	for _, c := range trusted {
		roots.AddCert(c)
	}
	for _, usage := range clientAndServerUsage() {
		opts := x509.VerifyOptions{Roots: roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := cert.Verify(opts); err != nil {
			return err
		}
	}
	return nil
}

// maxPEMBytes limits a file of certificates. One certificate has about a kilobyte.
const maxPEMBytes = 1 << 20

// readCertificates returns the certificates in a PEM file. It fails if there are none.
func readCertificates(file string) ([]*x509.Certificate, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read the certificate: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxPEMBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read the certificate: %w", err)
	}
	if len(text) > maxPEMBytes {
		return nil, fmt.Errorf("%s has more than %d KiB: is it another file?", file, maxPEMBytes>>10)
	}

	text = certfile.Decode(text)
	if bytes.Contains(text, []byte("-----BEGIN")) && bytes.IndexByte(text, 0) >= 0 {
		return nil, fmt.Errorf("%s is UTF-16 text in part, as PowerShell's >> adds it: save it all as ASCII", file)
	}

	var all []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read the certificate in %s: %w", file, err)
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s holds no certificate in PEM form", file)
	}
	return all, nil
}

// Print describes the certificates in a file for a person.
func Print(w io.Writer, file string, now time.Time) error {
	all, err := readCertificates(file)
	if err != nil {
		return err
	}
	for _, c := range all {
		kind := "a node's certificate"
		if c.IsCA {
			kind = "a CA certificate"
		}
		fmt.Fprintf(w, "%s: %s\n", c.Subject.CommonName, kind)
		if n := certfile.Names(c); len(n) > 0 {
			fmt.Fprintf(w, "  names      %s\n", strings.Join(n, ", "))
		}
		fmt.Fprintf(w, "  valid      %s to %s, %s\n",
			formatDate(c.NotBefore), formatDate(c.NotAfter), describeTimeLeft(c, now))
		fmt.Fprintf(w, "  signed by  %s\n", c.Issuer.CommonName)
		fmt.Fprintf(w, "  serial     %x\n", c.SerialNumber)
		fmt.Fprintf(w, "  SHA-256    %x\n", sha256.Sum256(c.Raw))
	}
	return nil
}

// CertificateInfo describes a certificate for JSON output.
type CertificateInfo struct {
	File        string    `json:"file"`
	Subject     string    `json:"subject"`
	IsAuthority bool      `json:"authority"`
	Names       []string  `json:"names"`
	NotBefore   time.Time `json:"notBefore"`
	NotAfter    time.Time `json:"notAfter"`
	Issuer      string    `json:"issuer"`
	Serial      string    `json:"serial"` // hexadecimal
	SHA256      string    `json:"sha256"` // of the whole certificate, hexadecimal
}

// Describe returns the facts that Print shows, for JSON output.
func Describe(file string) ([]CertificateInfo, error) {
	all, err := readCertificates(file)
	if err != nil {
		return nil, err
	}
	out := make([]CertificateInfo, 0, len(all))
	for _, c := range all {
		out = append(out, CertificateInfo{
			File:        file,
			Subject:     c.Subject.CommonName,
			IsAuthority: c.IsCA,
			Names:       append([]string{}, certfile.Names(c)...),
			NotBefore:   c.NotBefore.UTC(),
			NotAfter:    c.NotAfter.UTC(),
			Issuer:      c.Issuer.CommonName,
			Serial:      fmt.Sprintf("%x", c.SerialNumber),
			SHA256:      fmt.Sprintf("%x", sha256.Sum256(c.Raw)),
		})
	}
	return out, nil
}

func describeTimeLeft(c *x509.Certificate, now time.Time) string {
	const aDay = 24 * time.Hour
	switch d := c.NotAfter.Sub(now); {
	case d < 0:
		return "expired"
	case now.Before(c.NotBefore):
		return "not valid yet"
	case d < 2*aDay:
		return fmt.Sprintf("%d hours left", int(d.Hours()))
	default:
		return fmt.Sprintf("%d days left", int(d/aDay))
	}
}
