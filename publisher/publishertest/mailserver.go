package publishertest

import (
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"time"
)

// MailSetup configures a MailServer.
type MailSetup struct {
	TLS            *tls.Config // offered with STARTTLS; may be nil
	User, Password string      // required if User is set, and accepted only after STARTTLS
	// RecipientReply returns the reply for an address, or "" to accept it. It may be nil.
	RecipientReply func(address string) string
	// MailReply returns the reply for a mail, or "" to hang up. If it is nil, all mails are accepted.
	MailReply func(Mail) string
}

// The replies of a MailServer that callers need too.
const (
	MailAccepted    = "250 2.6.0 Queued mail for delivery"
	MailRateLimited = "421 4.4.2 Message submission rate for this client has exceeded the configured limit"
	MailUnavailable = "451 4.7.0 Temporary server error. Please try again later"
	MailRejected    = "550 5.7.1 Message rejected as spam by Content Filtering"
	MailboxUnknown  = "550 5.1.1 User unknown"
)

// Exchange's limits.
const (
	mailsPerMinute = 30
	tarpitDelay    = 5 * time.Second // before an error, for a client that has not logged on
)

// MailServer simulates a Receive connector of Exchange, and a mailbox behind it. It is safe for
// concurrent use.
type MailServer struct {
	setup  MailSetup
	quota  quota
	served sync.WaitGroup
	closed chan struct{}

	mu           sync.Mutex // guards all below
	listeners    []net.Listener
	conns        map[net.Conn]bool
	mails        []Mail
	failedLogons int
}

// NewMailServer returns a simulated mail server. Call Serve to start it.
func NewMailServer(setup MailSetup) *MailServer {
	return &MailServer{
		setup:  setup,
		quota:  quota{maxRequests: mailsPerMinute, period: time.Minute},
		closed: make(chan struct{}),
		conns:  map[net.Conn]bool{},
	}
}

// Serve serves ln in the background until Close.
func (s *MailServer) Serve(ln net.Listener) {
	s.locked(func() { s.listeners = append(s.listeners, ln) })
	s.served.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			s.locked(func() { s.conns[conn] = true })
			s.served.Go(func() {
				s.converse(conn)
				conn.Close()
				s.locked(func() { delete(s.conns, conn) })
			})
		}
	})
}

// Close stops the server at once, and closes all its connections.
func (s *MailServer) Close() {
	close(s.closed)
	s.locked(func() {
		for _, ln := range s.listeners {
			ln.Close()
		}
		for conn := range s.conns {
			conn.Close()
		}
	})
	s.served.Wait()
}

// maxKeptMails keeps a long demo from growing.
const maxKeptMails = 1000

// Mails lists the last accepted mails, oldest first.
func (s *MailServer) Mails() (all []Mail) {
	s.locked(func() { all = slices.Clone(s.mails) })
	return all
}

// FailedLogons counts the logons with a wrong password.
func (s *MailServer) FailedLogons() (count int) {
	s.locked(func() { count = s.failedLogons })
	return count
}

func (s *MailServer) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *MailServer) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

// mailSession is the state of one connection.
type mailSession struct {
	*MailServer
	conn       net.Conn
	text       *textproto.Conn
	isLoggedOn bool
	hasSender  bool
	recipients []string
}

func (s *MailServer) converse(conn net.Conn) {
	session := &mailSession{MailServer: s, conn: conn, text: textproto.NewConn(conn)}
	reply := "220 relay.contoso.com Microsoft ESMTP MAIL Service ready"
	for reply != "" && !s.isClosed() {
		if reply[0] == '5' && !session.isLoggedOn {
			select {
			case <-time.After(tarpitDelay):
			case <-s.closed:
			}
		}
		if session.text.PrintfLine("%s", reply) != nil || reply[:3] == "221" || reply[:3] == "421" {
			return
		}
		if reply == readyForTLS {
			secure := tls.Server(conn, s.setup.TLS)
			session = &mailSession{MailServer: s, conn: secure, text: textproto.NewConn(secure)}
		}
		line, err := session.text.ReadLine()
		if err != nil {
			return
		}
		reply = session.answer(line)
	}
}

