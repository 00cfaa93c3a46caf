package api

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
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
	// Resend runs on the leader. It sends an entry again, and waits for the destination's response. After
	// ErrNoEvent, ErrDestinationDown or ErrRejectedAgain, the entry stays parked.
	Resend(ctx context.Context, pipeline, key string) (v1.ParkedRetried, error)
}

func (s *server) parked(w http.ResponseWriter, _ *http.Request) {
	list := v1.ParkedList{Entries: s.deps.Parked.List()}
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

var removeAlertAction = operatorAction{
	title: "Remove a parked alert", targetFields: []string{"pipeline", "key"}, button: "Remove it",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		return s.planParked(f, "is removed permanently, with the event that was rejected. Nothing is sent.",
			"Later changes of that alert are sent as usual.")
	},
	do: func(s *server, r *http.Request, _ string, f formValues) (writeResult, error) {
		if err := s.deps.Parked.Remove(r.Context(), f["pipeline"], f["key"]); err != nil {
			return writeResult{}, err
		}
		return writeResult{
			auditText: "parked: " + f["pipeline"] + "/" + f["key"] + " removed",
			outcome:   page.Outcome{Text: "Entry " + f["key"] + " is removed."},
		}, nil
	},
}

var retryAlertAction = operatorAction{
	title: "Send a parked alert again", targetFields: []string{"pipeline", "key"}, button: "Send it again now",
	writeRoute: writeRoute{timeout: resendTimeout, isRepeatable: true}, leaderPath: "/act/retry-alert",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		return s.planParked(f, "is sent again, in its current state in SCOM.",
			"If that has not been fixed, the alert is rejected again and stays parked.")
	},
	do: func(s *server, r *http.Request, _ string, f formValues) (writeResult, error) {
		retried, err := s.deps.Parked.Resend(r.Context(), f["pipeline"], f["key"])
		text := "The destination has accepted entry " + f["key"] + "; it is no longer parked."
		if retried.Status == v1.RetryOvertaken {
			text = "Entry " + f["key"] + " is no longer parked: the destination has a later state of that alert, or needs none."
		}
		auditText := "parked: " + human.Clip(f["pipeline"]+"/"+f["key"], 300) + " sent again: " + retried.Status
		return writeResult{body: retried, auditText: auditText, outcome: page.Outcome{Text: text}}, err
	},
}

// planParked returns the plan for a parked entry. effect completes a sentence about the entry, and
// outlook follows the reason why it was parked.
func (s *server) planParked(f formValues, effect, outlook string) ([]string, error) {
	parked, err := s.deps.Parked.Entry(f["pipeline"], f["key"])
	if err != nil {
		return nil, err
	}
	return []string{
		fmt.Sprintf("The entry %s of %s, for %s, %s", f["key"], f["pipeline"], parked.Entry.Title(), effect),
		human.Sentence("The reason was: "+page.ClipError(parked.Entry.Reason)) + " " + outlook,
	}, nil
}
