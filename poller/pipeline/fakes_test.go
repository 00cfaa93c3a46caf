package pipeline

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

func id(n int) alert.ID {
	var i alert.ID
	binary.BigEndian.PutUint64(i[8:], uint64(n)+1)
	return i
}

// fakeSCOM is a table of alerts that changes with the (fake) clock. It shows one row per alert: the newest
// version that has been committed by now.
type fakeSCOM struct {
	mu       sync.Mutex
	alerts   map[alert.ID][]*change
	byTime   []*change     // all that there ever were, by LastModified: the database's index
	skew     time.Duration // of the console's and the database's clock against ours
	ahead    time.Duration // of the console's clock against the database's
	noDate   bool
	perPoll  time.Duration // how long an answer takes
	perRow   time.Duration
	takes    func(q alert.Query) time.Duration // how long the answer to a question takes; nil: perPoll
	twice    bool                              // every third row is shown twice
	broken   []alert.Row                       // shown in every answer to a delta question
	nameless alert.ID                          // shown without an id where it is asked for
	again    func(alert.ID) *alert.Alert       // a second row of an alert that is asked for
	outside  map[alert.ID]bool                 // of the groups: shown only to a query by id that ignores them
	blind    bool                              // shows nothing, and answers all the same
	fault    func(q alert.Query) error         // asked first; an error cuts the answer after cut rows
	cut      int                               // rows shown before fault's error
	polls    []alert.Query                     // completely read ones, in order
	asked    int                               // all polls
	shown    map[alert.Version]bool            // versions of completely read answers in this term
	pollsAt  []time.Time
	meter    meter
}

type change struct {
	a       alert.Alert
	visible time.Time // our clock
}

func newSCOM() *fakeSCOM {
	return &fakeSCOM{alerts: make(map[alert.ID][]*change), shown: map[alert.Version]bool{}}
}

func (s *fakeSCOM) now() time.Time { return time.Now().UTC().Add(s.skew) }

// set changes an alert now; it becomes visible after late.
func (s *fakeSCOM) set(n int, state uint8, late time.Duration) alert.Version {
	return s.setAt(n, state, s.now(), late)
}

func (s *fakeSCOM) setAt(n int, state uint8, at time.Time, late time.Duration) alert.Version {
	return s.put(alert.Alert{ID: id(n), LastModified: at, ResolutionState: state, Name: "disk full"}, late)
}

func (s *fakeSCOM) put(a alert.Alert, late time.Duration) alert.Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.LastModified = a.LastModified.Truncate(time.Millisecond)
	if cs := s.alerts[a.ID]; len(cs) > 0 {
		// Two changes in one instant of the fake clock still have different times, by the grain of SCOM's database.
		if last := cs[len(cs)-1].a.LastModified; !a.LastModified.After(last) && last.Sub(a.LastModified) < 100*time.Millisecond {
			a.LastModified = last.Add(4 * time.Millisecond)
		}
	}
	c := &change{a: a, visible: time.Now().Add(late)}
	s.alerts[a.ID] = append(s.alerts[a.ID], c)
	s.byTime = slices.Insert(s.byTime, s.firstFrom(alert.MillisOf(a.LastModified)+1), c)
	return a.Version()
}

// replace makes a the only version of its alert, whatever its time.
func (s *fakeSCOM) replace(a alert.Alert) {
	s.mu.Lock()
	delete(s.alerts, a.ID)
	s.mu.Unlock()
	s.put(a, 0)
}

func (s *fakeSCOM) groom(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.alerts, id(n))
}

// last is the newest visible version of each alert.
func (s *fakeSCOM) last() map[alert.ID]alert.Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := make(map[alert.ID]alert.Version)
	for _, a := range s.answer(alert.Query{}) {
		m[a.ID] = a.Version()
	}
	return m
}

// questions is how many were asked, and how many of them answered to the end.
func (s *fakeSCOM) questions() (asked, answered int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked, len(s.polls)
}

// change sets what the fake does from now on.
func (s *fakeSCOM) change(set func(s *fakeSCOM)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	set(s)
}

// newestOf is the version of an alert that SCOM shows now; nil: none.
func (s *fakeSCOM) newestOf(id alert.ID) (newest *alert.Alert) {
	now := time.Now()
	for _, c := range s.alerts[id] {
		if !c.visible.After(now) && (newest == nil || !c.a.LastModified.Before(newest.LastModified)) {
			newest = &c.a
		}
	}
	return newest
}

// firstFrom is the place in byTime of the first change that is not before m.
func (s *fakeSCOM) firstFrom(m alert.Millis) int {
	return sort.Search(len(s.byTime), func(i int) bool { return alert.MillisOf(s.byTime[i].a.LastModified) >= m })
}

