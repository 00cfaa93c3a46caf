package v1

// The values of Sent.Status.
const (
	SentDelivered = "delivered" // the destination has accepted the alert
	SentParked    = "parked"    // the destination rejected the alert, which is kept for an operator
	SentWaiting   = "waiting"   // the cluster has stored the request, and the leader will send the alert
)

// SendOrder is a request to send one alert, even if the setting Filter excludes it.
type SendOrder struct {
	Alert       string `json:"alert"`       // the alert's ID
	Destination string `json:"destination"` // may be empty if there is only one destination
}

// Sent is the response to a SendOrder.
type Sent struct {
	SendOrder
	Status string `json:"status"` // SentDelivered, SentParked or SentWaiting
	Text   string `json:"text"`   // the status as a sentence
}

// OpenOrder is the body of POST /api/v1/alerts/send-open, which resends every alert that is open at
// a destination.
type OpenOrder struct {
	Destination string `json:"destination,omitempty"` // may be empty if there is only one destination
	DryRun      bool   `json:"dryRun,omitempty"`      // count the alerts without sending them
	// Ended limits the request to the alerts that have ended at the destination, but are still open
	// in SCOM. It needs the setting SyncBack, with which the connector reads the destination's
	// alert states.
	Ended bool `json:"ended,omitempty"`
}

// OpenSent is the response to an OpenOrder. Unless it is a dry run, the cluster has stored the
// request, and the leader will send the alerts.
type OpenSent struct {
	OpenOrder
	Open int `json:"open"` // number of alerts that the request covers
	// Uncompared is set only with Ended. It counts the alerts whose state at the destination has
	// not been read yet, and which may have ended too.
	Uncompared int `json:"uncompared,omitempty"`
}

// Move is a destination whose address or key changes with new settings, so that later events go to
// another receiver. The alerts that are open at the old receiver are not closed there.
type Move struct {
	Destination string `json:"destination"`    // name in the new settings
	Open        *int   `json:"open,omitempty"` // number of open alerts; nil if no running node was queried
}
