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
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

const (
	// resendTime bounds a job: a LAM's answer deadline, and the batch in flight before it.
	resendTime = 40 * time.Second
	// resendPatience is how long a new leader may take to start its pipelines.
	resendPatience = 5 * time.Second
)

const resendCall rpc.Call[errand, resendAnswer] = "resend"

// resendAnswer is how far a job is, between nodes. Fault is one of the faults below.
type resendAnswer struct {
	Pending bool   `json:"pending,omitempty"`
	Status  string `json:"status,omitempty"` // of v1.ParkedRetried
	Fault   string `json:"fault,omitempty"`
	Text    string `json:"text,omitempty"`
}

// The faults of errands, by their names between nodes.
const (
	faultNotParked  = "not parked"
	faultNoEvent    = "no event"
	faultAway       = "away"
	faultRefused    = "refused"
	faultNoPipeline = "no pipeline"
	faultUnknown    = "unknown"
	faultTermOver   = "term over" // the next leader is asked
	faultTooSoon    = "too soon"
	faultLogOn      = "log-on" // it needs the operator's word
)

// resendFaults are what keeps an event from being sent.
var resendFaults = map[string]error{
	faultNotParked: api.ErrNotFound, faultNoEvent: api.ErrNoEvent, faultAway: api.ErrAway, faultRefused: api.ErrRefusedAgain,
	faultNoPipeline: api.ErrAway, faultUnknown: api.ErrUnknownOutcome,
}

// serveResend begins to send a parked event again, or says how far that is.
func (a *Actions) serveResend(_ context.Context, q errand) (resendAnswer, error) {
	key, err := alert.ParseID(q.Key)
	if err != nil {
		return resendAnswer{Fault: faultNotParked, Text: err.Error()}, nil //nolint:nilerr // the fault is the answer
	}
	answer, pending := a.resends.ask(q.ID, func() (func() resendAnswer, resendAnswer) {
		running, done := a.delivery.Hold()
		i := slices.IndexFunc(running, func(p *poller.Pipeline) bool { return p.Status().Name == q.Pipeline })
		if i < 0 {
			done()
			return nil, resendAnswer{Fault: faultNoPipeline, Text: a.Node.NodeID + " is the leader, and runs no pipeline of this name"}
		}
		return func() resendAnswer {
			defer done()
			ctx, cancel := context.WithTimeout(context.Background(), resendTime)
			defer cancel()
			return resendAnswerOf(running[i].Resend(ctx, key))
		}, resendAnswer{}
	})
	answer.Pending = pending
	return answer, nil
}

func resendAnswerOf(r poller.Resent, err error) resendAnswer {
	fault := func(name string) resendAnswer { return resendAnswer{Fault: name, Text: err.Error()} }
	switch {
	case errors.Is(err, poller.ErrNotParked):
		return fault(faultNotParked)
	case errors.Is(err, poller.ErrNoEvent):
		return fault(faultNoEvent)
	case errors.Is(err, poller.ErrAway), errors.Is(err, poller.ErrUnread):
		return fault(faultAway)
	case errors.Is(err, context.DeadlineExceeded):
		return fault(faultUnknown)
	case err != nil:
		return fault(faultTermOver)
	case r.Outcome == poller.StillRefused:
		return resendAnswer{Fault: faultRefused, Text: fmt.Sprintf("%s returned %d: %s", r.LAM, r.Status, r.Answer)}
	case r.Outcome == poller.Overtaken:
		return resendAnswer{Status: v1.RetryOvertaken}
	}
	return resendAnswer{Status: v1.RetryDelivered}
}

// Resend implements api.Parked: the leader's pipeline sends the event. A leader that is lost before it has answered may have
// sent it. The next leader sends it again if it is still parked, as any other event of a batch in flight.
func (p Parked) Resend(ctx context.Context, pipeline, key string) (v1.ParkedRetried, error) {
	entry, err := p.Entry(pipeline, key)
	if err != nil {
		return v1.ParkedRetried{}, err
	}
	q := errand{ID: newID(), Pipeline: pipeline, Key: entry.Entry.Key}
	failed := func(cause error, text string) (v1.ParkedRetried, error) {
		return v1.ParkedRetried{}, fmt.Errorf("parked entry %s of pipeline %q: %w: %s", key, pipeline, cause, text)
	}
	start, begun := time.Now(), false
	for {
		a, err := resendCall.AskLeader(ctx, p.Peers, q)
		switch {
		case a.Fault == faultNotParked && begun: // the leader before had finished
			a.Status = v1.RetryDelivered
		case a.Fault == faultTermOver, a.Fault == faultNoPipeline && time.Since(start) < resendPatience:
		case a.Fault != "":
			return failed(cmp.Or(resendFaults[a.Fault], api.ErrUnknownOutcome), a.Text)
		}
		if a.Status != "" {
			if id, err := alert.ParseID(q.Key); err == nil {
				p.awaitRemoved(ctx, pipeline, id)
			}
			return v1.ParkedRetried{Status: a.Status, Entry: entry.Entry}, nil
		}
		begun = begun || a.Pending
		if retry.Sleep(ctx, errandLook) {
			continue
		}
		if begun {
			return failed(api.ErrUnknownOutcome, "the destination has not responded yet")
		}
		return failed(api.ErrNoLeader, cmp.Or(err, ctx.Err()).Error())
	}
}