// answer is what a question finds now, in no order.
func (s *fakeSCOM) answer(q alert.Query) (all []*alert.Alert) {
	if s.blind {
		return nil
	}
	if len(q.IDs) > 0 {
		for _, id := range q.IDs {
			if a := s.newestOf(id); a != nil {
				all = append(all, a)
			}
		}
		return all
	}
	from, to := 0, len(s.byTime)
	if !q.OpenOrChanged {
		if from = s.firstFrom(q.From / 1000 * 1000); q.To != 0 {
			to = max(from, s.firstFrom(q.To))
		}
	}
	for _, c := range s.byTime[from:to] {
		if a := &c.a; matches(q, a) && s.newestOf(a.ID) == a {
			all = append(all, a)
		}
	}
	rand.New(rand.NewPCG(uint64(s.asked), 1)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func matches(q alert.Query, a *alert.Alert) bool {
	m := alert.MillisOf(a.LastModified)
	changed := m >= q.From/1000*1000 && (q.To == 0 || m < q.To)
	if q.Open && q.OpenOrChanged {
		return changed || !a.Closed()
	}
	return changed && (!q.Open || !a.Closed())
}

func (s *fakeSCOM) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	s.mu.Lock()
	s.asked++
	var fault error
	if s.fault != nil {
		fault = s.fault(q)
	}
	date := s.now().Add(s.ahead).Truncate(time.Second)
	rows := s.answer(q)
	if len(q.IDs) == 0 || q.InGroups {
		rows = slices.DeleteFunc(rows, func(a *alert.Alert) bool { return s.outside[a.ID] })
	}
	broken := slices.Clone(s.broken)
	cut, twice, perPoll, perRow := s.cut, s.twice, s.perPoll, s.perRow
	if s.takes != nil {
		perPoll = s.takes(q)
	}
	again, nameless := s.again, s.nameless
	s.mu.Unlock()

	began, n := time.Now(), 0
	defer s.meter.query(q, &n)()
	if !retry.Sleep(ctx, perPoll) {
		return alert.Response{}, ctx.Err()
	}
	if fault != nil && cut == 0 {
		return alert.Response{}, fault
	}
	show := func(r alert.Row) error {
		if fault != nil && n >= cut {
			return fault
		}
		n++
		if perRow > 0 && !retry.Sleep(ctx, perRow) {
			return ctx.Err()
		}
		return row(r)
	}
	var now alert.Alert // valid until the next one, as in a real answer
	for _, a := range rows {
		for range 1 + min(1, n%3)*boolInt(twice) {
			now = *a
			if err := show(alert.Row{Alert: &now, ID: a.ID}); err != nil {
				return alert.Response{}, err
			}
		}
	}
	if !q.Open && len(q.IDs) == 0 {
		for _, r := range broken {
			if err := show(r); err != nil {
				return alert.Response{}, err
			}
		}
	}
	if again != nil && len(q.IDs) == 1 {
		a := again(q.IDs[0])
		if err := show(alert.Row{Alert: a, ID: a.ID}); err != nil {
			return alert.Response{}, err
		}
	}
	if !nameless.IsZero() && slices.Contains(q.IDs, nameless) {
		if err := show(alert.Row{Raw: []byte(`{}`), Err: errors.New("id is missing")}); err != nil {
			return alert.Response{}, err
		}
	}
	if fault != nil {
		return alert.Response{}, fault
	}
	if err := ctx.Err(); err != nil {
		return alert.Response{}, err
	}
	s.mu.Lock()
	s.polls, s.pollsAt = append(s.polls, q), append(s.pollsAt, began)
	for _, a := range rows {
		s.shown[a.Version()] = true
	}
	s.mu.Unlock()
	ans := alert.Response{ServerDate: alert.MillisOf(date), Rows: n, Duration: time.Since(began), Console: "scom1"}
	if s.noDate {
		ans.ServerDate = 0
	}
	return ans, nil
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (s *fakeSCOM) setFault(f func(q alert.Query) error) {
	s.mu.Lock()
	s.fault = f
	s.mu.Unlock()
}

func faultAll(class alert.FaultClass) func(alert.Query) error {
	return func(alert.Query) error {
		return &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, Err: errors.New("switched off")}
	}
}

// fakeWorkflows finds every alert's rule once found is closed. Until then a look-up hangs.
type fakeWorkflows struct {
	found chan struct{}
	known sync.Map // by id
}

func (w *fakeWorkflows) Workflow(id alert.ID, _ bool) *alert.Workflow {
	if _, known := w.known.Load(id); known {
		return &alert.Workflow{}
	}
	return nil
}

func (*fakeWorkflows) IsPendingOrFailed(alert.ID) bool     { return true }
func (*fakeWorkflows) SuccessfulLookupTime() time.Duration { return 0 }
func (*fakeWorkflows) ForgetMissingRules()                 {}

func (w *fakeWorkflows) LookUpWorkflows(ctx context.Context, alerts []alert.WorkflowRef, _ bool) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-w.found:
	}
	for _, a := range alerts {
		w.known.Store(a.ID, true)
	}
	return nil
}

// fakeLAM takes events, and remembers.
type fakeLAM struct {
	mu       sync.Mutex
	away     bool
	back     chan struct{} // of what it answers while away
	every    int           // every n-th request is answered 502
	slow     time.Duration // an answer takes so long
	refuse   func(e alert.Event) bool
	refuseDo string        // the cure it knows
	status   int           // of its refusals; 400 if 0
	wants    time.Duration // Retry-After while away
	mark     uint64        // accepted requests
	merged   time.Time     // of the last request's options
	requests int
	posted   []int // events of each request
	got      []taken
	bodies   []string // of got, where they are not the fakeEncoder's
	encoded  bool
	own      []string            // "kind severity"
	onTaken  func([]alert.Event) // after the acceptance, before the answer arrives
}

