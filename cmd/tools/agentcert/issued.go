package agentcert

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // Windows names certificates by it
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// RenewBefore is the period before a certificate's expiry in which it is due for renewal. In that
// period, a new key for the same machine needs no special confirmation.
const RenewBefore = 60 * 24 * time.Hour

// IssuedCert is a certificate that the Authority has signed, as recorded in its folder.
type IssuedCert struct {
	Name       string    `json:"name"`
	Serial     string    `json:"serial"`     // in hex, as certutil shows it
	Thumbprint string    `json:"thumbprint"` // SHA-1 of the certificate, by which Windows identifies it
	KeyHash    string    `json:"key"`        // SHA-256 of the public key
	IssuedAt   time.Time `json:"at"`
	ExpiresAt  time.Time `json:"ends"`
	Cert       []byte    `json:"cert"` // DER
}

// Sign issues a certificate for the request, and records it. It copies only the request's public
// key and name, and ignores any extensions that the request asks for.
func (a *Authority) Sign(r *Request, now time.Time) (IssuedCert, error) {
	now = now.UTC()
	expiresAt := now.AddDate(certYears, 0, 0)
	if expiresAt.After(a.cert.NotAfter) {
		expiresAt = a.cert.NotAfter
	}
	if !now.Before(expiresAt) {
		return IssuedCert{}, fmt.Errorf("the CA certificate expired on %s: make a new one with `scomconnector agentcert ca`",
			expiresAt.Format(time.DateOnly))
	}

	cert, err := signCertificate(&x509.Certificate{
		SerialNumber:          newSerial(),
		Subject:               pkix.Name{CommonName: r.Name},
		DNSNames:              []string{r.Name},
		NotBefore:             now.Add(-clockSlack),
		NotAfter:              expiresAt,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage:           clientAndServerUsage(),
	}, a.cert, r.publicKey, a.key)
	if err != nil {
		return IssuedCert{}, err
	}

	thumb := sha1.Sum(cert.Raw) //nolint:gosec // Windows names certificates by it
	issued := IssuedCert{
		Name:       r.Name,
		Serial:     hex.EncodeToString(cert.SerialNumber.Bytes()),
		Thumbprint: strings.ToUpper(hex.EncodeToString(thumb[:])),
		KeyHash:    r.KeyHash,
		IssuedAt:   now.Truncate(time.Second),
		ExpiresAt:  cert.NotAfter.UTC(),
		Cert:       cert.Raw,
	}
	return issued, a.recordIssued(issued)
}

// recordIssued appends the certificate to the list of issued certificates, and syncs that file. It
// must succeed before anybody gets the certificate.
func (a *Authority) recordIssued(issued IssuedCert) error {
	line, err := json.Marshal(issued)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(a.dir, issuedFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("write the list of certificates: %w", err)
	}
	_, err = f.Write(append([]byte("\n"), line...)) // the leading newline ends a line that a crash has truncated
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write the list of certificates: %w", err)
	}
	return nil
}

// ListIssued returns all issued certificates, sorted by expiry.
func (a *Authority) ListIssued() ([]IssuedCert, error) {
	data, err := os.ReadFile(filepath.Join(a.dir, issuedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the list of certificates: %w", err)
	}
	all := []IssuedCert{}
	for line := range bytes.Lines(data) {
		var i IssuedCert
		// Skip empty lines, and lines that a crash has truncated. Nobody has received the
		// certificate of such a line.
		if json.Unmarshal(line, &i) == nil {
			all = append(all, i)
		}
	}
	slices.SortStableFunc(all, func(a, b IssuedCert) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	return all, nil
}

// NewestPerMachine returns, for each machine, the certificate that expires last. It keeps the order
// of all.
func NewestPerMachine(all []IssuedCert) []IssuedCert {
	newest := map[string]time.Time{}
	for _, i := range all {
		if i.ExpiresAt.After(newest[i.Name]) {
			newest[i.Name] = i.ExpiresAt
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(i IssuedCert) bool { return i.ExpiresAt.Before(newest[i.Name]) })
}
