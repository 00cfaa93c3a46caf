package email_test

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/publisher"
	"scomconnector/publisher/email"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

const (
	dba      = "dba@contoso.com"
	web      = "web@contoso.com"
	password = "correct horse"
)

// site is a destination with two recipients, and its mail server.
type site struct {
	publishertest.MailSetup
	url, password string
	trustsServer  bool
	serve         func(net.Listener) // replaces the server

	t      *testing.T
	server *publishertest.MailServer
	dest   *publisher.Destination
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (s site) run(t *testing.T, story func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s.t = t
		cert := must(publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"relay"}}))
		serverTLS := &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
		network := pipenet.New()
		ln := must(network.Listen("relay:25"))
		switch {
		case strings.HasPrefix(s.url, "smtps"):
			ln = tls.NewListener(must(network.Listen("relay:465")), serverTLS)
		case s.TLS != nil:
			s.TLS = serverTLS
		}
		s.server = publishertest.NewMailServer(s.MailSetup)
		if s.serve != nil {
			go s.serve(ln)
			defer ln.Close()
		} else {
			s.server.Serve(ln)
		}
		defer s.server.Close()

		s.dest = must(publisher.New(s.config(network, cert), hclog.NewNullLogger(),
			publisher.NewMetrics(prometheus.NewRegistry(), "mail")))
		defer s.dest.Close()
		synctest.Sleep(10 * time.Second) // the first test of the recipients
		story(&s)
	})
}

