package etcdnode

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/netfault"
)

// explain diagnoses a failed call to an endpoint. gRPC hides network and TLS errors, so after a
// call without a response, explain dials the endpoint directly.
func (c *client) explain(ctx context.Context, endpoint string, err error) Fault {
	if f := c.cfg.explainResponse(err); !f.IsZero() {
		return f
	}
	if f, ok := errors.AsType[Fault](err); ok {
		return f
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), attemptTimeout)
	defer cancel()
	if f := c.explainDial(ctx, endpoint); !f.IsZero() {
		return f
	}
	if isTransportError(err) {
		return c.cfg.newFault(alert.CauseEtcdNoQuorum,
			"it accepts connections but does not respond in time: etcd has no majority or is overloaded")
	}
	return c.cfg.newFault(alert.CauseEtcdOther, "%v", err)
}

// explainResponse diagnoses an error that etcd itself returned, or a failure to read the password.
// It returns the zero Fault for other errors.
func (c Config) explainResponse(err error) Fault {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(t error) bool { return errors.Is(err, t) })
	}
	switch {
	case is(errPassword):
		return c.newFault(alert.CauseEtcdPasswordUnreadable, "%v", err)
	case is(rpctypes.ErrNoLeader, rpctypes.ErrTimeout, rpctypes.ErrTimeoutDueToLeaderFail,
		rpctypes.ErrTimeoutDueToConnectionLost, rpctypes.ErrLeaderChanged, rpctypes.ErrGRPCNoLeader):
		return c.newFault(alert.CauseEtcdNoQuorum, "its etcd has no majority")
	case is(rpctypes.ErrPermissionDenied, rpctypes.ErrGRPCPermissionDenied) && c.User == "":
		return c.newFault(alert.CauseEtcdUserRequired, "it requires authentication")
	case is(rpctypes.ErrPermissionDenied, rpctypes.ErrGRPCPermissionDenied):
		return c.newFault(alert.CauseEtcdPermission, "user %q may not read and write the keys that begin with %s",
			c.User, c.Prefix)
	case is(rpctypes.ErrUserEmpty, rpctypes.ErrGRPCUserEmpty):
		return c.newFault(alert.CauseEtcdUserRequired, "it requires a user")
	case is(rpctypes.ErrAuthFailed, rpctypes.ErrGRPCAuthFailed):
		return c.newFault(alert.CauseEtcdLogonRejected, "authentication failed for user %q", c.User)
	case is(rpctypes.ErrAuthNotEnabled, rpctypes.ErrGRPCAuthNotEnabled):
		return c.newFault(alert.CauseEtcdAuthDisabled, "it has no users, because authentication is off")
	case is(rpctypes.ErrNoSpace, rpctypes.ErrGRPCNoSpace):
		return c.newFault(alert.CauseEtcdFull, "its database is full, and it accepts no writes")
	case is(rpctypes.ErrInvalidAuthToken, rpctypes.ErrGRPCInvalidAuthToken):
		return c.newFault(alert.CauseEtcdTokenLost, "it no longer accepts this node's authentication token")
	case is(rpctypes.ErrRequestTooLarge, rpctypes.ErrGRPCRequestTooLarge, rpctypes.ErrTooManyOps,
		rpctypes.ErrGRPCTooManyOps):
		return c.newFault(alert.CauseEtcdLimits, "its limits for the size of requests are too low")
	case is(errLearner, rpctypes.ErrGRPCNotSupportedForLearner):
		return c.newFault(alert.CauseEtcdLearner, "it is a learner, which serves no clients")
	case is(rpctypes.ErrNotCapable, rpctypes.ErrGRPCNotCapable):
		return c.newFault(alert.CauseEtcdBehind, "it has just started and has not joined its cluster yet")
	case is(rpctypes.ErrTooManyRequests, rpctypes.ErrGRPCRequestTooManyRequests):
		return c.newFault(alert.CauseEtcdBehind,
			"it is far behind the other members, as during a defragmentation or with a slow disk")
	case status.Code(err) == codes.Unimplemented:
		return c.newFault(alert.CauseEtcdOtherService, "it responds, but is not etcd 3.4 or later")
	}
	return Fault{}
}

