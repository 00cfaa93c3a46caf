package api

import (
	"context"
	"net/http"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Stores gives access to the stored data of all members. Its methods may be called concurrently,
// and block until the members have responded or ctx is done.
type Stores interface {
	// Compatibility returns the formats of the members' stored data. If release names an earlier
	// release, the result includes the reasons why that release would reject the settings.
	Compatibility(ctx context.Context, release string) v1.Compatibility
	// Compact removes obsolete data that earlier releases cannot read, and returns the formats that
	// remain.
	Compact(ctx context.Context) (v1.Compatibility, error)
}

func (s *server) compatibility(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK,
		compatibilityWithEmptyLists(s.deps.Stores.Compatibility(r.Context(),
			human.Truncate(r.URL.Query().Get("release"), 200))))
}

func (s *server) compact(r *http.Request, _ string) (writeResult, error) {
	c, err := s.deps.Stores.Compact(r.Context())
	return writeResult{body: compatibilityWithEmptyLists(c), auditText: "compact: the logs of all members"}, err
}

func compatibilityWithEmptyLists(c v1.Compatibility) v1.Compatibility {
	ensureNonNil(&c.Refused)
	ensureNonNil(&c.Members)
	for i := range c.Members {
		ensureNonNil(&c.Members[i].Refused)
	}
	return c
}
