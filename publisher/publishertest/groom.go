package publishertest

import (
	"maps"
	"slices"
	"time"
)

// This file lets the demo run for days, by watching events and dropping old records.

// Watch passes each later event to onEvent, in the order of arrival. onEvent must not call the
// Receiver.
func (recv *Receiver) Watch(onEvent func(Event)) {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	recv.onEvent = onEvent
}

// Groom drops all recorded events, whatever their age. Unlike Reset, it keeps the totals.
func (recv *Receiver) Groom(time.Time) {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	recv.store.reset()
}

// Groom drops the incidents that were resolved before the given time. It also drops the recorded
// events, unless one is still unprocessed.
func (p *PagerDuty) Groom(before time.Time) {
	defer p.lockAndUpdate()()
	p.dropProcessed()

	isExpired := func(i *pagerIncident) bool { return !i.open() && i.updated.Before(before) }
	isAlertExpired := func(a *pagerAlert) bool { return isExpired(a.incident) }
	p.incidents = slices.DeleteFunc(p.incidents, isExpired)
	p.entries = slices.DeleteFunc(p.entries, func(e *pagerLogEntry) bool { return isExpired(e.incident) })
	maps.DeleteFunc(p.byID, func(_ string, i *pagerIncident) bool { return isExpired(i) })
	deleteFromLists(p.byService, isExpired)
	deleteFromLists(p.byKey, isAlertExpired)
	for _, s := range p.services {
		s.opened = slices.DeleteFunc(s.opened, isExpired)
		maps.DeleteFunc(s.newest, func(_ string, a *pagerAlert) bool { return isAlertExpired(a) })
	}
}

// dropProcessed drops the recorded events, unless one is still unprocessed. The caller must hold
// stateMu.
func (a *account) dropProcessed() {
	a.inbox.mu.Lock()
	defer a.inbox.mu.Unlock()
	if a.processed == len(a.inbox.store.full) {
		a.inbox.store.reset()
		a.processed = 0
	}
}

func deleteFromLists[T any](lists map[string][]T, shouldDelete func(T) bool) {
	for key, list := range lists {
		lists[key] = slices.DeleteFunc(list, shouldDelete)
		if len(lists[key]) == 0 {
			delete(lists, key)
		}
	}
}
