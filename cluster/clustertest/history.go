package clustertest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// BrokenCoordinators wrap a coordinator so that History.Check must reject its history. They prove
// that the check can fail.
var BrokenCoordinators = map[string]func(cluster.Coordinator) cluster.Coordinator{
	"answers before the commit": func(n cluster.Coordinator) cluster.Coordinator { return earlyReplier{n} },
	"forgets what it committed": func(n cluster.Coordinator) cluster.Coordinator { return falseRejecter{n} },
}

// earlyReplier reports success before it commits.
type earlyReplier struct{ cluster.Coordinator }

func (e earlyReplier) Propose(ctx context.Context, op state.Op) (state.Result, error) {
	go func() {
		if sleep(ctx, 300*time.Millisecond) {
			e.Coordinator.Propose(ctx, op) //nolint:errcheck // ignoring the outcome is the injected fault
		}
	}()
	if op, ok := op.(state.SetConfig); ok {
		return state.Result{Version: op.ExpectedVersion + 1}, nil
	}
	return state.Result{}, nil
}

// falseRejecter reports every fourth version of the settings as rejected, although it was
// committed.
type falseRejecter struct{ cluster.Coordinator }

func (f falseRejecter) Propose(ctx context.Context, op state.Op) (state.Result, error) {
	res, err := f.Coordinator.Propose(ctx, op)
	if res.Version%4 == 3 && res.Err == nil {
		return state.Result{Err: state.ErrStale, Version: res.Version - 1}, err
	}
	return res, err
}

// History records the operations of concurrent clients, for a check of linearizability. It is safe
// for concurrent use, and the zero value is empty.
type History struct {
	clock      atomic.Int64 // orders calls and returns
	mu         sync.Mutex   // guards operations
	operations []porcupine.Operation
}

// registerCall is a read or write of one of two registers. "settings" is written by
// compare-and-set, and "group", the management group, by a plain set.
type registerCall struct {
	register string
	read     bool
	expect   uint64 // the expected version, for a write of the settings
	value    string
}

// callResult is the outcome of a registerCall.
type callResult struct {
	unknown bool   // the write may or may not have been committed
	stale   bool   // the write was rejected with ErrStale
	version uint64 // of the settings
	value   string // the value that was read
}

// register is the model's state of one register.
type register struct {
	version uint64
	value   string
}

// neverReturned is the return time of an operation with an unknown outcome, which may take effect
// at any later time, or never.
const neverReturned = math.MaxInt64

// registerModel is the sequential specification of the registers.
var registerModel = porcupine.Model{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		parts := map[string][]porcupine.Operation{}
		for _, op := range all {
			name := op.Input.(registerCall).register
			parts[name] = append(parts[name], op)
		}
		return [][]porcupine.Operation{parts["settings"], parts["group"]}
	},
	Init: func() any { return register{} },
	Step: func(before, in, out any) (bool, any) {
		return before.(register).step(in.(registerCall), out.(callResult))
	},
}

// step reports whether c may have the result o in state r, and returns the next state.
func (r register) step(c registerCall, o callResult) (bool, register) {
	switch {
	case c.read:
		return r == register{version: o.version, value: o.value}, r
	case c.register == "group":
		return true, register{version: 0, value: c.value}
	case r.version != c.expect:
		rejectedAsStale := o.stale && o.version == r.version
		return o.unknown || rejectedAsStale, r
	}
	accepted := !o.stale && o.version == r.version+1
	return o.unknown || accepted, register{version: r.version + 1, value: c.value}
}

// checkTimeout limits Check, which returns porcupine.Unknown if it takes longer.
const checkTimeout = time.Minute

// Check reports whether the history is linearizable.
func (h *History) Check() porcupine.CheckResult {
	h.mu.Lock()
	defer h.mu.Unlock()
	return porcupine.CheckOperationsTimeout(registerModel, h.operations, checkTimeout)
}

// Text returns the history with one line for each operation.
func (h *History) Text() (s string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, op := range h.operations {
		s += fmt.Sprintf("%d-%d %+v -> %+v\n", op.Call, op.Return, op.Input, op.Output)
	}
	return s
}

// Len returns the number of recorded operations.
func (h *History) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.operations)
}

// RunClient runs up to 60 random operations one after another, until ctx ends. pickNode chooses the
// node for each, and may return nil to skip it. Without useSettings, the client uses only the
// management group. Several clients may run concurrently, each with its own number.
func (h *History) RunClient(
	ctx context.Context, client int, rng *rand.Rand, useSettings bool, pickNode func() cluster.Coordinator,
) {
	for n := 0; sleep(ctx, time.Duration(rng.IntN(600))*time.Millisecond) && n < 60; n++ {
		node := pickNode()
		if node == nil {
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		h.runOperation(callCtx, node, client, useSettings, rng)
		cancel()
	}
}

func (h *History) runOperation(ctx context.Context, n cluster.Coordinator, client int, useSettings bool, rng *rand.Rand) {
	c := registerCall{register: "group", value: fmt.Sprintf("%d.%d", client, h.clock.Load())}
	if useSettings && rng.IntN(2) == 0 {
		c.register = "settings"
		c.expect = n.View().State.Config().Version
	}

	op := porcupine.Operation{ClientId: client, Call: h.clock.Add(1)}
	var out callResult
	var err error
	if rng.IntN(3) == 0 {
		c = registerCall{register: c.register, read: true}
		out, err = readRegister(ctx, n, c.register)
	} else {
		out, err = writeRegister(ctx, n, c)
	}
	op.Return = h.clock.Add(1)

	switch {
	case errors.Is(err, cluster.ErrUnknownOutcome) && !c.read:
		out = callResult{unknown: true}
		op.Return = neverReturned
	case err != nil:
		return // it had no effect
	}
	op.Input = c
	op.Output = out
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations = append(h.operations, op)
}

func writeRegister(ctx context.Context, n cluster.Coordinator, c registerCall) (callResult, error) {
	var op state.Op = state.SetManagementGroup{Name: c.value, Force: true}
	if c.register == "settings" {
		op = state.SetConfig{ExpectedVersion: c.expect, Text: []byte(c.value), At: time.Now().UTC()}
	}
	res, err := n.Propose(ctx, op)
	if errors.Is(res.Err, state.ErrStale) {
		return callResult{stale: true, version: res.Version}, err
	}
	return callResult{version: res.Version}, errors.Join(err, res.Err)
}

var errNotLeading = errors.New("the node did not lead all the time")

// readRegister reads a register from the leader's state. It first commits a command, so that the
// state includes all earlier commits.
func readRegister(ctx context.Context, n cluster.Coordinator, register string) (callResult, error) {
	before := n.View()
	if !before.Leading {
		return callResult{}, errNotLeading
	}
	res, err := n.Propose(ctx, state.Commit{Pipeline: "bound"})
	if err = errors.Join(err, res.Err); err != nil {
		return callResult{}, err
	}
	out := callResult{value: n.View().State.ManagementGroup()}
	if register == "settings" {
		c := n.View().State.Config()
		out = callResult{version: c.Version, value: string(c.Text)}
	}
	if after := n.View(); !after.Leading || after.Token != before.Token {
		return callResult{}, errNotLeading
	}
	return out, nil
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
