package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Limits of the event stream.
const (
	// maxListeners limits the clients of the stream. Each costs a connection and a copy of every
	// event.
	maxListeners = 64
	// statusCheckInterval is how often the status is checked for a significant change.
	statusCheckInterval = time.Second
	// idleUpdateInterval is how often an event is sent without such a change, to refresh the
	// figures.
	idleUpdateInterval = 3 * time.Second
	// streamWriteTimeout is how long a write to a client may block.
	streamWriteTimeout = 10 * time.Second
)

var errTooManyListeners = newStatusError(http.StatusServiceUnavailable, "too many listeners at this moment",
	"read /api/v1/status every few seconds instead, or close pages that are not needed")

// eventCache holds the latest status and the events rendered from it, which all listeners of a
// topic share. The zero value is ready to use.
type eventCache struct {
	mu        sync.Mutex // guards the fields below
	fetchedAt time.Time
	status    v1.Status
	changeKey string // see changeKeyOf
	// Each function in events renders its event once. It runs outside the lock, because rendering a
	// page may read from disk.
	events map[topicKey]func() (string, error)
}

// The formats of an event.
const (
	formatStatus = "status" // the status as JSON
	formatPage   = "page"   // the changing part of a page, rendered by the page's template
)

// topic selects the events that a listener receives.
type topic struct {
	format, page string
	zone         *time.Location
	filters      url.Values
}

// topicKey is a topic in a form that can be compared.
type topicKey struct{ format, page, zone, filters string }

// latestEvent returns changeKeyOf the current status, and a function that renders the event for a
// topic. It refreshes the cached status if that is too old.
func (s *server) latestEvent(ctx context.Context, t topic) (changeKey string, render func() (string, error)) {
	cache := &s.eventCache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.events == nil || time.Since(cache.fetchedAt) >= statusCheckInterval*9/10 {
		cache.status = s.deps.Status()
		cache.fetchedAt = time.Now()
		cache.changeKey = changeKeyOf(cache.status)
		cache.events = map[topicKey]func() (string, error){}
	}

	zone := t.zone.String() + cache.fetchedAt.In(t.zone).Format("-0700")
	key := topicKey{format: t.format, page: t.page, zone: zone, filters: t.filters.Encode()}
	status := cache.status
	if cache.events[key] == nil {
		cache.events[key] = sync.OnceValues(func() (string, error) {
			text, err := s.renderEventData(context.WithoutCancel(ctx), t, status) // other listeners may outlast this one
			return "event: " + t.format + "\n" + dataFields(text) + "\n", err
		})
	}
	return cache.changeKey, cache.events[key]
}

// renderEventData renders the payload of an event.
func (s *server) renderEventData(ctx context.Context, t topic, status v1.Status) (string, error) {
	if t.format == formatPage {
		return s.renderLivePage(ctx, t.page, page.Frame{Status: status, Zone: t.zone, Query: t.filters, Update: true})
	}
	text, err := marshalJSON(status)
	return string(text), err
}

// dataFields formats text as the data fields of a server-sent event. CR, LF and CRLF all end a
// field, so each line gets the prefix, and untrusted text cannot start a field of its own.
func dataFields(text string) string {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	return "data: " + strings.ReplaceAll(text, "\n", "\ndata: ") + "\n"
}

// changeKeyOf returns a string that changes when the status changes significantly, such as in the
// leader, the verdict or an error. It ignores ages and throughput.
func changeKeyOf(s v1.Status) string {
	var b strings.Builder
	fmt.Fprint(&b, s.Verdict, s.Leader, s.Token, s.Config.Version, s.Parked.Count, s.Refused.Count,
		s.Outbox.Pending, s.Outbox.Error, s.Maintenance, s.Warnings, s.Store.Fault)
	for _, m := range s.Members {
		fmt.Fprint(&b, m.Node, m.Voter, m.Part, m.Leader, m.Fault, m.Maintenance)
	}
	for _, c := range s.SCOM {
		fmt.Fprint(&b, c.State, c.InUse, c.LastError)
	}
	for _, l := range s.LAMs {
		fmt.Fprint(&b, l.State, l.InUse, l.LastError)
	}
	return b.String()
}

// events serves the stream of server-sent events, which carry either the status as JSON or the
// changing part of a page.
func (s *server) events(w http.ResponseWriter, r *http.Request) {
	wanted := topic{format: formatStatus, zone: time.UTC}
	switch as := r.URL.Query().Get("as"); as {
	case "", formatStatus:
	case formatPage:
		wanted = topic{format: formatPage, page: r.URL.Query().Get("page"), zone: s.lenientFrame(r).Zone, filters: filtersOf(r.URL.Query())}
	default:
		writeError(w, fmt.Errorf("%w: as=%s; it can be status or page", errBadRequest, human.Clip(as, 40)))
		return
	}

	select {
	case s.listenerSlots <- struct{}{}:
		defer func() { <-s.listenerSlots }()
	default:
		writeError(w, errTooManyListeners)
		return
	}

	header := w.Header()
	header.Set("Content-Type", "text/event-stream; charset=utf-8")
	header.Set("Cache-Control", "no-store, no-transform") // a compressing proxy would buffer the events
	header.Set("X-Accel-Buffering", "no")                 // turns off buffering in nginx
	stream := eventStream{w: w, controller: http.NewResponseController(w)}
	stream.controller.SetReadDeadline(time.Time{}) //nolint:errcheck // without it the stream ends early, and the listener reconnects
	if r.Method == http.MethodHead || stream.send("retry: 2000\n\n") != nil {
		return
	}
	s.streamEvents(r, stream, wanted)
}

// streamEvents sends events until the listener disconnects or stalls, its token becomes invalid, or
// the server shuts down.
func (s *server) streamEvents(r *http.Request, stream eventStream, wanted topic) {
	ctx := r.Context()
	shutdown := shutdownContext(ctx).Done()
	tick := time.NewTicker(statusCheckInterval)
	defer tick.Stop()

	var sentKey string
	var sentAt time.Time
	for s.mayRead(r) {
		event := ":\n\n" // a keep-alive, since proxies close idle connections; it also detects a lost listener
		if changeKey, render := s.latestEvent(ctx, wanted); changeKey != sentKey ||
			time.Since(sentAt) >= idleUpdateInterval-statusCheckInterval/2 {
			var err error
			if event, err = render(); err != nil { // fails only if our own values cannot be rendered
				return
			}
			sentKey = changeKey
			sentAt = time.Now()
		}
		if stream.send(event) != nil {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		case <-shutdown:
			stream.send("event: stopping\n" + dataFields(s.deps.Status().Node) + "\n") //nolint:errcheck // the listener may be gone already
			return
		}
	}
}

// shutdownContext returns a context that is cancelled when the server shuts down. That never happens
// unless the server came from NewServer.
func shutdownContext(ctx context.Context) context.Context {
	shutdown, _ := ctx.Value(shutdownKey{}).(context.Context)
	return cmp.Or(shutdown, context.Background())
}

// eventStream writes to a long-lived response, and flushes after each write.
type eventStream struct {
	w          http.ResponseWriter
	controller *http.ResponseController
}

func (s eventStream) send(text string) error {
	s.controller.SetWriteDeadline(time.Now().Add(streamWriteTimeout)) //nolint:errcheck // a recorder in a test has none
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	return s.controller.Flush()
}
