package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
	"scomconnector/test/logbuf"
	"scomconnector/test/seeded"
)

func (r *rig) asked() int {
	asked, _ := r.scom.questions()
	return asked
}

// rig is a world with one pipeline. It lives in a synctest bubble.
type rig struct {
	t       *testing.T
	cfg     Config
	scom    *fakeSCOM
	lam     *fakeLAM
	enc     *fakeEncoder
	real    Encoder // in place of enc
	sink    Sink    // in place of lam
	state   *fakeState
	log     logbuf.Buffer
	p       *Pipeline
	alarms  func() []alarms.Alarm
	echo    func(*alert.Alert, alert.Version) bool
	orders  SendRequests
	shared  *Shared
	mirrors *mirrors
	selects string // rigs that have the same mirrors and selection follow one mirror
	pace    *retry.RateLimiter
	lookups *fakeWorkflows // nil: the Filter needs none
	stop    func() error   // ends the term and returns what Run did

	inFlightLimit func() int
	countFitting  func([]alert.Event) int
	mutes         muteStore
}

func newRig(t *testing.T, change func(*Config)) *rig {
	cfg := Defaults()
	cfg.Name, cfg.ReservedForErrors = "default", 0
	if change != nil {
		change(&cfg)
	}
	return &rig{t: t, cfg: cfg, scom: newSCOM(), lam: &fakeLAM{}, enc: &fakeEncoder{}, state: newState(), mirrors: &mirrors{}}
}

// begin starts a term.
func (r *rig) begin() {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	var enc Encoder = r.enc
	if r.real != nil {
		enc, r.lam.encoded = r.real, true
	}
	sink := cmp.Or[Sink](r.sink, &session{fakeLAM: r.lam})
	cfg := withRareReconciles(r.cfg)
	followed, release := r.mirrors.acquire(r, cfg.MirrorConfig())
	if r.sink == nil && r.inFlightLimit != nil {
		sink = r.lam
	}
	deps := Deps{
		Mirror: followed, Sink: sink, Ledger: r.state.ledger(), Encoder: enc, Rand: seeded.Float64(1), IsEcho: r.echo, Alarms: r.alarms, SendRequests: r.orders,
		Pace: r.pace, Log: hclog.New(&hclog.LoggerOptions{Output: &r.log}), Shared: r.shared,
		InFlightLimit: r.inFlightLimit, CountFitting: r.countFitting, Mutes: r.mutes.get,
		MayCloseBack: func(alert.ID) bool { return false },
	}
	if r.lookups != nil {
		deps.WorkflowNeeds, deps.Workflows, deps.StrictFilter = alert.WorkflowNeeds{Filter: alert.NeedRule},
			r.lookups, func(a *alert.Alert) bool { return a.Workflow != nil }
	}
	r.p = New(cfg, deps)
	done := make(chan error, 1)
	p := r.p
	go func() {
		err := p.Run(ctx)
		release()
		done <- err
	}()
	r.stop = func() error {
		cancel()
		return <-done
	}
	r.t.Cleanup(cancel)
}

// mirrors are those of one leader. Each lasts while a pipeline follows it.
type mirrors struct {
	mu        sync.Mutex
	budget    mirror.Budget
	running   map[string]*mirror.Mirror // by selection
	followers map[string]int
}

func (all *mirrors) acquire(r *rig, cfg mirror.Config) (_ *mirror.Mirror, release func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.running == nil {
		all.running, all.followers = map[string]*mirror.Mirror{}, map[string]int{}
	}
	if all.followers[r.selects] == 0 {
		all.running[r.selects] = mirror.New(cfg, mirror.Deps{
			Source: r.scom, Budget: &all.budget, Rand: seeded.Float64(1), OnQuery: func(context.Context, error, time.Duration) {},
			Log: hclog.New(&hclog.LoggerOptions{Output: &r.log}),
		})
		time.AfterFunc(time.Nanosecond, all.running[r.selects].Start) // after all pipelines that begin now
	}
	all.followers[r.selects]++
	m := all.running[r.selects]
	return m, func() {
		all.mu.Lock()
		all.followers[r.selects]--
		isLast := all.followers[r.selects] == 0
		all.mu.Unlock()
		if isLast {
			m.Close()
		}
	}
}

// idleMirror is for a pipeline that does not run.
func idleMirror() *mirror.Mirror { return mirror.New(Defaults().MirrorConfig(), mirror.Deps{}) }

// end ends the term; a clean end is expected.
func (r *rig) end() {
	r.t.Helper()
	if err := r.stop(); err != nil {
		r.t.Errorf("Run: %v, want nil when its context ends", err)
	}
}

// pass lets time go by.
func (r *rig) pass(d time.Duration) {
	synctest.Sleep(d) // in a bubble: the fake clock's
}

// delivered checks that the LAM has the newest visible version of every alert, as the last one of its id.
func (r *rig) delivered() {
	r.t.Helper()
	got := make(map[alert.ID]alert.Version)
	for _, x := range r.lam.taken() {
		got[x.v.ID] = x.v
	}
	missing := 0
	for id, v := range r.scom.last() {
		if got[id] != v {
			if missing++; missing <= 5 {
				r.t.Errorf("alert %s: the LAM has %v, SCOM shows %v", id, show(got[id]), show(v))
			}
		}
	}
	if missing > 5 {
		r.t.Errorf("and %d alerts more", missing-5)
	}
}

// all checks what must hold as long as no term ends: every version of a completely read answer has been
// taken, those of one alert in order, and none twice.
func (r *rig) all() {
	r.t.Helper()
	last := make(map[alert.ID]alert.Version)
	seen := make(map[alert.Version]bool)
	for _, x := range r.lam.taken() {
		if old, ok := last[x.v.ID]; ok && !x.v.Supersedes(old) {
			r.t.Errorf("alert %s: %s was taken after %s", x.v.ID, show(x.v), show(old))
		}
		last[x.v.ID], seen[x.v] = x.v, true
	}
	for v := range r.scom.shown {
		if !seen[v] {
			r.t.Errorf("alert %s: %s was shown in a completely read answer and never taken", v.ID, show(v))
		}
	}
}

func show(v alert.Version) string { return fmt.Sprintf("%s/%d", v.LastModified, v.State) }

// repeated counts deliveries beyond the first of each version.
func (r *rig) repeated() int {
	seen := make(map[alert.Version]bool)
	n := 0
	for _, x := range r.lam.taken() {
		if seen[x.v] {
			n++
		}
		seen[x.v] = true
	}
	return n
}

func (r *rig) wantOwn(want ...string) {
	r.t.Helper()
	if got := r.lam.owns(); !slices.Equal(got, want) {
		r.t.Errorf("own events: got %s, want %s", strings.Join(got, ", "), strings.Join(want, ", "))
	}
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

// withRareReconciles reads a ReconcileInterval of 0 as "not during this test, unless one is urgent".
// A reconcile would hide what the polls miss.
func withRareReconciles(cfg Config) Config {
	if cfg.ReconcileInterval == 0 {
		cfg.ReconcileInterval, cfg.ReconcileDelay = 365*24*time.Hour, 365*24*time.Hour
	}
	return cfg
}
