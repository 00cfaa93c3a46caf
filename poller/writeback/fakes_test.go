package writeback

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/test/logbuf"
	"scomconnector/test/seeded"
)

const ourAccount = `CONTOSO\svc-moogsoft`

func id(n int) alert.ID {
	var i alert.ID
	binary.BigEndian.PutUint64(i[8:], uint64(n)+1)
	return i
}

func bubble(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, f)
}

// runInBubble runs a subtest in simulated time.
func runInBubble(t *testing.T, name string, f func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// withRig runs f in simulated time. f begins the term, and withRig ends it.
func withRig(t *testing.T, f func(t *testing.T, r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		f(t, r)
		r.end()
	})
}

// fakeSCOM is a table of alerts that is asked for some of them by their ids.
type fakeSCOM struct {
	mu      sync.Mutex
	alerts  map[alert.ID][]alert.Alert  // every version; the last one is shown
	perPoll time.Duration               // how long a poll takes
	again   func(alert.ID) *alert.Alert // a second row of an alert
	blind   bool                        // polls succeed, but return no alerts
	fault   func(q alert.Query) error   // called first, to fail a poll
	asked   int
	stepped atomic.Int64  // the sum of all steps of its clock, in nanoseconds
	ahead   time.Duration // how far the console's clock is ahead of the one that dates the alerts
}

func (s *fakeSCOM) now() time.Time { return time.Now().UTC().Add(time.Duration(s.stepped.Load())) }

func (s *fakeSCOM) set(n int, state uint8) alert.Version {
	return s.put(alert.Alert{ID: id(n), LastModified: s.now(), ResolutionState: state, Name: "disk full"})
}

func (s *fakeSCOM) put(a alert.Alert) alert.Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.LastModified = a.LastModified.Truncate(time.Millisecond)
	if all := s.alerts[a.ID]; len(all) > 0 && !a.LastModified.After(all[len(all)-1].LastModified) && s.stepped.Load() >= 0 {
		a.LastModified = all[len(all)-1].LastModified.Add(4 * time.Millisecond) // the resolution of SCOM's database
	}
	s.alerts[a.ID] = append(s.alerts[a.ID], a)
	return a.Version()
}

func (s *fakeSCOM) newest(id alert.ID) (alert.Alert, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.alerts[id]
	if len(all) == 0 {
		return alert.Alert{}, false
	}
	return all[len(all)-1], true
}

// change sets what the fake does from now on.
func (s *fakeSCOM) change(set func(s *fakeSCOM)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	set(s)
}

func (s *fakeSCOM) setFault(f func(q alert.Query) error) {
	s.change(func(s *fakeSCOM) { s.fault = f })
}

func faultAll(class alert.FaultClass) func(alert.Query) error {
	return func(alert.Query) error {
		return &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, Err: errors.New("switched off")}
	}
}

func (s *fakeSCOM) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	began, date := time.Now(), alert.MillisOf(s.now().Add(s.ahead).Truncate(time.Second))
	var fault error
	var rows []*alert.Alert
	var perPoll time.Duration
	s.change(func(s *fakeSCOM) {
		s.asked++
		perPoll = s.perPoll
		if s.fault != nil {
			fault = s.fault(q)
		}
		for _, id := range q.IDs {
			if all := s.alerts[id]; len(all) > 0 && !s.blind {
				a := all[len(all)-1]
				rows = append(rows, &a)
			}
			if s.again != nil {
				rows = append(rows, s.again(id))
			}
		}
	})
	if !retry.Sleep(ctx, perPoll) {
		return alert.Response{}, ctx.Err()
	}
	if fault != nil {
		return alert.Response{}, fault
	}
	for _, a := range rows {
		if err := row(alert.Row{Alert: a, ID: a.ID}); err != nil {
			return alert.Response{}, err
		}
	}
	return alert.Response{ServerDate: date, Rows: len(rows), Duration: time.Since(began), Console: "scom1"}, nil
}

