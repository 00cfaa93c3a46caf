package pipeline

import (
	"sync"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// inFlight tracks the versions of alerts that were read from SCOM but are not yet committed to the
// ledger, the replicated state. To find an alert's last version, the reader checks inFlight first,
// and then the ledger. It is safe for concurrent use.
type inFlight struct {
	mu           sync.Mutex
	byAlert      map[alert.ID]*inFlightEntry
	spare        []*inFlightEntry      // empty, and reused so that a backlog allocates nothing for each alert
	parkingKeys  map[alert.ID]struct{} // keys of uncommitted entries that are being parked (kept for an operator)
	versionCount int                   // versions in flight, of all alerts
	peakCount    int                   // highest versionCount since byAlert was allocated
}

// inFlightEntry summarizes the versions of one alert that are in flight.
type inFlightEntry struct {
	newest     alert.Version
	oldestTime alert.Millis // the later of the first version's LastModified and its event's DueAt
	count      int32        // number of versions
	// requested is true if an operator has requested one of the versions with the send command. The
	// alert's queued events are then never withdrawn (canceled before they are posted).
	requested bool
	severity  alert.Severity // ledger.Last.Severity once the newest version is committed
	// hasUnsentUpdate is true if the first version is an update that will be committed without
	// being sent. The alert is then already open at the destination.
	hasUnsentUpdate bool
	eventKinds      eventKinds
	newestSeq       uint64 // sequence number of the newest version in the queue
	// withdrawnUpTo is the sequence number of this alert's last withdrawn event. A withdrawn event is
	// not posted, unless it closes or resolves the alert.
	withdrawnUpTo uint64
	// unsentEnd is a closed or resolved version that is committed without being sent, because the
	// alert was not open at the destination. It is nil if there is none.
	unsentEnd *alert.Version

	subject eventSummary // details of the newest version, for the list of waiting alerts
}

// eventSummary holds details of a change that was read from SCOM but is not committed yet.
// Pipeline.Waiting returns them, so that operators can search for alerts that are still waiting.
type eventSummary struct {
	name, host, object string // empty if the pipeline keeps no local history of alerts
	raisedAt           alert.Millis
	dueAt              alert.Millis // when the event became due, if the settings delay it
	severity           alert.Severity
	priority           alert.Priority
	isEvent            bool // false if the version is only to be committed, not sent
}

func summarizeEvent(e *alert.Event) eventSummary {
	f := &e.Facts
	return eventSummary{
		name: f.Name, host: f.Host, object: f.Object,
		raisedAt: f.RaisedAt, dueAt: e.DueAt, severity: f.Severity, priority: f.Priority, isEvent: true,
	}
}

// eventKinds says whether an alert's events in flight are all reminders, or include a real change.
// A reminder sends an open alert again because its fault lasts. The zero value means that there are
// no events.
type eventKinds uint8

const (
	onlyReminders eventKinds = iota + 1
	someChanges
)

func newInFlight() *inFlight {
	return &inFlight{byAlert: make(map[alert.ID]*inFlightEntry), parkingKeys: make(map[alert.ID]struct{})}
}

func (f *inFlight) get(id alert.ID) (inFlightEntry, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if entry := f.byAlert[id]; entry != nil {
		return *entry, true
	}
	return inFlightEntry{}, false
}

// getUnlessWithdrawn is like get, but also returns false if the newest version is withdrawn.
func (f *inFlight) getUnlessWithdrawn(id alert.ID) (inFlightEntry, bool) {
	entry, ok := f.get(id)
	return entry, ok && entry.newestSeq > entry.withdrawnUpTo
}

// newest returns the alert's newest version in flight, even if that version is withdrawn.
func (f *inFlight) newest(id alert.ID) (alert.Version, bool) {
	entry, ok := f.get(id)
	return entry.newest, ok
}

// add registers a version that will be committed without being sent. seq is its sequence number.
func (f *inFlight) add(last ledger.Last, seq uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.addVersion(last.Version, last.Severity, seq, eventSummary{})
}

// addEvent registers an event with its sequence number, and the severity that it leaves in the ledger.
// requested is true if an operator has requested the event with the send command.
func (f *inFlight) addEvent(e *alert.Event, severity alert.Severity, seq uint64, requested bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	entry := f.addVersion(e.Version, severity, seq, summarizeEvent(e))
	entry.requested = entry.requested || requested
	if e.Reminder && entry.eventKinds != someChanges {
		entry.eventKinds = onlyReminders
	} else {
		entry.eventKinds = someChanges
	}
}

// addVersion counts a new version, and returns its alert's entry. The caller must hold f.mu.
func (f *inFlight) addVersion(v alert.Version, severity alert.Severity, seq uint64, s eventSummary) *inFlightEntry {
	entry := f.byAlert[v.ID]
	if entry == nil {
		entry = f.newEntry()
		entry.oldestTime = max(v.LastModified, s.dueAt)
		f.byAlert[v.ID] = entry
	}
	entry.newest = v
	entry.severity = severity
	entry.newestSeq = seq
	entry.subject = s
	entry.count++
	f.versionCount++
	f.peakCount = max(f.peakCount, f.versionCount)
	return entry
}

func (f *inFlight) newEntry() *inFlightEntry {
	last := len(f.spare) - 1
	if last < 0 {
		return new(inFlightEntry)
	}
	entry := f.spare[last]
	f.spare = f.spare[:last]
	return entry
}

// setUnsentEnd records that v, which is in flight, closes or resolves an alert that is not open at
// the destination.
func (f *inFlight) setUnsentEnd(v alert.Version) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if entry := f.byAlert[v.ID]; entry != nil {
		entry.unsentEnd = &v
	}
}

