package pipenet

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func selfSigned(t *testing.T, host string) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(parsed)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, roots
}

func TestBothEndsOfTLSCloseAtOnceWithoutWaiting(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		synctest.Test(t, func(t *testing.T) {
			certificate, roots := selfSigned(t, "b")
			near, far := dialed(t, New(), "a", "b")
			ends := []*tls.Conn{
				tls.Client(near, &tls.Config{ServerName: "b", RootCAs: roots, MinVersion: tls.VersionTLS12, MaxVersion: version}),
				tls.Server(far, &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}),
			}
			began := time.Now()
			var both sync.WaitGroup
			for _, end := range ends {
				both.Go(func() {
					if err := end.HandshakeContext(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
			both.Wait()
			for _, end := range ends {
				both.Go(func() { end.Close() })
			}
			both.Wait()
			if took := time.Since(began); took != 0 {
				t.Errorf("%s: closing took %v", tls.VersionName(version), took)
			}
		})
	}
}
