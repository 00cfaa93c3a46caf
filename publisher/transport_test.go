package publisher_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
)

func TestABusyDestinationFollowsItsNameToANewAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 2)
		defer s.close()
		var address atomic.Pointer[string]
		address.Store(new("lam1:80"))
		dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
			return s.net.Dialer("connector")(ctx, network, *address.Load())
		}
		s.d = destination(t, publisher.Config{Dial: dial, Endpoints: []publisher.EndpointConfig{{URL: "http://moog/events/x"}}})
		for range 30 {
			s.publish(t, 1)
			address.Store(new("lam2:80"))
			<-time.After(10 * time.Second)
		}
		if got := s.events(); got[0] != 12 || got[1] != 18 {
			t.Errorf("the old and the new server got %v events, want 12 and 18", got)
		}
	})
}

func TestAPausedLAMBlamesNoEvent(t *testing.T) {
	l := lam(t, publishertest.Options{User: "svc", Password: "current"})
	d := destination(t, publisher.Config{
		Lockout:   new(lockout.Guard),
		Endpoints: []publisher.EndpointConfig{{URL: l.URL(), Username: "svc", Password: "outdated"}},
	})
	for range 3 {
		got := d.Publish(t.Context(), events(20), withTest)
		if _, _, pending := count(got); pending != 20 || got.Err.RetryAfter == 0 || !d.SecretRejected() || l.Counts().Requests != 1 {
			t.Fatalf("got %d pending after %d requests: %+v", pending, l.Counts().Requests, got.Err)
		}
	}
}

func TestOneEventThatGets401DoesNotKeepALAMPaused(t *testing.T) {
	l, guard, batch := lam(t, publishertest.Options{}), new(lockout.Guard), events(64)
	l.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{{Status: 401, If: func(e []byte) bool { return bytes.Equal(e, batch[0].Body) }}}})
	d := destination(t, publisher.Config{Name: "lam", Lockout: guard, Endpoints: []publisher.EndpointConfig{{URL: l.URL(), Username: "svc", Password: "current"}}})
	check(t, d.Publish(t.Context(), batch, withTest), 0, 0, 64)
	guard.AllowRetry("lam", false)
	check(t, d.Publish(t.Context(), batch, withTest), 63, 1, 0)
	another := event(len(batch), 300)
	batch[0].ID = another.ID // the rejections of an alert that is known to be at fault cause no pause
	for range 3 {            // without a test event, this causes a pause
		d.Publish(t.Context(), batch[:1], alert.PublishOptions{})
	}
	guard.AllowRetry("lam", false)
	check(t, d.Publish(t.Context(), batch[:1], withTest), 0, 1, 0)
}
