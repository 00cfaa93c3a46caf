package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// site is name servers, and a network in which addresses that end in .8 refuse connections and those that end in .9 are silent.
type site struct {
	*Dialer
	mu     sync.Mutex // guards what follows
	takes  time.Duration
	answer string // addresses, or one of the words below
	asked  int
}

const (
	noSuchName = "no such name"
	noAnswer   = "no answer"
	refused    = "refused"
)

type connection struct {
	net.Conn
	to string
}

func newSite() *site {
	s := &site{Dialer: New()}
	s.lookUp = func(_ context.Context, name string) (addrs []netip.Addr, _ error) {
		s.mu.Lock()
		takes, answer := s.takes, s.answer
		s.asked++
		s.mu.Unlock()
		time.Sleep(takes)
		if answer == noSuchName || answer == noAnswer {
			return nil, &net.DNSError{Name: name, IsNotFound: answer == noSuchName, IsTimeout: answer == noAnswer}
		}
		for a := range strings.FieldsSeq(answer) {
			addrs = append(addrs, netip.MustParseAddr(a))
		}
		return addrs, nil
	}
	s.connect = func(ctx context.Context, _, address string) (net.Conn, error) {
		switch to := strings.TrimSuffix(address, ":1"); {
		case strings.HasSuffix(to, ".8"):
			return nil, syscall.ECONNREFUSED
		case strings.HasSuffix(to, ".9"):
			<-ctx.Done()
			return nil, ctx.Err()
		default:
			return connection{to: to}, nil
		}
	}
	return s
}

// outcome is where a dial has led, or why it has not.
func outcome(conn net.Conn, err error) string {
	switch e, ofName := errors.AsType[*net.DNSError](err); {
	case err == nil:
		return conn.(connection).to
	case ofName && e.IsNotFound:
		return noSuchName
	case ofName && e.IsTimeout:
		return noAnswer
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	}
	return err.Error()
}

func TestWhereADialLeads(t *testing.T) {
	const a, b, quick, slow, limit = "10.0.0.1", "10.0.0.2", time.Millisecond, 5 * time.Second, 2 * time.Second
	type dial struct {
		takes  time.Duration // the look-up
		answer string
		atOnce bool
		want   string
		after  time.Duration
	}
	known := dial{quick, a, true, a, quick}
	for name, dials := range map[string][]dial{
		"a late answer serves the next dial":    {{slow, a, true, noAnswer, limit}, {slow, a, true, a, 0}},
		"silent name servers":                   {known, {slow, noAnswer, true, a, 0}, {slow, noAnswer, false, a, lookupWaitTimeout}},
		"name servers that fail at once":        {known, {quick, noAnswer, false, a, quick}},
		"a changed address":                     {known, {quick, b, false, b, quick}},
		"a changed address, without waiting":    {known, {slow, b, true, a, 0}, {slow, b, true, b, 0}},
		"a name that was deleted":               {known, {quick, noSuchName, true, a, 0}, {quick, noSuchName, true, noSuchName, quick}, known},
		"a late denial is the next one's cause": {{slow, noSuchName, true, noAnswer, limit}, {slow, noSuchName, true, noSuchName, limit}},
		"the first address refuses":             {{0, "10.0.0.8 " + b, true, b, 0}},
		"the first address is silent":           {{0, "10.0.0.9 " + b, true, b, nextAddressDelay}},
		"no address works: the first's error":   {{0, "10.0.0.8 10.0.0.9", true, refused, limit}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite()
				for i, d := range dials {
					s.mu.Lock()
					s.takes, s.answer = d.takes, d.answer
					s.mu.Unlock()
					dial, start := s.Dial, time.Now()
					if d.atOnce {
						dial = s.DialCached
					}
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					if got := outcome(dial(ctx, "tcp", "host:1")); got != d.want || time.Since(start) != d.after {
						t.Errorf("dial %d: got %s after %v, want %s after %v", i, got, time.Since(start), d.want, d.after)
					}
					cancel()
					synctest.Sleep(2 * slow)
				}
			})
		})
	}
}

func TestDialsShareALookUpAndLiteralAddressesNeedNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite()
		s.takes, s.answer = time.Second, "10.0.0.1"
		var all sync.WaitGroup
		for _, address := range []string{"host:1", "host:1", "host:1", "10.0.0.1:1"} {
			all.Go(func() {
				if got := outcome(s.Dial(t.Context(), "tcp", address)); got != "10.0.0.1" {
					t.Errorf("%s: got %s", address, got)
				}
			})
		}
		all.Wait()
		if s.asked != 1 {
			t.Errorf("got %d look-ups, want 1", s.asked)
		}
	})
}
