// Package googlechat posts alerts to a space of Google Chat, through an incoming webhook.
package googlechat

import (
	"net/http"
	"regexp"

	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

// Type declares the webhook of one space.
var Type = chat.Service{
	Name:                 "google-chat",
	Product:              "Google Chat",
	AddressLabel:         "webhook URL",
	DefaultURL:           "https://chat.googleapis.com",
	MaxRequestsPerMinute: 50, // all webhooks of a space share one request per second
	Kind:                 layout.Kind(classify, probe),
}.Type()

var layout = chat.CodeLayout{
	MaxBytes:   4000, // a text may have 4,096 characters
	FormatLink: func(l chat.Link) string { return "<" + l.Address + "|" + l.Label + ">" },
	Post:       func(text string) any { return map[string]string{"text": text} },
}

// probe posts an empty message. It is not documented that the token is checked before the message.
var probe = publisher.ProbeRequest{
	Body:            "{}",
	RejectionStatus: http.StatusBadRequest,
	SuccessText:     "it does not reject the address. This check posts no message",
	AcceptsAnyKey:   true,
}

var (
	receipt          = regexp.MustCompile(`"name":\s*"spaces/`)
	aboutCredentials = regexp.MustCompile(`(?i)api[ _]key|token`)
)

func classify(res publisher.Response) publisher.Classification {
	switch {
	case res.Status == http.StatusOK && receipt.Match(res.Body):
		return publisher.Classification{Accepted: true}
	case res.DeniesAccess(), res.Status == http.StatusBadRequest && !res.IsHTML && aboutCredentials.Match(res.Body):
		return chat.WrongAddress
	}
	return chat.ClassifyNoReceipt(res, "Google Chat", chat.CauseAddress)
}
