package pipeline

import (
	"time"

	"scomconnector/poller/alert"
)

const (
	// missingGroupTimeout is how long the cursor (the reading position) stands still when SCOM
	// cannot find one of the configured groups. The wait is needed because a transient error of a
	// web console can look like a missing group.
	missingGroupTimeout = 30 * time.Second
	// computerListTimeout is how long after the pipeline's start keepsEarlierDecision skips rows
	// while SCOM's list of computers is unavailable. That is enough for five attempts to read the
	// list. The wait must end, because some consoles may never return the list, and a skipped alert
	// may need to be sent: it can leave maintenance mode or join a group without being modified.
	computerListTimeout = 20 * time.Minute
)

// awaitsMissingRows reports whether a poll's response is incomplete, so that the cursor must not
// advance yet. It also updates the status of hosts and missing groups.
func (r *reader) awaitsMissingRows(resp alert.Response) bool {
	r.onHostStatus(resp.HostStatus)
	return r.awaitsGroups(resp.MissingGroups) || resp.Incomplete
}

// awaitsGroups puts the names of the missing groups into the status, and reports whether the cursor
// must still wait for those groups.
func (r *reader) awaitsGroups(missing string) (waits bool) {
	r.pipeline.live.set(func(s *Status) {
		if s.MissingGroups != missing {
			s.MissingGroups = missing
			s.MissingGroupsChangedAt = time.Now()
		}
		waits = missing != "" && time.Since(s.MissingGroupsChangedAt) < missingGroupTimeout
	})
	return waits
}

// onHostStatus stores the state of SCOM's list of computers, from which the hosts of alerts are
// derived. It schedules a reconcile, which evaluates all open alerts again, in three cases:
//   - the list has changed the host of some alerts;
//   - rows that keepsEarlierDecision has skipped are now due;
//   - the alerts of dead servers can be read again, and the cursor may have passed some.
//
// Known limit: suppose that the list is unavailable at a pager's first start. Once the list is
// read, the host of an older alert (such as an alert of a named instance) can change, and match the
// Filter. That alert then pages like a new one.
func (r *reader) onHostStatus(status alert.HostStatus) {
	if !r.pipeline.cfg.UsesHost {
		status = alert.HostStatus{WatchersFault: status.WatchersFault, TeamGroupFault: status.TeamGroupFault}
	}
	hostsChanged := r.hostStatus != nil && r.hostStatus.Revision != status.Revision
	waitIsOver := status.ListFault == "" || time.Since(r.start.startedAt) >= computerListTimeout
	skippedRowsDue := r.keptEarlierDecision && waitIsOver
	watchersAreBack := r.hostStatus != nil && r.hostStatus.WatchersFault != "" && status.WatchersFault == ""
	if hostsChanged || skippedRowsDue || watchersAreBack {
		r.keptEarlierDecision = false
		r.reconciler.requirePass()
	}
	r.hostStatus = &status
	r.pipeline.live.set(func(s *Status) { s.HostStatus = status })
}
