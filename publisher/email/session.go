package email

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/mail"
	"net/textproto"
	"slices"
	"sync"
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

	mu   sync.Mutex // guards idle
	idle []*conn
}

// Open implements publisher.Kind.
func (k *kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	return &session{
		Session:    publisher.NewSession(func(publisher.Response) publisher.Classification { return publisher.Classification{} }, nil),
		kind:       k,
		network:    cfg,
		recipients: recipients{served: map[fingerprint][]string{}},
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
func (s *session) Deliver(ctx context.Context, event *alert.Event) error {
	var id fingerprint
	var text []byte
	if event != nil {
		var err error
		if text, err = s.writeMail(event); err != nil {
			return err
		}
		id = s.fingerprintOf(event)
	}

	c, err := s.beginMail(ctx)
	if err != nil {
		return err
	}
	var isClean bool
	err = c.use(ctx, func() (err error) {
		isClean, err = s.finishMail(c, id, text)
		return err
	})
	// Servers count the errors of a connection, and hang up after a few.
	if err != nil || !isClean {
		c.quit()
	} else {
		s.keepIdle(c)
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

// finishMail names the recipients that lack the mail, and sends its text to those that the server accepts.
// If text is nil, it only tests the recipients. isClean reports that the mail was sent without any refusal.
func (s *session) finishMail(c *conn, id fingerprint, text []byte) (isClean bool, err error) {
	served := s.recipients.servedWith(id)
	servedBefore := len(served)
	refused := map[string]*textproto.Error{}
	var lastRefusal error
	for _, recipient := range s.to {
		address := envelopeAddress(recipient)
		if slices.Contains(served, address) {
			continue
		}
		err := c.Rcpt(address)
		switch reply, isReply := errors.AsType[*textproto.Error](err); {
		case err == nil:
			served = append(served, address)
		case !isReply || closesConnection(reply):
			return false, explain(err, atGreeting)
		default:
			refused[address] = reply
			lastRefusal = err
		}
	}
	if len(served) == 0 {
		return false, explain(lastRefusal, atRecipients)
	}

	if text == nil {
		maps.DeleteFunc(refused, func(_ string, reply *textproto.Error) bool { return isTransient(reply) }) // no retry follows
		s.recipients.record(id, nil, refused)
		return false, nil
	}
	if len(served) > servedBefore {
		if err := sendText(c, text); err != nil {
			return false, err
		}
	}
	if deferral := s.recipients.record(id, served, refused); deferral != nil {
		return false, &publisher.Refusal{
			Scope:   publisher.DefersRecipients,
			Summary: fmt.Sprintf("defers the mail for some recipients (SMTP %d)", deferral.Code),
			Cause:   causeUnavailable,
			Reply:   replyText(deferral),
		}
	}
	return len(refused) == 0, nil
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
