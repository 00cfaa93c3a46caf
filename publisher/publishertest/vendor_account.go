package publishertest

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"
)

// VendorConditions are the faults of PagerDuty or ServiceNow in addition to Faults. Among the
// Faults, only Down also affects reads.
type VendorConditions struct {
	ReadStatus int           // if set, the status of every read; 200 returns an HTML page, like a sleeping instance
	ReadHangs  bool          // a read gets no response until the client disconnects
	ReadDelay  time.Duration // duration of each read; the records are read halfway through
	FailEvery  int           // every nth read gets 502 from a gateway, and still counts against the limit
	Padding    int           // empty entries added to every list, regardless of the client's limit
	ClockAhead time.Duration // how far the vendor's clock is ahead, in new records and in the Date header; may be negative
	EventDelay time.Duration // between accepting an event and its effect
}

// account turns received events into a vendor's records. It does so lazily, whenever the records
// are accessed, and therefore needs no goroutine.
type account struct {
	inbox   *Receiver
	process func(event []byte) // applies one event; called with stateMu held
	runJobs func()             // runs the vendor's timers when simulatedTime advances; called with stateMu held

	stateMu       sync.Mutex // guards the fields below, and the vendor's records
	conditions    VendorConditions
	processed     int       // how many of the inbox's events have been processed
	simulatedTime time.Time // the time up to which the records are complete, by the test's clock
	reads         int
}

// SetConditions replaces the conditions. A new EventDelay also applies to events that are still
// unprocessed.
func (a *account) SetConditions(c VendorConditions) {
	defer a.lockAndUpdate()()
	a.conditions = c
}

// Take adds the events of a request that a test's own server has accepted, regardless of faults and quota.
func (a *account) Take(body []byte) error {
	events, err := a.inbox.opts.dialect.scan(body)
	if err == nil {
		a.inbox.record(envelope{events: events}, len(body))
	}
	return err
}

// Reads counts the requests to the read API, which Counts does not include.
func (a *account) Reads() int {
	defer a.lockAndUpdate()()
	return a.reads
}

// lockAndUpdate locks the records, and brings them up to date.
func (a *account) lockAndUpdate() (unlock func()) {
	a.stateMu.Lock()
	for _, e := range a.unprocessedEvents() {
		due := e.At.Add(a.conditions.EventDelay)
		if due.After(time.Now()) {
			break
		}
		a.advance(due)
		a.process(e.Body)
		a.processed++
	}
	a.advance(time.Now())
	return a.stateMu.Unlock
}

func (a *account) unprocessedEvents() []Event {
	a.inbox.mu.Lock()
	defer a.inbox.mu.Unlock()
	all := a.inbox.store.full
	a.processed = min(a.processed, len(all)) // Reset empties the store
	return all[a.processed:]
}

func (a *account) advance(to time.Time) {
	if to.After(a.simulatedTime) {
		a.simulatedTime = to
		a.runJobs()
	}
}

// now returns the vendor's time. Both vendors keep whole seconds.
func (a *account) now() time.Time {
	return a.simulatedTime.Add(a.conditions.ClockAhead).UTC().Truncate(time.Second)
}

// setDate sets the Date header. It deliberately processes no events, so that an account that is
// never read builds no records.
func (a *account) setDate(w http.ResponseWriter) {
	a.stateMu.Lock()
	defer a.stateMu.Unlock()
	w.Header().Set("Date", time.Now().Add(a.conditions.ClockAhead).UTC().Format(http.TimeFormat))
}

// serveRead calls read with the records locked. It writes the response after unlocking, so that a
// stalled client cannot hold the lock.
func (a *account) serveRead(w http.ResponseWriter, r *http.Request, read func(http.Header, *http.Request) (int, object)) {
	a.sleepHalfReadDelay(r)
	unlock := a.lockAndUpdate()
	a.reads++
	conditions := a.conditions
	readNumber := a.reads
	status, response := read(w.Header(), r)
	unlock()

	a.sleepHalfReadDelay(r)
	switch {
	case conditions.ReadHangs:
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	case conditions.ReadStatus == http.StatusOK:
		w.Write([]byte("<html><body>Please log on</body></html>"))
	case conditions.FailEvery > 0 && readNumber%conditions.FailEvery == 0:
		clear(w.Header())
		a.setDate(w)
		http.Error(w, "Bad Gateway", http.StatusBadGateway)
	default:
		respondJSON(w, status, withPadding(response, conditions.Padding))
	}
}

// sleepHalfReadDelay simulates the network time of a read in one direction.
func (a *account) sleepHalfReadDelay(r *http.Request) {
	a.stateMu.Lock()
	d := a.conditions.ReadDelay / 2
	a.stateMu.Unlock()
	if d > 0 {
		a.inbox.sleep(r, d)
	}
}

// withPadding appends n empty objects to each list in the response.
func withPadding(response object, n int) object {
	for name, member := range response {
		if list, is := member.([]object); is && n > 0 {
			text, _ := json.Marshal(append(list, object{})) // cannot fail: the values are texts, numbers and times
			response[name] = json.RawMessage(strings.TrimSuffix(string(text), "]") + strings.Repeat(",{}", n-1) + "]")
		}
	}
	return response
}

// object is a JSON object.
type object = map[string]any

func pageOf[T any](all []T, offset, limit int) []T {
	rest := all[min(offset, len(all)):]
	return rest[:min(limit, len(rest))]
}
