package operator

import (
	"context"
	"maps"
	"sync"
	"time"
)

// jobRequest describes a job that only the leader can do, and that may outlast rpc.Timeout. The
// requesting node sends it repeatedly: the first call starts the job, and later calls poll its
// result.
type jobRequest struct {
	ID       string `json:"id,omitempty"`
	Pipeline string `json:"pipeline,omitempty"` // resend: the parked event's pipeline
	Key      string `json:"key,omitempty"`      // resend: the parked entry; simulation: the only alert to list
	What     string `json:"what,omitempty"`     // retry: v1.TrySCOM or v1.TryLAM
	Unlocked bool   `json:"unlocked,omitempty"` // retry: also end the pause after a rejected logon
	List     bool   `json:"list,omitempty"`     // simulation: list each alert

	Destination string `json:"destination,omitempty"` // retry: only this destination
}

const (
	// jobPollInterval is how often the leader is polled.
	jobPollInterval = 100 * time.Millisecond
	// maxJobAge is how long after its start the leader keeps a finished job whose result was not
	// fetched.
	maxJobAge = 2 * time.Minute
)

// These codes identify the failures of jobs between nodes. They must not change.
const (
	faultNotParked       = "not parked"
	faultNoEvent         = "no event"
	faultDestinationDown = "away"
	faultRejected        = "refused"
	faultNoPipeline      = "no pipeline"
	faultUnknown         = "unknown"
	faultTermOver        = "term over" // the caller retries with the next leader
	faultTooSoon         = "too soon"
	faultLogOn           = "log-on" // the operator must confirm another logon
)

// jobs holds the leader's jobs of one kind. A is their response type. The zero value is ready, and
// it is safe for concurrent use.
type jobs[A any] struct {
	mu   sync.Mutex // guards byID and its jobs
	byID map[string]*job[A]
}

type job[A any] struct {
	done      bool
	response  A
	startedAt time.Time
}

// startOrPoll returns the result of the job with the given ID, or reports that it is pending. For
// an unknown ID it calls begin, which returns either a function to run in the background for at
// most timeout, or nil and the final response. A result is returned only once.
func (j *jobs[A]) startOrPoll(
	id string, timeout time.Duration, begin func() (run func(context.Context) A, response A),
) (response A, pending bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.byID, func(_ string, old *job[A]) bool { return old.done && time.Since(old.startedAt) > maxJobAge })
	if old := j.byID[id]; old != nil {
		if !old.done {
			return response, true
		}
		delete(j.byID, id)
		return old.response, false
	}

	run, response := begin()
	if run == nil {
		return response, false
	}

	started := &job[A]{startedAt: time.Now()}
	if j.byID == nil {
		j.byID = map[string]*job[A]{}
	}
	j.byID[id] = started
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		result := run(ctx)
		j.mu.Lock()
		defer j.mu.Unlock()
		started.done = true
		started.response = result
	}()
	return response, true
}
