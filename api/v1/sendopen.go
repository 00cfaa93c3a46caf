package v1

// OpenOrder is the body of POST /api/v1/alerts/send-open, which resends every alert that is open at
// a destination.
type OpenOrder struct {
	Destination string `json:"destination,omitempty"` // may be empty if there is only one destination
	DryRun      bool   `json:"dryRun,omitempty"`      // count the alerts without sending them
	// Ended limits the request to the alerts that have ended at the destination, but are still open
	// in SCOM. It needs the setting SyncBack to copy the destination's closes back to SCOM.
	Ended bool `json:"ended,omitempty"`
}

// OpenSent is the response to an OpenOrder. Unless it is a dry run, the cluster has stored the
// request, and the leader will send the alerts.
type OpenSent struct {
	OpenOrder
	Open int `json:"open"` // number of alerts that the request covers
	// Uncompared is set only in a dry run with Ended. It counts the alerts whose state at the
	// destination has not been read yet, and which may have ended too.
	Uncompared int `json:"uncompared,omitempty"`
}
