package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/certfile"
)

const (
	authorityYears = 10
	nodeYears      = 2
	// clockSlack is how far a certificate's start is backdated. A machine whose clock is slow, or
	// treats local time as UTC, should show wrong times in its log rather than keep the cluster
	// from forming.
	clockSlack = 24 * time.Hour
)

// The names of the files in the CA's folder and in a node's folder.
const (
	AuthorityCertFile = "cluster-ca.crt" // in both folders
	AuthorityKeyFile  = "cluster-ca.key"
	NodeCertFile      = "cluster.crt"
	NodeKeyFile       = "cluster.key"
)

// Authority is the CA that signs the certificates of one cluster's nodes.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority creates a CA that is valid for ten years. It cannot sign other CAs.
func NewAuthority(now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create the CA key: %w", err)
	}

	now = now.UTC()
	template := &x509.Certificate{
		// The date distinguishes two CAs while one replaces the other.
		Subject:   pkix.Name{CommonName: authorityNamePrefix + now.Format(time.DateOnly)},
		NotBefore: now.Add(-clockSlack), NotAfter: now.AddDate(authorityYears, 0, 0),
		BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, ExtKeyUsage: clientAndServerUsage(),
	}
	cert, err := sign(template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create the CA certificate: %w", err)
	}
	return &Authority{cert: cert, key: key}, nil
}

const authorityNamePrefix = "scomconnector nodes, "

// IsReplacingAuthority reports whether caFile holds several CAs made by this program, as it does
// while one replaces the other. Other CAs do not count, because an organisation's bundle may hold
// several permanently.
func IsReplacingAuthority(caFile string) bool {
	all, _ := certfile.Certificates(caFile) // an unreadable file is reported elsewhere
	all = slices.DeleteFunc(all, func(c *x509.Certificate) bool {
		return !strings.HasPrefix(c.Subject.CommonName, authorityNamePrefix)
	})
	return len(slices.CompactFunc(all, (*x509.Certificate).Equal)) > 1
}

// clientAndServerUsage returns both TLS usages, since a node opens and accepts connections.
func clientAndServerUsage() []x509.ExtKeyUsage {
	return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}

// sign creates a certificate from template. x509.CreateCertificate picks a random serial number.
func sign(template, parent *x509.Certificate, public crypto.PublicKey, signer crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// ReadAuthority loads the CA from its folder.
func ReadAuthority(dir string) (*Authority, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, AuthorityCertFile), filepath.Join(dir, AuthorityKeyFile))
	if err != nil {
		return nil, fmt.Errorf("read the CA in %s: %w", dir, err)
	}
	return authorityOf(pair, dir)
}

// ParseAuthority loads the CA from the files of its folder, keyed by name. source names their
// origin in errors.
func ParseAuthority(files map[string][]byte, source string) (*Authority, error) {
	pair, err := tls.X509KeyPair(files[AuthorityCertFile], files[AuthorityKeyFile])
	if err != nil {
		return nil, fmt.Errorf("read the CA in %s: %w", source, err)
	}
	return authorityOf(pair, source)
}

func authorityOf(pair tls.Certificate, source string) (*Authority, error) {
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("read the CA in %s: %s is not a CA certificate", source, AuthorityCertFile)
	}
	return &Authority{cert: pair.Leaf, key: key}, nil
}

// NotAfter returns when the CA expires, and with it all of its certificates.
func (a *Authority) NotAfter() time.Time { return a.cert.NotAfter.UTC() }

// Files returns the files of the CA's folder: its certificate and its key.
func (a *Authority) Files() ([]File, error) {
	key, err := privatePEM(authorityKeyNote, a.key)
	if err != nil {
		return nil, err
	}
	return []File{a.certFile(), {Name: AuthorityKeyFile, Text: key}}, nil
}

func (a *Authority) certFile() File {
	return File{
		Name: AuthorityCertFile,
		Text: certPEM(fmt.Sprintf(authorityCertNote, formatDate(a.cert.NotAfter)), a.cert),
	}
}

// NodeFiles holds the files that a CA has issued for one node.
type NodeFiles struct {
	Files    []File // the node's certificate and key, and the CA's certificate
	NotAfter time.Time
}

// Issue creates a key and a certificate for a node. The certificate names nodeID, which the other
// nodes verify, and host, which other tools verify. host may be empty. The certificate expires
// after two years, or with the CA.
func (a *Authority) Issue(nodeID, host string, now time.Time) (*NodeFiles, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the key of %s: %w", nodeID, err)
	}
	cert, err := a.signNodeKey(nodeID, host, key.Public(), now)
	if err != nil {
		return nil, err
	}
	private, err := privatePEM(fmt.Sprintf(nodeKeyNote, nodeID), key)
	if err != nil {
		return nil, err
	}
	return &NodeFiles{
		Files:    []File{{Name: NodeCertFile, Text: nodePEM(nodeID, cert)}, {Name: NodeKeyFile, Text: private}, a.certFile()},
		NotAfter: cert.NotAfter.UTC(),
	}, nil
}

// idPattern matches the NodeIDs that node.json accepts. It excludes wildcards, which would make one
// certificate valid for all nodes.
var idPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// signNodeKey creates the certificate for a node's public key.
func (a *Authority) signNodeKey(nodeID, host string, public crypto.PublicKey, now time.Time) (*x509.Certificate, error) {
	if !idPattern.MatchString(nodeID) {
		return nil, fmt.Errorf("%q is not a valid NodeID: use 1 to 64 of the characters A-Z a-z 0-9 . _ -", nodeID)
	}
	isHostName := len(host) <= maxHostLength && hostPattern.MatchString(host)
	if host != "" && net.ParseIP(host) == nil && !isHostName {
		return nil, fmt.Errorf("%q is not a host name: give the name or the IP address alone, without port", host)
	}
	now = now.UTC()
	if now.After(a.cert.NotAfter) {
		return nil, fmt.Errorf("the CA certificate expired on %s: create a new one with scomconnector cert ca",
			formatDate(a.cert.NotAfter))
	}

	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: nodeID},
		NotBefore: now.Add(-clockSlack), NotAfter: now.AddDate(nodeYears, 0, 0),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: clientAndServerUsage(),
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	addName(template, nodeID)
	if !strings.EqualFold(host, nodeID) {
		addName(template, host)
	}

	cert, err := sign(template, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of %s: %w", nodeID, err)
	}
	// Some valid NodeIDs are not valid host names, and the other nodes would reject the
	// certificate.
	if err := cert.VerifyHostname(nodeID); err != nil {
		return nil, fmt.Errorf("no certificate can name the NodeID %q: %w", nodeID, err)
	}
	return cert, nil
}

// maxHostLength is the limit of a DNS name. It is not part of hostPattern, where it would add
// milliseconds to the start of every command.
const maxHostLength = 253

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

func addName(template *x509.Certificate, name string) {
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = append(template.IPAddresses, ip)
	} else if name != "" {
		template.DNSNames = append(template.DNSNames, name)
	}
}

// CertificateHost returns the host to pass to Issue and Renew. It returns "" if host is another
// node's NodeID, because this node could then pose as that node.
func CertificateHost(nodeID, host string, nodeIDs []string) string {
	for _, other := range nodeIDs {
		if other != nodeID && strings.EqualFold(other, host) {
			return ""
		}
	}
	return host
}

func formatDate(t time.Time) string { return t.UTC().Format(time.DateOnly) }
