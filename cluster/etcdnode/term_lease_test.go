package etcdnode

import (
	"testing"
	"testing/synctest"
	"time"
)

// The term's goroutines read the TTL without the lock, so a renewal must not write it.
func TestARenewalMovesTheDeadlineAndLeavesTheGrantedTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const granted, renewed = 10 * time.Second, 20 * time.Second
		d := newLeaseDeadline(t.Context(), time.Now(), granted)
		defer d.stop(nil)
		d.extend(time.Now(), renewed)
		if got, want := d.remaining(), renewed-leaseMargin(renewed); got != want {
			t.Errorf("%v remain, want %v", got, want)
		}
		if d.ttl != granted {
			t.Errorf("got the TTL %v, want %v", d.ttl, granted)
		}
	})
}
