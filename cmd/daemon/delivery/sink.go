package delivery

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
)

// observedSink wraps the destination of a running pipeline. It tracks the state of the posts, and
// logs each post at level DEBUG. It is safe for concurrent use.
type observedSink struct {
	pipeline.Sink
	log hclog.Logger

	mu           sync.Mutex  // guards the fields below
	portWatched  bool        // the destination is down, and the post is retried as soon as its TCP port accepts connections
	postingSince []time.Time // starts of the calls of Publish in progress, the oldest first
}

// Publish posts the batch to the destination, and records the state of that post.
func (s *observedSink) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	began := time.Now()
	s.mu.Lock()
	s.postingSince = append(s.postingSince, began)
	s.mu.Unlock()
	d := s.Sink.Publish(ctx, batch, o)
	if s.log.IsDebug() {
		s.logPost(batch, d, time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.postingSince, began)
	s.postingSince = slices.Delete(s.postingSince, i, i+1)
	s.portWatched = d.Err != nil && d.Err.Recovered != nil && !d.Err.Ambiguous && d.Err.RetryAfter == 0
	return d
}

func (s *observedSink) logPost(batch []alert.Event, d alert.Delivery, took time.Duration) {
	accepted := lists.Count(d.Results, func(v alert.EventResult) bool { return v == alert.EventAccepted })
	args := []any{"events", len(batch), "accepted", accepted, "refused", len(d.Rejections), "took", took.Round(time.Millisecond).String()}
	if d.Err != nil {
		args = append(args, "lam", d.Err.Endpoint, "error", d.Err.Err)
	}
	s.log.Debug("posted to the destination", args...)
}

func (s *observedSink) isPortWatched() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.portWatched
}

// postingFor returns how long the oldest Publish in progress has lasted, or zero if there is none.
func (s *observedSink) postingFor() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.postingSince) == 0 {
		return 0
	}
	return time.Since(s.postingSince[0])
}
