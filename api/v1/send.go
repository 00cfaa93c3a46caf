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
