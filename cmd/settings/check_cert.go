package settings

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/netfault"
	"scomconnector/publisher"
)

const (
	// certWarningPeriod is how long before a certificate's expiry the warnings begin. A month is
	// enough to get a new certificate.
	certWarningPeriod = 30 * 24 * time.Hour
	// NodeCertWarningPeriod is the warning period for the files in Tls and ClusterTls. It is longer
	// because nobody else monitors these certificates, and they expire on the same day on all
	// nodes. Two months are enough even during a change freeze.
	NodeCertWarningPeriod = 60 * 24 * time.Hour
)

func (c *Checker) checkKeyPair(key, certFile, keyFile string) {
	c.checkKeyPairWithin(key, certFile, keyFile, certWarningPeriod)
}

// checkKeyPairWithin checks a certificate and its private key, and warns if the certificate expires
// within warningPeriod.
func (c *Checker) checkKeyPairWithin(key, certFile, keyFile string, warningPeriod time.Duration) {
	if keyFile == "" || c.checkCertFile(key, certFile) == nil {
		return
	}
	p, err := certfile.LoadKeyPair(certFile, keyFile)
	if err != nil {
		c.AddFault(key, "%v", err)
		return
	}
	c.checkExpiry(key, certFile, p.Leaf, warningPeriod)
	c.warnOfEarliestExpiry(key, certFile, warningPeriod)
	c.warnIfNotPrivate(key, keyFile)
}

// checkHTTPS checks the certificate that serves the API and the pages. If that is the cluster's
// certificate, it is checked under ClusterTls, and only its host name is checked here, because
// other nodes ignore that name.
func (c *Checker) checkHTTPS(n *Node) {
	remedy := "cert renew adds the host of ClusterAddress; another name needs a certificate of your own"
	if !n.ServesClusterCert() {
		remedy = "write the certificate's host name in AdvertiseUrl and in Members"
		c.checkKeyPairWithin("Tls.CertFile", n.Tls.CertFile, n.Tls.KeyFile, NodeCertWarningPeriod)
	}
	certs, readErr := certfile.Certificates(n.Tls.CertFile)
	if u, err := url.Parse(n.AdvertiseUrl); readErr == nil && err == nil && certs[0].VerifyHostname(u.Hostname()) != nil {
		c.Warn("Tls.CertFile", "the certificate does not name %s, so clients reject it, unless that is a proxy: %s",
			u.Hostname(), remedy)
	}
}

// checkLogonCert checks the certificate file with which a node logs on, as its type loads it.
func (c *Checker) checkLogonCert(key, path string, load func(string) ([]*x509.Certificate, error)) {
	if path == "" {
		return
	}
	chain, err := load(path)
	if err != nil {
		c.AddFault(key, "%v", err)
		return
	}
	c.checkExpiry(key, path, chain[0], certWarningPeriod)
	c.warnIfNotPrivate(key, path)
}

// checkCertFile checks a file of certificates. It returns the first certificate, or nil if there is
// none.
func (c *Checker) checkCertFile(key, path string) *x509.Certificate {
	if path == "" {
		return nil
	}
	certs, skipped, err := certfile.Inspect(path)
	if err != nil {
		c.AddFault(key, "%v", err)
		return nil
	}
	if skipped > 0 {
		c.Warn(key, "%d of the %d certificates in %s cannot be read: replace or remove the broken ones",
			skipped, skipped+len(certs), path)
	}
	return certs[0]
}

// checkPeerCert checks the node-to-node certificate as the other nodes will. It must name the
// NodeID, be signed by the cluster's authority, and be valid for both ends of a connection.
func (c *Checker) checkPeerCert(n *Node) {
	pair, err := certfile.LoadKeyPair(n.ClusterTls.CertFile, n.ClusterTls.KeyFile)
	if err != nil || pair.Leaf == nil {
		return // reported already, or there is none
	}

	const key = "ClusterTls.CertFile"
	if pair.Leaf.VerifyHostname(n.NodeID) != nil {
		c.AddFault(key, "the certificate must name the NodeID %q as DNS name", n.NodeID)
	}

	roots, err := certfile.Pool(n.ClusterTls.CaFile)
	if err != nil {
		return
	}
	chain := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if intermediate, err := x509.ParseCertificate(der); err == nil {
			chain.AddCert(intermediate)
		}
	}
	c.checkAuthorityExpiry(n.ClusterTls.CaFile, pair.Leaf, roots, chain)

	roles := []struct {
		usage x509.ExtKeyUsage
		name  string
	}{{x509.ExtKeyUsageServerAuth, "server"}, {x509.ExtKeyUsageClientAuth, "client"}}
	for _, role := range roles {
		o := x509.VerifyOptions{Roots: roots, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{role.usage}}
		if _, err := pair.Leaf.Verify(o); err != nil {
			c.AddFault(key, "CaFile does not accept it as a %s: %v", role.name, err)
		}
	}
}

