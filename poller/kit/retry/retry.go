// Package retry decides when a failed call is repeated, and how large it may be. It serves queries
// to SCOM, posts to destinations and commits to the cluster. It also has helpers for waits that a
// context can cancel. Packages in api, cluster, cmd, poller and publisher use it. Read retry.go
// first.
package retry

import (
	"context"
	"errors"
	"time"
)

// ErrStopped means that a call is not retried, because the context is done or delivery was stopped
// gracefully.
var ErrStopped = errors.New("the pipeline has ended")

const (
	// commitRetryDelay is the pause between two attempts of a commit.
	commitRetryDelay = time.Second
	// finalCommitTimeout limits a commit that begins after its context is done.
	finalCommitTimeout = time.Second
)

// Backoff returns how long to wait after n earlier consecutive failures: a random time between
// lower and min(upper, lower * 2^n), so that pipelines and nodes that failed together do not retry
// together. random is a random number from 0 to 1.
//
// The pause that the server has requested (retryAfter) is a minimum, but is capped at upper, so
// that a server's maintenance page cannot stop this program for longer than the operator allows.
func Backoff(lower, upper time.Duration, n int, random float64, retryAfter time.Duration) time.Duration {
	top := lower
	for range n {
		if top >= upper {
			break
		}
		top *= 2
	}
	top = max(min(top, upper), lower)
	d := lower + time.Duration(random*float64(top-lower))
	return max(d, min(retryAfter, max(upper, lower)))
}

// UntilCommitted retries a write to the cluster's replicated state, for a fact that has already
// happened and must not be lost. It returns when the commit succeeds, fails with an error for which
// isFinal is true, or ctx is done (ErrStopped). It passes any other error to onFailure.
func UntilCommitted(ctx context.Context, commit func() error, isFinal func(error) bool, onFailure func(error)) error {
	for {
		err := commit()
		switch {
		case err == nil, isFinal(err):
			return err
		case ctx.Err() != nil:
			return ErrStopped
		}
		onFailure(err)
		if !Sleep(ctx, commitRetryDelay) {
			return ErrStopped
		}
	}
}

// CommitAccepted commits a change that another system has just accepted, even if ctx is already
// done. If this node no longer leads, the cluster rejects the commit. Otherwise the commit saves
// the next leader from sending the change again.
func CommitAccepted(ctx context.Context, commit func(context.Context) error) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), finalCommitTimeout)
		defer cancel()
	}
	return commit(ctx)
}
