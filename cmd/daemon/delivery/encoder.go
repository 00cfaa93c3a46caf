package delivery

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// pipelineEncoder turns one pipeline's alerts into events, and implements pipeline.Encoder.
//
// Each alert's signature (its key at the destination) contains the name of the management group,
// that is, of the SCOM installation. That name may have to be queried from SCOM first. So alerts can
// be encoded only after the method prepare has succeeded. The connector's own events (alarms,
// heartbeats and tests, called self events) can be encoded from the start.
type pipelineEncoder struct {
	// agreeOnGroup returns the management group's name, and commits it to the cluster if necessary.
	agreeOnGroup func(ctx context.Context) (string, error)
	// compile returns a Normaliser, which filters and encodes alerts, for that name.
	compile func(group string) (*normalise.Normaliser, error)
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

func (c *clientSet) newEncoder(r *Runner, term cluster.Term, spec *pipelineSpec) (*pipelineEncoder, error) {
	compile := func(group string) (*normalise.Normaliser, error) {
		n, err := normalise.Compile(c.encoderConfig(r, group, spec))
		if err == nil && spec.destination.IsCatchAll() {
			n.UseTeamLedgers(NewTeamLedgers(r.state, c.cfg, spec.destination, r.origins(c)))
		}
		return n, err
	}
	early, err := compile(r.state.ManagementGroup())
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
		agreeOnGroup: func(ctx context.Context) (string, error) {
			return c.agreeOnManagementGroup(ctx, term.Propose, r.state)
		},
		compile:   compile,
		handovers: r.currentHandovers(spec.destination),
	}, nil
}

// prepare makes the encoder ready for alerts. If the management group's name cannot be determined,
// it returns an alert.Fault, so that the pipeline treats this like a failed poll of SCOM.
func (e *pipelineEncoder) prepare(ctx context.Context) error {
	err := e.compileAlertNormaliser(ctx)
	if _, isFault := alert.FaultOf(err); err == nil || isFault || ctx.Err() != nil {
		return err
	}
	return &alert.Fault{Class: alert.FaultTransport, Console: "(any)", AllConsolesFailed: true, Err: err}
}

// compileAlertNormaliser determines the management group's name and sets alertNormaliser, unless
// that is done already.
func (e *pipelineEncoder) compileAlertNormaliser(ctx context.Context) error {
	if e.alertNormaliser.Load() != nil {
		return nil
	}
	group, err := e.agreeOnGroup(ctx)
	if err != nil {
		return err
	}
	normaliser, err := e.compile(group)
	if err != nil {
		return err
	}
	e.alertNormaliser.Store(normaliser)
	return nil
}

// errNoGroup should never occur, because alerts are read from SCOM only after the method prepare has
// succeeded.
var errNoGroup = errors.New("the management group is not known yet")

// Wants reports whether the alert passes Filter, GlobalFilter, Computers and Unless. An alert
// also passes a filter that fails, or that needs a rule or monitor which has not been looked up yet.
// Until the method prepare has succeeded, every alert passes.
func (e *pipelineEncoder) Wants(a *alert.Alert) bool {
	normaliser := e.alertNormaliser.Load()
	return normaliser == nil || normaliser.Wants(a)
}

// AwaitsHandover implements decide.Handovers.
func (e *pipelineEncoder) AwaitsHandover(a *alert.Alert) bool { return e.handovers().AwaitsHandover(a) }

// Append appends the alert's event, as JSON, to dst.
func (e *pipelineEncoder) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	normaliser := e.alertNormaliser.Load()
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
// not been looked up yet, Wants returns true, but surelyWants returns false. Call it only after the
// method prepare has succeeded.
func (e *pipelineEncoder) surelyWants(a *alert.Alert) bool {
	return e.alertNormaliser.Load().SurelyWants(a)
}

// Identity returns the data of an open alert that AppendVanished needs to close it later. Call it
// only after the method prepare.
func (e *pipelineEncoder) Identity(a *alert.Alert) string {
	return e.alertNormaliser.Load().Identity(a)
}

// Route returns what the alerts of one summary must share. Call it only after the method prepare.
func (e *pipelineEncoder) Route(a *alert.Alert) string { return e.alertNormaliser.Load().Route(a) }

// AppendVanished appends an event that closes an alert which SCOM no longer returns. It returns
// false if it cannot make such an event. Call it only after the method prepare.
func (e *pipelineEncoder) AppendVanished(dst []byte, a *alert.Alert, identity string) ([]byte, bool) {
	return e.alertNormaliser.Load().AppendVanished(dst, a, identity)
}

// AppendSelfEvent appends one of the connector's own events to dst. It also works before the method
// prepare has succeeded, so that these events do not wait for SCOM.
func (e *pipelineEncoder) AppendSelfEvent(dst []byte, event alert.SelfEvent) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if normaliser := e.alertNormaliser.Load(); normaliser != nil && !e.raisedEarly[event.Kind] {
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
	if normaliser := e.alertNormaliser.Load(); normaliser != nil {
		return normaliser.ErrorCount()
	}
	return 0
}

// LastError returns the latest error from evaluating an expression in Filter, GlobalFilter or
// Mapping for an alert. It returns nil if none has failed.
func (e *pipelineEncoder) LastError() error {
	if normaliser := e.alertNormaliser.Load(); normaliser != nil {
		return normaliser.LastError()
	}
	return nil
}
