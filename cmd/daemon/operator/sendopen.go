package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/pipeline"
)

const sendOpenCall rpc.Call[v1.OpenOrder, sendOpenResponse] = "send open"

// sendOpenResponse is the leader's response to a request to send the open alerts.
type sendOpenResponse struct {
	Open       int `json:"open"`
	Uncompared int `json:"uncompared,omitempty"`
	// Nothing was done, because the pipeline is not running with the current settings.
	Pending bool `json:"pending,omitempty"`
}

// SendOpen implements api.Actions. After a change of the settings, it waits until the old pipeline
// has finished its request. It does not retry a failed call, which could page people twice. An
// alert whose event is being posted at that moment may be left out.
func (a *Actions) SendOpen(ctx context.Context, order v1.OpenOrder) (v1.OpenSent, error) {
	var dest settings.Destination
	var err error
	awaitBriefly(ctx, func() bool { // another node may just have renamed it
		dest, err = a.findDestination(order.Destination)
		return err == nil || order.Destination == ""
	})
	if err != nil {
		return v1.OpenSent{}, err
	}
	order.Destination = dest.Name

	if order.Ended && !dest.SyncsClosesBack() {
		return v1.OpenSent{}, fmt.Errorf("%w: %s has no SyncBack with close", api.ErrNoSyncBack, dest.Name)
	}

	for {
		if leader := a.View().Leader; leader != "" {
			resp, err := sendOpenCall.Request(ctx, a.Peers, leader, order)
			if err != nil {
				return v1.OpenSent{}, fmt.Errorf("%w: %w", api.ErrSendUnconfirmed, err)
			}
			if !resp.Pending {
				return v1.OpenSent{OpenOrder: order, Open: resp.Open, Uncompared: resp.Uncompared}, nil
			}
		}
		if !retry.Sleep(ctx, jobPollInterval) {
			return v1.OpenSent{}, fmt.Errorf("%w: no node delivers to %s with the settings in use", api.ErrStalled, dest.Name)
		}
	}
}

func (a *Actions) serveSendOpen(ctx context.Context, order v1.OpenOrder) (sendOpenResponse, error) {
	dest, err := a.findDestination(order.Destination)
	if err != nil {
		return sendOpenResponse{}, err
	}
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
		return sendOpenResponse{Pending: true}, nil
	case order.DryRun && order.Ended:
		return sendOpenResponse{Open: len(ended), Uncompared: syncBack.Uncompared}, nil
	case order.DryRun:
		return sendOpenResponse{Open: a.countOpenAt(dest)}, nil
	}

	requested, err := a.requestAcknowledgedSends(ctx, dest, ended)
	if err != nil {
		return sendOpenResponse{}, err
	}
	n, err := running.ResendOpen(ctx, func(id alert.ID) bool { return !order.Ended || ended[id] })
	if errors.Is(err, pipeline.ErrTermOver) || errors.Is(err, pipeline.ErrRewound) {
		return sendOpenResponse{Pending: true}, nil
	}
	return sendOpenResponse{Open: requested + n}, err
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
