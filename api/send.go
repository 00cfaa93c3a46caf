package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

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
	// ErrSendUnconfirmed means that the leader has not confirmed that it sends the open alerts. The
	// wrapping error gives the reason.
	ErrSendUnconfirmed = newStatusError(http.StatusServiceUnavailable, "the leader has not confirmed the request",
		"check the status page; repeat the request only if the alerts do not arrive, because each request sends all of them")
)

// sendOpen sends a destination its open alerts again, or with Ended the alerts that have ended
// there.
func (s *server) sendOpen(r *http.Request, _ string, order v1.OpenOrder) (writeResult, error) {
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
	return writeResult{
		body:      sent,
		auditText: fmt.Sprintf("%s are sent again to %s: %d", which, sent.Destination, sent.Open),
	}, nil
}

// sendAlert sends an alert regardless of the Filter.
func (s *server) sendAlert(r *http.Request, by string) (writeResult, error) {
	order := v1.SendOrder{Alert: mux.Vars(r)["id"], Destination: r.URL.Query().Get("destination")}
	sent, err := s.send(r.Context(), order, by)
	if err != nil {
		to := human.Clip(cmp.Or(order.Destination, "the destination"), 80)
		return writeResult{auditText: "send alert " + human.Clip(order.Alert,
			40) + " to " + to + ", bypassing the Filter"}, err
	}
	return writeResult{
		body:      sent,
		auditText: "alert " + sent.Alert + " sent to " + sent.Destination + ", bypassing the Filter: " + sent.Status,
	}, nil
}

func (s *server) send(ctx context.Context, o v1.SendOrder, by string) (v1.Sent, error) {
	var err error
	o.Alert, err = canonicalAlertID(o.Alert)
	if err != nil {
		return v1.Sent{}, err
	}
	return s.deps.Actions.Send(ctx, o, by)
}

// canonicalAlertID validates a typed alert id and returns its canonical form.
func canonicalAlertID(typed string) (string, error) {
	id, err := alert.ParseID(typed)
	if err != nil {
		return "", fmt.Errorf("%w: the id of an alert is a GUID: %w", errBadRequest, err)
	}
	return id.String(), nil
}

// sendAction offers sendAlert as a page.
var sendAction = pageAction{
	title: "Send an alert now", targetFields: []string{"id", "destination"}, button: "Send it now",
	timeout: remoteTimeout,
	preview: func(_ *server, _ v1.Status, f formValues) ([]string, error) {
		id, err := canonicalAlertID(f["id"])
		if err != nil {
			return nil, err
		}
		to := "The destination"
		if f["destination"] != "" && f["destination"] != "default" {
			to = "Destination " + human.Clip(f["destination"], 80)
		}
		return []string{
			to + " receives alert " + id + " in its current state in SCOM.",
			"Later changes to this alert, including its close, are sent too. Similar alerts are still filtered out or muted.",
		}, nil
	},
	run: func(s *server, ctx context.Context, by string, f formValues) (page.Outcome, error) {
		sent, err := s.send(ctx, v1.SendOrder{Alert: f["id"], Destination: f["destination"]}, by)
		return page.Outcome{Away: sent.Status != v1.SentDelivered, Text: sent.Text}, err
	},
}