// checkAuthorityExpiry warns before the authority expires, since all its certificates become invalid then.
func (c *Checker) checkAuthorityExpiry(path string, leaf *x509.Certificate, roots, chain *x509.CertPool) {
	// CaFile may hold two authorities while one replaces the other. Only the authority that signed
	// the leaf matters.
	chains, err := leaf.Verify(x509.VerifyOptions{
		Roots:         roots,
		Intermediates: chain,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return // checkPeerCert reports this error
	}
	c.checkExpiry("ClusterTls.CaFile", path, chains[0][len(chains[0])-1], NodeCertWarningPeriod)
}

// checkTrustedCert checks the file by which a destination's certificate is trusted. An expired
// certificate is only a warning, because the date does not matter for a pinned key. whose names the
// server in that warning, such as "LAM's".
func (c *Checker) checkTrustedCert(key, path, whose string) {
	cert := c.checkCertFile(key, path)
	if cert == nil || time.Until(cert.NotAfter) >= 0 {
		c.checkExpiry(key, path, cert, certWarningPeriod)
		c.warnOfEarliestExpiry(key, path, certWarningPeriod)
		return
	}
	c.report.Expiries = append(c.report.Expiries, CertExpiry{
		Key:         key,
		Path:        path,
		At:          cert.NotAfter.UTC(),
		ExpiresSoon: true,
	})
	c.Warn(key, "the certificate expired on %s: it still works as the %s own certificate, but not as a CA certificate",
		cert.NotAfter.UTC().Format(time.DateOnly), whose)
}

// checkExpiry records the certificate's expiry time, and reports a certificate that has expired or
// will expire within warningPeriod.
func (c *Checker) checkExpiry(key, path string, cert *x509.Certificate, warningPeriod time.Duration) {
	if cert == nil {
		return
	}
	c.report.Expiries = append(c.report.Expiries, CertExpiry{
		Key:         key,
		Path:        path,
		At:          cert.NotAfter.UTC(),
		ExpiresSoon: time.Until(cert.NotAfter) < warningPeriod,
		lifetime:    cert.NotAfter.Sub(cert.NotBefore),
	})

	until := cert.NotAfter.UTC().Format(time.DateOnly)
	switch left := time.Until(cert.NotAfter); {
	case left < 0 && c.checksChange:
		c.Warn(key, "the certificate expired on %s", until)
	case left < 0:
		c.AddFault(key, "the certificate expired on %s%s", until, renewalAdvice(key))
	case left < warningPeriod:
		c.Warn(key, "the certificate expires on %s%s", until, renewalAdvice(key))
	}
}

// warnOfEarliestExpiry warns if any certificate in the file expires within warningPeriod, as the
// node's status does. It skips a key whose expiry has already been reported. This is not a fault,
// because the file may work without that certificate.
func (c *Checker) warnOfEarliestExpiry(key, path string, warningPeriod time.Duration) {
	certs, err := certfile.Certificates(path)
	if err != nil ||
		slices.ContainsFunc(c.report.Expiries, func(e CertExpiry) bool { return e.Key == key && e.ExpiresSoon }) {
		return
	}
	if expiry := certfile.FirstExpiry(certs); time.Until(expiry) < warningPeriod {
		c.report.Expiries = append(c.report.Expiries, CertExpiry{Key: key, Path: path, At: expiry, ExpiresSoon: true})
		c.Warn(key, "a certificate in the file is valid only until %s%s", expiry.Format(time.DateOnly), renewalAdvice(key))
	}
}

// checkClientCerts checks the certificates with which a node logs on to destinations.
func (c *Checker) checkClientCerts(s *Cluster) {
	for i, m := range s.MoogServers {
		if m.Address != "" {
			c.checkKeyPair(fmt.Sprintf("MoogServers[%d].ClientCertFile", i), m.ClientCertFile, m.ClientKeyFile)
		}
	}
	for i, d := range s.Destinations {
		key := fmt.Sprintf("Destinations[%d].ClientCertFile", i)
		file := d.value(publisher.ClientCertFile).text
		if load := typeNamed(d.Type).LoadLogonCert; load != nil {
			c.checkLogonCert(key, file, load)
		} else {
			c.checkKeyPair(key, file, file)
		}
	}
}

// ExpiringClientCertificates returns the client certificates for etcd and for destinations that
// have expired or will expire soon, unless they are still renewed automatically. s may be nil.
func (n *Node) ExpiringClientCertificates(s *Cluster) []CertExpiry {
	c := &Checker{report: &Report{}, lineOfKey: func(string) int { return 0 }}
	if n.Coordination == "etcd" {
		c.checkKeyPair("Etcd.CertFile", n.Etcd.CertFile, n.Etcd.KeyFile)
	}
	if s != nil {
		c.checkClientCerts(s)
	}
	return slices.DeleteFunc(c.report.Expiries, func(e CertExpiry) bool {
		return !e.ExpiresSoon || time.Until(e.At) > e.lifetime/netfault.LifetimeDivisor
	})
}

// ExpiryCause returns the cause to report for the expiry of the certificate that a key of node.json
// names. It is empty for keys outside Tls and ClusterTls.
func ExpiryCause(key string) alert.Cause {
	return map[string]alert.Cause{
		"ClusterTls.CertFile": alert.CauseNodeCertExpiry, "ClusterTls.CaFile": alert.CauseAuthorityExpiry,
		"Tls.CertFile": alert.CauseHTTPSCertExpiry, "Tls.CaFile": alert.CauseHTTPSCertExpiry,
	}[key]
}

func renewalAdvice(key string) string {
	if remedy := ExpiryCause(key).Remedy(); remedy != "" {
		return "; " + remedy
	}
	return ""
}
