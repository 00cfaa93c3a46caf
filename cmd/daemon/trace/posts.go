package trace

import (
	"context"
	"slices"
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
	// batches are being posted, or were their pipeline's last. Accepted events stay until the next
	// batch, by which time the record has them.
	batches      []*postedBatch
	unconfirmed  map[postKey]alert.Version // each alert's newest post with an unknown result
	overflowedAt time.Time                 // when unconfirmed was last cleared because it was full
}

type postedBatch struct {
	pipeline   string
	versions   []alert.Version
	isFinished bool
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
	posted := s.posts.begin(s.pipeline, batch)
	delivery := s.Sink.Publish(ctx, batch, options)
	s.posts.finish(posted, batch, delivery)
	return delivery
}

// begin remembers a batch that is about to be posted, except for the connector's own events, which
// have a Kind.
func (p *postTracker) begin(pipeline string, batch []alert.Event) *postedBatch {
	posted := &postedBatch{pipeline: pipeline, versions: make([]alert.Version, 0, len(batch))}
	for i := range batch {
		if batch[i].Kind == "" {
			posted.versions = append(posted.versions, batch[i].Version)
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unconfirmed == nil {
		p.unconfirmed = map[postKey]alert.Version{}
	}
	p.batches = slices.DeleteFunc(p.batches, func(b *postedBatch) bool { return b.isFinished && b.pipeline == pipeline })
	p.batches = append(p.batches, posted)
	return posted
}

// finish remembers the batch's unconfirmed events, and keeps only its accepted versions.
func (p *postTracker) finish(posted *postedBatch, batch []alert.Event, delivery alert.Delivery) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, i := range delivery.Unconfirmed {
		e := &batch[i]
		key := postKey{pipeline: posted.pipeline, id: e.ID}
		if e.Kind == "" && e.Supersedes(p.unconfirmed[key]) {
			p.unconfirmed[key] = e.Version
		}
	}

	posted.isFinished = true
	posted.versions = posted.versions[:0]
	for i, result := range delivery.Results {
		e := &batch[i]
		if result != alert.EventAccepted || e.Kind != "" {
			continue
		}
		posted.versions = append(posted.versions, e.Version)
		key := postKey{pipeline: posted.pipeline, id: e.ID}
		if len(p.unconfirmed) > 0 && e.LastModified >= p.unconfirmed[key].LastModified {
			delete(p.unconfirmed, key)
		}
	}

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
	for _, b := range p.batches {
		for _, v := range b.versions {
			if id.IsZero() || id == v.ID {
				posts = append(posts, explain.Post{Pipeline: b.pipeline, Version: v, InLastBatch: true})
			}
		}
	}
	if len(posts) > maxPosts {
		return posts[:maxPosts], time.Now()
	}
	return posts, p.overflowedAt
}
