package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/pipeline"
)

// errNotCurrent means that nothing was done, because the pipeline is not running with the current settings.
var errNotCurrent = errors.New("no node delivers to it with the settings in use")

// SendOpen implements api.Actions. After a change of the settings, it waits until the old pipeline
// has finished its request. An alert whose event is being posted at that moment may be left out.
func (a *Actions) SendOpen(ctx context.Context, order v1.OpenOrder) (v1.OpenSent, error) {
	dest, err := a.findDestination(order.Destination)
	if err != nil {
		return v1.OpenSent{}, err
	}
	order.Destination = dest.Name
	if order.Ended && !dest.SyncsClosesBack() {
		return v1.OpenSent{}, fmt.Errorf("%w: %s has no SyncBack with close", api.ErrNoSyncBack, dest.Name)
	}

	for {
		sent, err := a.sendOpen(ctx, dest, order)
		if !errors.Is(err, errNotCurrent) {
			sent.OpenOrder = order
			return sent, err
		}
		if !a.View().Leading || !retry.Sleep(ctx, 100*time.Millisecond) {
			return v1.OpenSent{}, api.AskAgain(fmt.Errorf("%w: destination %s: %w", api.ErrStalled, dest.Name, err))
		}
	}
}

func (a *Actions) sendOpen(ctx context.Context, dest settings.Destination, order v1.OpenOrder) (v1.OpenSent, error) {
	running, done := a.delivery.AcquireCurrentPipeline(dest.Pipeline())
	defer done()
	syncBack, hasSyncBack := a.delivery.SyncBackStatus(dest.Name)
	ended := map[alert.ID]bool{}
	if order.Ended {
		for _, e := range syncBack.Ended {
			ended[e.Alert] = true
		}
	}

	switch {
	case running == nil, order.Ended && !hasSyncBack:
		return v1.OpenSent{}, errNotCurrent
	case order.DryRun && order.Ended:
		return v1.OpenSent{Open: len(ended), Uncompared: syncBack.Uncompared}, nil
	case order.DryRun:
		return v1.OpenSent{Open: a.countOpenAt(dest)}, nil
	}

	requested, err := a.requestAcknowledgedSends(ctx, dest, ended)
	if err != nil {
		return v1.OpenSent{}, err
	}
	n, err := running.ResendOpen(ctx, func(id alert.ID) bool { return !order.Ended || ended[id] })
	if errors.Is(err, pipeline.ErrTermOver) || errors.Is(err, pipeline.ErrRewound) {
		return v1.OpenSent{}, errNotCurrent
	}
	return v1.OpenSent{Open: requested + n}, err
}

// requestAcknowledgedSends removes a pager's Acknowledged alerts from ended, and requests each as
// `send ID` does. ResendOpen would acknowledge their new incidents at once. Alerts beyond the limit
// of send requests are not counted, and stay listed as ended.
func (a *Actions) requestAcknowledgedSends(
	ctx context.Context, d settings.Destination, ended map[alert.ID]bool,
) (n int, err error) {
	for id := range ended {
		if last := a.State.Entry(d.Pipeline(), id).Last; last.State != alert.StateAcknowledged || !d.LifeCycle().IsPager() {
			continue
		}
		delete(ended, id)
		request := state.SendRequest{Alert: id, From: "send --ended", At: time.Now().UTC()}
		if err := proposalError(a.Propose(ctx, state.Send{Pipeline: d.Pipeline(), Request: request})); err == nil {
			n++
		} else if !errors.Is(err, state.ErrFull) {
			return n, err
		}
	}
	return n, nil
}
