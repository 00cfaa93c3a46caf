package api

import (
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func (s *server) outbox(w http.ResponseWriter, _ *http.Request) {
	list := s.deps.Closes.Outbox()
	ensureNonNil(&list.Entries)
	ensureNonNil(&list.Settled)
	writeJSON(w, http.StatusOK, list)
}

func (s *server) parkedRequests(w http.ResponseWriter, _ *http.Request) {
	list := v1.ParkedRequestList{Requests: s.deps.Closes.ParkedRequests()}
	ensureNonNil(&list.Requests)
	list.Count = len(list.Requests)
	writeJSON(w, http.StatusOK, list)
}

func (s *server) retryRequest(r *http.Request, _ string) (writeResult, error) {
	id := mux.Vars(r)["id"]
	result := writeResult{auditText: fmt.Sprintf("parked request %q put back into the outbox", human.Clip(id, 64))}
	return result, s.deps.Closes.Retry(r.Context(), id)
}

func (s *server) discardRequest(r *http.Request, _ string) (writeResult, error) {
	id := mux.Vars(r)["id"]
	result := writeResult{auditText: fmt.Sprintf("parked request %q removed", human.Clip(id, 64))}
	return result, s.deps.Closes.Discard(r.Context(), id)
}
