package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/source/computers"
	"scomconnector/publisher/normalise"
)

const (
	// watcherIdleTimeout is how long the query for dead servers' alerts (the watcher query, see
	// DeadServers) may go without returning a row. A long timeout delays the other alerts, but
	// any response from SCOM may take this long. The method addToResponse extends the timeout by
	// twice the time that the preceding queries for the SCOM groups took.
	watcherIdleTimeout = time.Minute
	// failingWatcherIdleTimeout replaces watcherIdleTimeout after a failure. It is shorter because
	// some SCOM servers may never respond to this query.
	failingWatcherIdleTimeout = 30 * time.Second
	// openQueryWarningDelay is how long the watcher query for all open alerts must keep failing
	// before a warning is shown. That query runs with each periodic check of all open alerts. The
	// delay covers two such checks, so that a single failure causes no warning.
	openQueryWarningDelay = time.Minute
	// After a failure, the next query waits watcherBackoffFactor times as long as the failed query
	// took, but at most maxWatcherBackoff.
	watcherBackoffFactor = 10
	maxWatcherBackoff    = 10 * time.Minute
	// maxFirstWatcherBackoff limits the backoff after the first failure. It is short because all of
	// SCOM may have been down, and not only this query. During the pause, the alerts of the SCOM
	// groups are delivered without waiting for this query.
	maxFirstWatcherBackoff = 5 * time.Second
)

// DeadServers adds the alerts of dead servers to the responses for SCOM's groups of computers.
// It is safe for concurrent use.
//
// SCOM raises a dead server's alerts not on the server, but on a separate object that watches it.
// This watcher object is in no group of computers, so a query for a group misses these alerts. An
// extra query, the watcher query, therefore reads the alerts of all watchers, and only those about
// the groups' computers are kept. A failure of that query is only a warning.
type DeadServers struct {
	Lists       *computers.Lists
	ListTimeout time.Duration // how long to wait for a list of computers; zero for a pipeline, which does not wait

	mu sync.Mutex // guards the fields below
	// There are two watcher queries: for changed alerts, and for all open alerts. The second costs
	// SCOM more, so either may fail alone, and each has its own retry state.
	changesQuery, openQuery watcherQueryState
}

// watcherQueryState is the retry state of one kind of watcher query.
type watcherQueryState struct {
	err          error     // error of the last query; nil if it succeeded
	failingSince time.Time // start of the first of the consecutive failures
	failures     int       // consecutive failures
	nextAttempt  time.Time // no query is sent before this time
}

func (s *watcherQueryState) hasFailedFor(d time.Duration) bool {
	return s.err != nil && time.Since(s.failingSince) >= d
}

// addToResponse runs the watcher query if it is due. It adds the query's counts, duration and
// failures to total, the combined response for the SCOM groups.
func (d *DeadServers) addToResponse(
	ctx context.Context, s mirror.Source, groups []string, q alert.Query, row func(alert.Row) error,
	total *alert.Response,
) error {
	if !d.mayHaveComputers(ctx, groups, &total.HostStatus) {
		return nil
	}
	query := &d.changesQuery
	if q.Open {
		query = &d.openQuery
	}
	answered := false
	if d.isDue(query) {
		began := time.Now()
		response, fault, err := d.poll(ctx, s, groups, q, row, d.idleTimeout()+2*total.Duration)
		if err != nil {
			return err
		}
		took := time.Since(began)
		d.recordResult(query, fault, took)
		answered = fault == nil
		total.Rows += response.Rows
		total.Bytes += response.Bytes
		// The pause between polls grows with Duration, but not with the part that counts as
		// Preparation. Counting the excess as Preparation means that this query at most doubles the
		// pause.
		total.Preparation += max(took-total.Duration, 0)
		total.Duration += took
		total.Incomplete = total.Incomplete || response.Incomplete
	}
	d.reportFailures(q, answered, total)
	return nil
}

// reportFailures adds the failures of the watcher queries to the response. A recent failure marks a
// poll as Incomplete, so that the pipeline reads the same period again. A transient error therefore
// loses no short-lived alert. A lasting failure becomes a warning. In a dry run (ListTimeout is
// set), any failure does. answered is the result of q's own watcher query, since a concurrent query
// may have reset the retry state.
func (d *DeadServers) reportFailures(q alert.Query, answered bool, total *alert.Response) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var fault error
	switch {
	case d.ListTimeout > 0:
		fault = cmp.Or(d.changesQuery.err, d.openQuery.err)
	case d.changesQuery.hasFailedFor(computers.FirstReadTimeout):
		fault = d.changesQuery.err
	case d.openQuery.hasFailedFor(openQueryWarningDelay):
		fault = d.openQuery.err
	}
	if fault != nil {
		total.HostStatus.WatchersFault = "their query fails: " + fault.Error()
	}

	isPoll := !q.Open && len(q.IDs) == 0
	// A single failure is not lasting, even if that query took longer than FirstReadTimeout.
	isLasting := d.changesQuery.failures > 1 && d.changesQuery.hasFailedFor(computers.FirstReadTimeout)
	if isPoll && !answered && !isLasting {
		total.Incomplete = true
	}
}