// fakeTarget is a fakeSCOM that can be written to, with what may go wrong.
type fakeTarget struct {
	*fakeSCOM
	perWrite time.Duration
	hangs    time.Duration // how long a lost write blocks
	// fate decides about a write; nil: all succeed.
	fate       func(ids []alert.ID, state uint8) fate
	object     map[alert.ID][]alert.WriteRejection // an alert's next rejections; the last one repeats
	vague      bool                                // rejections do not name the alert
	noReset    bool
	before2019 bool // SCOM is older than 2019, and is reached through the SDK
	noFields   bool
	noMarks    bool
	lookFate   func(alert.ID) error
	// resetFate responds to a reset, and resetResult reports its result. If nil, a reset succeeds at once.
	resetFate   func(context.Context) error
	resetResult func() (ended bool, failure string)
	// fieldFate decides about a change of fields; nil: all succeed.
	fieldFate func(alert.ID) fate
	// stateFate makes StateSetBetween fail. If nil, the call succeeds.
	stateFate func() error

	wmu      sync.Mutex            // guards what follows
	comments map[alert.ID][]string // each alert's history
	effects  map[string][]int      // by alert and mark: the states that writes with it have set
	states   map[alert.ID][]int    // set by us, in order
	writes   int                   // SetState calls
	largest  int                   // most alerts in one SetState call
	looked   map[alert.ID]int      // histories read
	resets   map[alert.ID]int
	fields   map[alert.ID]map[string]string
	fielded  map[string]int // changes of fields, by alert and the values written
}

type fate int

const (
	goesWell    fate = iota
	answerLost       // written, but the response is lost
	requestLost      // not written, and the caller cannot tell
	noWay            // not sent
	badRequest       // rejected as a whole
)

func newTarget() *fakeTarget {
	return &fakeTarget{fakeSCOM: &fakeSCOM{alerts: make(map[alert.ID][]alert.Alert)},
		object: map[alert.ID][]alert.WriteRejection{}, comments: map[alert.ID][]string{}, effects: map[string][]int{},
		states: map[alert.ID][]int{}, looked: map[alert.ID]int{}, resets: map[alert.ID]int{}, fields: map[alert.ID]map[string]string{}, fielded: map[string]int{}}
}

func (f *fakeTarget) Account() string { return ourAccount }

var markPattern = regexp.MustCompile(`\[sc:([^\]]+)\]`)

func (f *fakeTarget) SetState(ctx context.Context, ids []alert.ID, state uint8, comment string) (alert.WriteResult, error) {
	var fortune fate
	if f.fate != nil {
		fortune = f.fate(ids, state)
	}
	fault := func(class alert.FaultClass, unknown bool) (alert.WriteResult, error) {
		return alert.WriteResult{}, &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, InDoubt: unknown, Err: errors.New("switched off")}
	}
	if !retry.Sleep(ctx, f.perWrite) {
		return alert.WriteResult{}, ctx.Err()
	}
	switch fortune {
	case noWay:
		return fault(alert.FaultTransport, false)
	case requestLost:
		retry.Sleep(ctx, f.hangs)
		return fault(alert.FaultTimeout, true)
	case badRequest:
		return fault(alert.FaultCriteria, false)
	}
	blind := false
	f.change(func(s *fakeSCOM) { blind = s.blind })
	if blind {
		w := alert.WriteResult{Rejections: map[alert.ID]alert.WriteRejection{}}
		for _, id := range ids {
			w.Rejections[id] = alert.WriteRejection{Kind: alert.RejectionNoAlert, Text: "was not found"}
		}
		return w, nil
	}
	f.wmu.Lock()
	defer f.wmu.Unlock()
	f.writes++
	f.largest = max(f.largest, len(ids))
	w := alert.WriteResult{Rejections: map[alert.ID]alert.WriteRejection{}}
	for _, id := range ids {
		a, ok := f.newest(id)
		if list := f.object[id]; len(list) > 0 {
			w.Rejections[id] = list[0]
			if len(list) > 1 {
				f.object[id] = list[1:]
			}
			continue
		}
		if !ok {
			w.Rejections[id] = alert.WriteRejection{Kind: alert.RejectionNoAlert, Text: "was not found"}
			continue
		}
		a.ResolutionState, a.LastModifiedBy, a.LastModified = state, ourAccount, f.now()
		f.put(a)
		f.comments[id] = append(f.comments[id], comment)
		f.states[id] = append(f.states[id], int(state))
		for _, m := range markPattern.FindAllStringSubmatch(comment, -1) {
			key := id.String() + " " + m[1]
			f.effects[key] = append(f.effects[key], int(state))
		}
	}
	if f.vague && len(w.Rejections) > 0 {
		w = alert.WriteResult{Unattributed: &alert.WriteRejection{Text: "no"}}
	}
	if fortune == answerLost {
		return fault(alert.FaultTimeout, true)
	}
	return w, nil
}

