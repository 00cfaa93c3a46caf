package convergence

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/publisher/publishertest"
)

// event is what a receiver understands of one event.
type event struct {
	key      string // by which the receiver merges
	alias    string // at Jira, where one key has several
	closes   bool
	modified time.Time // SCOM's LastModified, which identifies the version
	title    string    // empty unless a history of storms reads it
	text     string
	at       time.Time // of its arrival
	port     int       // at which it arrived, as destination.moves

	escalated  bool // a chat says so
	again      bool // a chat says that its rule has failed again
	resolved   bool // it closes because of SCOM's state Resolved
	needsOpen  bool // it opens nothing, as a pager's acknowledge
	unanswered bool // the connection was dropped after it was stored
	dropped    bool // it needed an open alert, and there was none
	inWindow   bool // a maintenance window has kept it from opening its alert
	searched   bool // it was in a refused request with others, so it arrived during the search for the refused ones
	notifies   bool // it has opened an incident, or people were shown it as an open alert
}

// fault is how a receiver misbehaves.
type fault string

const (
	healthy     fault = "works"
	slow        fault = "answers after 4 s"
	sluggish    fault = "answers after 1.5 s"
	rateLimited fault = "takes one request every 2 s"
	throttled   fault = "takes one request every 2 s, and sends no Retry-After"
	unavailable fault = "answers 503"
	notFound    fault = "answers 404 to everything"
	down        fault = "drops connections"
	mute        fault = "stores events and drops the connection"
	webPage     fault = "answers 200 with a web page"
	noSuccess   fault = `answers 200 with "success": false`
)

var faults = []fault{slow, sluggish, rateLimited, throttled, unavailable, notFound, down, mute, webPage, noSuccess}

// latency is how long an answer takes.
func (f fault) latency() time.Duration {
	switch f {
	case slow:
		return 4 * time.Second
	case sluggish:
		return 1500 * time.Millisecond
	}
	return 200 * time.Millisecond
}

// poison is the text for which a receiver's firewall refuses an alert.
const poison = "DROP TABLE"

// receiver is a server that keeps the state of alerts. It is safe for concurrent use.
type receiver struct {
	*dialect
	host    string
	server  *http.Server
	mail    *publishertest.MailServer // listens instead of server; nil for other dialects
	journal *journal
	pages   *pages
	tokens  atomic.Pointer[publishertest.OAuth] // nil: it demands none
	account *account                            // nil: it has no SyncBack
	// startedBy, and the same by SCOM's clock, are the test goroutine's: see site.noteStarts.
	startedBy, startDate time.Time
	usual                fault // between other faults; only the test's goroutine uses it

	mu           sync.Mutex // guards all below
	fault        fault
	faultSince   time.Time
	excused      spans     // when its own faults or settings may have delayed it
	busy         spans     // its requests
	slowKey      string    // the next request with this key takes slowRequestTime
	slowUntil    time.Time // no other request becomes slow before
	firewall     bool
	inWindow     bool // of maintenance
	checksCloses bool // the firewall also refuses closes
	labelSets    labelSets
	nextSlot     time.Time                   // of the rate limit
	deniedCloses map[string]bool             // by key: its close got a wrong 404
	searched     map[string]bool             // by key: event.searched of its next event
	accepted     int                         // requests
	denials      map[string][]int            // by key: accepted, at each wrong 404 to its close. Only different values are kept
	names        map[string]string           // of SCOM's alerts, by key
	stored       map[string][]event          // by key, in order of arrival
	ignored      []event                     // accepted, but not stored, because they repeat another or change nothing
	arrivals     []event                     // of all keys, in order
	open         map[string]bool             // by key
	aliases      map[portKey]map[string]bool // see applyToAlias
	ports        ports
}

func (s *site) newReceiver(host string, d *dialect) *receiver {
	r := &receiver{
		dialect: d, host: host, journal: &s.journal, pages: &s.pages, usual: healthy, fault: healthy, firewall: s.oneIn(2),
		deniedCloses: map[string]bool{}, denials: map[string][]int{}, searched: map[string]bool{},
		names: map[string]string{}, stored: map[string][]event{}, open: map[string]bool{},
		aliases: map[portKey]map[string]bool{},
	}
	r.server = &http.Server{Handler: http.HandlerFunc(r.guarded)}
	if d == email {
		s.serveMail(r)
	} else {
		go r.server.Serve(s.listen(host + ":80"))
	}
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if r.account != nil && req.Method == http.MethodGet && req.URL.Path != "/events" {
		r.account.ServeHTTP(w, req)
		return
	}
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return
	}
	if r.dialect == pagerDuty {
		r.pages.noteRequest(r, req.RemoteAddr, body)
	}
	r.mu.Lock()
	fault, at := r.fault, time.Now()
	status, answer := r.answerAtPort(req, body)
	r.busy.add(fault.latency())
	latency := max(fault.latency(), r.extraLatency(req.URL, body))
	r.mu.Unlock()

	w.Header().Set("Content-Type", "application/json")
	switch {
	case fault == down, fault == mute:
		panic(http.ErrAbortHandler)
	case fault == webPage:
		w.Header().Set("Content-Type", "text/html")
	case fault == rateLimited && status == http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "2")
	}
	<-time.After(latency) // a node may crash after its events were stored and before it has the answer
	if req.Context().Err() != nil {
		r.change(func() { r.noteAbandoned(at) })
	}
	w.WriteHeader(status)
	io.WriteString(w, answer)
}