// mayHaveComputers reports whether the groups may contain a computer. If a group's list of computers
// cannot be read, it stores the reason in hosts.WatchersFault.
func (d *DeadServers) mayHaveComputers(ctx context.Context, groups []string, hosts *alert.HostStatus) (found bool) {
	for _, group := range groups {
		d.Lists.StartFirstRead(group)
	}
	for _, group := range slices.Sorted(slices.Values(groups)) {
		if d.ListTimeout > 0 {
			d.Lists.Await(ctx, group, d.ListTimeout)
		}
		list := d.Lists.Renew(group)
		found = found || list.Pending || list.Computers > 0
		if fault := listFault(list, d.ListTimeout); fault != "" {
			hosts.WatchersFault = cmp.Or(hosts.WatchersFault,
				fmt.Sprintf("the computers of the group %q cannot be read: %s", group, fault))
		}
	}
	return found
}

// isDue reports whether this kind of watcher query may be sent now.
func (d *DeadServers) isDue(query *watcherQueryState) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	// While the query for changes fails, skip the query for open alerts. It would fail too, and
	// delay the other alerts a second time.
	if query == &d.openQuery && d.changesQuery.err != nil {
		return false
	}
	return !time.Now().Before(query.nextAttempt)
}

func (d *DeadServers) idleTimeout() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changesQuery.err != nil || d.openQuery.err != nil {
		return failingWatcherIdleTimeout
	}
	return watcherIdleTimeout
}

// recordResult resets the query's retry state after a success, or starts its backoff after a fault.
func (d *DeadServers) recordResult(query *watcherQueryState, fault error, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if fault == nil {
		*query = watcherQueryState{}
		return
	}
	query.err = fault
	query.failingSince = cmp.Or(query.failingSince, time.Now().Add(-took))
	query.failures++
	maxBackoff := maxWatcherBackoff
	if query.failures == 1 {
		maxBackoff = maxFirstWatcherBackoff
	}
	query.nextAttempt = time.Now().Add(min(watcherBackoffFactor*took, maxBackoff))
}

var errWatcherTimeout = errors.New("SCOM does not answer it in time")

// poll runs the watcher query. The result fault is a failure of the query itself. The result err is
// an error from the row callback or the context.
func (d *DeadServers) poll(
	ctx context.Context, s mirror.Source, groups []string, q alert.Query, row func(alert.Row) error, idleTimeout time.Duration,
) (response alert.Response, fault, err error) {
	queryCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(idleTimeout, func() { cancel(errWatcherTimeout) })
	defer timer.Stop()
	forwardRow := func(r alert.Row) error {
		timer.Stop() // a slow destination may block the callback, and that time must not count against SCOM
		defer timer.Reset(idleTimeout)
		err = row(r)
		return err
	}

	q.Group = ""
	q.Watchers = true
	response, fault = pollWithPostponing(queryCtx, s, q, forwardRow, func(a *alert.Alert) rowAction {
		return d.classifyRow(a, groups, len(q.IDs) == 0)
	})
	if fault != nil {
		fault = cmp.Or(context.Cause(queryCtx), fault)
	}
	return response, fault, cmp.Or(err, ctx.Err())
}

// classifyRow keeps an alert if it is about the watcher of a computer in one of the groups. If
// mayWait is set, it postpones an alert while a group's list of computers is still being read.
func (d *DeadServers) classifyRow(a *alert.Alert, groups []string, mayWait bool) rowAction {
	if !a.IsAboutWatcher() { // SCOM has ignored the query's condition
		return omitRow
	}
	// Check for pending lists before searching the lists. In the other order, a list that arrives
	// between the two steps would be neither searched nor waited for.
	pending := slices.ContainsFunc(groups, d.Lists.StartFirstRead)
	switch host := normalise.HostOf(a); {
	case slices.ContainsFunc(groups, func(group string) bool { return d.Lists.Has(group, host) }):
		return keepRow
	case pending && mayWait:
		return postponeRow
	}
	return omitRow
}
