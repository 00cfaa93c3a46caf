package settings

import (
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/decide"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// TypeWebhook is the destination type for any receiver that accepts JSON by POST.
const TypeWebhook = "webhook"

func webhookType() destinationType {
	return destinationType{
		name:               TypeWebhook,
		product:            "Webhook",
		paging:             MayPage,
		shape:              normalise.MoogsoftShape,
		mappingListsFields: true,
		keys:               (*DestinationEntry).webhookKeys,
		check:              (*DestinationEntry).checkWebhook,
		kind:               (*DestinationEntry).webhookKind,
	}
}

func (e *DestinationEntry) webhookKeys() []key {
	e.Body = publisher.BodyList
	e.WrapName = "events"
	return append(e.addressKeys(
		e.urlSecretKey(), e.usernameKey(), e.passwordKey(), e.clientCertKey(),
		e.headersKey(),
		secretMapKey("BodySecrets", &e.BodySecrets, 32),
		statusListKey("Accept", &e.Accept),
		choiceKey("Body", &e.Body, publisher.BodyList, publisher.BodyObject, publisher.BodyWrapped),
		nameKey("WrapName", &e.WrapName),
		e.closeURLKey(),
		boolKey("Pages", &e.Pages),
		e.remindKey(),
	), e.oauthKeys()...)
}

func (e *DestinationEntry) checkWebhook(r *reader, path string) {
	checkBasicAuth(r, path, e.Username, e.Password)
	e.checkOAuth(r, path, true)
	if e.WrapName != "events" && e.Body != publisher.BodyWrapped {
		r.warn(path+".WrapName", "is not used, since Body is %s", e.Body)
	}
	if len(e.BodySecrets) > 0 && e.Body == publisher.BodyList {
		r.addFault(path+".BodySecrets", "", "cannot be used when Body is a list: set Body to object or wrapped")
	}
	e.checkHeaders(r, path)
	e.checkCloseURL(r, path)
	e.checkWebhookReminders(r, path)
}

// checkWebhookReminders allows reminders only where a second event for an open alert can be silent.
func (e *DestinationEntry) checkWebhookReminders(r *reader, path string) {
	key := path + "." + RemindKey
	switch {
	case e.RemindMinutes == 0:
	case e.CloseUrl == closeURLNone:
		r.addFault(key, "", "cannot be used when CloseUrl is none, since each reminder would create another alert")
	case !e.Pages && !r.hasFault(path+".Pages"):
		r.addFault(key, "", `needs "Pages": true, and a receiver that ignores a second event for an open alert`)
	}
}

// webhookLifeCycle concludes from Pages, CloseUrl and Changes who reads a webhook. Only a program
// can use every change of an alert.
func (e *DestinationEntry) webhookLifeCycle() (cycle decide.LifeCycle) {
	getsAllChanges := e.changes() == "all"
	switch {
	case e.CloseUrl == closeURLNone:
		cycle = decide.LifeCycle{Audience: decide.Tickets, Ends: decide.EndsNotSent}
	case getsAllChanges:
		cycle = decide.LifeCycle{Audience: decide.Programs, Ends: decide.EndsByKey}
	case e.CloseUrl != "":
		cycle = decide.LifeCycle{Audience: decide.Tickets, Ends: decide.EndsByKey}
	default:
		cycle = decide.LifeCycle{Audience: decide.Chat, Ends: decide.EndsShown}
	}
	if e.Pages {
		cycle.Audience = decide.Pager
	}
	return cycle
}

func (e *DestinationEntry) headersKey() key { return secretMapKey("Headers", &e.Headers, 32) }

func (e *DestinationEntry) checkHeaders(r *reader, path string) {
	for name := range e.Headers {
		if !isHeaderName(name) {
			r.addFault(path+".Headers."+name, "letters, digits and -", "is not a valid header name")
		} else if slices.ContainsFunc(reservedHeaders, func(h string) bool { return strings.EqualFold(h, name) }) {
			r.addFault(path+".Headers."+name, "", "is set by the connector itself")
		}
	}
}

// reservedHeaders describe the request, and would make it unreadable if they were wrong.
var reservedHeaders = []string{"Content-Length", "Content-Encoding", "Transfer-Encoding", "Host", "Connection"}

func isHeaderName(s string) bool {
	return s != "" && strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

func (e *DestinationEntry) webhookKind(string) (publisher.Kind, error) {
	headers, err := resolveAll("header", e.Headers)
	if err != nil {
		return nil, err
	}
	fields, err := resolveAll("BodySecrets", e.BodySecrets)
	if err != nil {
		return nil, err
	}
	hook := publisher.NewWebhook(publisher.Webhook{
		Body:            e.Body,
		ListName:        e.WrapName,
		SuccessStatuses: e.Accept,
		Headers:         headers,
		Fields:          fields,
		CloseURL:        e.closeURL(),
		NoCloses:        e.CloseUrl == closeURLNone,
		NoFalls:         e.Pages && e.changes() != "all",
	})
	return e.withOAuth(publisher.OAuth2{Kind: hook})
}

// resolveAll resolves a map of secrets. label names the map in errors.
func resolveAll(label string, all map[string]Secret) (map[string]string, error) {
	out := map[string]string{}
	for name, s := range all {
		value, err := s.Resolve()
		if err != nil {
			return nil, fmt.Errorf("its %s %s: %w", label, name, err)
		}
		out[name] = value
	}
	return out, nil
}
