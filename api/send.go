package api

import (
	"cmp"
	"fmt"
	"net/http"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// Errors of Actions.Send and SendOpen.
var (
	// ErrAlertNotFound means that SCOM returns no such alert to the connector's account.
	ErrAlertNotFound = newStatusError(http.StatusNotFound, "SCOM shows no alert with this id",
		"copy the id from SCOM's console again; if the console shows the alert, it is outside the scope of the account's role")
	// ErrUnknownDestination means that the destination is missing or unknown. The wrapping error
	// normally lists the destinations. Actions.Try returns it too.
	ErrUnknownDestination = newStatusError(http.StatusUnprocessableEntity, "the destination is missing or unknown",
		"with scomconnector send, use --destination NAME")
	// ErrNoSyncBack means that the request needs the setting SyncBack to copy a destination's
	// closes back to SCOM. The wrapping error names the destination.
	ErrNoSyncBack = newStatusError(http.StatusUnprocessableEntity,
		"it is unknown which alerts have ended at the destination",
		"send single alerts with scomconnector send ID, or all open alerts with send --open")
)

// sendOpen sends a destination its open alerts again, or with Ended the alerts that have ended
// there.
func (s *server) sendOpen(r *http.Request, by string, order v1.OpenOrder) (writeResult, error) {
	sent, err := s.deps.Actions.SendOpen(r.Context(), order)
	which := "open alerts"
	if order.Ended {
		which = "ended alerts"
	}
	switch {
	case err != nil:
		return writeResult{auditText: "send the " + which + " again to " +
			human.Clip(cmp.Or(order.Destination, "the destination"), 80)}, err
	case order.DryRun:
		return writeResult{body: sent, auditText: which + " of " + sent.Destination + " counted; nothing was sent"}, nil
	}
	s.deps.Records.JournalResend(sent.Destination, by, fmt.Sprintf("its %s (%d)", which, sent.Open))
	return writeResult{
		body:      sent,
		auditText: fmt.Sprintf("%s are sent again to %s: %d", which, sent.Destination, sent.Open),
	}, nil
}

// sendAction sends an alert regardless of the Filter.
var sendAction = operatorAction{
	title: "Send an alert now", targetFields: []string{"id", "destination"}, button: "Send it now",
	writeRoute: writeRoute{timeout: remoteTimeout},
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		order, err := s.sendOrder(f)
		if err != nil {
			return nil, err
		}
		return []string{
			"Destination " + order.Destination + " receives alert " + order.Alert + " in its current state in SCOM.",
			"Later changes to this alert, including its close, are sent too. Similar alerts are still filtered out or muted.",
		}, nil
	},
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		var sent v1.Sent
		order, err := s.sendOrder(f)
		if err == nil {
			sent, err = s.deps.Actions.Send(r.Context(), order, by)
		}
		if err != nil {
			to := human.Clip(cmp.Or(f["destination"], "the destination"), 80)
			return writeResult{auditText: "send alert " + human.Clip(f["id"], 40) + " to " + to + ", bypassing the Filter"}, err
		}
		return writeResult{
			body:      sent,
			auditText: "alert " + sent.Alert + " sent to " + sent.Destination + ", bypassing the Filter: " + sent.Status,
			outcome:   page.Outcome{Away: sent.Status != v1.SentDelivered, Text: sent.Text},
		}, nil
	},
}

// sendOrder validates the typed alert id and destination, and returns their canonical forms.
func (s *server) sendOrder(f formValues) (v1.SendOrder, error) {
	id, err := canonicalAlertID(f["id"])
	if err != nil {
		return v1.SendOrder{}, err
	}
	destination, err := s.deps.Actions.ResolveDestination(f["destination"])
	return v1.SendOrder{Alert: id, Destination: destination}, err
}

// canonicalAlertID validates a typed alert id and returns its canonical form.
func canonicalAlertID(typed string) (string, error) {
	id, err := parseAlertID(typed)
	return id.String(), err
}

func parseAlertID(typed string) (alert.ID, error) {
	id, err := alert.ParseID(typed)
	if err != nil {
		return id, fmt.Errorf("%w: the id of an alert is a GUID: %w", errBadRequest, err)
	}
	return id, nil
}