func (f *fakeTarget) SetFields(_ context.Context, id alert.ID, fields []alert.Field) (alert.WriteResult, error) {
	if f.noFields {
		return alert.WriteResult{}, alert.ErrUnsupported
	}
	fortune := goesWell
	f.get(func() {
		if f.fieldFate != nil {
			fortune = f.fieldFate(id)
		}
	})
	lost := &alert.Fault{Class: alert.FaultTimeout, Console: "scom1", AllConsolesFailed: true, InDoubt: fortune != noWay, Err: errors.New("switched off")}
	if fortune == noWay || fortune == requestLost {
		return alert.WriteResult{}, lost
	}
	f.wmu.Lock()
	defer f.wmu.Unlock()
	a, ok := f.newest(id)
	if !ok {
		return alert.WriteResult{Rejections: map[alert.ID]alert.WriteRejection{id: {Kind: alert.RejectionNoAlert, Text: "was not found"}}}, nil
	}
	if withFields(&a, fields) == a {
		return alert.WriteResult{Unchanged: true}, nil
	}
	a = withFields(&a, fields)
	a.LastModifiedBy, a.LastModified = ourAccount, f.now()
	f.put(a)
	if f.fields[id] == nil {
		f.fields[id] = map[string]string{}
	}
	for _, x := range fields {
		f.fields[id][x.Name] = x.Value
	}
	f.fielded[fmt.Sprint(id, " ", fields)]++
	if fortune == answerLost {
		return alert.WriteResult{}, lost
	}
	return alert.WriteResult{}, nil
}

func (f *fakeTarget) ResetMonitor(ctx context.Context, id alert.ID) (alert.WriteResult, error) {
	if f.noReset {
		return alert.WriteResult{}, alert.ErrUnsupported
	}
	f.get(func() { f.resets[id]++ })
	if f.resetFate != nil {
		return alert.WriteResult{}, f.resetFate(ctx)
	}
	return alert.WriteResult{}, nil
}

func (f *fakeTarget) ResetResult(context.Context, alert.ID) (ended bool, failure string, err error) {
	if f.resetResult != nil {
		ended, failure = f.resetResult()
		return ended, failure, nil
	}
	return true, "", nil
}

func (f *fakeTarget) GuardsMonitors(context.Context) (bool, error) { return !f.before2019, nil }

// StateSetBetween rounds its bounds down to seconds, as criteria do.
func (f *fakeTarget) StateSetBetween(_ context.Context, ids []alert.ID, state uint8, from, to alert.Millis) ([]alert.ID, error) {
	if f.stateFate != nil {
		if err := f.stateFate(); err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(ids), func(id alert.ID) bool {
		var set time.Time
		for all := f.alerts[id]; len(all) > 0 && all[len(all)-1].ResolutionState == state; all = all[:len(all)-1] {
			set = all[len(all)-1].LastModified
		}
		before := func(bound alert.Millis) bool { return set.Before(bound.Time().Truncate(time.Second)) }
		return set.IsZero() || from != 0 && before(from) || to != 0 && !before(to)
	}), nil
}

