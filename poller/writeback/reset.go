package writeback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
)

const (
	maxClosesAfterReset = 5 // rejected closes after a successful reset, before giving up
	// resetTimeout is how long a reset may take. A reset is a task on the agent, for which SCOM
	// waits 5 minutes.
	resetTimeout = 6 * time.Minute
	// maxResetPause is the longest pause between two attempts to close an alert while its reset
	// runs.
	maxResetPause = 30 * time.Second
)

// monitorReset tracks the reset of the SCOM monitor that raised a request's alert. A reset makes
// the monitor healthy, so that the alert can be closed. A Writer does not repeat a request's reset
// that may have reached SCOM, even if its outcome is unknown. Sending it again would not help: a
// SCOM agent that is slow with the first reset would be slow with every further one.
type monitorReset struct {
	needed         bool      // a reset is needed, so the worker for slow requests takes this request
	sentAt         time.Time // zero until the reset is sent
	sendErr        error     // set if the reset may not have arrived; only the next close shows if it worked
	succeeded      bool      // SCOM has reported that the monitor was reset
	rejectedCloses int       // closes that SCOM has rejected since the reset succeeded
}

// resetMonitor takes the next step for a close that is rejected because the monitor is unhealthy.
// retryAfter schedules the next attempt to close the alert.
func (w *Writer) resetMonitor(ctx context.Context, req Request, rejection alert.WriteRejection,
	retryAfter func(time.Duration) ([]RequestResult, error)) ([]RequestResult, error) {
	p := w.progressOf(req.ID)
	reset := &p.reset
	reject := func(reason string) ([]RequestResult, error) {
		return []RequestResult{rejectedResult(req, unhealthyReason(rejection.Text+" ("+reason+")"))}, nil
	}

	if !reset.needed {
		reset.needed = true
		return retryAfter(0)
	}
	if reset.sentAt.IsZero() {
		reason, err := w.sendReset(ctx, req, p)
		switch {
		case err != nil:
			w.deferAfterFailure(req, 1, err)
			return nil, err
		case reason != "":
			return reject(reason)
		}
		return retryAfter(time.Second)
	}

	finished := reset.succeeded
	failure := ""
	if !finished && reset.sendErr == nil {
		var err error
		if finished, failure, err = w.target.ResetResult(ctx, req.Alert); err != nil {
			// Ignore the error. The next close shows whether SCOM responds, and resetTimeout limits
			// the wait.
			finished = false
			failure = ""
		}
	}

	waited := time.Since(reset.sentAt)
	switch {
	case failure != "":
		return reject("the reset of its monitor has failed: " + failure)
	case finished:
		reset.succeeded = true
		reset.rejectedCloses++
		if reset.rejectedCloses >= maxClosesAfterReset {
			return reject("its monitor was reset, and is unhealthy again")
		}
		return retryAfter(retryDelay)
	case waited >= resetTimeout && reset.sendErr != nil:
		return reject("a reset of its monitor was sent, and has had no effect: " + reset.sendErr.Error())
	case waited >= resetTimeout:
		return reject(fmt.Sprintf(
			"a reset of its monitor was sent, and has had no effect within %g minutes: look at the agent",
			resetTimeout.Minutes()))
	}
	p.notBefore = time.Now().Add(min(max(waited/4, retryDelay), maxResetPause))
	w.status.setNote(req.ID, "its monitor is being reset, since "+reset.sentAt.UTC().Format("15:04:05 UTC"))
	return nil, nil
}

// sendReset requests the reset from SCOM. If the monitor cannot be reset, it returns the reason.
// p.reset.sentAt stays zero if another attempt is needed.
func (w *Writer) sendReset(ctx context.Context, q Request, p *requestProgress) (reason string, err error) {
	written, err := w.target.ResetMonitor(ctx, q.Alert)
	fault, isFault := alert.FaultOf(err)
	rejection, rejected := written.Rejections[q.Alert]
	switch {
	case errors.Is(err, alert.ErrUnsupported):
		return "this version of SCOM's web console cannot reset a monitor; SCOM 2022 and later can", nil
	case isFault && fault.InDoubt:
		p.reset.sendErr = fault.Err
	case isFault && fault.Class == alert.FaultCriteria:
		return "its monitor cannot be reset: " + fault.Err.Error(), nil
	case err != nil:
		return "", err
	case rejected && rejection.Kind == alert.RejectionTransient:
		return "", nil
	case rejected:
		return "its monitor cannot be reset: " + rejection.Text, nil
	}
	p.reset.sentAt = time.Now()
	p.changedSCOM = true
	return "", nil
}
