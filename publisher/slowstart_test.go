package publisher_test

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

// servedBy makes a destination whose host "receiver" is the handler, on a network in memory.
func servedBy(t *testing.T, cfg publisher.Config, handler http.Handler) *publisher.Destination {
	network := pipenet.New()
	server := &http.Server{Handler: handler}
	go server.Serve(must(network.Listen("receiver:80")))
	t.Cleanup(func() { server.Close() })
	cfg.Dial = network.Dialer("connector")
	return destination(t, cfg)
}

func TestAReceiverThatIsTooSlowForABatchGetsSmallerOnes(t *testing.T) {
	for name, c := range map[string]struct {
		workers              int
		perRequest, perEvent time.Duration
	}{
		"one worker":                {1, 0, 80 * time.Millisecond},
		"one worker, just too slow": {1, 0, 65 * time.Millisecond},
		"slow to start":             {100, 6 * time.Second, 60 * time.Millisecond},
		"many workers":              {100, 0, 80 * time.Millisecond},
		"a second for each":         {100, 0, time.Second},
	} {
		for _, options := range []alert.PublishOptions{withTest, noOptions} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var received atomic.Int64
					workers := make(chan struct{}, c.workers)
					cfg := publisher.Config{Kind: publisher.Webhook{}, Endpoints: []publisher.EndpointConfig{{URL: "http://receiver/"}}}
					d := servedBy(t, cfg, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
						n := bytes.Count(must(io.ReadAll(r.Body)), []byte("{}"))
						received.Add(int64(n))
						workers <- struct{}{}
						select {
						case <-time.After(c.perRequest + time.Duration(n)*c.perEvent):
						case <-t.Context().Done():
						}
						<-workers
					}))
					const batches, size = 8, 500
					for i := range batches {
						got := d.Publish(t.Context(), slices.Repeat([]alert.Event{{Body: []byte("{}")}}, size), options)
						if i > 0 {
							check(t, got, size, 0, 0)
						}
					}
					if got, most := received.Load(), int64((batches+1)*size); got > most {
						t.Errorf("got %d events, want at most %d: only the first batch twice", got, most)
					}
				})
			})
		}
	}
}

func TestBatchesGrowAgainAfterATimeout(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *site) {
		l := s.lams[0]
		l.SetFaults(publishertest.Faults{Hang: true})
		s.publish(t, 500)
		l.SetFaults(publishertest.Faults{})
		synctest.Wait()
		for _, want := range []int{32, 16, 8, 4, 2, 1} {
			before := l.Counts().Requests
			s.publish(t, 500)
			if got := l.Counts().Requests - before; got != want {
				t.Errorf("got %d requests, want %d", got, want)
			}
		}
	})
}
