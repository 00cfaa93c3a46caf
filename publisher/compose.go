package publisher

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Composer is implemented by a Kind that builds its own request bodies, instead of concatenating
// its events. Its RequestFormat has no Head and no Tail.
type Composer interface {
	// CountFitting returns how many of the first events fit into one call of Compose, at least one.
	CountFitting(events []alert.Event) int
	// Compose returns the requests that deliver the events, in order. It returns none if the receiver
	// needs no request for them.
	Compose(events []alert.Event) []Request
}

// Request is one POST that a Composer has built.
type Request struct {
	Body    []byte
	Subpath string // as in alert.Event
}

// composeProgress counts the accepted requests of each event that needs several. Without it, a
// receiver that accepts one request and returns 429 for the next would get the first request
// forever.
type composeProgress map[composedEvent]int

// composedEvent identifies the requests of an event. At its next try, the same version or kind of
// alarm may need other requests, which their number shows.
type composedEvent struct {
	version  alert.Version
	kind     string
	requests int
}

func (a *attempt) dropOtherProgress() {
	for _, ep := range a.dest.endpoints {
		maps.DeleteFunc(ep.progress, func(c composedEvent, _ int) bool {
			return !slices.ContainsFunc(a.batch, func(e alert.Event) bool { return e.Version == c.version })
		})
	}
}

// CountFitting returns how many of the first events fit into one call of a Composer, at least one.
// For other Kinds, it returns len(events).
func (d *Destination) CountFitting(events []alert.Event) int {
	composer, isComposer := d.cfg.Kind.(Composer)
	if !isComposer {
		return len(events)
	}
	return composer.CountFitting(events)
}

// sendPiece sends the requests for a piece, and stops at the first request that is not accepted.
// Only a Composer needs more than one request.
func (a *attempt) sendPiece(ctx context.Context, ep *endpoint, piece []int, timeout time.Duration) result {
	composer, isComposer := a.dest.cfg.Kind.(Composer)
	if !isComposer {
		return a.send(ctx, ep, a.batch, piece, timeout)
	}

	requests := composer.Compose(a.events(piece))
	if len(requests) == 0 {
		for _, i := range piece {
			a.results[i] = alert.EventUnneeded
		}
		return result{class: classDecided}
	}

	first := composedEvent{version: a.batch[piece[0]].Version, kind: a.batch[piece[0]].Kind, requests: len(requests)}
	for i := ep.progress[first]; ; i++ {
		request := alert.Event{Body: requests[i].Body, Subpath: requests[i].Subpath}
		if len(piece) == 1 { // a pause may apply to single events
			request.Version = first.version
			request.Kind = first.kind
		}
		out := a.send(ctx, ep, []alert.Event{request}, []int{0}, timeout)
		if out.class != classAccepted {
			out.partial = i > 0
			return out
		}
		if i == len(requests)-1 {
			delete(ep.progress, first)
			return out
		}
		ep.progress[first] = i + 1
	}
}

// splitForComposer splits the pieces further if the Kind is a Composer, so that each fits into one
// call of Compose.
func (a *attempt) splitForComposer(pieces [][]int) [][]int {
	composer, isComposer := a.dest.cfg.Kind.(Composer)
	if !isComposer {
		return pieces
	}
	var fitting [][]int
	for _, piece := range pieces {
		for events := a.events(piece); len(piece) > 0; {
			n := composer.CountFitting(events)
			fitting = append(fitting, piece[:n:n])
			piece = piece[n:]
			events = events[n:]
		}
	}
	return fitting
}

func (a *attempt) events(piece []int) []alert.Event {
	return lists.Map(piece, func(i int) alert.Event { return a.batch[i] })
}

// CompactJSON encodes v as JSON without HTML escaping, which would multiply the size of some texts.
// It panics if v cannot be encoded.
func CompactJSON(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(err) // callers pass only plain data
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
