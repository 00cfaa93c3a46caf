package api

import (
	"fmt"
	"net/http"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func (s *server) outbox(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.deps.Closes.Outbox())
}

func (s *server) parkedRequests(w http.ResponseWriter, _ *http.Request) {
	list := v1.ParkedRequestList{Requests: s.deps.Closes.ParkedRequests()}
	list.Count = len(list.Requests)
	writeJSON(w, http.StatusOK, list)
}

var retryRequestAction = operatorAction{
	title: "Retry a parked close request", targetFields: []string{"id"}, button: "Retry now",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		return s.planParkedRequest(f["id"], "waits again, until the leader has sent it to SCOM.",
			"If that has not been fixed, SCOM rejects the request and it is parked again.")
	},
	do: func(s *server, r *http.Request, _ string, f formValues) (writeResult, error) {
		return writeResult{
			auditText: fmt.Sprintf("parked request %q put back into the outbox", human.Clip(f["id"], 64)),
			outcome: page.Outcome{
				Text: "Request " + f["id"] + " is waiting for SCOM again.",
				Next: "Check its state on the System page, under Close requests.",
			},
		}, s.deps.Closes.Retry(r.Context(), f["id"])
	},
}

var removeRequestAction = operatorAction{
	title: "Remove a parked close request", targetFields: []string{"id"}, button: "Remove it",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		return s.planParkedRequest(f["id"], "is removed permanently. Nothing is sent to SCOM.",
			"The destination and SCOM continue to disagree about this alert until it is changed in one of the two.")
	},
	do: func(s *server, r *http.Request, _ string, f formValues) (writeResult, error) {
		return writeResult{
			auditText: fmt.Sprintf("parked request %q removed", human.Clip(f["id"], 64)),
			outcome:   page.Outcome{Text: "Request " + f["id"] + " is removed."},
		}, s.deps.Closes.Discard(r.Context(), f["id"])
	},
}

// planParkedRequest returns the plan for a parked close request. effect completes a sentence about
// the request, and outlook follows SCOM's last response.
func (s *server) planParkedRequest(id, effect, outlook string) ([]string, error) {
	for _, r := range s.deps.Closes.ParkedRequests() {
		if r.ID == id {
			return []string{
				fmt.Sprintf("The request for alert %s (%s, from %s) %s", r.Alert, page.RequestedChange(r.OutboxEntry), r.From, effect),
				human.Sentence("SCOM's last response was: "+page.ClipError(r.Reason)) + " " + outlook,
			}, nil
		}
	}
	return nil, fmt.Errorf("parked request %q: %w", human.Clip(id, 64), ErrNotFound)
}