const readyForTLS = "220 2.0.0 SMTP server ready"

// answer returns the reply to a command, or "" to hang up.
func (s *mailSession) answer(line string) string {
	_, isEncrypted := s.conn.(*tls.Conn)
	offersTLS := s.setup.TLS != nil && !isEncrypted
	switch verb, argument, _ := strings.Cut(line, " "); {
	case verb == "EHLO" && offersTLS:
		return "250-relay.contoso.com Hello\r\n250-STARTTLS\r\n250-AUTH NTLM\r\n250 8BITMIME"
	case verb == "EHLO": // LOGIN also without encryption, so that a client's mistake shows
		return "250-relay.contoso.com Hello\r\n250-AUTH GSSAPI NTLM LOGIN\r\n250 8BITMIME"
	case verb == "STARTTLS" && offersTLS:
		return readyForTLS
	case line == "AUTH LOGIN":
		return s.logOn()
	case verb == "MAIL":
		return s.beginMail()
	case verb == "RCPT" && s.hasSender:
		return s.addRecipient(strings.TrimSuffix(strings.TrimPrefix(argument, "TO:<"), ">"))
	case verb == "DATA" && len(s.recipients) > 0:
		return s.takeMail()
	case verb == "QUIT":
		return "221 2.0.0 Service closing transmission channel"
	}
	return "503 5.5.1 Bad sequence of commands"
}

func (s *mailSession) logOn() string {
	ask := func(prompt string) string {
		_ = s.text.PrintfLine("334 %s", base64.StdEncoding.EncodeToString([]byte(prompt))) // the read fails too
		line, _ := s.text.ReadLine()
		answer, _ := base64.StdEncoding.DecodeString(line)
		return string(answer)
	}
	user := ask("Username:")
	password := ask("Password:")
	_, isEncrypted := s.conn.(*tls.Conn)
	s.isLoggedOn = isEncrypted && user == s.setup.User && password == s.setup.Password
	if !s.isLoggedOn {
		s.locked(func() { s.failedLogons++ })
		return "535 5.7.3 Authentication unsuccessful"
	}
	return "235 2.7.0 Authentication successful"
}

func (s *mailSession) beginMail() string {
	switch {
	case s.setup.User != "" && !s.isLoggedOn:
		return "530 5.7.57 SMTP; Client was not authenticated to send anonymous mail during MAIL FROM"
	case s.hasSender:
		return "503 5.5.2 Sender already specified"
	}
	s.hasSender = true
	return "250 2.1.0 Sender OK"
}

func (s *mailSession) addRecipient(address string) string {
	if s.setup.RecipientReply != nil {
		if reply := s.setup.RecipientReply(address); reply != "" {
			return reply
		}
	}
	s.recipients = append(s.recipients, address)
	return "250 2.1.5 Recipient OK"
}

func (s *mailSession) takeMail() string {
	_ = s.text.PrintfLine("354 Start mail input; end with <CRLF>.<CRLF>") // the read fails too
	text, err := s.text.ReadDotBytes()
	if err != nil {
		return ""
	}
	mail, err := ReadMail(text)
	mail.Recipients = s.recipients
	s.recipients = nil
	s.hasSender = false

	reply := MailAccepted
	switch {
	case err != nil:
		return "554 5.6.0 Invalid message content: " + err.Error()
	case !s.quota.allow():
		return MailRateLimited
	case s.setup.MailReply != nil:
		reply = s.setup.MailReply(mail)
	}
	if reply == MailAccepted {
		s.locked(func() { s.mails = append(s.mails[max(len(s.mails)-maxKeptMails+1, 0):], mail) })
	}
	return reply
}