func (f *fakeTarget) FindMarks(_ context.Context, id alert.ID, marks []string) ([]string, error) {
	if f.noMarks {
		return nil, alert.ErrUnsupported
	}
	if f.lookFate != nil {
		if err := f.lookFate(id); err != nil {
			return nil, err
		}
	}
	f.wmu.Lock()
	defer f.wmu.Unlock()
	f.looked[id]++
	var found []string
	for _, m := range marks {
		if slices.ContainsFunc(f.comments[id], func(c string) bool { return strings.Contains(c, "[sc:"+m+"]") }) {
			found = append(found, m)
		}
	}
	return found, nil
}

func (f *fakeTarget) get(read func()) {
	f.wmu.Lock()
	defer f.wmu.Unlock()
	read()
}

// rig is a writeback in its world; it lives in a bubble.
type rig struct {
	sentAgain []alert.ID

	t      *testing.T
	scom   *fakeTarget
	out    *fakeOutbox
	parked fakeParked
	origin fakeOrigins
	cfg    Config
	log    logbuf.Buffer
	w      *Writer
	stop   func() error
	done   chan error
}

func newRig(t *testing.T) *rig {
	return &rig{t: t, scom: newTarget(), out: newOutbox(), cfg: Config{LowerBackoff: 10 * time.Second, UpperBackoff: time.Minute}}
}

// begin starts a term.
func (r *rig) begin() {
	ctx, cancel := context.WithCancel(r.t.Context())
	sendAgain := func(_ context.Context, a *alert.Alert) error {
		r.sentAgain = append(r.sentAgain, a.ID)
		return nil
	}
	r.w = New(r.cfg, Deps{Target: r.scom, Outbox: r.out, Parked: &r.parked, Origins: &r.origin, Rand: seeded.Float64(1),
		Log: hclog.New(&hclog.LoggerOptions{Output: &r.log}), SendAgain: sendAgain})
	r.done = make(chan error, 1)
	w, done := r.w, r.done
	go func() { done <- w.Run(ctx) }()
	r.stop = func() error {
		cancel()
		return <-done
	}
	r.t.Cleanup(cancel)
	r.pass(0)
}

// pass lets time go by.
func (r *rig) pass(d time.Duration) {
	synctest.Sleep(d) // on synctest's fake clock
}

// end ends the term and checks what always holds.
func (r *rig) end() {
	r.t.Helper()
	if err := r.stop(); err != nil {
		r.t.Errorf("Run: %v, want nil when its context ends", err)
	}
	r.once()
}

// once checks the promise: at most one visible effect for each request, and none settled twice.
func (r *rig) once() {
	r.t.Helper()
	r.scom.get(func() {
		for _, mark := range slices.Sorted(maps.Keys(r.scom.effects)) {
			if n := len(r.scom.effects[mark]); n > 1 {
				r.t.Errorf("request %s has been written %d times", mark, n)
			}
		}
	})
	if len(r.out.twice) > 0 {
		r.t.Errorf("settled twice: %v", r.out.twice)
	}
}

func (r *rig) want(request string, outcome Outcome, words ...string) {
	r.t.Helper()
	got := r.out.outcome(request)
	if got.Outcome != outcome {
		r.t.Errorf("request %s: outcome %s, want %s (%s)", request, name(got.Outcome), name(outcome), got.Reason)
	}
	for _, w := range words {
		if !strings.Contains(got.Reason, w) {
			r.t.Errorf("request %s: reason %q, want %q in it", request, got.Reason, w)
		}
	}
}

func name(o Outcome) string { return cmp.Or(outcomeNames[o], "none") }

func (r *rig) wantStates(n int, want ...int) {
	r.t.Helper()
	r.scom.get(func() {
		if got := r.scom.states[id(n)]; !slices.Equal(got, want) {
			r.t.Errorf("alert %d: states written %v, want %v", n, got, want)
		}
	})
}
