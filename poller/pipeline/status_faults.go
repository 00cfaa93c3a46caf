package pipeline

import (
	"time"

	"scomconnector/poller/ledger"
)

// faultsLocked returns the pipeline's faults, with their durations brought up to date. The caller
// must hold live.mu.
func (live *liveStatus) faultsLocked() *ledger.Faults {
	now := time.Now()
	elapsed := now.Sub(live.faultsCountedAt)
	live.status.Uptime += elapsed
	for _, fault := range live.status.Faults.All() {
		if fault.IsConfirmed() {
			fault.Lasted += elapsed
		}
	}
	live.faultsCountedAt = now
	return &live.status.Faults
}

// editFaults calls edit with the lock held, and returns the result.
func (live *liveStatus) editFaults(edit func(*ledger.Faults)) ledger.Faults {
	live.mu.Lock()
	defer live.mu.Unlock()
	edit(live.faultsLocked())
	return live.status.Faults
}

func (live *liveStatus) faults() ledger.Faults { return live.editFaults(func(*ledger.Faults) {}) }

// recordFailure stores the details of a failed request in fault. Unless the fault is already
// active, it begins at failure.Since.
func recordFailure(fault *ledger.Fault, failure ledger.Fault) {
	if fault.IsActive() {
		failure.Since = fault.Since
		failure.Lasted = fault.Lasted
		failure.Inherited = fault.Inherited
	} else {
		failure.Lasted = max(time.Since(failure.Since), time.Nanosecond) // zero would mean no fault
		failure.Since = failure.Since.UTC()
	}
	*fault = failure
}

// ownStartLocked returns since when an active fault has lasted under this pipeline. The caller must
// hold live.mu.
func (live *liveStatus) ownStartLocked(fault ledger.Fault) time.Time {
	return live.faultsCountedAt.Add(-live.status.OwnPart(fault))
}

// scomDownSinceLocked returns the time from which SCOM's outage counts towards its alarm. The outage
// under previous pipelines counts only once all of SCOM's web consoles have failed, because this
// node may reach a console that the last leader could not. The caller must hold live.mu.
func (live *liveStatus) scomDownSinceLocked() time.Time {
	poll := live.faultsLocked().Poll
	if !live.allConsolesFailed {
		return live.ownStartLocked(poll)
	}
	return live.faultsCountedAt.Add(-poll.Lasted)
}
