package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/syncback"
	"scomconnector/poller/writeback"
)

// writebackConfig returns the configuration of the writeback, the worker that closes alerts in SCOM.
func writebackConfig(cfg *settings.Cluster) writeback.Config {
	return writeback.Config{
		LowerBackoff:  cfg.LowerTimeoutBound,
		UpperBackoff:  cfg.UpperTimeoutBound,
		ResetMonitors: cfg.CloseUnhealthyMonitor == "reset",
	}
}

// initWriteback sets up the worker as the writeback, which carries out close requests in SCOM.
func (s *supervisor) initWriteback(w *worker) {
	changed := make(chan struct{}, 1)
	requests := outbox{term: s.term, state: s.state, changed: changed, recorder: s.Recorder}
	w.writer = writeback.New(w.values.writeback, writeback.Deps{
		Target: w.scom,
		Outbox: requests,
		Parked: parkedRequests{
			outbox: requests,
			runner: s.Runner,
		},
		IsOutdated: s.isOutdated,
		Origins:    syncBackRequestChecker{s.Runner},
		SendAgain:  func(ctx context.Context, a *alert.Alert) error { return s.sendAgain(ctx, requests, a) },
		Log:        s.Log.Named("closes"),
		Metrics:    s.writebackMetrics,
		Previous:   s.writer.Load(),
	})
	s.writer.Store(w.writer)
	w.drain = w.writer.Drain
	w.run = func(ctx context.Context) error {
		s.goroutines.Go(func() { s.wakeOnOutboxChange(ctx, changed) }) // ctx is cancelled when the worker stops
		return w.writer.Run(ctx)
	}
}

// isOutdated reports whether some destination was sent a later version of the alert than the given
// one, with another resolution state.
func (r *Runner) isOutdated(v alert.Version) bool {
	return slices.ContainsFunc(r.state.Pipelines(), func(p state.PipelineInfo) bool {
		sent := r.state.Entry(p.Name, v.ID).Last
		// For an open alert, ignore an entry that only records an attempt to send it. Its date may
		// be too late after SCOM's clock was set back, and nothing corrects that date while the
		// destination's Filter excludes the alert.
		if !sent.IsConfirmed() && v.State < alert.StateResolved {
			return false
		}
		mayHaveOtherState := sent.State != v.State || sent.NeedsResend() && !sent.IsClosed()
		return p.RemovedAt.IsZero() && sent.LastModified > v.LastModified && mayHaveOtherState
	})
}

// sendAgain commits a send request for each destination at which the alert is open, and may have
// been ended. A send request overrides mutes and maintenance mode, so during those the rule's
// failure is left to the pipeline's own rules.
func (r *Runner) sendAgain(ctx context.Context, requests outbox, a *alert.Alert) error {
	cfg, err := r.Settings.Get()
	if err != nil || a.InMaintenance {
		return err
	}
	now := time.Now()
	for _, d := range cfg.AlertPipelines() {
		mutes := r.Mutes.List().ForDestination(d.Name, math.MaxUint64) // the name is the newest
		isMuted := mutes != nil && mutes.LastPeriod(a, now).End.After(now)
		cycle := d.LifeCycle()
		wouldDuplicate := cycle.OnlyShowsMessages() || cycle.Ends == decide.EndsNotSent
		if isMuted || wouldDuplicate || !cycle.IsOpen(r.state.Entry(d.Pipeline(), a.ID).Last) {
			continue
		}
		request := state.SendRequest{Alert: a.ID, From: "the outbox (it had skipped a close)", At: now.UTC()}
		err := requests.propose(ctx, state.Send{Pipeline: d.Pipeline(), Request: request}, "request the alert")
		// Only a long outage fills a destination's list, and that must not stop the close requests.
		if err != nil && !errors.Is(err, state.ErrFull) {
			return err
		}
	}
	return nil
}

// requestBatchingDelay is how long the writeback waits for more close requests, so that one call to
// SCOM carries them all.
const requestBatchingDelay = 20 * time.Millisecond

// wakeOnOutboxChange signals the given channel at the start, and whenever the queue of close
// requests changes, until ctx is done.
func (r *Runner) wakeOnOutboxChange(ctx context.Context, changed chan<- struct{}) {
	for {
		next := r.state.OutboxChanged()
		retry.Wake(changed)
		if !retry.Sleep(ctx, retry.Forever, next) || !retry.Sleep(ctx, requestBatchingDelay) {
			return
		}
	}
}

