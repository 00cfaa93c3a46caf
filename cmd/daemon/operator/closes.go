package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/syncback"
)

const (
	// maxListedPending and maxListedSettled limit the pending and completed requests that Outbox
	// lists.
	maxListedPending = 1000
	maxListedSettled = 100
)

// Closes implements api.CloseSubmitter. It accepts close requests on any node, including a witness
// and a node in maintenance.
type Closes struct {
	Cluster
	Delivery Delivery
}

// Submit implements api.CloseSubmitter. It repeats a proposal whose outcome is unknown, which is
// safe because the request has an ID.
func (c Closes) Submit(ctx context.Context, req api.CloseRequest) (string, error) {
	id, err := alert.ParseID(req.Alert)
	if err != nil {
		return "", fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	cfg, err := c.CurrentSettings.Get()
	if err != nil {
		return "", fmt.Errorf("%w: %w", api.ErrNoLeader, err)
	}

	// An alert that was sent belongs to this connector, whatever group the request names. It keeps
	// its old signature when ManagementGroup changes.
	if !req.IsFromPage && !c.everSent(id) {
		if err := c.checkUnsent(req, cfg); err != nil {
			return "", err
		}
	}

	op := state.Accept{
		Request: state.CloseRequest{
			ID:             newID(),
			IdempotencyKey: req.IdempotencyKey,
			Alert:          id,
			State:          req.State,
			KeepState:      req.KeepState,
			Comment:        req.Comment,
			Fields:         sortedFields(req.Fields),
			From:           req.From,
			Node:           c.Node.NodeID,
			At:             time.Now().UTC(),
		},
		MaxEntries: cfg.OutboxMaxEntries, MaxBytes: cfg.OutboxMaxMB << 20,
	}
	if req.IsFromPage {
		op.Request.ID = delivery.PageRequestPrefix + op.Request.ID[len(delivery.PageRequestPrefix):]
		op.Request.From = c.author(ctx, req.From)
	}
	for {
		res, err := c.Propose(ctx, op)
		if errors.Is(err, cluster.ErrUnknownOutcome) && ctx.Err() == nil {
			continue
		}
		if errors.Is(res.Err, state.ErrOutboxFull) {
			return "", api.ErrOutboxFull
		}
		if err := proposalError(res, err); err != nil {
			return "", c.explainSubmitError(err, op.Request.At)
		}
		return res.ID, nil
	}
}

// checkUnsent validates a request for an alert that no pipeline has a record of. An alert of
// another management group is unknown to this SCOM, so the request would wrongly end as already
// closed.
func (c Closes) checkUnsent(r api.CloseRequest, cfg *settings.Cluster) error {
	ours := c.State.ManagementGroup()
	isOtherGroup := func(group string) bool { return group != "" && ours != "" && !strings.EqualFold(group, ours) }
	switch {
	case isOtherGroup(r.Group):
		return fmt.Errorf("%w: %q, and this connector reads %q", api.ErrOtherGroup, human.Clip(r.Group, 64), ours)
	case isOtherGroup(r.OnlyForGroup):
		reason := fmt.Sprintf("its management group is %q, and this connector reads %q", human.Clip(r.OnlyForGroup, 64), ours)
		return &api.MisdirectedError{Reason: reason, Addresses: c.Node.Addresses(cfg)}
	case r.OnlyIfSent:
		return &api.MisdirectedError{
			Reason:    "this connector has not sent it, or it is closed already",
			Addresses: c.Node.Addresses(cfg),
		}
	case cfg.CloseUnknownIds == "refuse":
		return fmt.Errorf("alert %s: %w", r.Alert, api.ErrUnknownAlert)
	}
	return nil
}

// explainSubmitError rewords err for the sender's log, with the reason for the lack of a leader or
// the time waited.
func (c Closes) explainSubmitError(err error, since time.Time) error {
	waited := time.Since(since).Round(time.Second)
	switch v := c.View(); {
	case errors.Is(err, api.ErrNoLeader) && v.Leader == "":
		why, _ := health.ExplainNoLeader(v)
		return fmt.Errorf("%w: %s; waited %v for one", api.ErrNoLeader, why, waited)
	case errors.Is(err, api.ErrUnknownOutcome) && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: no response within %v", api.ErrUnknownOutcome, waited)
	}
	return err
}

func sortedFields(m map[string]string) []state.Field {
	return lists.Map(slices.Sorted(maps.Keys(m)), func(name string) state.Field { return state.Field{Name: name, Value: m[name]} })
}

// everSent reports whether any pipeline still remembers that it has sent the alert.
func (c Closes) everSent(id alert.ID) bool {
	return slices.ContainsFunc(c.State.Pipelines(), func(p state.PipelineInfo) bool {
		return c.State.Entry(p.Name, id).Last.Exists()
	})
}

// IsOpen reports whether an active pipeline has sent the alert, and not its close.
func (c Closes) IsOpen(id alert.ID) bool {
	return slices.ContainsFunc(c.State.Pipelines(), func(p state.PipelineInfo) bool {
		return c.State.Entry(p.Name, id).Last.MayBeOpen() && p.RemovedAt.IsZero()
	})
}

// AwaitResult implements api.CloseSubmitter.
func (c Closes) AwaitResult(ctx context.Context, id string) (v1.CloseVerdict, bool) {
	for {
		changed := c.State.OutboxChanged()
		if _, isPending := c.State.PendingRequest(id); !isPending {
			if e, isCompleted := c.State.CompletedRequest(id); isCompleted {
				return v1.CloseVerdict{Status: resultStatusOf(e), Reason: e.Reason, At: e.At}, true
			}
		}
		select {
		case <-ctx.Done():
			return v1.CloseVerdict{}, false
		case <-changed:
		}
	}
}

// resultStatusOf returns the status of a completed request. Only a request to close uses the word
// "closed".
func resultStatusOf(e state.CompletedRequest) string {
	done := "closed"
	if e.Request.KeepState || e.Request.State != alert.StateClosed {
		done = "done"
	}
	switch e.Outcome {
	case state.RequestDone:
		return done
	case state.RequestAlreadyDone:
		isNeverParked := syncback.IsRequestID(e.Request.ID) || strings.HasPrefix(e.Request.ID, delivery.PageRequestPrefix)
		if isNeverParked && e.Reason != "" || e.Reason == alert.SkippedFailedAgain {
			return "skipped"
		}
		return "already_" + done
	}
	return "refused"
}

// Rules implements api.CloseSubmitter.
func (c Closes) Rules() (api.CloseRules, bool) {
	cfg, err := c.CurrentSettings.Get()
	if err != nil {
		return api.CloseRules{}, false
	}
	return api.CloseRules{Actions: cfg.CallbackActions, LeaderTimeout: cfg.CloseWaitSeconds}, true
}

// Outbox implements api.CloseSubmitter.
func (c Closes) Outbox() v1.OutboxList { return c.LimitedOutbox(maxListedPending, maxListedSettled) }

// LimitedOutbox is like Outbox, with the given limits.
func (c Closes) LimitedOutbox(maxPending, maxSettled int) v1.OutboxList {
	list := v1.OutboxList{Entries: []v1.OutboxEntry{}, Settled: []v1.SettledEntry{}}
	list.Pending, _, list.Oldest = c.State.OutboxInfo()

	requests := c.State.Outbox(maxPending)
	progress, fault, known := c.Delivery.CloseProgress(requests)
	list.Error = fault
	for i, r := range requests {
		e := outboxEntry(r)
		if known {
			e.Stands = progress[i]
		} else {
			e.Stands = "waiting for " + c.executorName()
		}
		list.Entries = append(list.Entries, e)
	}

	for _, s := range c.State.CompletedRequests(maxSettled) {
		e := outboxEntry(s.Request)
		list.Settled = append(list.Settled, v1.SettledEntry{
			ID:     e.ID,
			Alert:  e.Alert,
			State:  e.State,
			Fields: e.Fields,
			From:   e.From,
			Status: resultStatusOf(s),
			Reason: s.Reason,
			Asked:  e.At,
			At:     s.At,
		})
	}
	return list
}

// executorName describes the node or part that will carry out the requests.
func (c Closes) executorName() string {
	if leader := c.View().Leader; leader != c.Node.NodeID {
		return cmp.Or(leader, "a leader")
	}
	return "its writeback"
}

func outboxEntry(r state.CloseRequest) v1.OutboxEntry {
	e := v1.OutboxEntry{
		ID: r.ID, Alert: r.Alert.String(), State: int(r.State), Comment: r.Comment, From: r.From, Node: r.Node, At: r.At,
	}
	if r.KeepState {
		e.State = -1
	}
	if len(r.Fields) > 0 {
		e.Fields = map[string]string{}
		for _, f := range r.Fields {
			e.Fields[f.Name] = f.Value
		}
	}
	return e
}

// ParkedRequests implements api.CloseSubmitter.
func (c Closes) ParkedRequests() []v1.ParkedRequest {
	out := []v1.ParkedRequest{}
	for _, p := range c.State.ParkedRequests() {
		e := outboxEntry(p.Request)
		e.Stands = "rejected by SCOM"
		out = append(out, v1.ParkedRequest{OutboxEntry: e, Reason: p.Reason, ParkedAt: p.At})
	}
	return out
}

// Retry implements api.CloseSubmitter.
func (c Closes) Retry(ctx context.Context, id string) error {
	cfg, err := c.CurrentSettings.Get()
	if err != nil {
		return fmt.Errorf("%w: %w", api.ErrNoLeader, err)
	}
	return c.unpark(ctx, id, state.Retry{
		IDs:        []string{id},
		MaxEntries: cfg.OutboxMaxEntries,
		MaxBytes:   cfg.OutboxMaxMB << 20,
	})
}

// Discard implements api.CloseSubmitter.
func (c Closes) Discard(ctx context.Context, id string) error {
	return c.unpark(ctx, id, state.Discard{IDs: []string{id}})
}

// unpark commits op, which retries or discards a parked request, and waits briefly for this node to
// apply it.
func (c Closes) unpark(ctx context.Context, id string, op state.Op) error {
	changed := c.State.OutboxChanged()
	res, err := c.Propose(ctx, op)
	if errors.Is(res.Err, state.ErrOutboxFull) {
		return api.ErrOutboxFull
	}
	if err := proposalError(res, err); err != nil {
		return fmt.Errorf("parked request %s: %w", id, err)
	}

	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	select {
	case <-changed:
	case <-ctx.Done(): // it is committed anyway
	}
	return nil
}