// explainDial diagnoses the TCP and TLS layers below gRPC. It returns the zero Fault if it finds no
// problem there.
func (c *client) explainDial(ctx context.Context, endpoint string) Fault {
	host := hostOf(endpoint)
	conn, err := c.dialer.DialCached(ctx, "tcp", host)
	if err != nil {
		return c.cfg.explainTCP(err, host)
	}
	defer conn.Close()

	if !strings.HasPrefix(endpoint, "https:") {
		if speaksTLS(ctx, conn) {
			return c.cfg.newFault(alert.CauseEtcdTLSRequired, "it uses TLS on this port")
		}
		if speaksHTTP1(ctx, host) {
			return c.cfg.newFault(alert.CauseEtcdOtherService, "a web server responds there, not etcd")
		}
		return Fault{}
	}

	cfg, err := callWithContext(ctx, c.tlsConfig, nil)
	if err != nil {
		return c.cfg.newFault(alert.CauseEtcdTLSFiles, "%v", err)
	}
	cfg = cfg.Clone()
	cfg.NextProtos = []string{"h2"}
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(host) // it has a port, or the dial would have failed
	}

	tlsConn := tls.Client(conn, cfg)
	if err := tlsConn.HandshakeContext(ctx); err != nil {
		return c.cfg.explainHandshake(err, cfg.Certificates)
	}
	// A server that requires a client certificate reports that only at the first read after the
	// handshake.
	tlsConn.SetDeadline(time.Now().Add(time.Second)) //nolint:errcheck // a failure shows in the read
	if _, err := tlsConn.Read(make([]byte, 1)); err != nil {
		if a, ok := errors.AsType[tls.AlertError](err); ok {
			return c.cfg.explainHandshake(a, cfg.Certificates)
		}
		if strings.Contains(err.Error(), "certificate") {
			return c.cfg.explainHandshake(err, cfg.Certificates)
		}
	}
	return Fault{}
}

// speaksTLS reports whether a TLS handshake gets as far as the server's certificate.
func speaksTLS(ctx context.Context, conn net.Conn) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout/2) // a server without TLS may wait for more data
	defer cancel()
	errGotCertificate := errors.New("a certificate was shown")
	err := tls.Client(conn, &tls.Config{
		MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, //nolint:gosec // nothing is sent: the handshake ends with any certificate
		VerifyConnection: func(tls.ConnectionState) error { return errGotCertificate },
	}).HandshakeContext(ctx)
	return errors.Is(err, errGotCertificate)
}

// speaksHTTP1 reports whether the host responds in HTTP/1 to the start of an HTTP/2 connection.
// etcd speaks HTTP/2.
func speaksHTTP1(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout/2)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", host)
	if err != nil {
		return false
	}
	defer conn.Close()
	if end, ok := ctx.Deadline(); ok {
		conn.SetDeadline(end) //nolint:errcheck // a failure shows in the read
	}
	// Send the preface of RFC 9113, section 3.4, which an HTTP/1 server must reject, and an empty
	// SETTINGS frame.
	io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00") //nolint:errcheck // as above
	response := make([]byte, len("HTTP/1."))
	_, err = io.ReadFull(conn, response)
	return err == nil && string(response) == "HTTP/1."
}

// wsaConnReset is the Windows equivalent of ECONNRESET.
const wsaConnReset = syscall.Errno(10054)

func (c Config) explainTCP(err error, host string) Fault {
	dns, _ := errors.AsType[*net.DNSError](err)
	switch kind, _ := netfault.Classify(err); {
	case dns != nil:
		return c.newFault(alert.CauseEtcdUnknownName, "the name %s cannot be resolved", dns.Name)
	case isMissingPort(err):
		return c.newFault(alert.CauseEtcdNoPort, "Etcd.Endpoints names no port for it")
	case kind == netfault.ConnectionRefused:
		return c.newFault(alert.CauseEtcdDown, "nothing listens at %s", host)
	}
	if ne, ok := errors.AsType[net.Error](err); ok && ne.Timeout() {
		return c.newFault(alert.CauseEtcdUnreachable, "%s does not respond", host)
	}
	return c.newFault(alert.CauseEtcdUnreachable, "%v", err)
}

