package delivery

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/daemon/health"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// sink is one pipeline's destination while the pipeline runs. It remembers the titles of alerts that were not accepted, and logs
// each post at level DEBUG.
type sink struct {
	poller.Sink
	pipeline string
	log      hclog.Logger

	mu      sync.Mutex // guards what follows
	titles  map[alert.ID]health.Title
	watched bool      // the destination is away, and is tried at once when its port answers again
	posting time.Time // since when a Publish is under way; zero: none is
}

func newSink(to poller.Sink, pipeline string, log hclog.Logger) *sink {
	return &sink{Sink: to, pipeline: pipeline, log: log, titles: map[alert.ID]health.Title{}}
}

// maxTitles are remembered; a pipeline shows far fewer. maxTitle bounds a name and a host, as in SCOM's own console.
const maxTitles, maxTitle = 1000, 255

// Publish implements poller.Sink.
func (s *sink) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	began := time.Now()
	s.mu.Lock()
	s.posting = began
	s.mu.Unlock()
	d := s.Sink.Publish(ctx, batch, o)
	if s.log.IsDebug() {
		s.tell(batch, d, time.Since(began))
	}
	s.note(batch, d)
	return d
}

func (s *sink) tell(batch []alert.Event, d alert.Delivery, took time.Duration) {
	accepted := 0
	for _, v := range d.Verdicts {
		if v == alert.Accepted {
			accepted++
		}
	}
	args := []any{"pipeline", s.pipeline, "events", len(batch), "accepted", accepted, "refused", len(d.Refusals), "took", took.Round(time.Millisecond).String()}
	if d.Err != nil {
		args = append(args, "lam", d.Err.LAM, "error", d.Err.Err)
	}
	s.log.Debug("posted to the destination", args...)
}

func (s *sink) note(batch []alert.Event, d alert.Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.posting = time.Time{}
	s.watched = d.Err != nil && d.Err.Back != nil && !d.Err.Ambiguous
	if len(s.titles) >= maxTitles {
		clear(s.titles)
	}
	for _, r := range d.Refusals {
		s.name(batch[r.Index])
	}
	if d.Err != nil {
		for _, r := range d.Err.Suspects {
			s.name(batch[r.Index])
		}
	}
	if d.Err != nil && !d.Err.ID.IsZero() {
		if i := slices.IndexFunc(batch, func(e alert.Event) bool { return e.ID == d.Err.ID }); i >= 0 {
			s.name(batch[i])
		}
	}
}

// name remembers what an alert is called. s.mu is held.
func (s *sink) name(e alert.Event) {
	if _, known := s.titles[e.ID]; known || e.Kind != "" {
		return
	}
	title := health.Title{Name: human.Clip(e.Facts.Name, maxTitle), Host: human.Clip(e.Facts.Host, maxTitle)}
	if title.Name == "" || e.Facts.Gone { // without a record there are no facts, and SCOM has none of an alert that it has removed
		title = health.TitleOf(bytes.NewReader(e.Body))
	}
	s.titles[e.ID] = title
}

// titleOf is the title of an alert that a LAM has not accepted; empty for others.
func (s *sink) titleOf(id alert.ID) health.Title {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.titles[id]
}

func (s *sink) isWatched() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watched
}

// postingFor is how long the present Publish has lasted; zero if there is none.
func (s *sink) postingFor() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.posting.IsZero() {
		return 0
	}
	return time.Since(s.posting)
}
