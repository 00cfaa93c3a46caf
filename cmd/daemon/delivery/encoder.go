package delivery

import (
	"errors"
	"sync"
	"sync/atomic"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// pipelineEncoder turns one pipeline's alerts into events, and implements pipeline.Encoder.
//
// Each alert's signature (its key at the destination) contains the name of the management group,
// that is, of the SCOM installation. That name may have to be queried from SCOM first. So alerts can
// be encoded only once that name is known. The connector's own events (alarms,
// heartbeats and tests, called self events) can be encoded from the start.
type pipelineEncoder struct {
	// isGroupKnown reports whether the replicated state has that name. Set it before the first alert.
	isGroupKnown func() bool
	// compile returns a Normaliser, which filters and encodes alerts, for the name in the replicated state.
	compile func() (*normalise.Normaliser, error)
	// earlyNormaliser is compiled at the start, when the management group's name may be unknown. It
	// never encodes alerts.
	earlyNormaliser *normalise.Normaliser
	handovers       func() *Handovers

	alertNormaliser atomic.Pointer[normalise.Normaliser] // nil until the management group's name is known

	mu sync.Mutex // guards raisedEarly
	// raisedEarly holds the kinds of the open alarms that earlyNormaliser has encoded. It must also
	// encode the events that clear them, so that both events have the same signature.
	raisedEarly map[string]bool
}

func (c *clientSet) newEncoder(r *Runner, spec *pipelineSpec) (*pipelineEncoder, error) {
	compile := func() (*normalise.Normaliser, error) {
		n, err := normalise.Compile(c.encoderConfig(r, r.state.ManagementGroup(), spec))
		if err == nil && spec.destination.IsCatchAll() {
			n.UseTeamLedgers(NewTeamLedgers(r.state, c.cfg, spec.destination, r.origins(c)))
		}
		return n, err
	}
	early, err := compile()
	if err != nil {
		return nil, err
	}
	raisedEarly := map[string]bool{}
	// If the management group's name is still unknown, earlier leaders did not know it either. So
	// their open alarms have signatures without that name, and earlyNormaliser must clear them.
	if r.state.ManagementGroup() == "" {
		info, _ := r.state.Pipeline(spec.name)
		for _, kind := range info.OpenAlarms() {
			raisedEarly[kind] = true
		}
	}
	return &pipelineEncoder{
		earlyNormaliser: early,
		raisedEarly:     raisedEarly,
		compile:         compile,
		handovers:       r.currentHandovers(spec.destination),
	}, nil
}

// normaliser returns the Normaliser for alerts, or nil while the management group's name is unknown.
func (e *pipelineEncoder) normaliser() *normalise.Normaliser {
	if n := e.alertNormaliser.Load(); n != nil || !e.isGroupKnown() {
		return n
	}
	n, _ := e.compile() // earlyNormaliser has compiled, and differs only in that name
	e.alertNormaliser.CompareAndSwap(nil, n)
	return e.alertNormaliser.Load()
}

// errNoGroup should never occur, because alerts are read from SCOM only once the name is known.
var errNoGroup = errors.New("the management group is not known yet")

// Wants reports whether the alert passes Filter, GlobalFilter, Computers and Unless. An alert
// also passes a filter that fails, or that needs a rule or monitor which has not been looked up yet.
// Until the management group's name is known, every alert passes.
func (e *pipelineEncoder) Wants(a *alert.Alert) bool {
	normaliser := e.normaliser()
	return normaliser == nil || normaliser.Wants(a)
}

// AwaitsHandover implements decide.Handovers.
func (e *pipelineEncoder) AwaitsHandover(a *alert.Alert) bool { return e.handovers().AwaitsHandover(a) }

// Append appends the alert's event, as JSON, to dst.
func (e *pipelineEncoder) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	normaliser := e.normaliser()
	if normaliser == nil {
		return dst, errNoGroup
	}
	return normaliser.Append(dst, a)
}

// HasEnded reports whether an encoded event ends its alert at a destination that forgets ended
// alerts. It is always false for other destinations.
func (e *pipelineEncoder) HasEnded(event []byte) bool { return e.earlyNormaliser.HasEnded(event) }

// SeverityIn returns the severity that an encoded event carries.
func (e *pipelineEncoder) SeverityIn(event []byte) int { return e.earlyNormaliser.SeverityIn(event) }

// Key returns the part of an identity (see Identity) by which a pager knows the alert.
func (e *pipelineEncoder) Key(identity string) string { return e.earlyNormaliser.Key(identity) }

// surelyWants is a stricter Wants. If a filter cannot decide because the alert's rule or monitor has
// not been looked up yet, Wants returns true, but surelyWants returns false. Call it only once
// isGroupKnown.
func (e *pipelineEncoder) surelyWants(a *alert.Alert) bool {
	return e.normaliser().SurelyWants(a)
}

// Identity returns the data of an open alert that AppendVanished needs to close it later. Call it
// only once isGroupKnown.
func (e *pipelineEncoder) Identity(a *alert.Alert) string {
	return e.normaliser().Identity(a)
}

// Route returns what the alerts of one summary must share. Call it only once isGroupKnown.
func (e *pipelineEncoder) Route(a *alert.Alert) string { return e.normaliser().Route(a) }

// AppendVanished appends an event that closes an alert which SCOM no longer returns. It returns
// false if it cannot make such an event. Call it only once isGroupKnown.
func (e *pipelineEncoder) AppendVanished(dst []byte, a *alert.Alert, identity string) ([]byte, bool) {
	return e.normaliser().AppendVanished(dst, a, identity)
}

// AppendSelfEvent appends one of the connector's own events to dst. It also works before
// isGroupKnown, so that these events do not wait for SCOM.
func (e *pipelineEncoder) AppendSelfEvent(dst []byte, event alert.SelfEvent) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if normaliser := e.normaliser(); normaliser != nil && !e.raisedEarly[event.Kind] {
		return normaliser.AppendSelfEvent(dst, event)
	}
	e.raisedEarly[event.Kind] = event.Severity > 0
	if event.Severity == 0 {
		delete(e.raisedEarly, event.Kind)
	}
	return e.earlyNormaliser.AppendSelfEvent(dst, event)
}

// ErrorCount returns how often an expression in Filter, GlobalFilter or Mapping has failed.
func (e *pipelineEncoder) ErrorCount() uint64 {
	if normaliser := e.normaliser(); normaliser != nil {
		return normaliser.ErrorCount()
	}
	return 0
}

// LastError returns the latest error from evaluating an expression in Filter, GlobalFilter or
// Mapping for an alert. It returns nil if none has failed.
func (e *pipelineEncoder) LastError() error {
	if normaliser := e.normaliser(); normaliser != nil {
		return normaliser.LastError()
	}
	return nil
}