func isMissingPort(err error) bool {
	a, ok := errors.AsType[*net.AddrError](err)
	return ok && a.Err == "missing port in address"
}

// explainHandshake is like explainTLS, but first checks whether this node's certificate has
// expired. etcd 3.4 rejects an expired certificate with the same message as a missing one.
func (c Config) explainHandshake(err error, clientCerts []tls.Certificate) Fault {
	rejected := strings.Contains(err.Error(), "bad certificate") || strings.Contains(err.Error(), "expired certificate")
	if rejected && len(clientCerts) > 0 && time.Now().After(clientCerts[0].Leaf.NotAfter) {
		return c.newFault(alert.CauseEtcdTLSFiles, "Etcd.CertFile expired on %s",
			clientCerts[0].Leaf.NotAfter.UTC().Format(time.DateOnly))
	}
	return c.explainTLS(err)
}

func (c Config) explainTLS(err error) Fault {
	unknown, isUnknown := errors.AsType[x509.UnknownAuthorityError](err)
	wrongName, isWrongName := errors.AsType[x509.HostnameError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	_, isPlainText := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isUnknown:
		issuer := ""
		if unknown.Cert != nil {
			issuer = fmt.Sprintf(" (it was issued by %q)", unknown.Cert.Issuer.CommonName)
		}
		return c.newFault(alert.CauseEtcdUnknownAuthority,
			"its certificate is signed by a CA that is not in Etcd.CaFile%s", issuer)
	case isWrongName && len(wrongName.Certificate.DNSNames)+len(wrongName.Certificate.IPAddresses) == 0:
		return c.newFault(alert.CauseEtcdWrongHost,
			"its certificate has no subject alternative name, and so is not for %s", wrongName.Host)
	case isWrongName:
		return c.newFault(alert.CauseEtcdWrongHost, "its certificate is for %s and not for %s",
			strings.Join(certfile.Names(wrongName.Certificate), ", "), wrongName.Host)
	case isInvalid:
		return c.newFault(alert.CauseEtcdCertInvalid, "its certificate cannot be used: %v", invalid)
	case isPlainText:
		return c.newFault(alert.CauseEtcdNoTLS, "it does not use TLS on this port")
	case strings.Contains(err.Error(), "certificate required"), strings.Contains(err.Error(), "bad certificate"),
		strings.Contains(err.Error(), "unknown certificate authority"):
		return c.newFault(alert.CauseEtcdNeedsClientCert, "it requires a client certificate from its own CA")
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, wsaConnReset) {
		return c.newFault(alert.CauseEtcdNoTLS,
			"it closes the connection at the start of the TLS handshake, as etcd without TLS does")
	}
	return c.newFault(alert.CauseEtcdOther, "TLS failed: %v", err)
}

// rejectOldVersion returns a Fault if the endpoint runs an etcd that is too old. It ignores a
// failed query, because later calls will report that failure.
func (c Config) rejectOldVersion(ctx context.Context, conn *clientv3.Client, url string) error {
	st, err := conn.Status(ctx, url)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	if f := c.versionFault(st.Version); !f.IsZero() {
		return f
	}
	return nil
}

// versionFault returns the Fault for a version that is too old, and otherwise the zero Fault.
func (c Config) versionFault(version string) Fault {
	if !isTooOld(version) {
		return Fault{}
	}
	return c.newFault(alert.CauseEtcdOld, "it runs etcd %s, but 3.4 or later is required", version)
}

// isTooOld reports whether version is before 3.4, which this program requires.
func isTooOld(version string) bool {
	parts := strings.SplitN(version, ".", 3)
	if len(parts) < 2 {
		return false // the version is unknown
	}
	major, err1 := strconv.Atoi(parts[0])
	minor, err2 := strconv.Atoi(parts[1])
	if err1 != nil || err2 != nil {
		return false
	}
	if major == 3 {
		return minor < 4
	}
	return major < 3
}
