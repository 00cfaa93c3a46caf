// Package certfile reads certificates and keys in the encodings that people's programs save them in.
package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns a file's content as Decode does.
func Read(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	return Decode(data), err
}

// Decode converts text that begins with a byte order mark to UTF-8 without one: PowerShell's > writes UTF-16.
// All other data, such as a certificate in DER, is returned as it is.
func Decode(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return data // the parser says what is wrong with it
	}
	return text
}

// Parse returns the certificates in PEM, or in DER, which is what Windows exports by default. Those that cannot be parsed are
// skipped if there are others, as x509.CertPool does: the system's bundles hold some. The error follows the file's name.
func Parse(data []byte) (certs []*x509.Certificate, err error) {
	const sequence = 0x30 // with which DER begins
	if block, _ := pem.Decode(data); block == nil && len(data) > 0 && data[0] == sequence {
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
	switch {
	case len(certs) > 0:
		return certs, nil
	case err != nil:
		return nil, fmt.Errorf("holds a broken certificate: %w", err)
	}
	return nil, errors.New("holds no certificate, neither in PEM nor in DER form")
}

// LoadKeyPair is tls.LoadX509KeyPair for files that Read can read.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
