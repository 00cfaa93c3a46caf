package sdk

import "time"

// Hurry makes the gateway give up hanging calls soon, except a list of computers.
func (g *Gateway) Hurry(d time.Duration) {
	g.limits.first, g.limits.next, g.limits.abandoned, g.limits.connect = d, d, d, d
}

// HurryFirstRow shortens the wait for a call's first row, in processes that start later.
func (g *Gateway) HurryFirstRow(d time.Duration) { g.limits.first = d }

// SweepIn ends what nobody will have used in a while.
func (g *Gateway) SweepIn(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sweep(time.Now().Add(d))
}
