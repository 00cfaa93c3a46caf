package publisher

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Composer is implemented by a Kind that builds its own request bodies, instead of concatenating
// its events. Its RequestFormat has no Head and no Tail.
type Composer interface {
	// CountFitting returns how many of the first events fit into one call of Compose, at least one.
	CountFitting(events []alert.Event) int
	// Compose returns the bodies of the requests that deliver the events, in order. It returns none
	// if the receiver needs no request for them.
	Compose(events []alert.Event) [][]byte
}

// composeProgress counts the accepted requests of an event that needs several. Without it, a
// receiver that accepts one request and returns 429 for the next would get the first request
// forever.
type composeProgress struct {
	alert.Version
	accepted int
}

// sendPiece sends the requests for a piece, and stops at the first request that is not accepted.
// Only a Composer needs more than one request.
func (a *attempt) sendPiece(ctx context.Context, ep *endpoint, piece []int, timeout time.Duration) result {
	composer, isComposer := a.dest.cfg.Kind.(Composer)
	if !isComposer {
		return a.send(ctx, ep, a.batch, piece, timeout)
	}

	bodies := composer.Compose(a.events(piece))
	if len(bodies) == 0 {
		for _, i := range piece {
			a.results[i] = alert.EventUnneeded
		}
		return result{class: classDecided}
	}

	first := a.batch[piece[0]].Version
	if ep.progress.Version != first || ep.progress.accepted >= len(bodies) {
		ep.progress = composeProgress{Version: first}
	}
	for {
		out := a.send(ctx, ep, []alert.Event{{Body: bodies[ep.progress.accepted]}}, []int{0}, timeout)
		if out.class != classAccepted {
			out.partial = ep.progress.accepted > 0
			return out
		}
		ep.progress.accepted++
		if ep.progress.accepted == len(bodies) {
			ep.progress = composeProgress{}
			return out
		}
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