type taken struct {
	v                  alert.Version
	at                 time.Time
	follows, escalated bool
}

func (l *fakeLAM) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	l.mu.Lock()
	slow := l.slow
	l.mu.Unlock()
	slept := retry.Sleep(ctx, slow)
	l.mu.Lock()
	defer l.mu.Unlock()
	d := alert.Delivery{Results: make([]alert.EventResult, len(batch))}
	if !slept {
		d.Err = &alert.Outage{Endpoint: "lam1", Err: ctx.Err()}
		return d
	}
	l.requests++
	l.merged = o.LastMerge
	l.posted = append(l.posted, len(batch))
	if l.away || l.every > 0 && l.requests%l.every == 0 {
		d.Err = &alert.Outage{Endpoint: "lam1", Recovered: l.back, RetryAfter: l.wants, Err: errors.New("502 bad gateway")}
		return d
	}
	var taken []alert.Event
	for i, e := range batch {
		if l.refuse != nil && l.refuse(e) {
			d.Results[i] = alert.EventRejected
			d.Rejections = append(d.Rejections, alert.Rejection{
				Index:         i,
				Endpoint:      "lam1",
				Status:        cmp.Or(l.status, 400),
				ResponseText:  "no",
				AcceptedCount: l.mark,
				Summary:       "LAM lam1 refuses it",
				Remedy:        cmp.Or(l.refuseDo, "look at it"),
			})
			continue
		}
		d.Results[i] = alert.EventAccepted
		taken = append(taken, e)
	}
	if len(taken) > 0 {
		l.mark++
		l.keep(taken)
	}
	return d
}

// session is one term's way to a LAM whose requests have several events. Its calls must not overlap.
type session struct {
	*fakeLAM
	inside atomic.Bool
}

func (s *session) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	if !s.inside.CompareAndSwap(false, true) {
		panic("calls of Publish overlap")
	}
	defer s.inside.Store(false)
	return s.fakeLAM.Publish(ctx, batch, o)
}

func (l *fakeLAM) keep(events []alert.Event) {
	for _, e := range events {
		if e.Kind != "" {
			l.own = append(l.own, string(e.Body))
			continue
		}
		if l.encoded {
			l.bodies = append(l.bodies, string(e.Body))
		} else if got, want := string(e.Body), body(e.Version); got != want {
			panic("event of " + want + " has the body " + got)
		}
		l.got = append(l.got, taken{e.Version, time.Now(), e.IsUpdate, e.Escalated})
	}
	if l.onTaken != nil {
		l.onTaken(events)
	}
}

// TestWith: this one knows what it refuses.
func (l *fakeLAM) ForgetFailure() {}

func (l *fakeLAM) Probe(context.Context) bool { return false }

func (l *fakeLAM) IsRejectionProven(r alert.Rejection) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mark > r.AcceptedCount
}

func (l *fakeLAM) set(f func(l *fakeLAM)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l)
}

// posts is how many events each request had since the fault began.
func (l *fakeLAM) posts() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.posted)
}

func (l *fakeLAM) taken() []taken {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.got)
}

func (l *fakeLAM) owns() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.own)
}

func body(v alert.Version) string {
	return fmt.Sprintf(`"%x %d %d"`, v.ID[8:], v.LastModified, v.State)
}

// fakeEncoder makes events whose body names the version.
type fakeEncoder struct {
	wants  func(a *alert.Alert) bool
	refuse func(a *alert.Alert) bool
	key    func(a *alert.Alert) string

	mu   sync.Mutex
	told []string // descriptions of own events
}

func (e *fakeEncoder) Wants(a *alert.Alert) bool { return e.wants == nil || e.wants(a) }

func (e *fakeEncoder) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	if e.refuse != nil && e.refuse(a) {
		return append(dst, "half an ev"...), errors.New("too big")
	}
	return append(dst, body(a.Version())...), nil
}

func (e *fakeEncoder) Key(identity string) string { return identity }

func (e *fakeEncoder) SeverityIn([]byte) int { return 0 }

func (e *fakeEncoder) HasEnded([]byte) bool { return false }

func (e *fakeEncoder) Identity(a *alert.Alert) string {
	if e.key == nil {
		return ""
	}
	return e.key(a)
}

func (e *fakeEncoder) Route(*alert.Alert) string { return "" }

func (e *fakeEncoder) AppendVanished(dst []byte, a *alert.Alert, _ string) ([]byte, bool) {
	return append(dst, body(a.Version())...), true
}

func (e *fakeEncoder) AppendSelfEvent(dst []byte, o alert.SelfEvent) ([]byte, error) {
	e.mu.Lock()
	e.told = append(e.told, o.Description)
	e.mu.Unlock()
	return fmt.Appendf(dst, "%s %d", o.Kind, o.Severity), nil
}
