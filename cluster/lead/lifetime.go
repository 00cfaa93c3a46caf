package lead

import (
	"context"
	"sync"

	"scomconnector/poller/kit/retry"
)

// Lifetime signals that a node has failed or has been closed.
type Lifetime struct {
	Failed chan struct{} // closed when the node fails
	Closed chan struct{} // closed when the node is closed

	once    sync.Once // guards failure and Failed
	onFail  func(error)
	failure error // set before Failed is closed
}

// NewLifetime returns a Lifetime that calls onFail once, with the first failure.
func NewLifetime(onFail func(error)) *Lifetime {
	return &Lifetime{Failed: make(chan struct{}), Closed: make(chan struct{}), onFail: onFail}
}

// Fail records err as the node's failure, which the backend's Run returns. Only the first call
// counts.
func (l *Lifetime) Fail(err error) {
	l.once.Do(func() {
		l.onFail(err)
		l.failure = err
		close(l.Failed)
	})
}

// Failure returns the error with which the node has failed, or nil.
func (l *Lifetime) Failure() error {
	if retry.IsClosed(l.Failed) {
		return l.failure
	}
	return nil
}

// Await returns the result from done. It returns early, with the reason, if ctx ends or the node
// fails or is closed.
func (l *Lifetime) Await(ctx context.Context, done <-chan error) error {
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-l.Failed:
		return l.failure
	case <-l.Closed:
		return ErrClosed
	}
}