// noteAbandoned notes that the sender has not waited for the answer to the events that were stored at this time. r.mu is held.
func (r *receiver) noteAbandoned(at time.Time) {
	for _, events := range r.stored {
		for i := range events { // after a slow request, its repeat may be stored already
			events[i].unanswered = events[i].unanswered || events[i].at.Equal(at)
		}
	}
}

// answer stores all events of a request, or none. r.mu is held.
func (r *receiver) answer(method string, target *url.URL, body []byte) (status int, answer string) {
	switch r.fault {
	case unavailable, down:
		return http.StatusServiceUnavailable, ""
	case notFound:
		r.noteDenial(target, body)
		return http.StatusNotFound, "404 page not found"
	case webPage:
		return http.StatusOK, "<html><head><title>Maintenance</title></head><body>We will be back soon.</body></html>"
	case noSuccess:
		return http.StatusOK, `{"success":false}`
	case rateLimited, throttled:
		if time.Now().Before(r.nextSlot) {
			return http.StatusTooManyRequests, ""
		}
		r.nextSlot = time.Now().Add(2 * time.Second)
	}
	if method != http.MethodPost && r.dialect == alertmanager {
		return r.toAlertmanager(method, nil)
	}
	if method != http.MethodPost {
		return http.StatusMethodNotAllowed, ""
	}
	events, err := r.eventsOf(target, body)
	if err != nil {
		return http.StatusBadRequest, fmt.Sprintf(`{"message":%q}`, err)
	}
	for _, e := range events {
		switch {
		case r.firewall && (!e.closes || r.checksCloses) && strings.Contains(e.text, poison):
			r.note(e, "refuses")
			for _, other := range events {
				r.searched[other.key] = len(events) > 1
			}
			return http.StatusBadRequest, `{"message":"suspicious content"}`
		case e.closes && !r.open[e.key] && r.unknownClose == refuseClose:
			r.note(e, "answers 404 to")
			return http.StatusNotFound, `{"message":"no such ticket"}`
		}
	}
	if r.account != nil && !slices.ContainsFunc(events, r.windowDrops) {
		if err := r.account.Take(body); err != nil {
			return http.StatusBadRequest, fmt.Sprintf(`{"message":%q}`, err)
		}
	}
	for _, e := range events {
		if e.alias == "" || r.applyToAlias(e) {
			r.store(e)
		} else {
			r.ignore(e)
		}
	}
	if r.accepted++; r.dialect == alertmanager {
		return r.toAlertmanager(method, body)
	}
	return r.status, r.receipt
}

// noteDenial keeps what the connector can learn from a wrong 404. One to an open alert shows that earlier ones may be wrong, too.
func (r *receiver) noteDenial(target *url.URL, body []byte) {
	events, err := r.eventsOf(target, body)
	if err != nil || len(events) != 1 {
		return
	}
	switch e := events[0]; {
	case e.closes:
		r.deniedCloses[e.key] = true
		r.denials[e.key] = slices.Compact(append(r.denials[e.key], r.accepted))
	case r.names[e.key] != "":
		maps.DeleteFunc(r.denials, func(_ string, outages []int) bool { return len(outages) < 2 })
	}
}

// windowDrops leaves out resolves: an incident that stays open for lack of one is a stated limit. r.mu is held.
func (r *receiver) windowDrops(e event) bool {
	return r.inWindow && !e.closes && !e.needsOpen && !r.open[e.key]
}

// ignore notes the arrival of an event that has no effect. r.mu is held.
func (r *receiver) ignore(e event) {
	e.at = time.Now()
	r.ignored = append(r.ignored, e)
}

func (r *receiver) store(e event) {
	e.inWindow = r.windowDrops(e)
	switch {
	case e.inWindow:
		r.note(e, "drops in its window")
	case !r.open[e.key] && (e.needsOpen || e.closes && r.unknownClose == ignoreClose):
		r.note(e, "accepts and ignores")
	case !e.closes && !r.open[e.key]:
		r.note(e, "opens a new "+r.item+" for")
	default:
		r.note(e, "stores")
	}
	e.at, e.dropped, e.unanswered = time.Now(), e.needsOpen && !r.open[e.key], r.fault == mute
	e.searched, r.searched[e.key] = r.searched[e.key], false
	e.port = r.ports.active
	delete(r.ports.left[e.port], e.key)
	isOpen := !e.closes && !e.dropped && !e.inWindow
	e.notifies = isOpen && (r.showsEnds || !r.open[e.key])
	r.stored[e.key] = append(r.stored[e.key], e)
	r.arrivals = append(r.arrivals, e)
	r.open[e.key] = isOpen
}

func (r *receiver) note(e event, verb string) {
	what := "version"
	if e.closes {
		what = "close"
	}
	name, known := r.names[e.key]
	if !known {
		name = e.key
	}
	r.journal.note(name, "%s:%d %s the %s of %s", r.host, firstPort+r.ports.active, verb, what, clock(e.modified))
}

// change calls f with r.mu held.
func (r *receiver) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// state reports whether the key is open, and lists its accepted events.
func (r *receiver) state(key string) (open bool, events []event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.open[key], slices.Clone(r.stored[key])
}

// otherKeys are the keys with events that belong to none of SCOM's alerts.
func (r *receiver) otherKeys() (keys []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key := range r.stored {
		if r.names[key] == "" {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
