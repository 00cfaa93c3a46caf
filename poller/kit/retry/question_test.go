package retry

import (
	"testing"
	"time"
)

func TestAPortionStaysBelowARealLimitAfterOneMoreFailure(t *testing.T) {
	const most = 100
	now := time.Now()
	for limit := 1; limit < most; limit++ {
		p, failures := NewPortion(most), 0
		for p.Size > limit {
			p.Failed(p.Size, now)
		}
		for range 50 {
			if p.Size > limit {
				failures++
				p.Failed(p.Size, now)
			} else {
				p.Answered(p.Size, now)
			}
		}
		if failures > 1 || p.Size > limit || 2*p.Size < limit {
			t.Errorf("limit %d: got the size %d after %d more failures, want at least half the limit after one", limit, p.Size, failures)
		}
	}
}
