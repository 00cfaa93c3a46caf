package pipeline

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// An event may wait in the queue for minutes. With LifeCycle.WithdrawsWaiting, any later row of the
// same alert may withdraw the event, so that it is never posted. The queue holds the whole event
// and not just the alert's ID, because otherwise nobody could be paged while SCOM is down.

// withdrawQueuedEvents withdraws the alert's queued events if its new row makes them unnecessary.
//
// The caller must read the delivered map (each alert's last committed version) after this call, not
// before. The sender first records its attempt to post in that map, and then checks whether the
// event is withdrawn. So either the sender sees the withdrawal, or the caller sees the attempt.
func (r *reader) withdrawQueuedEvents(row *row) {
	entry, waits := r.inFlight.getUnlessWithdrawn(row.ID)
	if !waits || entry.requested {
		return
	}

	committed := r.pipeline.known(row.ID)
	row.watch.addUncommitted(&committed.Entry)
	committed.MayBeOutsideGroups = r.query.ignoresGroups
	r.query.mutes.addInputs(row.Alert, &committed)
	r.pipeline.attachWorkflow(row.Alert)

	needlessReminder := entry.eventKinds == onlyReminders &&
		r.pipeline.policy.WithdrawsReminder(row.Alert, entry.newest, committed)
	if needlessReminder || r.pipeline.policy.Withdraws(row.Alert, entry.newest, committed, &r.query.times) {
		r.inFlight.withdraw(row.ID)
	}
	if needlessReminder && committed.Muted && row.watch.sent != nil {
		row.watch.sent.reminder.repeat = decide.WithheldByMute(row.Alert, committed)
	}
}

// watchQueuedEvent schedules a query by ID for an alert whose queued event would page someone. The
// event must be withdrawn if the alert enters maintenance mode, but no poll reports that
// maintenance mode has begun.
func (r *reader) watchQueuedEvent(row *row) {
	if row.watch.reread == nil && r.maintenanceWouldWithdraw(row.ID) {
		r.scheduleReread(row, rereadQueuedEvent)
	}
}

// maintenanceWouldWithdraw reports whether the alert has a queued event that would be withdrawn if
// the alert entered maintenance mode.
func (r *reader) maintenanceWouldWithdraw(id alert.ID) bool {
	if entry, waits := r.inFlight.getUnlessWithdrawn(id); waits && entry.eventKinds == onlyReminders {
		return true
	}
	return r.pipeline.cfg.UsesMaintenance && r.waitsToPage(id)
}

// waitsToPage reports whether the alert has a queued event that would open it at the destination.
func (r *reader) waitsToPage(id alert.ID) bool {
	entry, waits := r.inFlight.getUnlessWithdrawn(id)
	return waits && !r.pipeline.policy.IsEndState(entry.newest.State) && !r.pipeline.isOpen(id)
}

// dropIfWithdrawn reports whether the event is withdrawn, and if so removes it from the versions in
// flight. If an earlier attempt to post it is recorded in the delivered map, that entry stays.
func (p *Pipeline) dropIfWithdrawn(e *alert.Event, f *inFlight) bool {
	if entry, _ := f.get(e.ID); e.Seq == 0 || e.Seq > entry.withdrawnUpTo || p.policy.IsEndState(e.State) {
		return false
	}
	p.discard(f, e.Version)
	return true
}

// discard stops tracking versions in flight that will be neither posted nor committed, and counts
// them as filtered.
func (p *Pipeline) discard(f *inFlight, versions ...alert.Version) {
	for _, v := range versions {
		f.discard(v.ID)
	}
	p.metrics.rowCounters(p.cfg.Stream).filtered.Add(float64(len(versions)))
}

// hasEndInFlight reports whether a newer version in flight closes or resolves the alert that e
// opens or updates. Retrying a parked e (one that was stored for an operator) would then page for
// an alert that has ended. It is always false without WithdrawsWaiting.
func (p *Pipeline) hasEndInFlight(e *alert.Event, f *inFlight) bool {
	newest, _ := f.newest(e.ID)
	return p.policy.WithdrawsWaiting() && !p.policy.IsEndState(e.State) &&
		p.policy.IsEndState(newest.State) && newest.LastModified > e.LastModified
}
