package pipeline

import (
	"sync"

	"scomconnector/poller/alert"
)

// setBacks tells the sender that the reader has moved the cursor back, because the cursor was ahead
// of SCOM's clock. The sender thus gets the new cursor at once, and not after the batches that wait
// in the queue. setBacks is safe for concurrent use.
type setBacks struct {
	mu     sync.Mutex
	cursor alert.Millis // oldest cursor that the sender has not popped yet; zero if there is none
	count  int          // how often the cursor was set back
}

// add records that the cursor was set back to the given time.
func (b *setBacks) add(cursor alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cursor = alert.Oldest(b.cursor, cursor)
	b.count++
}

// total returns how often the cursor was set back.
func (b *setBacks) total() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.count
}

// pop returns and clears the cursor to go back to. It returns zero if there is none.
func (b *setBacks) pop() (cursor alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	cursor = b.cursor
	b.cursor = 0
	return cursor
}
