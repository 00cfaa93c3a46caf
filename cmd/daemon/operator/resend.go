package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/rpc"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/pipeline"
)

const (
	// resendTimeout bounds a job. It covers a destination's response timeout, and the batch in
	// flight before it.
	resendTimeout = 40 * time.Second
	// resendStartTimeout is how long a new leader may take to start its pipelines.
	resendStartTimeout = 5 * time.Second
)

const resendCall rpc.Call[jobRequest, resendResponse] = "resend"

// resendResponse is the state of a resend job. Fault is one of the codes in jobs.go.
type resendResponse struct {
	Pending bool   `json:"pending,omitempty"`
	Status  string `json:"status,omitempty"` // of v1.ParkedRetried
	Fault   string `json:"fault,omitempty"`
	Text    string `json:"text,omitempty"`
}

// resendErrorsByCode maps the failures of a resend to API errors.
var resendErrorsByCode = map[string]error{
	faultNotParked:       api.ErrNotFound,
	faultNoEvent:         api.ErrNoEvent,
	faultDestinationDown: api.ErrDestinationDown,
	faultRejected:        api.ErrRejectedAgain,
	faultNoPipeline:      api.ErrDestinationDown,
	faultUnknown:         api.ErrUnknownOutcome,
}

// serveResend starts or polls the resending of a parked event.
func (a *Actions) serveResend(_ context.Context, req jobRequest) (resendResponse, error) {
	key, err := alert.ParseID(req.Key)
	if err != nil {
		return resendResponse{Fault: faultNotParked, Text: err.Error()}, nil //nolint:nilerr // the response carries the error
	}
	resp, pending := a.resends.startOrPoll(req.ID, resendTimeout, func() (func(context.Context) resendResponse, resendResponse) {
		running, done := a.delivery.AcquirePipelines()
		i := slices.IndexFunc(running, func(p *pipeline.Pipeline) bool { return p.Status().Name == req.Pipeline })
		if i < 0 {
			done()
			return nil, resendResponse{
				Fault: faultNoPipeline,
				Text:  a.Node.NodeID + " is the leader, and runs no pipeline of this name",
			}
		}
		return func(ctx context.Context) resendResponse {
			defer done()
			return resendResponseOf(running[i].Resend(ctx, key))
		}, resendResponse{}
	})
	resp.Pending = pending
	return resp, nil
}

func resendResponseOf(r pipeline.ResendResult, err error) resendResponse {
	fault := func(name string) resendResponse { return resendResponse{Fault: name, Text: err.Error()} }
	switch {
	case errors.Is(err, pipeline.ErrNotParked):
		return fault(faultNotParked)
	case errors.Is(err, pipeline.ErrNoEvent):
		return fault(faultNoEvent)
	case errors.Is(err, pipeline.ErrDestinationDown), errors.Is(err, pipeline.ErrSCOMUnreadable):
		return fault(faultDestinationDown)
	case errors.Is(err, context.DeadlineExceeded):
		return fault(faultUnknown)
	case err != nil:
		return fault(faultTermOver)
	case r.Outcome == pipeline.ResendRejected:
		return resendResponse{
			Fault: faultRejected,
			Text:  fmt.Sprintf("%s returned %d: %s", r.Endpoint, r.Status, r.ResponseText),
		}
	case r.Outcome == pipeline.ResendSuperseded:
		return resendResponse{Status: v1.RetryOvertaken}
	}
	return resendResponse{Status: v1.RetryDelivered}
}

// Resend implements api.Parked. The leader's pipeline sends the event. If the leader is lost before
// it responds, the next leader sends the event again if it is still parked, which may duplicate it.
func (p Parked) Resend(ctx context.Context, pipeline, key string) (v1.ParkedRetried, error) {
	entry, err := p.Entry(pipeline, key)
	if err != nil {
		return v1.ParkedRetried{}, err
	}

	req := jobRequest{ID: newID(), Pipeline: pipeline, Key: entry.Entry.Key}
	failed := func(cause error, text string) (v1.ParkedRetried, error) {
		return v1.ParkedRetried{}, fmt.Errorf("parked entry %s of pipeline %q: %w: %s", key, pipeline, cause, text)
	}
	start := time.Now()
	begun := false
	for {
		resp, err := resendCall.RequestFromLeader(ctx, p.Peers, req)
		switch {
		case resp.Fault == faultNotParked && begun: // normally, the previous leader had finished
			resp.Status = v1.RetryDelivered
		case resp.Fault == faultTermOver, resp.Fault == faultNoPipeline && time.Since(start) < resendStartTimeout:
		case resp.Fault != "":
			return failed(cmp.Or(resendErrorsByCode[resp.Fault], api.ErrUnknownOutcome), resp.Text)
		}
		if resp.Status != "" {
			if id, err := alert.ParseID(req.Key); err == nil {
				p.awaitRemoved(ctx, pipeline, id)
			}
			return v1.ParkedRetried{Status: resp.Status, Entry: entry.Entry}, nil
		}

		begun = begun || resp.Pending
		if retry.Sleep(ctx, jobPollInterval) {
			continue
		}
		if begun {
			return failed(api.ErrUnknownOutcome, "the destination has not responded yet")
		}
		return failed(api.ErrNoLeader, cmp.Or(err, ctx.Err()).Error())
	}
}
