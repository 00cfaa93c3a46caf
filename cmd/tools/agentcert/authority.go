package agentcert

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/poller/kit/certfile"
)

// The names of the files in the CA's folder.
const (
	RootFile    = "agent-ca.cer" // the CA certificate, for SCOM's servers; the installers include it
	keyFile     = "agent-ca.key"
	trustFile   = "server-roots.pem" // roots of the servers' certificates, if another CA issued those
	ServersFile = "servers.txt"      // SCOM's own servers, whose requests a person must confirm
	issuedFile  = "issued.jsonl"     // the issued certificates, one to a line
)

const (
	rootYears = 10
	rootBits  = 3072 // RSA, because it is not known whether SCOM accepts an ECDSA root
	certYears = 2    // SCOM's documentation allows at most half of the CA's lifetime
	// clockSlack is how far a certificate is backdated, for machines whose clock is slow.
	clockSlack = 24 * time.Hour
)

const rootNote = `The CA certificate for SCOM's agents, valid until %s. This file is not secret.
On each management server and SCOM gateway server: certutil -addstore -f Root agent-ca.cer
`

const keyNote = `KEEP THIS SECRET: the private key of the CA for SCOM's agents.
Anyone who has it can make certificates that SCOM's servers trust. It never belongs on the share with the requests.
`

const serversNote = `# Management servers and SCOM gateway servers, one full name per line. A certificate for one of them is
# signed only after a person has typed the name; a list of expected names is not enough.
`

// Authority is the CA that signs certificates for agents. Its files are in a folder of its own.
type Authority struct {
	dir         string
	cert        *x509.Certificate
	key         *rsa.PrivateKey
	serverRoots []*x509.Certificate // further roots that agents must trust
}

// Create creates a new CA in dir, and overwrites no file. serverRoots holds further root
// certificates that agents must trust, if another CA issued the certificates of SCOM's servers. It
// may be empty.
func Create(dir string, serverRoots []byte, now time.Time) (*Authority, error) {
	trust, err := parseCertificates(serverRoots)
	if err != nil {
		return nil, fmt.Errorf("the servers' CA certificate: %w", err)
	}
	key, err := rsa.GenerateKey(rand.Reader, rootBits)
	if err != nil {
		return nil, fmt.Errorf("make the CA's key: %w", err)
	}

	now = now.UTC()
	template := &x509.Certificate{
		SerialNumber:          newSerial(),
		Subject:               pkix.Name{CommonName: "scomconnector SCOM agents, " + now.Format(time.DateOnly)},
		NotBefore:             now.Add(-clockSlack),
		NotAfter:              now.AddDate(rootYears, 0, 0),
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		ExtKeyUsage:           clientAndServerUsage(),
	}
	cert, err := signCertificate(template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}

	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode the key: %w", err)
	}
	files := []pki.File{
		{Name: RootFile, Text: append(fmt.Appendf(nil, rootNote, cert.NotAfter.Format(time.DateOnly)), encodePEM(cert)...)},
		{Name: keyFile, Text: append([]byte(keyNote), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)},
		{Name: ServersFile, Text: []byte(serversNote)},
	}
	if len(trust) > 0 {
		files = append(files, pki.File{Name: trustFile, Text: encodePEM(trust...)})
	}
	if err := pki.Write(dir, files); err != nil {
		return nil, err
	}
	return &Authority{dir: dir, cert: cert, key: key, serverRoots: trust}, nil
}

// Open loads the CA from dir.
func Open(dir string) (*Authority, error) {
	root, err := certfile.Read(filepath.Join(dir, RootFile))
	if err != nil {
		return nil, fmt.Errorf("there is no CA for agents: %w", err)
	}
	certs, err := parseCertificates(root)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", RootFile, err)
	}
	if len(certs) != 1 {
		return nil, fmt.Errorf("%s has %d certificates, not one", RootFile, len(certs))
	}

	keyPEM, err := certfile.Read(filepath.Join(dir, keyFile))
	if err != nil {
		return nil, fmt.Errorf("read the CA's key: %w", err)
	}
	block, _ := pem.Decode(keyPEM)
	if block == nil {
		return nil, fmt.Errorf("%s has no key in PEM form", keyFile)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("read the CA's key: %w", err)
	}
	rsaKey, ok := key.(*rsa.PrivateKey)
	if !ok || !rsaKey.PublicKey.Equal(certs[0].PublicKey) {
		return nil, fmt.Errorf("%s does not belong to %s", keyFile, RootFile)
	}

	rootsPEM, err := certfile.Read(filepath.Join(dir, trustFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	trust, err := parseCertificates(rootsPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", trustFile, err)
	}
	return &Authority{dir: dir, cert: certs[0], key: rsaKey, serverRoots: trust}, nil
}

// ExpiresAt returns when the CA certificate expires.
func (a *Authority) ExpiresAt() time.Time { return a.cert.NotAfter.UTC() }

// IsServer reports whether name is one of SCOM's own servers, whose requests a person must confirm.
func (a *Authority) IsServer(name string) (bool, error) {
	names, err := ReadNames(filepath.Join(a.dir, ServersFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return names[name], err
}

// ReadNames reads a file with one machine name on each line. It ignores empty lines, and text after
// a #.
func ReadNames(file string) (map[string]bool, error) {
	text, err := certfile.Read(file)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, err := CheckName(line)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", file, i+1, err)
		}
		names[name] = true
	}
	return names, nil
}

func clientAndServerUsage() []x509.ExtKeyUsage {
	return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}

// newSerial returns a random serial number of 16 bytes. Its first byte is not zero and has no sign
// bit, because programs that compare a serial number with the Windows registry disagree about both
// cases.
func newSerial() *big.Int {
	b := make([]byte, 16)
	rand.Read(b) // never fails
	b[0] = 0x40 | b[0]&0x3f
	return new(big.Int).SetBytes(b)
}

func signCertificate(
	template, parent *x509.Certificate, public *rsa.PublicKey, key *rsa.PrivateKey,
) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

func encodePEM(certs ...*x509.Certificate) []byte {
	var out []byte
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// parseCertificates parses all certificates of a PEM file, or one certificate in DER.
func parseCertificates(data []byte) ([]*x509.Certificate, error) {
	data = certfile.Decode(data)
	if cert, err := x509.ParseCertificate(data); err == nil {
		return []*x509.Certificate{cert}, nil
	}
	var all []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("this file has a %s in it, and belongs nowhere else", strings.ToLower(block.Type))
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	if len(all) == 0 && len(data) > 0 {
		return nil, errors.New("there is no certificate in it")
	}
	return all, nil
}

// containsPath reports whether path is the CA's folder or lies inside it.
func (a *Authority) containsPath(path string) bool {
	caDir, err := resolvePath(a.dir)
	target, targetErr := resolvePath(path)
	if err != nil || targetErr != nil {
		return false
	}
	rel, err := filepath.Rel(caDir, target)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(os.PathSeparator))
}

// resolvePath returns the absolute path with its symbolic links resolved. If path does not exist,
// it resolves the nearest ancestor that does.
func resolvePath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return resolvePath(parent)
	}
	return resolved, err
}
