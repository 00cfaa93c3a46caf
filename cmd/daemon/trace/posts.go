package trace

import (
	"context"
	"sync"
	"time"

	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
)

// maxPosts limits the posts that a node remembers or lists, because they must fit into a response
// between nodes.
const maxPosts = 2000

// postTracker remembers the events that a destination may have received although the record has no
// receipt for them. It need not outlive the process, since a trace never rules out a delivery from
// before the process started. The zero value is ready to use.
type postTracker struct {
	mu sync.Mutex // guards the fields below
	// lastBatch holds each pipeline's latest batch. Accepted events stay until the next batch, by
	// which time the record has them.
	lastBatch    map[string][]alert.Version
	unconfirmed  map[postKey]alert.Version // each alert's newest post with an unknown result
	overflowedAt time.Time                 // when unconfirmed was last cleared because it was full
}

type postKey struct {
	pipeline string
	id       alert.ID
}

// tracedSink reports each post of a pipeline to a postTracker.
type tracedSink struct {
	pipeline.Sink
	pipeline string
	posts    *postTracker
}

// Publish implements pipeline.Sink.
func (s tracedSink) Publish(ctx context.Context, batch []alert.Event, options alert.PublishOptions) alert.Delivery {
	s.posts.begin(s.pipeline, batch)
	delivery := s.Sink.Publish(ctx, batch, options)
	s.posts.finish(s.pipeline, batch, delivery)
	return delivery
}

// begin remembers a batch that is about to be posted, except for the connector's own events, which
// have a Kind.
func (p *postTracker) begin(pipeline string, batch []alert.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastBatch == nil {
		p.lastBatch = map[string][]alert.Version{}
		p.unconfirmed = map[postKey]alert.Version{}
	}
	versions := p.lastBatch[pipeline][:0]
	for i := range batch {
		if batch[i].Kind == "" {
			versions = append(versions, batch[i].Version)
		}
	}
	p.lastBatch[pipeline] = versions
}

// finish remembers the batch's unconfirmed events, and keeps only the accepted events in lastBatch.
func (p *postTracker) finish(pipeline string, batch []alert.Event, delivery alert.Delivery) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, i := range delivery.Unconfirmed {
		e := &batch[i]
		key := postKey{pipeline: pipeline, id: e.ID}
		if e.Kind == "" && e.Supersedes(p.unconfirmed[key]) {
			p.unconfirmed[key] = e.Version
		}
	}

	accepted := p.lastBatch[pipeline][:0]
	for i, result := range delivery.Results {
		e := &batch[i]
		if result != alert.EventAccepted || e.Kind != "" {
			continue
		}
		accepted = append(accepted, e.Version)
		key := postKey{pipeline: pipeline, id: e.ID}
		if len(p.unconfirmed) > 0 && e.LastModified >= p.unconfirmed[key].LastModified {
			delete(p.unconfirmed, key)
		}
	}
	p.lastBatch[pipeline] = accepted

	if len(p.unconfirmed) > maxPosts {
		clear(p.unconfirmed)
		p.overflowedAt = time.Now()
	}
}

// list returns the posts of one alert, or of all alerts if id is zero, and the time since which
// that list is complete.
func (p *postTracker) list(id alert.ID) (posts []explain.Post, completeSince time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, v := range p.unconfirmed {
		if id.IsZero() || id == key.id {
			posts = append(posts, explain.Post{Pipeline: key.pipeline, Version: v})
		}
	}
	for pipeline, versions := range p.lastBatch {
		for _, v := range versions {
			if id.IsZero() || id == v.ID {
				posts = append(posts, explain.Post{Pipeline: pipeline, Version: v, InLastBatch: true})
			}
		}
	}
	if len(posts) > maxPosts {
		return posts[:maxPosts], time.Now()
	}
	return posts, p.overflowedAt
}
