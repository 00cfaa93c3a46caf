package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
)

// resendTimeout covers a destination's response timeout, and the batch in flight before it.
const resendTimeout = 40 * time.Second

// Resend implements api.Parked. If the leader is lost before it responds, the next leader sends the event
// again if it is still parked, which may duplicate it.
func (p Parked) Resend(ctx context.Context, name, key string) (v1.ParkedRetried, error) {
	entry, err := p.Entry(name, key)
	if errors.Is(err, api.ErrNotFound) && api.IsRepeat(ctx) { // normally, the previous leader had finished
		return v1.ParkedRetried{Status: v1.RetryDelivered, Entry: v1.ParkedEntry{Pipeline: name, Key: key}}, nil
	}
	if err != nil {
		return v1.ParkedRetried{}, err
	}
	id, err := parkedKey(key)
	if err != nil {
		return v1.ParkedRetried{}, err
	}

	status, err := p.resend(ctx, name, id)
	if err != nil {
		return v1.ParkedRetried{}, fmt.Errorf("parked entry %s of pipeline %q: %w", key, name, err)
	}
	p.awaitRemoved(ctx, name, id)
	return v1.ParkedRetried{Status: status, Entry: entry.Entry}, nil
}

// resend returns a status of v1.ParkedRetried.
func (p Parked) resend(ctx context.Context, name string, key alert.ID) (status string, _ error) {
	all, done := p.Delivery.AcquirePipelines()
	defer done()
	running, found := lists.Find(all, func(p *pipeline.Pipeline) bool { return p.Status().Name == name })
	if !p.View().Leading {
		return "", api.AskAgain(api.ErrNoLeader)
	}
	if !found {
		return "", api.AskAgain(fmt.Errorf("%w: %s is the leader, and runs no pipeline of this name", api.ErrDestinationDown, p.Node.NodeID))
	}

	ctx, cancel := context.WithTimeout(ctx, resendTimeout)
	defer cancel()
	switch result, err := running.Resend(ctx, key); {
	case errors.Is(err, pipeline.ErrNotParked):
		return "", fmt.Errorf("%w: %w", api.ErrNotFound, err)
	case errors.Is(err, pipeline.ErrNoEvent):
		return "", fmt.Errorf("%w: %w", api.ErrNoEvent, err)
	case errors.Is(err, pipeline.ErrDestinationDown), errors.Is(err, pipeline.ErrSCOMUnreadable):
		return "", fmt.Errorf("%w: %w", api.ErrDestinationDown, err)
	case errors.Is(err, context.DeadlineExceeded):
		return "", fmt.Errorf("%w: it has not responded yet", api.ErrDestinationDown)
	case err != nil: // the pipeline has stopped
		return "", fmt.Errorf("%w: %w", api.ErrUnknownOutcome, err)
	case result.Outcome == pipeline.ResendRejected:
		return "", fmt.Errorf("%w: %s returned %d: %s", api.ErrRejectedAgain, result.Endpoint, result.Status, result.ResponseText)
	case result.Outcome == pipeline.ResendSuperseded:
		return v1.RetryOvertaken, nil
	}
	return v1.RetryDelivered, nil
}
