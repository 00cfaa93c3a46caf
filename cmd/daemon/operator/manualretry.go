package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/pipeline"
)

const (
	// tryTimeout is how long a manual retry waits for its outcome.
	tryTimeout = 30 * time.Second
	// minTryInterval is the minimum time between two manual retries.
	minTryInterval = 5 * time.Second
	// tryPollInterval is how often the leader checks whether a retry has finished.
	tryPollInterval = 50 * time.Millisecond
)

// tryResponse is the outcome of a manual retry at one pipeline.
type tryResponse struct {
	Works      bool
	Text       string
	isTermOver bool
}

// Try implements api.Actions. The leader ends its backoff, and retries SCOM or the destinations at
// once.
func (a *Actions) Try(ctx context.Context, o v1.TryOrder) (v1.Tried, error) {
	status := a.status()
	if next, isPaused := o.PausedLogon(status.NextTries); isPaused && !o.Unlocked {
		return v1.Tried{}, fmt.Errorf("%w: %s", api.ErrLogonRejected, api.PausedLogonText(next))
	}
	running, done := a.delivery.AcquirePipelines()
	defer done()
	if len(running) == 0 {
		return v1.Tried{}, api.AskAgain(fmt.Errorf("%w: no node is delivering at the moment", api.ErrRetryNotRun))
	}
	if !a.reserveRetry() && !api.IsRepeat(ctx) {
		return v1.Tried{}, api.ErrRetryTooSoon
	}

	if o.What == v1.TrySCOM {
		a.delivery.TrySCOM(o.Unlocked)
	}
	for _, d := range status.Destinations {
		isSelected := o.Destination == "" || o.Destination == d.Name
		if o.What == v1.TryLAM && isSelected {
			a.delivery.TryDestination(d.Name, o.Unlocked)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	result := tryAll(ctx, o, running)
	if result.isTermOver {
		return v1.Tried{}, fmt.Errorf("%w: the leader has changed", api.ErrUnknownOutcome)
	}
	return v1.Tried{Works: result.Works, Text: result.Text}, nil
}

// reserveRetry records a manual retry, or returns false if the last one was within minTryInterval.
func (a *Actions) reserveRetry() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.lastRetryAt.IsZero() && time.Since(a.lastRetryAt) < minTryInterval {
		return false
	}
	a.lastRetryAt = time.Now()
	return true
}

// tryAll retries the failing servers of the pipelines concurrently, and combines the outcomes.
func tryAll(ctx context.Context, req v1.TryOrder, running []*pipeline.Pipeline) tryResponse {
	tryOne := tryDestination
	idleText := "All destinations accept events: there is nothing to retry."
	if req.Destination != "" {
		idleText = "No delivery to " + req.Destination + " is failing."
		running = slices.DeleteFunc(running, func(p *pipeline.Pipeline) bool {
			return !strings.HasSuffix(p.Status().Name, "/"+req.Destination)
		})
	}
	if req.What == v1.TrySCOM {
		tryOne = trySCOM
		idleText = "SCOM is reachable: there is nothing to retry."
	}

	all := make([]tryResponse, len(running))
	var wg sync.WaitGroup
	for i, p := range running {
		wg.Go(func() { all[i] = tryOne(ctx, p) })
	}
	wg.Wait()

	out := tryResponse{Works: true}
	var texts []string
	for _, a := range all {
		if a.isTermOver {
			return a
		}
		if a.Text != "" && !slices.Contains(texts, a.Text) {
			texts = append(texts, a.Text)
			out.Works = out.Works && a.Works
		}
	}
	out.Text = cmp.Or(strings.Join(texts, " "), idleText)
	return out
}

// tryDestination makes the pipeline post again to a destination that is down. It returns the zero
// value if the destination is up.
func tryDestination(ctx context.Context, p *pipeline.Pipeline) tryResponse {
	before := p.Status()
	if !before.Faults.Destination().IsActive() {
		return tryResponse{}
	}
	if !before.RetriesPosts() && before.Retrying > 0 {
		return tryResponse{Text: before.Rejected[0].Summary + ". The alert is retried automatically."}
	}
	if !before.RetriesPosts() {
		name := v1.Pipeline{Name: before.Name}.Destination()
		return tryResponse{Text: "Destination " + name + " has failed, but no alert waits for it. To test it, send one with the command send."}
	}
	p.TryDestination()
	return awaitTry(ctx, p, func(s pipeline.Status) (tryResponse, bool) {
		switch {
		case !s.Faults.Post.IsActive():
			text := before.Faults.Post.Server + " accepts events again"
			if s.Undelivered > 0 {
				text += ": " + human.Count(s.Undelivered, "is being sent", "are being sent")
			}
			return tryResponse{Works: true, Text: text + "."}, true
		case failedAgain(before.DestinationTries, s.DestinationTries, before.DestinationNextTry, s.DestinationNextTry):
			return tryResponse{Text: retryFailedText(s.Faults.Post.Summary, " The next retry is",
				s.DestinationNextTry)}, true
		}
		return tryResponse{Text: before.Faults.Post.Server + " has not responded yet; the status page will show the result."}, false
	})
}

// trySCOM makes the pipeline poll again after a failure. It returns the zero value if no poll has
// failed.
func trySCOM(ctx context.Context, p *pipeline.Pipeline) tryResponse {
	before := p.Status()
	if before.SCOMTries == 0 {
		return tryResponse{}
	}
	p.TrySCOM()
	return awaitTry(ctx, p, func(s pipeline.Status) (tryResponse, bool) {
		switch {
		case s.SCOMTries == 0:
			return tryResponse{Works: true, Text: before.Faults.Poll.Server + " is reachable again and is being polled."}, true
		case failedAgain(before.SCOMTries, s.SCOMTries, before.SCOMNextTry, s.SCOMNextTry):
			next := s.SCOMNextTry
			if s.SCOMFault == alert.FaultAuth { // its summary already has the time of the next logon
				next = time.Time{}
			}
			return tryResponse{Text: retryFailedText(s.Faults.Poll.Summary, " The next poll is", next)}, true
		}
		return tryResponse{Text: before.Faults.Poll.Server + " has not responded yet; the status page will show the result."}, false
	})
}

// awaitTry polls the pipeline's status until evaluate reports that the retry has finished, or ctx
// ends. It returns the latest evaluation.
func awaitTry(ctx context.Context, p *pipeline.Pipeline, evaluate func(pipeline.Status) (tryResponse, bool)) tryResponse {
	for {
		s := p.Status()
		if s.Phase == pipeline.PhaseStopped {
			return tryResponse{isTermOver: true}
		}
		if a, ended := evaluate(s); ended || !retry.Sleep(ctx, tryPollInterval) {
			return a
		}
	}
}

// failedAgain reports whether there was another failed attempt, or another backoff has begun.
func failedAgain(triesBefore, triesNow int, nextBefore, nextNow time.Time) bool {
	wasRescheduled := !nextNow.IsZero() && !nextNow.Equal(nextBefore)
	return triesNow > triesBefore || wasRescheduled
}

// retryFailedText describes a failed retry, and the time of the next one if that is known.
func retryFailedText(summary, nextPrefix string, nextAt time.Time) string {
	text := "It failed again: " + human.Sentence(summary)
	if !nextAt.IsZero() {
		text += nextPrefix + " at " + nextAt.UTC().Format("15:04:05 UTC") + "."
	}
	return text
}
