package publisher

import (
	"context"
	"errors"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

var (
	errNoConnection = errors.New("no connection in time")
	errNoResponse   = errors.New("no response in time")
)

// watchdog cancels a request that stalls. It first applies the connect timeout, and then the
// response timeout, which restarts with each upload progress. A single deadline would fail large
// batches on slow links. totalTimeoutFactor still limits the whole request.
type watchdog struct {
	parent           context.Context
	ctx              context.Context
	cancel           context.CancelCauseFunc
	timer            *time.Timer
	responseTimeout  time.Duration
	stopTotalTimeout context.CancelFunc

	// These record how far the request got.
	connected, reused, responded atomic.Bool
}

// totalTimeoutFactor limits a whole request to this many response timeouts, plus the connect
// timeout.
const totalTimeoutFactor = 4

func newWatchdog(parent context.Context, connectTimeout, responseTimeout time.Duration) *watchdog {
	w := &watchdog{parent: parent, responseTimeout: responseTimeout}
	totalCtx, stop := context.WithTimeoutCause(parent, connectTimeout+totalTimeoutFactor*responseTimeout, errNoResponse)
	w.stopTotalTimeout = stop
	w.ctx, w.cancel = context.WithCancelCause(totalCtx)
	w.timer = time.AfterFunc(connectTimeout, w.onTimeout)
	return w
}

func (w *watchdog) onTimeout() {
	if w.connected.Load() {
		w.cancel(errNoResponse)
	} else {
		w.cancel(errNoConnection)
	}
}

// progress restarts the response timeout. It is called whenever the transfer advances.
func (w *watchdog) progress() { w.timer.Reset(w.responseTimeout) }

func (w *watchdog) trace() *httptrace.ClientTrace {
	return &httptrace.ClientTrace{
		GotConn: func(i httptrace.GotConnInfo) {
			w.reused.Store(i.Reused)
			w.connected.Store(true)
			w.timer.Reset(w.responseTimeout)
		},
		GotFirstResponseByte: func() { w.responded.Store(true) },
	}
}

func (w *watchdog) stop() {
	w.timer.Stop()
	w.cancel(context.Canceled)
	w.stopTotalTimeout()
}
