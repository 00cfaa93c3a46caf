package poller

import (
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

// setBacks takes a cursor that the reader has set back to the sender, past the work that waits for it.
type setBacks struct {
	mu    sync.Mutex
	to    alert.Millis // zero: the sender has taken it
	count int
}

func (b *setBacks) add(to alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.to = alert.Oldest(b.to, to)
	b.count++
}

func (b *setBacks) counted() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.count
}

func (b *setBacks) take() (to alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	to, b.to = b.to, 0
	return to
}

// needsDate reports whether the next query only reads the date. A hold is judged by the estimate of SCOM's clock, which may have made a
// step while the reader was held up.
func (r *reader) needsDate() bool {
	return r.p.cfg.Hold > 0 && !r.inStep && r.w.DateIsOld(time.Now()) && time.Since(r.dated) > window.FullEvery
}