// setUnsentUpdate records that the alert's version in flight is an update that is not sent.
func (f *inFlight) setUnsentUpdate(id alert.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if entry := f.byAlert[id]; entry != nil {
		entry.hasUnsentUpdate = true
	}
}

// countChangedAlerts counts the alerts that have an event in flight other than a reminder.
func (f *inFlight) countChangedAlerts() (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, entry := range f.byAlert {
		if entry.eventKinds == someChanges {
			n++
		}
	}
	return n
}

// withdraw keeps the alert's queued events from being posted, except events that close or resolve
// it.
func (f *inFlight) withdraw(id alert.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if entry, ok := f.byAlert[id]; ok {
		entry.withdrawnUpTo = entry.newestSeq
	}
}

// removeCommitted removes versions that have been committed to the ledger.
func (f *inFlight) removeCommitted(versions []ledger.Last) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range versions {
		f.removeLocked(versions[i].ID)
	}
}

// discard removes one of the alert's versions that will not be committed.
func (f *inFlight) discard(id alert.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removeLocked(id)
}

func (f *inFlight) removeLocked(id alert.ID) {
	entry, ok := f.byAlert[id]
	if !ok {
		return
	}
	f.versionCount--
	entry.count--
	if entry.count == 0 {
		delete(f.byAlert, id)
		*entry = inFlightEntry{}
		f.spare = append(f.spare, entry)
	}
}

// trim releases the memory that a burst of alerts has used, once nothing is in flight. It replaces
// the map, because Go's maps do not shrink.
func (f *inFlight) trim() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.byAlert) == 0 && f.peakCount >= minStormBatch {
		f.byAlert = make(map[alert.ID]*inFlightEntry)
		f.spare = nil
		f.peakCount = 0
	}
}

// oldest returns the time of the oldest version in flight, and the number of versions. The time may
// be a little too old: an alert's versions are committed in order, but its entry keeps the time of
// the first.
func (f *inFlight) oldest() (alert.Millis, int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var oldest alert.Millis
	for _, entry := range f.byAlert {
		if oldest == 0 || entry.oldestTime < oldest {
			oldest = entry.oldestTime
		}
	}
	return oldest, f.versionCount
}

// beginParking registers the key of an entry that is about to be parked, that is, stored for an
// operator because it cannot be delivered. It returns false if that key is already in flight.
func (f *inFlight) beginParking(key alert.ID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.parkingKeys[key]; ok {
		return false
	}
	f.parkingKeys[key] = struct{}{}
	return true
}

// endParking removes the keys that beginParking has registered for these entries.
func (f *inFlight) endParking(entries []ParkedEntry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, entry := range entries {
		delete(f.parkingKeys, entry.Key)
	}
}

// alertCount returns the number of alerts that have a version in flight.
func (f *inFlight) alertCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.byAlert)
}
