// Package webhook is the type of destination for any receiver that accepts JSON by POST. Its Kind
// is publisher.Webhook, on which other types build too.
package webhook

import (
	"scomconnector/poller/decide"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// Name is the value of Type in the settings.
const Name = "webhook"

var (
	bodySecrets = publisher.Key{Name: "BodySecrets", Form: publisher.FormSecrets}
	accept      = publisher.Key{Name: "Accept", Form: publisher.FormStatuses}
	wrapName    = publisher.Key{Name: "WrapName", Form: publisher.FormName, Default: "events"}
	pages       = publisher.Key{Name: "Pages", Form: publisher.FormFlag}
	body        = publisher.Key{
		Name:    "Body",
		Form:    publisher.FormChoice,
		Choices: []string{string(publisher.BodyList), string(publisher.BodyObject), string(publisher.BodyWrapped)},
		Default: string(publisher.BodyList),
	}
)

// Type declares the webhook.
var Type = publisher.Type{
	Name:    Name,
	Product: "Webhook",
	Traits:  traits,
	Keys: append([]publisher.Key{
		publisher.URLSecret, publisher.Username, publisher.Password, publisher.ClientCertFile, publisher.Headers,
		bodySecrets, accept, body, wrapName, closeURL, pages,
	}, publisher.OAuthKeys...),
	Reminds:            true,
	Open:               open,
	Check:              check,
	Adapt:              adapt,
	PathSelectsAccount: true,
}

var traits = publisher.Traits{Paging: publisher.MayPage, Shape: normalise.MoogsoftShape}

func adapt(e publisher.Entry) publisher.Traits {
	t := traits
	t.LifeCycle = lifeCycle(e)
	// Only a receiver of Moogsoft's events is known to ignore a test event.
	t.LifeCycle.NoTestEvents = len(e.Mapping) > 0 || e.Has(closeURL)
	if len(e.Mapping) > 0 {
		t.Shape = normalise.ListedShape
	}
	if e.Has(pages) {
		t.Paging = publisher.PagesByAudience
		t.FirstStart = "now"
	}

	t.Closes.NoCloses = isCreateOnly(e)
	if address := closeAddress(e); address != nil {
		t.Closes.KeyFields = address.Fields()
		t.Closes.HasAddress = true
		// At a pager, a header may select the team. If it is only a new token, the pager recognises
		// its open alerts by the key with which it closes them.
		t.HeadersSelectAccount = e.Has(pages)
	}
	return t
}

// lifeCycle concludes from Pages, CloseUrl and Changes who reads a webhook. Only a program can use
// every change of an alert.
func lifeCycle(e publisher.Entry) (cycle decide.LifeCycle) {
	isAllByDefault := e.Changes == "" && !e.Has(pages)
	switch {
	case isCreateOnly(e):
		cycle = decide.LifeCycle{Audience: decide.Tickets, Ends: decide.EndsNotSent}
	case e.Changes == decide.ChangesAll, isAllByDefault:
		cycle = decide.LifeCycle{Audience: decide.Programs, Ends: decide.EndsByKey}
	case e.Has(closeURL):
		cycle = decide.LifeCycle{Audience: decide.Tickets, Ends: decide.EndsByKey}
	default:
		cycle = decide.LifeCycle{Audience: decide.Chat, Ends: decide.EndsShown}
	}
	if e.Has(pages) {
		cycle.Audience = decide.Pager
	}
	return cycle
}

func bodyFormat(e publisher.Entry) publisher.BodyFormat { return publisher.BodyFormat(e.Text(body)) }

func check(c *publisher.Checker) {
	c.CheckOAuth(true)
	if c.Text(wrapName) != wrapName.Default && bodyFormat(c.Entry) != publisher.BodyWrapped {
		c.Warn(wrapName.Name, "is not used, since Body is %s", c.Text(body))
	}
	if c.Has(bodySecrets) && bodyFormat(c.Entry) == publisher.BodyList {
		c.Fault(bodySecrets.Name, "", "cannot be used when Body is a list: set Body to object or wrapped")
	}
	checkCloseURL(c)
	checkReminders(c)
}

// checkReminders allows reminders only where a second event for an open alert can be silent.
func checkReminders(c *publisher.Checker) {
	switch {
	case c.Remind == 0:
	case isCreateOnly(c.Entry):
		c.Fault("RemindMinutes", "", "cannot be used when CloseUrl is none, since each reminder would create another alert")
	case !c.Has(pages) && !c.HasFault(pages.Name):
		c.Fault("RemindMinutes", "", `needs "Pages": true, and a system that ignores a second event for an open alert`)
	}
}

func open(e publisher.Entry) publisher.Kind {
	hook := publisher.Webhook{
		Body:            bodyFormat(e),
		ListName:        e.Text(wrapName),
		SuccessStatuses: e.Values[accept.Name].Statuses,
		Headers:         e.Members(publisher.Headers),
		Fields:          e.Members(bodySecrets),
		CloseURL:        closeAddress(e),
		NoCloses:        isCreateOnly(e),
	}
	if e.Has(pages) && e.Changes.IsPartial() {
		hook.Skips = publisher.SkipsFalls
	}
	return e.WithOAuth(publisher.OAuth2{Kind: hook})
}