func (s *site) config(network *pipenet.Net, cert *publishertest.Cert) publisher.Config {
	endpoint := publisher.EndpointConfig{Name: "mail", URL: "smtp://relay", Password: s.password}
	if s.url != "" {
		endpoint.URL = s.url
	}
	if s.password != "" {
		endpoint.Username = "scom"
	}
	if s.trustsServer {
		endpoint.PublicKeyFile = filepath.Join(s.t.TempDir(), "relay.crt")
		if err := os.WriteFile(endpoint.PublicKeyFile, cert.CertPEM, 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	kind := email.Type.Open(publisher.Entry{Name: "mail", Values: map[string]publisher.Value{
		"From":     {Text: "SCOM <scom@contoso.com>"},
		"To":       {List: []string{dba, "Web team <" + web + ">"}},
		"Username": {Text: endpoint.Username},
		"Password": {Text: endpoint.Password},
	}})
	return publisher.Config{
		Name: "mail", Kind: kind, Endpoints: []publisher.EndpointConfig{endpoint},
		Dial: network.Dialer("primary"), Lockout: &lockout.Guard{}, TendsRecipients: true,
	}
}

func offline(number byte) alert.Alert {
	return alert.Alert{
		ID: alert.ID{0: 0xa1, 15: number}, Name: "Database is offline", Description: "It is not available.", Severity: alert.Error,
		PrincipalName: "sql07.contoso.com", ObjectDisplayName: "Orders", LastModified: time.Unix(1_800_000_000, 0),
	}
}

func eventOf(a alert.Alert) alert.Event {
	encoder := must(normalise.Compile(normalise.Config{
		Shape: email.Type.Shape, ConnectorAddress: "https://scomc1.contoso.com:8085", WebConsole: "https://scom.contoso.com/OperationsManager",
	}))
	return alert.Event{Version: a.Version(), Body: must(encoder.Append(nil, &a))}
}

func (s *site) publish(e alert.Event) alert.Delivery {
	return s.dest.Publish(s.t.Context(), []alert.Event{e}, alert.PublishOptions{})
}

// mail returns the mail that an event makes.
func (s *site) mail(e alert.Event) publishertest.Mail {
	s.t.Helper()
	if d := s.publish(e); d.Results[0] != alert.EventAccepted {
		s.t.Fatalf("got %+v, %v, want an accepted mail", d.Rejections, d.Err)
	}
	mails := s.server.Mails()
	return mails[len(mails)-1]
}

func (s *site) wantRecipients(want ...string) {
	s.t.Helper()
	var got []string
	for _, m := range s.server.Mails() {
		got = append(got, strings.Join(m.Recipients, " "))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got mails to %q, want %q", got, want)
	}
}

func TestAnAlertsMailsAreOneThread(t *testing.T) {
	site{}.run(t, func(s *site) {
		a := offline(1)
		opened := s.mail(eventOf(a))
		repeated := s.mail(eventOf(a))
		requestedEvent, againEvent := eventOf(a), eventOf(a)
		requestedEvent.Requested = true
		againEvent.Repeat.Count = 1
		requested, again := s.mail(requestedEvent), s.mail(againEvent)
		a.ResolutionState = alert.StateClosed
		closed := s.mail(eventOf(a))
		other := s.mail(eventOf(offline(2)))

		const title = "Database is offline on sql07.contoso.com: Orders"
		if opened.Subject != "[New (critical)] "+title || closed.Subject != "[Closed (was critical)] "+title {
			t.Errorf("got the subjects %q and %q", opened.Subject, closed.Subject)
		}
		for _, header := range []string{"References", "In-Reply-To", "Thread-Index"} {
			if thread := opened.Header.Get(header); thread != closed.Header.Get(header) || thread == other.Header.Get(header) {
				t.Errorf("%s does not identify the alert: %q", header, thread)
			}
		}
		for name, m := range map[string]publishertest.Mail{"repeated": repeated, "requested": requested, "again": again, "closed": closed, "other": other} {
			if isSame := m.Header.Get("Message-ID") == opened.Header.Get("Message-ID"); isSame != (name == "repeated") {
				t.Errorf("%s: has the first Message-ID: %t", name, isSame)
			}
		}
		for _, body := range []string{opened.Text, opened.HTML} {
			if !strings.Contains(body, ":8085/alerts/"+a.ID.String()) || !strings.Contains(body, "/drilldown/alert/"+a.ID.String()) {
				t.Errorf("a link is missing: %s", body)
			}
		}
		if opened.Header.Get("Auto-Submitted") != "auto-generated" || !strings.Contains(opened.Header.Get("X-Auto-Response-Suppress"), "OOF") {
			t.Errorf("automatic replies are allowed: %v", opened.Header)
		}
	})
}

func TestAnAlertsTextStaysText(t *testing.T) {
	site{}.run(t, func(s *site) {
		plain := s.mail(eventOf(offline(1)))
		for _, text := range []string{
			"x\r\nBcc: other@fabrikam.com\r\n\r\nbody", "x\r\n.\r\nRCPT TO:<other@fabrikam.com>\r\n", `<img src=x><a href="x">`,
			"=?utf-8?q?decoded?=", strings.Repeat("w", 5000), strings.Repeat("界", 5000), "\xff\x00",
		} {
			a := offline(1)
			a.Name, a.Description, a.ObjectDisplayName = text, text, text
			m := s.mail(eventOf(a))
			addsTags := strings.Count(m.HTML, "<")-strings.Count(m.HTML, "<br>") != strings.Count(plain.HTML, "<")
			isDecoded := strings.Contains(m.Subject, "decoded") && !strings.Contains(m.Subject, "utf-8")
			if len(m.Header) != len(plain.Header) || len(m.Recipients) != 2 || addsTags || isDecoded || strings.Contains(m.Subject, "\n") {
				t.Errorf("%.40q: got %+v", text, m)
			}
		}
	})
}

func TestAPasswordIsSentOnlyToAVerifiedServer(t *testing.T) {
	withTLS := publishertest.MailSetup{TLS: &tls.Config{}, User: "scom", Password: password}
	withoutTLS := publishertest.MailSetup{User: "scom", Password: password}
	for name, c := range map[string]struct {
		site
		cause alert.Cause
	}{
		"STARTTLS":         {site: site{MailSetup: withTLS, password: password, trustsServer: true}},
		"TLS at once":      {site: site{MailSetup: withoutTLS, url: "smtps://relay", password: password, trustsServer: true}},
		"no TLS":           {site: site{MailSetup: withoutTLS, password: password}, cause: "mail: no logon"},
		"no password":      {site: site{MailSetup: withTLS, trustsServer: true}, cause: "mail: refused"},
		"an unknown CA":    {site: site{MailSetup: withTLS, password: password}, cause: alert.CauseEndpointUnknownAuthority.ForNonLAM()},
		"that, and no one": {site: site{TLS: &tls.Config{}}, cause: alert.CauseEndpointUnknownAuthority.ForNonLAM()},
	} {
		c.run(t, func(s *site) {
			var cause alert.Cause
			d := s.publish(eventOf(offline(1)))
			if d.Err != nil {
				cause = d.Err.Cause
			}
			if cause != c.cause || (d.Results[0] == alert.EventAccepted) != (cause == "") || s.server.FailedLogons() > 0 {
				t.Errorf("%s: got %v, %q and %d failed logons, want the cause %q", name, d.Err, cause, s.server.FailedLogons(), c.cause)
			}
		})
	}
}

func TestAWrongPasswordLocksNoAccount(t *testing.T) {
	site{TLS: &tls.Config{}, User: "scom", Password: password, password: "outdated", trustsServer: true}.run(t, func(s *site) {
		for number := range byte(120) {
			s.publish(eventOf(offline(number)))
			synctest.Sleep(5 * time.Second)
		}
		if failed := s.server.FailedLogons(); failed < 1 || failed > 4 || !s.dest.SecretRejected() {
			t.Errorf("got %d failed logons in ten minutes, and the status %+v", failed, s.dest.Status())
		}
	})
}

func TestWhatAReplyMeans(t *testing.T) {
	for reply, isRight := range map[string]func(alert.Delivery) bool{
		publishertest.MailRejected:    func(d alert.Delivery) bool { return d.Err == nil && d.Rejections[0].IsFinal },
		publishertest.MailUnavailable: func(d alert.Delivery) bool { return d.Err != nil && d.Err.Ambiguous },
		publishertest.MailRateLimited: func(d alert.Delivery) bool { return d.Err.RateLimited && d.Err.RetryAfter > 0 },
		"":                            func(d alert.Delivery) bool { return d.Err != nil && len(d.Unconfirmed) > 0 },
	} {
		site{MailReply: func(publishertest.Mail) string { return reply }}.run(t, func(s *site) {
			if d := s.publish(eventOf(offline(1))); !isRight(d) {
				t.Errorf("%q: got %+v, %+v", reply, d, d.Err)
			}
		})
	}
}

// replyFor returns a RecipientReply that gives the addresses the reply that is stored at the time.
func replyFor(reply *atomic.Value, addresses ...string) func(string) string {
	return func(address string) string {
		if !slices.Contains(addresses, address) {
			return ""
		}
		return reply.Load().(string)
	}
}

func TestARejectedRecipientStopsNoOther(t *testing.T) {
	var reply atomic.Value
	reply.Store(publishertest.MailboxUnknown)
	site{RecipientReply: replyFor(&reply, dba)}.run(t, func(s *site) {
		s.mail(eventOf(offline(1)))
		if got := s.dest.Status()[0].RejectedRecipients; len(got) != 1 || !strings.Contains(got[0], dba) {
			t.Errorf("got %q, want %s", got, dba)
		}
		reply.Store("")
		s.mail(eventOf(offline(2)))
		s.wantRecipients(web, dba+" "+web)
		if got := s.dest.Status()[0].RejectedRecipients; got != nil {
			t.Errorf("got %q after the repair", got)
		}
	})

	reply.Store(publishertest.MailboxUnknown)
	site{RecipientReply: replyFor(&reply, dba, web)}.run(t, func(s *site) {
		if d := s.publish(eventOf(offline(1))); d.Err == nil || d.Err.Cause != "mail: refused" {
			t.Errorf("without any recipient: got %+v, want an outage", d)
		}
	})
}

func TestADeferredRecipientGetsItsMailsLaterAndInOrder(t *testing.T) {
	var reply atomic.Value
	reply.Store(publishertest.MailUnavailable)
	site{RecipientReply: replyFor(&reply, dba)}.run(t, func(s *site) {
		wantRejected := func(when string, want int) {
			if got := s.dest.Status()[0].RejectedRecipients; len(got) != want {
				t.Errorf("%s: got %q, want %d", when, got, want)
			}
		}
		a := offline(1)
		opened := s.mail(eventOf(a))
		wantRejected("at first", 0)
		synctest.Sleep(10 * time.Minute)
		wantRejected("after ten minutes", 1)

		reply.Store("")
		a.ResolutionState = alert.StateClosed
		s.mail(eventOf(a))
		synctest.Sleep(time.Minute)
		s.mail(eventOf(offline(2)))
		s.wantRecipients(web, web, dba, dba, dba+" "+web)
		wantRejected("in the end", 0)
		if got := s.server.Mails()[2].Subject; got != opened.Subject {
			t.Errorf("the backlog begins with %q", got)
		}
	})
}

func TestOverlappingMailsReachEachRecipientOnce(t *testing.T) {
	var reply atomic.Value
	reply.Store(publishertest.MailUnavailable)
	site{RecipientReply: replyFor(&reply, dba)}.run(t, func(s *site) {
		const mails = 8
		var posts sync.WaitGroup
		for number := range byte(mails) {
			posts.Go(func() { s.publish(eventOf(offline(number))) })
		}
		posts.Wait()
		reply.Store("")
		synctest.Sleep(time.Minute)
		s.wantRecipients(slices.Concat(slices.Repeat([]string{web}, mails), slices.Repeat([]string{dba}, mails))...)
	})
}

func TestASilentOrEndlessServerIsAnOutage(t *testing.T) {
	for name, greet := range map[string]func(net.Conn) error{
		"silent":  func(c net.Conn) error { _, err := c.Read(make([]byte, 1)); return err },
		"endless": func(c net.Conn) error { _, err := c.Write([]byte(strings.Repeat("220-more\r\n", 1000))); return err },
	} {
		serve := func(ln net.Listener) {
			for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
				go func() {
					for greet(c) == nil {
					}
				}()
			}
		}
		site{serve: serve}.run(t, func(s *site) {
			began := time.Now()
			if d := s.publish(eventOf(offline(1))); d.Err == nil || len(d.Unconfirmed) > 0 || time.Since(began) > 70*time.Second {
				t.Errorf("%s: got %+v after %v", name, d, time.Since(began))
			}
		})
	}
}
