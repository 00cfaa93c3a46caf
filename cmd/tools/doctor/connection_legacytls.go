package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
)

// probeLegacyTLS finds out whether a server rejected the handshake because it supports only old
// TLS, since a Windows server gives no reason. It offers all versions and cipher suites, and aborts
// once the server has chosen. Nothing else is sent. It returns the zero finding if it cannot show
// that old TLS is the reason.
func (p *reportPart) probeLegacyTLS(ctx context.Context, r route) finding {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	firstHop := cmp.Or(r.proxy, r.target)
	conn, err := p.run.opt.Dial.DialContext(ctx, "tcp", netfault.HostPort(firstHop))
	if err != nil {
		return finding{}
	}
	defer conn.Close()
	if r.proxy != nil && p.openTunnel(ctx, conn, r) != nil {
		return finding{}
	}

	var found finding
	conf := &tls.Config{
		ServerName: r.target.Hostname(), MinVersion: tls.VersionTLS10, InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			found = evaluateTLSChoice(s.Version, s.CipherSuite)
			return errors.New("only the server's choice was wanted")
		},
	}
	for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		conf.CipherSuites = append(conf.CipherSuites, suite.ID)
	}
	_ = tls.Client(conn, conf).HandshakeContext(ctx) // VerifyConnection makes it fail
	return found
}

// evaluateTLSChoice interprets the version and cipher suite that a server chose from all possible
// ones, after it had rejected those of a node.
func evaluateTLSChoice(version, suite uint16) finding {
	switch name := tls.CipherSuiteName(suite); {
	case version < tls.VersionTLS12:
		return failed("it does not support TLS 1.2 or later, only "+tls.VersionName(version),
			alert.CauseTLSVersion.Remedy())
	case strings.HasPrefix(name, "TLS_RSA_"):
		return failed("it accepts none of our TLS cipher suites; it chooses "+name, alert.CauseTLSCipher.Remedy())
	}
	return finding{}
}
