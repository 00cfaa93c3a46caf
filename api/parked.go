package api

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Parked gives access to the rejected alerts that are kept for an operator. It must be safe for
// concurrent use, and return the errors of this package.
type Parked interface {
	// List returns all entries, newest first, without their payloads.
	List() []v1.ParkedEntry
	// Entry returns one entry with its rejected payload.
	Entry(pipeline, key string) (v1.ParkedPayload, error)
	// Remove deletes an entry that an operator has dealt with. Nothing is sent.
	Remove(ctx context.Context, pipeline, key string) error
	// Resend makes the leader send an entry again, and waits for the destination's response. After
	// ErrNoEvent, ErrDestinationDown or ErrRejectedAgain, the entry stays parked.
	Resend(ctx context.Context, pipeline, key string) (v1.ParkedRetried, error)
}

func (s *server) parked(w http.ResponseWriter, _ *http.Request) {
	list := v1.ParkedList{Entries: s.deps.Parked.List()}
	ensureNonNil(&list.Entries)
	list.Count = len(list.Entries)
	writeJSON(w, http.StatusOK, list)
}

func (s *server) parkedEntry(w http.ResponseWriter, r *http.Request) {
	vars := mux.Vars(r)
	entry, err := s.deps.Parked.Entry(vars["pipeline"], vars["key"])
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, entry)
}

func (s *server) removeParked(r *http.Request, _ string) (writeResult, error) {
	vars := mux.Vars(r)
	if err := s.deps.Parked.Remove(r.Context(), vars["pipeline"], vars["key"]); err != nil {
		return writeResult{}, err
	}
	return writeResult{auditText: "parked: " + vars["pipeline"] + "/" + vars["key"] + " removed"}, nil
}

func (s *server) retryParked(r *http.Request, _ string) (writeResult, error) {
	vars := mux.Vars(r)
	auditText := "parked: " + human.Clip(vars["pipeline"]+"/"+vars["key"], 300) + " sent again"
	retried, err := s.deps.Parked.Resend(r.Context(), vars["pipeline"], vars["key"])
	return writeResult{body: retried, auditText: auditText + ": " + retried.Status}, err
}
