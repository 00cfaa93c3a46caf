package v1

// How an order to send an alert has ended, or not yet.
const (
	SentDelivered = "delivered" // the destination has taken it
	SentParked    = "parked"    // it was refused, and is kept for a person
	SentWaiting   = "waiting"   // the cluster keeps the order, and its leader carries it out
)

// SendOrder names an alert that is to be sent whatever the Filter says.
type SendOrder struct {
	Alert       string `json:"alert"`
	Destination string `json:"destination"` // its name; may be empty if there is only one
}

// Sent is the answer.
type Sent struct {
	SendOrder
	Status string `json:"status"` // one of those above
	Text   string `json:"text"`   // that in a sentence
}

// OpenOrder asks that every alert which is open at a destination be sent to it again.
type OpenOrder struct {
	Destination string `json:"destination,omitempty"` // its name; may be empty if there is only one
	DryRun      bool   `json:"dryRun,omitempty"`      // only count them
	// Ended limits it to the alerts that SyncBack has found ended there, and still open in SCOM.
	Ended bool `json:"ended,omitempty"`
}

// OpenSent is the answer. Unless it is a dry run, the cluster keeps the request, and its leader carries it out.
type OpenSent struct {
	OpenOrder
	Open       int `json:"open"`
	Uncompared int `json:"uncompared,omitempty"` // with Ended: more may have ended among these; see SyncBack
}

// Move is a destination to which other settings give another address or key. Its open alerts stay at the old receiver.
type Move struct {
	Destination string `json:"destination"`    // its name in the other settings
	Open        *int   `json:"open,omitempty"` // nil: no running node was asked
}