// outbox implements writeback.Outbox. It is the replicated queue of close requests, and is valid
// for one term.
type outbox struct {
	term     cluster.Term
	state    *state.State
	changed  <-chan struct{} // signalled when the queue may have new requests; see wakeOnOutboxChange
	recorder *trace.Recorder // adds the requests' results to the node's local history of alerts
}

// Waiting returns up to limit requests that are not completed, oldest first.
func (o outbox) Waiting(limit int) []writeback.Request {
	return lists.Map(o.state.Outbox(limit), toWritebackRequest)
}

// Changed returns a channel that is signalled when there may be new requests.
func (o outbox) Changed() <-chan struct{} { return o.changed }

// PageRequestPrefix begins the ID of a close request that somebody has made on an alert's page. No other
// ID can begin with it, since it is not a hex digit.
const PageRequestPrefix = "p"

func toWritebackRequest(r state.CloseRequest) writeback.Request {
	return writeback.Request{
		ID:           r.ID,
		Alert:        r.Alert,
		State:        r.State,
		KeepState:    r.KeepState,
		Fields:       lists.Map(r.Fields, func(f state.Field) alert.Field { return alert.Field(f) }),
		Comment:      r.Comment,
		At:           r.At,
		InDoubt:      r.InDoubt,
		SeenModified: r.SeenModified,
		Conditional:  syncback.IsRequestID(r.ID),
		IsFromPage:   strings.HasPrefix(r.ID, PageRequestPrefix),
	}
}

// storedOutcomes maps the writeback's outcomes to those of the replicated state.
var storedOutcomes = map[writeback.Outcome]state.RequestOutcome{
	writeback.RequestDone:        state.RequestDone,
	writeback.RequestAlreadyDone: state.RequestAlreadyDone,
	writeback.RequestRejected:    state.RequestRejected,
	// A skipped request is stored as already done, with a Reason.
	writeback.RequestSkipped: state.RequestAlreadyDone,
}

// Begin commits that the requests are about to be written to SCOM.
func (o outbox) Begin(ctx context.Context, begun []writeback.BegunRequest) error {
	var op state.Begin
	for _, b := range begun {
		op.Requests = append(op.Requests, state.BegunRequest{ID: b.ID, SeenModified: b.SeenModified})
	}
	return o.propose(ctx, op, "record the start of close requests")
}

// Complete commits the results of requests, which removes them from the queue.
func (o outbox) Complete(ctx context.Context, results []writeback.RequestResult) error {
	op := state.Settle{At: time.Now().UTC()}
	for _, s := range results {
		op.Results = append(op.Results, state.RequestResult{
			ID:      s.ID,
			Outcome: storedOutcomes[s.Outcome],
			Reason:  s.Reason,
		})
	}
	recordResults := o.recorder.PrepareSettlements(results)
	defer recordResults()
	for _, piece := range state.SplitSettle(op) {
		if err := o.propose(ctx, piece, "record the outcome of close requests"); err != nil {
			return err
		}
	}
	return nil
}

// propose commits the command in the outbox's term, and translates the cluster's errors into the
// writeback's. Any other error is prefixed with the text in action.
func (o outbox) propose(ctx context.Context, op state.Op, action string) error {
	res, err := o.term.Propose(ctx, op)
	err = cmp.Or(err, res.Err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrTermOver), errors.Is(err, cluster.ErrUnknownOutcome):
		return writeback.ErrTermOver
	case errors.Is(err, state.ErrParkedFull):
		return writeback.ErrParkedFull
	}
	return fmt.Errorf("%s: %w", action, err)
}

// parkedRequests gives access to the parked close requests: those that SCOM has rejected for good,
// and that are set aside for an operator. It implements writeback.Parked.
type parkedRequests struct {
	outbox
	runner *Runner
}

// List returns all parked close requests.
func (p parkedRequests) List() []writeback.ParkedRequest {
	return lists.Map(p.state.ParkedRequests(), func(q state.ParkedRequest) writeback.ParkedRequest {
		return writeback.ParkedRequest{Request: toWritebackRequest(q.Request), RejectedAt: q.At, Reason: q.Reason}
	})
}

// Discard removes the parked close requests with these IDs.
func (p parkedRequests) Discard(ctx context.Context, ids []string) error {
	return p.propose(ctx, state.Discard{IDs: ids}, "remove parked close requests")
}

// OpenAlerts returns up to limit delivered alerts that are still open.
func (p parkedRequests) OpenAlerts(limit int) []alert.ID { return p.runner.openAlerts(limit) }
