package v1

// Error is the body of an error response.
type Error struct {
	Error string `json:"error"`
	Hint  string `json:"hint"` // what the caller can do about the error
	// Cause is a machine-readable reason, for errors that the HTTP status does not identify.
	Cause string `json:"cause,omitempty"`
}

// CauseInvalidSettings is the Error.Cause of a simulation that failed because of a mistake in the
// settings.
const CauseInvalidSettings = "invalid settings"

// CauseNoTarget is the Error.Cause of a rewind that selects no single pipeline, and of a retry of an
// unknown destination. A command reports it as an error in its usage.
const CauseNoTarget = "no target"

// CauseRetired is the Error.Cause in the responses of a machine that has left the cluster.
const CauseRetired = "retired"
