// Package seeded gives tests random numbers that are the same in every run.
package seeded

import (
	"math/rand/v2"
	"sync"
)

// Float64 returns a replacement for rand.Float64 with a fixed seed. The function is safe for
// concurrent use.
func Float64(seed uint64) func() float64 {
	var mu sync.Mutex // guards source
	source := rand.New(rand.NewPCG(seed, seed))
	return func() float64 {
		mu.Lock()
		defer mu.Unlock()
		return source.Float64()
	}
}
