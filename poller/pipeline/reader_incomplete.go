package pipeline

import (
	"time"

	"scomconnector/poller/alert"
)

const (
	// computerListTimeout is how long after the pipeline's start awaitsComputerList skips rows
	// while SCOM's list of computers is unavailable. That is enough for five attempts to read the
	// list. The wait must end, because some consoles may never return the list, and a skipped alert
	// may need to be sent: it can leave maintenance mode or join a group without being modified.
	computerListTimeout = 20 * time.Minute
)

// reportMissingGroups puts the names of the SCOM groups that a poll has not found into the status.
func (r *reader) reportMissingGroups(missing string) {
	r.pipeline.live.set(func(s *Status) {
		if s.MissingGroups != missing {
			s.MissingGroups = missing
			s.MissingGroupsChangedAt = time.Now()
		}
	})
}

// onHostStatus stores the state of SCOM's list of computers, from which the hosts of alerts are
// derived. It schedules a reconcile, which evaluates all open alerts again, in three cases:
//   - the list has changed the host of some alerts;
//   - rows that awaitsComputerList has skipped are now due;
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
	skippedRowsDue := r.skippedForComputerList && waitIsOver
	watchersAreBack := r.hostStatus != nil && r.hostStatus.WatchersFault != "" && status.WatchersFault == ""
	if hostsChanged || skippedRowsDue || watchersAreBack {
		r.skippedForComputerList = false
		r.reconciler.require()
	}
	r.hostStatus = &status
	r.pipeline.live.set(func(s *Status) { s.HostStatus = status })
}
