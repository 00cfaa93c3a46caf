package senders

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

const (
	// maxLostAge is how long a request is kept. It outlasts a weekend, but is limited because any
	// client with an alert's ID can cause a rejection.
	maxLostAge = 72 * time.Hour
	// maxAlerts limits the rejected and the accepted requests separately, so that accepted ones
	// displace no rejection.
	maxAlerts = 1000
)

// Request is the latest close request for an alert. An accepted request is kept too, because it
// overrides a rejection on another node. That includes a request that leaves the alert open, such
// as an update of the owner.
type Request struct {
	Alert    guid      `json:"alert"`
	At       time.Time `json:"at"`
	Rejected bool      `json:"refused,omitempty"`
}

// guid is an alert ID that is encoded as text, so that an operator can read the saved requests.
type guid struct{ alert.ID }

func (g guid) MarshalText() ([]byte, error) { return []byte(g.String()), nil }

func (g *guid) UnmarshalText(text []byte) (err error) {
	g.ID, err = alert.ParseID(string(text))
	return err
}

// LostCloses lists the open alerts whose latest request was rejected, newest first. Most senders do
// not repeat a request. It also drops expired and excess requests; the node calls it every second.
func (t *Tracker) LostCloses() (ids []alert.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := map[bool]int{} // by Request.Rejected
	for _, r := range slices.SortedFunc(maps.Values(t.requests), newestFirst) {
		count[r.Rejected]++
		if age := time.Since(r.At); count[r.Rejected] > maxAlerts || age >= maxLostAge || !t.isOpen(r.Alert.ID) {
			delete(t.requests, r.Alert.ID)
		} else if r.Rejected && age >= authChallengeDelay {
			ids = append(ids, r.Alert.ID)
		}
	}
	return ids
}

// RequestsToSave lists the requests to pass to Merge after a restart, newest first. They are the
// rejected ones, and those that override a saved rejection, which a stopped node may still have.
// Accepted requests alone therefore cause no write.
func (t *Tracker) RequestsToSave(saved []Request) []Request {
	wasSaved := make(map[alert.ID]bool, len(saved))
	for _, r := range saved {
		wasSaved[r.Alert.ID] = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.SortedFunc(maps.Values(t.requests), newestFirst), func(r Request) bool {
		return !r.Rejected && !wasSaved[r.Alert.ID]
	})
}

func newestFirst(a, b Request) int {
	return cmp.Or(b.At.Compare(a.At), slices.Compare(a.Alert.ID[:], b.Alert.ID[:]))
}

// recordRequest records a request to this node. It is dated after the stored request, whose node's
// clock may be ahead. t.mu must be held.
func (t *Tracker) recordRequest(id alert.ID, rejected bool) {
	at := time.Now().UTC()
	if known := t.requests[id].At; !at.After(known) {
		at = known.Add(time.Nanosecond)
	}
	t.storeIfNewer(Request{Alert: guid{id}, At: at, Rejected: rejected})
}

// storeIfNewer stores r if it is the latest request for its alert. The alert must be open, so that
// made-up IDs use no memory. t.mu must be held.
func (t *Tracker) storeIfNewer(r Request) {
	if r.At.After(t.requests[r.Alert.ID].At) && t.isOpen(r.Alert.ID) {
		t.requests[r.Alert.ID] = r
	}
}
