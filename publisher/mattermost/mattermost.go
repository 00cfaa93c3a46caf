// Package mattermost posts alerts to a channel of Mattermost, through an incoming webhook.
package mattermost

import (
	"bytes"
	"net/http"

	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

// Type declares the webhook of one channel. It has no probe, because Mattermost gives the same
// response to an empty message as to an unknown webhook.
var Type = chat.Service{
	Name:                 "mattermost",
	Product:              "Mattermost",
	AddressLabel:         "webhook URL",
	MaxRequestsPerMinute: 60,
	Kind:                 layout.Kind(classify, publisher.ProbeRequest{}),
}.Type()

var layout = chat.CodeLayout{
	MaxBytes:   16_000, // Mattermost splits a text after 16,383 characters, even within code
	FormatLink: func(l chat.Link) string { return "[" + l.Label + "](" + l.Address + ")" },
	Post:       func(text string) any { return map[string]string{"text": text} },
}

func classify(res publisher.Response) publisher.Classification {
	// The messages are always valid, so the webhook's own rejection means that it is unknown.
	isRejectedByWebhook := res.Status == http.StatusBadRequest && bytes.Contains(res.Body, []byte("web.incoming_webhook."))
	switch {
	case res.Status == http.StatusOK && string(bytes.TrimSpace(res.Body)) == "ok":
		return publisher.Classification{Accepted: true}
	case res.DeniesAccess(), isRejectedByWebhook:
		return chat.WrongAddress
	}
	return chat.ClassifyNoReceipt(res, "Mattermost", chat.CauseAddress)
}
