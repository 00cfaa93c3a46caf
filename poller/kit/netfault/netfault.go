// Package netfault explains in plain words why a connection to a server has failed. SCOM's web
// consoles and the destinations fail in the same ways, so the status, the log and the doctor
// command use the same words for both. Packages in cluster, cmd, poller and publisher use it. Read
// netfault.go first.
//
// A client builds its TLS configuration with ClientTLS, sends requests through RoundTrip, and
// passes any error to Classify.
package netfault

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"scomconnector/poller/alert"
)

// Kind classifies a failed connection.
type Kind int

// The kinds of faults. NoTLS and all kinds after it are TLS faults.
const (
	Other             Kind = iota
	UnknownName            // the host's name does not resolve
	ConnectionRefused      // no program listens on the port
	ProxyLogin             // the proxy rejects the user name and password, or requires them
	ProxyScheme            // the proxy does not offer Basic authentication
	ProxyBlocks            // the proxy blocks the server, or cannot reach it
	NoTLS                  // the server responds without TLS
	Untrusted              // the certificate's authority is not trusted here
	WrongHost              // the certificate is for another name
	Expired                // the certificate has expired, or is not valid yet
	BadCertificate         // the certificate cannot be accepted for another reason
	NegativeSerial         // the certificate cannot be parsed, since its serial number is negative
	Malformed              // the certificate cannot be parsed for another reason
	OldTLS                 // the server supports nothing newer than TLS 1.1
	NoCipher               // the server rejects all our cipher suites
	HandshakeCut           // the handshake is cut without a TLS alert; Windows reports OldTLS and NoCipher this way
	NeedsClientCert        // the server rejects our certificate, or requires one; it has served no request
	MayNeedClientCert      // the server requested our certificate, then disconnected without a TLS alert
	OtherTLS               // TLS failed in another way
	kindCount
)

// kindDetails gives each kind's description and causes. The description follows the server's name
// in a message, and is empty for Other and wherever Classify builds it from the error. A console
// and a destination's endpoint have separate causes, because their settings have different names.
var kindDetails = [kindCount]struct {
	text              string
	console, endpoint alert.Cause
}{
	Other:             {"", alert.CauseUnreachable, ""},
	UnknownName:       {"", alert.CauseUnknownName, alert.CauseEndpointUnknownName},
	ConnectionRefused: {"refuses connections", alert.CauseUnreachable, alert.CauseEndpointPortClosed},
	ProxyLogin:        {"", alert.CauseProxyLogin, alert.CauseEndpointProxy},
	ProxyScheme:       {"", alert.CauseProxyScheme, alert.CauseProxyScheme},
	ProxyBlocks:       {"", alert.CauseProxyRejects, alert.CauseProxyRejects},
	NoTLS:             {"does not use TLS on this port", alert.CauseNoTLS, alert.CauseEndpointNoTLS},
	Untrusted: {"presents a certificate that is not trusted here",
		alert.CauseUnknownAuthority, alert.CauseEndpointUnknownAuthority},
	WrongHost:      {"", alert.CauseWrongHost, alert.CauseEndpointWrongHost},
	Expired:        {"", alert.CauseCertificateExpired, alert.CauseEndpointCertExpired},
	BadCertificate: {"presents an invalid certificate", alert.CauseCertificate, alert.CauseTLSCertificate},
	NegativeSerial: {"presents a TLS certificate with a negative serial number",
		alert.CauseTLSCertificate, alert.CauseTLSCertificate},
	Malformed: {"presents a TLS certificate that cannot be read",
		alert.CauseTLSCertificate, alert.CauseTLSCertificate},
	OldTLS:       {"does not support TLS 1.2 or later", alert.CauseTLSVersion, alert.CauseTLSVersion},
	NoCipher:     {"accepts none of our TLS cipher suites", alert.CauseTLSCipher, alert.CauseTLSCipher},
	HandshakeCut: {"closes the connection in the TLS handshake", alert.CauseTLSCut, alert.CauseTLSCut},
	NeedsClientCert: {"requires a TLS client certificate that we do not have",
		alert.CauseClientCertificate, alert.CauseEndpointNeedsClientCert},
	MayNeedClientCert: {"asks for a TLS client certificate, and then closes the connection",
		alert.CauseClientCertificate, alert.CauseEndpointMayNeedClientCert},
	OtherTLS: {"fails the TLS handshake", alert.CauseTLSOther, alert.CauseTLSOther},
}

// IsTLS reports whether k is a TLS fault.
func (k Kind) IsTLS() bool { return k >= NoTLS }

// ConsoleCause returns the cause of such a fault at a SCOM web console or a gateway to SCOM's SDK.
func (k Kind) ConsoleCause() alert.Cause { return kindDetails[k].console }

// EndpointCause returns the cause of such a fault at a destination's endpoint. It is empty for
// Other.
func (k Kind) EndpointCause() alert.Cause { return kindDetails[k].endpoint }

// Windows' error numbers for ECONNREFUSED, ECONNRESET and EPIPE. The error texts cannot be matched,
// because Windows translates them.
const (
	wsaConnRefused = syscall.Errno(10061)
	wsaConnReset   = syscall.Errno(10054)
	wsaConnAborted = syscall.Errno(10053)
)

// Classify returns the kind of an error, and a description that follows the server's name in a
// message. The description is empty for Other, which the caller can describe better.
func Classify(err error) (Kind, string) {
	if e, ok := errors.AsType[*ProxyError](err); ok {
		return e.Kind, "is behind a proxy that " + e.Summary
	}
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return UnknownName, fmt.Sprintf("cannot be found: the name %s does not resolve", e.Name)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return Untrusted, kindDetails[Untrusted].text
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return WrongHost, "presents a certificate that is not for " + e.Host
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired && e.Cert != nil {
		return Expired, fmt.Sprintf("presents a certificate that is valid from %s to %s only",
			e.Cert.NotBefore.UTC().Format(time.DateOnly), e.Cert.NotAfter.UTC().Format(time.DateOnly))
	}
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, wsaConnRefused) {
		return ConnectionRefused, kindDetails[ConnectionRefused].text
	}
	kind := classifyTLS(err)
	return kind, kindDetails[kind].text
}

// IsConnectionBroken reports whether the other side has closed or reset the connection.
func IsConnectionBroken(err error) bool {
	for _, end := range []error{
		io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, syscall.ECONNRESET, syscall.EPIPE, wsaConnReset, wsaConnAborted,
		net.ErrClosed, // our own reader saw the disconnect first, and closed the connection
	} {
		if errors.Is(err, end) {
			return true
		}
	}
	return strings.Contains(err.Error(), "server closed idle connection") // net/http does not export this error
}
