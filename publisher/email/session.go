package email

import (
	"context"
	"errors"
	"fmt"
	"net/mail"
	"net/textproto"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

const (
	// idleTimeout is how long a connection waits for the next mail. It saves the logons in a storm.
	idleTimeout = 5 * time.Second
	// maxConnectionAge is below the five minutes after which Exchange may close a busy connection.
	maxConnectionAge = 2 * time.Minute
)

// session is the publisher.Courier of one destination.
type session struct {
	publisher.Session // has no effect, because no HTTP request is made
	*kind
	network    publisher.SessionConfig
	recipients recipients
	// isSendingBacklog keeps two calls from taking the same mail.
	isSendingBacklog atomic.Bool

	mu   sync.Mutex // guards idle
	idle []*conn
}

// Open implements publisher.Kind.
func (k *kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	classify := func(publisher.Response) publisher.Classification { return publisher.Classification{} }
	return &session{
		Session:    publisher.NewSession(classify, nil),
		kind:       k,
		network:    cfg,
		recipients: recipients{refused: map[string]*refusedRecipient{}},
	}, nil
}

// Greet implements publisher.Courier.
func (s *session) Greet(ctx context.Context) error {
	c, err := s.connect(ctx)
	if err == nil {
		c.quit()
	}
	return err
}

// Deliver implements publisher.Courier.
func (s *session) Deliver(ctx context.Context, event *alert.Event) (err error) {
	var text []byte
	switch {
	case event != nil:
		if text, err = s.writeMail(event); err != nil {
			return err
		}
	case s.HasBacklog():
		return s.sendBacklog(ctx)
	}

	replies := recipientReplies{}
	var addresses []string
	for _, recipient := range s.to {
		address := envelopeAddress(recipient)
		replies[address] = s.recipients.deferralOf(address)
		if replies[address] == nil {
			addresses = append(addresses, address)
		}
	}
	if err := s.send(ctx, addresses, text, replies); err != nil {
		return err
	}
	if !replies.hasAcceptance() {
		return explain(replies[envelopeAddress(s.to[0])], atRecipients)
	}
	s.recipients.record(replies, text)
	return nil
}

// sendBacklog retries the mails of each deferred recipient, until the server defers it again. It sends no
// more than a minute's quota.
func (s *session) sendBacklog(ctx context.Context) error {
	if !s.isSendingBacklog.CompareAndSwap(false, true) {
		return nil
	}
	defer s.isSendingBacklog.Store(false)

	sent := 0
	for _, address := range s.recipients.withBacklog() {
		for sent < maxMailsPerMinute {
			text := s.recipients.oldestMail(address)
			if text == nil {
				break
			}
			replies := recipientReplies{}
			err := s.send(ctx, []string{address}, text, replies)
			refusal, isRefusal := errors.AsType[*publisher.Refusal](err)
			isRejected := isRefusal && refusal.Scope == publisher.RefusesEvent // it must not block the later mails
			if err != nil && !isRejected {
				return err
			}
			s.recipients.recordRetry(address, replies[address])
			if replies[address] != nil {
				break
			}
			sent++
		}
	}
	return nil
}

// HasBacklog implements publisher.Courier.
func (s *session) HasBacklog() bool { return len(s.recipients.withBacklog()) > 0 }

// send sends a mail to those of the addresses that the server accepts, if any. It adds the result
// for each address to replies. If text is nil, it only tests the addresses.
func (s *session) send(ctx context.Context, addresses []string, text []byte, replies recipientReplies) error {
	c, err := s.beginMail(ctx)
	if err != nil {
		return err
	}
	accepted := 0
	err = c.use(ctx, func() error {
		for _, address := range addresses {
			err := c.Rcpt(address)
			reply, isReply := errors.AsType[*textproto.Error](err)
			switch {
			case err == nil:
				accepted++
			case !isReply || closesConnection(reply):
				return explain(err, atGreeting)
			}
			replies[address] = reply
		}
		if accepted == 0 || text == nil {
			return nil
		}
		return sendText(c, text)
	})

	// Servers count the errors of a connection, and hang up after a few.
	isSentToAll := err == nil && text != nil && accepted > 0 && accepted == len(addresses)
	if isSentToAll {
		s.keepIdle(c)
	} else {
		c.quit()
	}
	return err
}

// beginMail returns a connection on which the server has accepted the sender.
func (s *session) beginMail(ctx context.Context) (*conn, error) {
	sender := envelopeAddress(s.from)
	// The server may have closed an idle connection, or may limit the mails on each.
	if c := s.takeIdle(); c != nil {
		if c.use(ctx, func() error { return c.Mail(sender) }) == nil {
			return c, nil
		}
		c.quit()
	}

	c, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	err = c.use(ctx, func() error {
		if err := s.logOn(c); err != nil {
			return err
		}
		return explain(c.Mail(sender), atSender)
	})
	if err != nil {
		c.quit()
		return nil, err
	}
	return c, nil
}

func sendText(c *conn, text []byte) error {
	w, err := c.Data()
	if err != nil {
		return explain(err, atContent)
	}
	if _, err := w.Write(text); err != nil {
		return err
	}
	err = w.Close()
	if _, isReply := errors.AsType[*textproto.Error](err); err != nil && !isReply {
		return fmt.Errorf("%w: %w", publisher.ErrUnconfirmed, err)
	}
	return explain(err, atContent)
}

// envelopeAddress returns the address in angle brackets, without its name.
func envelopeAddress(a *mail.Address) string { return (&mail.Address{Address: a.Address}).String() }

// RejectedRecipients implements publisher.Courier.
func (s *session) RejectedRecipients() []string { return s.recipients.rejected() }

func (s *session) keepIdle(c *conn) {
	if time.Since(c.openedAt) >= maxConnectionAge {
		c.quit()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, c)
	c.idleTimer = time.AfterFunc(idleTimeout, c.quit)
}

// takeIdle returns the connection that was used last, or nil if all have ended.
func (s *session) takeIdle() *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.idle) > 0 {
		c := s.idle[len(s.idle)-1]
		s.idle = s.idle[:len(s.idle)-1]
		if c.idleTimer.Stop() {
			return c
		}
	}
	return nil
}

// Close implements publisher.Courier.
func (s *session) Close() {
	for c := s.takeIdle(); c != nil; c = s.takeIdle() {
		c.quit()
	}
}
