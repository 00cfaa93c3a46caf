package agentcert

import (
	"bytes"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/human"
)

const (
	// maxRequestBytes limits the size of a request. A request with a key of 16,384 bits has 6 KB.
	maxRequestBytes = 64 << 10
	minKeyBits      = 2048
	maxKeyBits      = 16384 // larger keys make checking a signature too slow
)

// Request is a parsed certificate request from an agent's machine.
type Request struct {
	Name    string // the name by which SCOM's servers find the machine
	KeyHash string // SHA-256 of the public key

	// Machine and User are where and by whom certreq claims that the request was made. They prove
	// nothing, and are empty for requests from other programs.
	Machine, User string
	// Warnings are reasons for a person to check the request before signing it.
	Warnings []string

	publicKey *rsa.PublicKey
}

// ErrTruncated means that a request's file is incomplete, possibly because it is still being
// written.
var ErrTruncated = errors.New("the request has no END line: it is truncated, or is still being written")

// parseRequest parses a request as certreq, openssl and other programs write it: PEM (also in
// UTF-16) or DER, and PKCS #10 alone or inside CMC. It rejects a request whose certificate SCOM
// could not use.
func parseRequest(data []byte) (*Request, error) {
	if len(data) > maxRequestBytes {
		return nil, fmt.Errorf("the request has more than %s", human.Size(maxRequestBytes))
	}
	der, err := extractPKCS10(certfile.Decode(data))
	if err != nil {
		return nil, err
	}
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, fmt.Errorf("this is not a certificate request: %w", err)
	}

	public, ok := csr.PublicKey.(*rsa.PublicKey)
	if !ok {
		return nil, fmt.Errorf("the key is %s: SCOM needs an RSA key. %s", csr.PublicKeyAlgorithm, newRequestAdvice)
	}
	if n := public.N.BitLen(); n < minKeyBits || n > maxKeyBits {
		return nil, fmt.Errorf("the key has %d bits: SCOM needs 2048 or 4096. %s", n, newRequestAdvice)
	}
	if err := csr.CheckSignature(); err != nil {
		return nil, fmt.Errorf("the request was changed after it was signed: %w", err)
	}

	r := &Request{KeyHash: fmt.Sprintf("%x", sha256.Sum256(csr.RawSubjectPublicKeyInfo)), publicKey: public}
	r.Name, err = commonNameOf(csr)
	if err != nil {
		return nil, err
	}
	return r, r.readAttributes(csr.RawTBSCertificateRequest)
}

// newRequestAdvice ends the errors about a request that SCOM could not use.
const newRequestAdvice = "Make a new request, with the file for certreq that `scomconnector agentcert request NAME` writes"

// extractPKCS10 removes any PEM and CMC wrapping, and returns the PKCS #10 request in DER.
func extractPKCS10(data []byte) ([]byte, error) {
	if begin := []byte("-----BEGIN"); bytes.HasPrefix(data, begin) ||
		bytes.Contains(data, append([]byte("\n"), begin...)) {
		block, _ := pem.Decode(data)
		switch {
		case block == nil && !bytes.Contains(data, []byte("-----END")):
			return nil, ErrTruncated
		case block == nil:
			return nil, errors.New("the text between BEGIN and END is damaged")
		case !strings.HasSuffix(block.Type, "CERTIFICATE REQUEST"):
			return nil, fmt.Errorf("this is a %s, not a certificate request", strings.ToLower(block.Type))
		}
		data = block.Bytes
	}
	if inner, isSignedData, err := extractFromCMC(data); isSignedData {
		return inner, err
	}
	return data, nil
}

// commonNameOf returns the request's common name. There must be exactly one, because SCOM compares
// it with the name by which it finds the machine.
func commonNameOf(csr *x509.CertificateRequest) (string, error) {
	var names []string
	for _, part := range csr.Subject.Names {
		if part.Type.String() == "2.5.4.3" {
			names = append(names, fmt.Sprint(part.Value))
		}
	}
	switch {
	case len(names) == 0:
		return "", fmt.Errorf("the subject has no common name (CN=). %s", newRequestAdvice)
	case len(names) > 1:
		return "", fmt.Errorf("the subject has %d common names (%q): it is undefined which one SCOM uses. %s",
			len(names), names, newRequestAdvice)
	}
	return CheckName(names[0])
}

// CheckName validates a machine's name, and returns it in lower case. It is strict, because the
// name becomes part of file names and of a script.
func CheckName(name string) (string, error) {
	name = strings.ToLower(strings.TrimSuffix(strings.TrimSpace(name), "."))
	if name == "" || len(name) > 253 {
		return "", fmt.Errorf("%.60q is not a host name: it has %d characters", name, len(name))
	}
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" ||
			label[0] == '-' {
			return "", fmt.Errorf("%.260q is not a host name: use its full name, such as sql07.dmz.example.com, or in a workgroup its computer name", name)
		}
	}
	return name, nil
}
