package writeback

import (
	"hash/maphash"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

const (
	// maxEchoes limits how many of the connector's writes are remembered. A forgotten write is sent
	// to the destination as an ordinary change, which does no harm.
	maxEchoes = 20_000
	// echoClockTolerance is how far the SCOM server's clock, which is read in whole seconds, may differ from
	// the clock of SCOM's database.
	echoClockTolerance = 2 * time.Second
)

// IsEcho reports whether the alert is only an echo of the connector's own write in this term. That
// is so if this write is the only difference from old, the version that was sent last. IsEcho is
// safe to call at any time.
func (w *Writer) IsEcho(a *alert.Alert, old alert.Version) bool { return w.echoes.isEcho(a, old) }

// WroteLast reports whether SCOM names the connector's account as the alert's last writer. It also
// returns true if that account is unknown. It is safe to call at any time, even on a nil Writer.
func (w *Writer) WroteLast(a *alert.Alert) bool {
	if w == nil {
		return true
	}
	account := w.target.Account()
	return account == "" || strings.EqualFold(account, a.LastModifiedBy)
}

// echoStore remembers this term's writes to SCOM, by alert, so that their echoes (the changed rows
// that later polls return) can be recognized. It is safe for concurrent use.
type echoStore struct {
	mu      sync.Mutex
	seed    maphash.Seed
	byAlert map[alert.ID]echo
}

// echo describes the connector's last write to an alert, so that the resulting row can be
// recognized.
type echo struct {
	before   alert.Version // the alert just before the write
	state    uint8         // the state that was written
	account  string        // the connector's account in SCOM
	hash     uint64        // hash of the alert after the write, if nobody else changes it
	from, to alert.Millis  // bounds of the write by SCOM's clock; to is zero until it finishes
	readDate alert.Millis  // SCOM's time at the preceding read; zero if unknown
	isNews   bool          // see Request.IsFromPage
}

func (e *echoStore) init() {
	e.seed = maphash.MakeSeed()
	e.byAlert = make(map[alert.ID]echo)
}

// begin remembers a write before it is made, because a poll may return the changed row before the
// write's response arrives.
func (e *echoStore) begin(snap snapshot, q Request, state uint8, account string) {
	a := snap.alerts[q.Alert]
	e.mu.Lock()
	defer e.mu.Unlock()
	if a == nil {
		delete(e.byAlert, q.Alert)
		return
	}
	if len(e.byAlert) >= maxEchoes {
		clear(e.byAlert)
	}
	e.byAlert[q.Alert] = echo{
		before:   a.Version(),
		state:    state,
		account:  account,
		hash:     e.hashOf(withFields(a, q.Fields)),
		readDate: snap.serverDate,
		isNews:   q.IsFromPage,
		from:     snap.serverDate.Add(-echoClockTolerance),
	}
}

// finish records when the write to an alert finished.
func (e *echoStore) finish(id alert.ID, snap snapshot) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if write, ok := e.byAlert[id]; ok {
		// SCOM's date is truncated to the second, so the true time may be one second later.
		write.to = write.readDate.Add(time.Since(snap.queryStart) + time.Second + echoClockTolerance)
		e.byAlert[id] = write
	}
}

// forget drops the write to an alert, because SCOM has not made it, or may not have.
func (e *echoStore) forget(id alert.ID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.byAlert, id)
}

// isStale reports whether v is the version from before the connector's last finished write to the
// alert. Such a version comes from a lagging SCOM server, and is not the current state.
func (e *echoStore) isStale(v alert.Version) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	write, ok := e.byAlert[v.ID]
	return ok && write.to != 0 && write.before == v
}

// isEcho reports whether the alert differs from old, the last version sent, only by the connector's
// write. The row must have the connector's account, a time within the write, the written state, and
// no other change. A row that also contains someone else's change is no echo, and is sent.
func (e *echoStore) isEcho(a *alert.Alert, old alert.Version) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	write, ok := e.byAlert[a.ID]
	if !ok || write.isNews || write.readDate == 0 || old != write.before || a.ResolutionState != write.state {
		return false
	}
	if write.account == "" || !strings.EqualFold(write.account, a.LastModifiedBy) {
		return false
	}
	at := alert.MillisOf(a.LastModified)
	duringWrite := at >= write.from && (write.to == 0 || at <= write.to)
	return duringWrite && e.hashOf(*a) == write.hash
}

// hashOf hashes all fields of an alert except those that SCOM changes with every write.
func (e *echoStore) hashOf(a alert.Alert) uint64 {
	a = a.WithoutDerivedFields()
	a.ResolutionState = 0
	a.LastModifiedBy = ""
	a.ResolvedBy = ""
	a.LastModified = time.Time{}
	a.TimeResolved = time.Time{}
	return maphash.Comparable(e.seed, a)
}

// withFields returns a copy of the alert with the fields changed as SCOM would change them.
func withFields(a *alert.Alert, fields []alert.Field) alert.Alert {
	changed := *a
	for _, f := range fields {
		switch name := strings.ToLower(f.Name); name {
		case "ticketid":
			changed.TicketID = f.Value
		case "owner":
			changed.Owner = f.Value
		default:
			for i := range changed.CustomFields {
				if name == customFieldNames[i] {
					changed.CustomFields[i] = f.Value
				}
			}
		}
	}
	return changed
}

var customFieldNames = [10]string{"customfield1", "customfield2", "customfield3", "customfield4", "customfield5",
	"customfield6", "customfield7", "customfield8", "customfield9", "customfield10"}
