package v1

import "time"

// Parked summarises the parked events: those that a destination has rejected, and that are kept
// until an operator retries or removes them.
type Parked struct {
	Count  int           `json:"count"`
	Newest []ParkedEntry `json:"newest"` // at most 20, newest first
}

// ParkedEntry is a rejected event, or an undecodable row from SCOM, that is kept for an operator.
type ParkedEntry struct {
	Key      string `json:"key"` // identifies the entry within its pipeline
	Pipeline string `json:"pipeline"`
	Alert    string `json:"alert"` // the alert's ID; empty if it could not be read
	// Name is the alert's name, from the node's record of alerts or else from the event. It is
	// empty if neither has it.
	Name   string    `json:"name"`
	Host   string    `json:"host"`             // from the same sources as Name
	Object string    `json:"object,omitempty"` // the affected object, such as a disk
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
	LAM    string    `json:"lam"` // the server that rejected the event
	Status int       `json:"httpStatus"`
	Answer string    `json:"answer"` // text of the server's response
	// The event is the alert's close, so the destination may still show the alert open.
	Close bool `json:"close,omitempty"`
}

// SetAside summarises the rejected alerts that are retried, because it is not yet clear whether the
// alert or the destination is at fault.
type SetAside struct {
	Count  int            `json:"count"`
	Oldest []RefusedAlert `json:"oldest"` // at most 20, the oldest first
}

// RefusedAlert is a rejected alert that is retried automatically. It is parked once the server has
// accepted another alert, which shows that this alert is at fault.
type RefusedAlert struct {
	Pipeline string    `json:"pipeline"`
	Alert    string    `json:"alert"` // the alert's ID in SCOM
	Name     string    `json:"name"`
	Host     string    `json:"host"`
	Object   string    `json:"object,omitempty"` // the affected object, such as a disk
	Since    time.Time `json:"since"`
	Reason   string    `json:"reason"`     // a sentence that names the rejecting server
	Do       string    `json:"do"`         // the remedy; may be empty
	LAM      string    `json:"lam"`        // the server that rejected the alert
	Status   int       `json:"httpStatus"` // 0 if there was no response
	Answer   string    `json:"answer"`     // text of the server's response
}

// ParkedList lists all parked entries.
type ParkedList struct {
	Count   int           `json:"count"`
	Entries []ParkedEntry `json:"entries"` // newest first
}

// The values of ParkedRetried.Status.
const (
	RetryDelivered = "delivered" // the destination has accepted the event
	RetryOvertaken = "overtaken" // the destination has a newer state of the alert, or needs none
)

// ParkedRetried is the response to POST /api/v1/parked/{pipeline}/{key}/retry.
type ParkedRetried struct {
	Status string      `json:"status"` // RetryDelivered or RetryOvertaken
	Entry  ParkedEntry `json:"entry"`  // the entry before the retry
}

// ParkedPayload is a parked entry together with the rejected data.
type ParkedPayload struct {
	Entry ParkedEntry `json:"entry"`
	// Payload is the original event, or SCOM's original row. Bytes that are not UTF-8 are replaced,
	// and passwords in URLs are masked.
	Payload string `json:"payload"`
}
