package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/netfault"
)

// evaluateLookupError explains why a host name did not resolve.
func evaluateLookupError(host string, err error) finding {
	f := failed(host+": "+err.Error(), "check the spelling, and the DNS servers of this machine")
	if dns, is := errors.AsType[*net.DNSError](err); is {
		switch {
		case dns.IsNotFound:
			f.observed = "host not found: " + host
		case dns.IsTimeout || dns.IsTemporary:
			f.observed = "the DNS server does not respond for " + host
			f.remedy = "check the DNS servers of this machine"
		}
	}
	return f
}

// evaluateDialError explains why a TCP connection failed.
func evaluateDialError(address string, err error) finding {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, wsaConnRefused):
		return failed(address+" refuses the connection", "check the port, and that the service is running")
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return failed(address+" does not respond",
			"a firewall may block the connection, or the machine is down: open the port from this machine")
	}
	return failed(fmt.Sprintf("%s is unreachable: %v", address, err), "check the network route from this machine")
}

// wsaConnRefused is Windows' equivalent of ECONNREFUSED.
const wsaConnRefused = syscall.Errno(10061)

func isTimeout(err error) bool {
	netErr, is := errors.AsType[net.Error](err)
	return is && netErr.Timeout()
}

// expiryWarningPeriods gives, by kind of server, how long before a certificate expires doctor
// warns. Other kinds use netfault.ExpiryWarningPeriod.
var expiryWarningPeriods = map[string]time.Duration{"peer": settings.NodeCertWarningPeriod, "etcd": 30 * 24 * time.Hour}

// evaluateChain interprets a TLS handshake, from its error and the certificates that the server
// presented. unverifiedReason is the setting that turned verification off, if any.
func evaluateChain(
	serverKind string, chain []*x509.Certificate, err error, unverifiedReason string, now time.Time,
) finding {
	expiry := certfile.FirstExpiry(chain)
	observed := ""
	if len(chain) > 0 {
		observed = fmt.Sprintf("%s, signed by %s, valid until %s (%s)",
			subjectName(chain[0]), issuerName(chain[0]), expiry.Format(time.DateOnly), formatDaysLeft(expiry.Sub(now)))
	}

	switch {
	case err != nil:
		f := evaluateHandshakeError(serverKind, err)
		if observed != "" {
			f.observed += ": " + observed
			if flaw := certificateFlaw(chain[0], err); flaw != "" {
				f.remedy = "have the certificate reissued, because " + flaw + pinAdvice[serverKind]
			}
		}
		return f
	case unverifiedReason != "":
		return warned(observed+"; not verified ("+unverifiedReason+")",
			"the password can be intercepted: set CaFile, and remove InsecureSkipVerify")
	case expiry.Sub(now) < 0: // a pinned certificate is accepted after it expires
		return warned(observed, "it is still accepted because MoogPublicKey pins it; renew it when you can")
	case expiry.Sub(now) < cmp.Or(expiryWarningPeriods[serverKind], netfault.ExpiryWarningPeriod):
		return warned(observed, "renew it: after that day nothing is delivered")
	}
	return passed("%s", observed)
}

// certificateFlaw returns why a certificate would be rejected even with the right CA and host name,
// or "" if it has no such flaw.
func certificateFlaw(c *x509.Certificate, err error) string {
	switch kind, _ := netfault.Classify(err); {
	case kind == netfault.WrongHost && len(certfile.Names(c)) == 0:
		return "it has no Subject Alternative Name"
	case kind == netfault.Untrusted && c.SignatureAlgorithm == x509.SHA1WithRSA:
		return "it is signed with SHA-1"
	}
	return ""
}

const pinAdvicePrefix = "; or put the server's own certificate into "

// pinAdvice offers pinning as an alternative remedy, by kind of server.
var pinAdvice = map[string]string{
	"scom":        pinAdvicePrefix + "CaFile",
	"destination": pinAdvicePrefix + "CaFile",
	"lam":         pinAdvicePrefix + "MoogPublicKey",
}

func subjectName(c *x509.Certificate) string {
	if len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return cmp.Or(c.Subject.CommonName, "a certificate without a name")
}

func issuerName(c *x509.Certificate) string {
	switch {
	case c.Issuer.String() == c.Subject.String():
		return "itself"
	case c.Issuer.CommonName != "":
		return c.Issuer.CommonName
	}
	return c.Issuer.String()
}

func formatDaysLeft(d time.Duration) string {
	n := int(d / (24 * time.Hour))
	switch {
	case d < 0:
		return "expired"
	case n == 0:
		return "less than a day left"
	}
	return human.Count(n, "day left", "days left")
}

// evaluateHandshakeError explains a failed TLS handshake with this kind of server.
func evaluateHandshakeError(serverKind string, err error) finding {
	if isTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
		return failed("the server accepted the connection, but the TLS handshake timed out",
			"check what listens on that port, and any firewall or proxy on the way")
	}

	kind, text := netfault.Classify(err)
	f := failed("it "+text, causeAt(serverKind, kind).Remedy())
	switch kind {
	case netfault.Untrusted:
		f.observed = "the certificate is not signed by a CA that this machine trusts"
	case netfault.WrongHost:
		e, _ := errors.AsType[x509.HostnameError](err)
		f.observed = fmt.Sprintf("the certificate is not valid for %q", e.Host)
	case netfault.Expired:
		f.observed = "the certificate has expired, or is not valid yet by this machine's clock"
	case netfault.NoTLS:
		f.observed = "the server does not use TLS on this port"
	case netfault.HandshakeCut: // the standard remedy would be to run doctor
		f.remedy = "check that the service runs, and has a certificate for this port and an ECDHE cipher suite; " +
			"check any firewall or load balancer on the way; if the port has no TLS, use http"
	case netfault.NeedsClientCert, netfault.MayNeedClientCert:
	case netfault.Other: // for example, the connector's own verification rejected the certificate
		f.observed = "the TLS handshake failed: " + err.Error()
		f.remedy = "check the certificates on both sides"
	default:
		f.observed += ": " + err.Error()
	}
	return f
}

// causeAt returns the cause that a node would report for this network fault at this kind of server.
func causeAt(serverKind string, kind netfault.Kind) alert.Cause {
	switch serverKind {
	case "scom":
		return kind.ConsoleCause()
	case "lam":
		return kind.EndpointCause()
	case "peer":
		return alert.CauseNodeHandshake
	case "etcd":
		return cmp.Or(etcdCauses[kind], kind.EndpointCause())
	}
	return kind.EndpointCause().ForNonLAM()
}

var etcdCauses = map[netfault.Kind]alert.Cause{
	netfault.Untrusted:         alert.CauseEtcdUnknownAuthority,
	netfault.WrongHost:         alert.CauseEtcdWrongHost,
	netfault.Expired:           alert.CauseEtcdCertInvalid,
	netfault.NeedsClientCert:   alert.CauseEtcdNeedsClientCert,
	netfault.MayNeedClientCert: alert.CauseEtcdNeedsClientCert,
}
