package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

// sendTimeout is how long Send waits for the alert to be sent. The request stays in effect
// afterwards.
const sendTimeout = 20 * time.Second

// Send implements api.Actions. The request is replicated, so the next leader carries it out if this
// one is lost.
func (a *Actions) Send(ctx context.Context, order v1.SendOrder, by string) (v1.Sent, error) {
	id, err := alert.ParseID(order.Alert)
	if err != nil {
		return v1.Sent{}, fmt.Errorf("%w: %w", api.ErrAlertNotFound, err)
	}
	dest, err := a.findDestination(order.Destination)
	if err != nil {
		return v1.Sent{}, err
	}
	order.Destination = dest.Name
	if lookup := a.alerts.Lookup(ctx, id); lookup.Responded && !lookup.Found {
		return v1.Sent{}, fmt.Errorf("%w: %s", api.ErrAlertNotFound, id)
	}

	pipeline := dest.Pipeline()
	before := a.newestParked(pipeline, id)
	changed := a.State.SendRequestsChanged()
	res, err := a.Propose(ctx, state.Send{
		Pipeline: pipeline,
		Request:  state.SendRequest{Alert: id, From: a.author(ctx, by), At: time.Now().UTC()},
	})
	switch err := proposalError(res, err); {
	case errors.Is(err, api.ErrNotFound):
		return v1.Sent{}, fmt.Errorf("%w: destination %s is still being renamed, or nothing was read for it yet",
			api.ErrStalled, dest.Name)
	case errors.Is(err, state.ErrFull):
		return v1.Sent{}, fmt.Errorf("%w: too many alerts wait to be sent to %s already", api.ErrDestinationDown, dest.Name)
	case err != nil:
		return v1.Sent{}, err
	}

	awaitBriefly(ctx, func() bool { return retry.IsClosed(changed) || a.State.HasSendRequest(pipeline, id) })
	sendCtx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	await(sendCtx, func() bool { return !a.State.HasSendRequest(pipeline, id) })

	out, err := a.sendOutcome(ctx, order, dest, id, before)
	if out.Status == v1.SentDelivered && dest.IsMoogsoft() && a.discardParkedCloses(ctx, id) {
		out.Text += " Its parked close request was removed."
	}
	return out, err
}

// discardParkedCloses removes the parked close requests of an alert that an operator has reopened
// in Moogsoft, and reports whether it removed any. An ordinary update does not do this: the request
// may come from a script, and its failure would go unnoticed.
func (a *Actions) discardParkedCloses(ctx context.Context, id alert.ID) bool {
	var op state.Discard
	for _, p := range a.State.ParkedRequests() {
		if p.Request.Alert == id && p.Request.State == alert.StateClosed {
			op.IDs = append(op.IDs, p.Request.ID)
		}
	}
	return len(op.IDs) > 0 && proposalError(a.Propose(ctx, op)) == nil // after an error, the status still shows them
}

// sendOutcome derives the outcome of a send request from this node's copy of the state.
func (a *Actions) sendOutcome(
	ctx context.Context, order v1.SendOrder, dest settings.Destination, id alert.ID, parkedBefore state.Parked,
) (v1.Sent, error) {
	out := v1.Sent{SendOrder: order}
	pipeline := dest.Pipeline()
	var sent, closed, waiting bool
	var entry state.Parked
	awaitBriefly(ctx, func() bool {
		last := a.State.Entry(pipeline, id).Last
		sent = last.IsConfirmed()
		closed = dest.LifeCycle().IsEndState(last.State)
		waiting = a.State.HasSendRequest(pipeline, id) // rolling back a rename restores the request
		entry = a.newestParked(pipeline, id)
		return waiting || sent || !entry.At.IsZero()
	})

	isUndecodableRow := entry.Endpoint == ""
	isNewEntry := !entry.At.Equal(parkedBefore.At)
	wasParked := !entry.At.IsZero() && (isNewEntry || isUndecodableRow)
	switch _, known := a.State.Pipeline(pipeline); {
	case waiting:
		out.Status = v1.SentWaiting
		out.Text = "It is not sent yet. The request is saved: the alert is sent as soon as SCOM is reachable and " +
			order.Destination + " accepts " +
			"events. The status page shows what is down."
	case wasParked:
		out.Status = v1.SentParked
		out.Text = "It was rejected, and is parked: " + human.Sentence(v1.OneLine(entry.Reason)) +
			" See: scomconnector parked show " + entry.Key.String()
	case sent && closed && dest.IsCreateOnly():
		out.Status = v1.SentDelivered
		out.Text = "It is resolved or closed in SCOM, and " + order.Destination + " takes no closes, so nothing was sent."
	case sent && closed:
		out.Status = v1.SentDelivered
		out.Text = "It is resolved or closed in SCOM, so only its close was delivered to " + order.Destination + "."
	case sent:
		out.Status = v1.SentDelivered
		out.Text = "It was delivered to " + order.Destination + "."
	case !known:
		out.Status = v1.SentWaiting
		out.Text = "The destination has just been renamed. The request is saved under its new name."
	default:
		return v1.Sent{}, fmt.Errorf("%w: %s", api.ErrAlertNotFound, id)
	}
	return out, nil
}

// newestParked returns the alert's newest parked entry, or the zero value.
func (a *Actions) newestParked(pipeline string, id alert.ID) state.Parked {
	newest, _ := lists.Find(a.State.ParkedList(pipeline), func(p state.Parked) bool { return p.Version.ID == id })
	return newest
}

// ResolveDestination implements api.Actions.
func (a *Actions) ResolveDestination(name string) (string, error) {
	dest, err := a.findDestination(name)
	return dest.Name, err
}

// findDestination returns the destination of alerts with the given name. The name may be empty only
// if there is just one, because a wrong guess could page somebody.
func (a *Actions) findDestination(name string) (settings.Destination, error) {
	cfg, err := a.CurrentSettings.Get()
	if err != nil {
		return settings.Destination{}, err
	}
	all := cfg.AlertPipelines()
	if !cfg.HasDestination() {
		return settings.Destination{}, fmt.Errorf("%w: %s", api.ErrUnknownDestination, settings.NoDestinationWarning)
	}
	if name == "" && len(all) == 1 {
		return all[0], nil
	}

	names := lists.Map(all, func(d settings.Destination) string { return d.Name })
	if i := slices.Index(names, name); i >= 0 {
		return all[i], nil
	}
	if name == "" {
		return settings.Destination{}, fmt.Errorf("%w: name one of the destinations %s",
			api.ErrUnknownDestination, strings.Join(names, ", "))
	}
	return settings.Destination{}, fmt.Errorf("%w: there is no destination %q; the settings have %s",
		api.ErrUnknownDestination, human.Clip(v1.OneLine(name), 80), strings.Join(names, ", "))
}
