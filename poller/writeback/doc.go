// Package writeback carries changes back to SCOM: it takes requests from the replicated outbox,
// usually to close an alert, and carries them out.
//
// A Writer lives for one term of leadership. Each request has at most one visible effect in SCOM,
// and ends as settled, or waits.
//
// SCOM has no conditional write. So a Writer reads the alerts before each write, and settles a
// request without one if SCOM already shows what it asks for. It records each group of writes
// before it begins them. The next leader then knows which requests may have been written, and looks
// up only those, however many wait.
//
// SCOM's word that a write has succeeded is checked by reading the alerts again (readback.go).
//
// Each write's comment carries a mark for each request. If nobody knows whether a write happened,
// after a time-out or a change of leaders, the mark is looked for in the alert's history before the
// write is repeated.
//
// Two workers share the requests (worker.go), so that alerts that SCOM cannot change delay no
// others. A write comes back with the next poll as a change; echo.go recognizes it, so that
// Moogsoft, where the request comes from, is not told again.
//
// A request that SCOM refuses is parked. It is removed once SCOM shows that it is no longer needed (parked.go).
// A request from SyncBack is skipped instead, as it is if the alert has changed since the person acted (conditional.go).
// A close that an unhealthy monitor has prevented is repeated without the outbox (repeat.go).
// A monitor is reset after SCOM has refused the close (reset.go), or before the close if SCOM refuses none (resetfirst.go).
package writeback
