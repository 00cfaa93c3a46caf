// Package writeback writes changes back to SCOM. It carries out the requests in the outbox, a queue
// that Raft replicates. Most requests close an alert. Package cmd/daemon/delivery runs its Writer.
// Read writer.go first.
//
// A Writer lives for at most one term of leadership. Each request has at most one visible effect in
// SCOM, and waits in the outbox until it is completed.
//
// SCOM has no conditional write. So a Writer reads the alerts before each write, and completes a
// request without a write if its alert already has the requested state. Before it writes a group of
// requests, it commits their IDs to the outbox. The next leader then knows which requests may have
// been written, and has to look up only these, however many wait.
//
// When SCOM reports that a change of state has succeeded, the alerts are read again to verify the
// change (readback.go).
//
// Each write of a state leaves a comment in the alert's history. The comment contains the request's
// ID, which is called the request's mark. If the result of such a write is unknown, after a timeout
// or a change of leaders, the history is searched for the mark before the write is repeated.
//
// Two workers share the requests (worker.go), so that alerts that SCOM cannot change delay no
// others. The next poll of SCOM returns each write as a changed alert. echo.go recognizes such
// changes, so that they are not sent back to the destination, such as Moogsoft, where the request
// came from.
//
// A request that SCOM rejects is parked, that is, set aside for an operator. It is removed once
// SCOM shows that it is no longer needed (parked.go). A request from SyncBack, which copies a
// person's action at a pager to SCOM, is skipped instead of parked. A close or acknowledgement from
// SyncBack is also skipped if the alert's state has changed since the person acted
// (conditional.go). Any close that has waited is skipped if the alert's rule has failed since
// (laterfailure.go).
//
// SCOM rejects a close while the monitor that raised the alert is unhealthy. Such a close is
// repeated without the outbox (repeat.go). If the settings allow it, the monitor is reset
// (reset.go). Older versions of SCOM accept such a close, so the Writer rejects it (unguarded.go).
package writeback
