package email

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"scomconnector/poller/kit/netfault"
	"scomconnector/publisher"
)

const (
	// maxReplyBytes limits all that a server may send for one mail, including its certificates.
	maxReplyBytes = 256 << 10
	// quitTimeout is short, because a stopping pipeline waits for it.
	quitTimeout = time.Second
)

// ErrNoTLS means that a server does not offer STARTTLS.
var ErrNoTLS = errors.New("it does not offer STARTTLS")

// conn is a connection to a mail server. It has one user at a time.
type conn struct {
	*smtp.Client
	socket    *limitedConn
	openedAt  time.Time
	idleTimer *time.Timer // runs while the connection is in session.idle
}

// limitedConn ends after a number of bytes. The SMTP client would read an endless reply into memory.
type limitedConn struct {
	net.Conn
	reader io.LimitedReader
}

func (c *limitedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

// use runs some commands on the connection, and closes it if ctx ends first.
func (c *conn) use(ctx context.Context, commands func() error) error {
	c.socket.reader = io.LimitedReader{R: c.socket.Conn, N: maxReplyBytes}
	defer context.AfterFunc(ctx, func() { c.socket.Close() })()
	err := commands()
	switch {
	case err == nil || ctx.Err() == nil:
		return err
	case errors.Is(err, publisher.ErrUnconfirmed):
		return errors.Join(context.Cause(ctx), publisher.ErrUnconfirmed)
	}
	return context.Cause(ctx)
}

// quit closes the connection. A server logs a fault if that happens without QUIT.
func (c *conn) quit() {
	ctx, cancel := context.WithTimeout(context.Background(), quitTimeout)
	defer cancel()
	if c.Client != nil {
		_ = c.use(ctx, c.Quit) // nothing depends on the reply
	}
	c.socket.Close()
}

// open exchanges the greetings, and encrypts the connection. After ErrNoTLS, it is usable as it is.
func (c *conn) open(server *url.URL, config *tls.Config) (err error) {
	var transport net.Conn = c.socket
	if server.Scheme == "smtps" {
		transport = tls.Client(c.socket, config)
	}
	if c.Client, err = smtp.NewClient(transport, server.Hostname()); err != nil {
		return explain(err, atGreeting)
	}
	c.SkipSMTPUTF8(true) // all addresses are ASCII, and the option makes older relays bounce a mail
	if err := c.Hello(ownName(c.socket.LocalAddr())); err != nil || server.Scheme == "smtps" {
		return explain(err, atGreeting)
	}

	if isOffered, _ := c.Extension("STARTTLS"); !isOffered {
		return ErrNoTLS
	}
	return explain(c.StartTLS(config), atGreeting)
}

// ownName returns the name for EHLO. Servers may reject one without a domain, but accept an address.
func ownName(local net.Addr) string {
	machine, _ := os.Hostname() // the address replaces it
	address, err := netip.ParseAddrPort(local.String())
	switch ip := address.Addr().Unmap().WithZone(""); {
	case strings.Contains(machine, "."), err != nil:
		return cmp.Or(machine, "localhost")
	case ip.Is6():
		return "[IPv6:" + ip.String() + "]"
	default:
		return "[" + ip.String() + "]"
	}
}

// Handshake opens an SMTP session on socket, to test its encryption, and closes it again.
func Handshake(ctx context.Context, socket net.Conn, server *url.URL, config *tls.Config) error {
	c := &conn{socket: &limitedConn{Conn: socket}}
	defer c.quit()
	return c.use(ctx, func() error { return c.open(server, config) })
}

// connect returns a connection that is encrypted if the server offers that, and not yet logged on.
func (s *session) connect(ctx context.Context) (*conn, error) {
	socket, err := s.network.Dial(ctx, "tcp", netfault.HostPort(s.network.URL))
	if err != nil {
		return nil, err
	}

	c := &conn{socket: &limitedConn{Conn: socket}, openedAt: time.Now()}
	err = c.use(ctx, func() error { return c.open(s.network.URL, s.network.TLS) })
	if errors.Is(err, ErrNoTLS) && s.password == "" {
		return c, nil
	}
	if errors.Is(err, ErrNoTLS) {
		err = &publisher.Refusal{
			Scope:   publisher.RefusesAll,
			Summary: "offers no encryption, so the password was not sent",
			Cause:   causeNoLogon,
		}
	}
	if err != nil {
		c.quit()
		return nil, err
	}
	return c, nil
}

// logOn logs on if the destination has a password. The connection must be encrypted then.
func (s *session) logOn(c *conn) error {
	if s.password == "" {
		return nil
	}
	host := s.network.URL.Hostname()
	_, offer := c.Extension("AUTH")
	switch methods := strings.Fields(strings.ToUpper(offer)); {
	case slices.Contains(methods, "PLAIN"):
		return explain(c.Auth(smtp.PlainAuth("", s.user, s.password, host, false)), atLogon)
	case slices.Contains(methods, "LOGIN"): // Exchange has no PLAIN
		return explain(c.Auth(smtp.LoginAuth(s.user, s.password, host, false)), atLogon)
	}
	return &publisher.Refusal{Scope: publisher.RefusesAll, Summary: "offers no logon by password", Cause: causeNoLogon}
}
