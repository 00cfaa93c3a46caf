// Package certfile reads the certificates and keys that settings and flags name, in any of the
// encodings that common tools save them in. Nodes and all commands, including "scomconnector
// check", read through this package, so they accept the same files. Read certfile.go first.
//
// An error about a file's content names the file, except that LoadKeyPair returns the errors of
// crypto/tls as they are.
package certfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxFileBytes limits the size of a file. A bundle of all public authorities takes 250 KB.
const maxFileBytes = 16 << 20

// Certificates returns the certificates in a file, at least one. The file is PEM, or DER, which
// Windows exports by default. Broken certificates are skipped if there are others, as x509.CertPool
// does, because operating systems' bundles contain a few broken certificates.
func Certificates(path string) ([]*x509.Certificate, error) {
	certs, _, err := Inspect(path)
	return certs, err
}

// Pool returns the Certificates of a file as a pool.
func Pool(path string) (*x509.CertPool, error) {
	certs, err := Certificates(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool, nil
}

// Inspect is like Certificates, and also counts the broken certificates that it skips.
func Inspect(path string) (certs []*x509.Certificate, skipped int, err error) {
	data, err := Read(path)
	if err != nil {
		return nil, 0, err
	}
	if isDER(data) {
		certs, err = x509.ParseCertificates(data)
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		var cert *x509.Certificate
		if cert, err = x509.ParseCertificate(block.Bytes); err == nil {
			certs = append(certs, cert)
		}
	}
	pemBlocks := bytes.Count(data, []byte("-----BEGIN CERTIFICATE-----")) // pem.Decode skips a damaged block silently
	switch {
	case len(certs) > 0:
		return certs, max(0, pemBlocks-len(certs)), nil
	case strings.HasSuffix(strings.ToLower(path), ".p7b"):
		return nil, 0, fmt.Errorf("%s is a PKCS #7 file, which is not supported: export its certificates as Base-64 X.509 (.cer)", path)
	case err != nil:
		return nil, 0, fmt.Errorf("%s holds a broken certificate: %w", path, err)
	case pemBlocks > 0:
		return nil, 0, fmt.Errorf("%s holds a broken certificate: its PEM text is damaged or cut off", path)
	}
	return nil, 0, fmt.Errorf("%s holds no certificate, neither in PEM nor in DER form", path)
}

// LoadKeyPair is tls.LoadX509KeyPair for the files that Certificates accepts. The key is PEM.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	// The function Certificates is not used here, because it drops certificates that it cannot
	// parse. A peer may need an intermediate certificate that Go cannot parse.
	chain, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	if certs, err := x509.ParseCertificates(chain); err == nil {
		chain = nil
		for _, cert := range certs {
			chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
		}
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, key)
}

// Read returns a file's content, converted as by Decode. A PEM file may also change its encoding
// midway, as after PowerShell's >> or copy /b.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("%s has more than %d MiB: is it the right file?", path, maxFileBytes>>20)
	}
	// PEM is ASCII, so without byte order marks and zero bytes it is the same in UTF-8 and UTF-16.
	ascii := []byte(strings.NewReplacer("\x00", "", "\xff\xfe", "", "\xfe\xff", "", "\xef\xbb\xbf", "").Replace(string(data)))
	if isPEM(ascii) {
		return ascii, nil
	}
	return Decode(data), nil
}

// Decode converts text that begins with a byte order mark to UTF-8 without one: PowerShell's >
// writes UTF-16. All other data, such as a certificate in DER, is returned as it is.
func Decode(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return data // the caller's parser will report the error
	}
	return text
}

func isPEM(data []byte) bool {
	block, _ := pem.Decode(data)
	return block != nil
}

func isDER(data []byte) bool {
	const sequence = 0x30 // the tag with which DER begins
	return len(data) > 0 && data[0] == sequence && !isPEM(data)
}

// ByExpiry orders certificates by when they expire.
func ByExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// FirstExpiry returns the earliest expiry of the certificates, or zero if there are none.
func FirstExpiry(certs []*x509.Certificate) time.Time {
	if len(certs) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(certs, ByExpiry).NotAfter.UTC()
}

// Names returns the host names and IP addresses that a certificate is valid for.
func Names(cert *x509.Certificate) []string {
	all := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		all = append(all, ip.String())
	}
	return all
}
