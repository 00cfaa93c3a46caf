package api

import (
	"net/http"

	v1 "scomconnector/api/v1"
)

func (s *server) status(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, statusWithEmptyLists(s.deps.Status()))
}

// statusWithEmptyLists replaces nil lists with empty ones, so that consumers of the JSON need no
// check for null.
func statusWithEmptyLists(status v1.Status) v1.Status {
	ensureNonNil(&status.Pipelines)
	ensureNonNil(&status.SCOM)
	ensureNonNil(&status.LAMs)
	ensureNonNil(&status.Destinations)
	ensureNonNil(&status.NextTries)
	ensureNonNil(&status.Members)
	ensureNonNil(&status.Parked.Newest)
	ensureNonNil(&status.SetAside.Oldest)
	ensureNonNil(&status.HeldBack)
	ensureNonNil(&status.Mutes)
	ensureNonNil(&status.Refused.Requests)
	ensureNonNil(&status.Outbox.Entries)
	ensureNonNil(&status.Outbox.Settled)
	ensureNonNil(&status.Config.Versions)
	ensureNonNil(&status.Certificates)
	ensureNonNil(&status.Maintenance)
	ensureNonNil(&status.Changes)
	ensureNonNil(&status.Takeover.Warnings)
	ensureNonNil(&status.Notes)
	ensureNonNil(&status.Archives)
	ensureNonNil(&status.Warnings)
	return status
}
