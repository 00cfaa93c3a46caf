package pagerduty

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

var apiKey = publisher.Key{
	Name: publisher.APIKey.Name, Form: publisher.FormToken, Label: "read-only REST API key", ForSyncBack: true,
}

// Type declares one integration of PagerDuty's Events API v2.
var Type = publisher.Type{
	Name:    "pagerduty",
	Product: "PagerDuty",
	Traits: publisher.Traits{
		LifeCycle:            decide.LifeCycle{Audience: decide.Pager},
		Shape:                Shape,
		FirstStart:           "now",
		MaxRequestsPerMinute: 120,
		Remind:               time.Hour,
	},
	DefaultURL:   "https://events.pagerduty.com/v2/enqueue",
	Keys:         []publisher.Key{publisher.RoutingKey.AsRequired().Labelled("Integration Key"), apiKey},
	Reminds:      true,
	Open:         open,
	Check:        check,
	CheckSecrets: checkRoutingKey,
	Preview:      preview,
	SyncBack:     &publisher.SyncBack{APIURL: apiURL, Open: openREST},
}

func open(e publisher.Entry) publisher.Kind {
	return Kind{
		RoutingKey:          e.Text(publisher.RoutingKey),
		SendsUpdates:        e.Changes == decide.ChangesAll,
		IgnoresAcknowledged: e.Changes == decide.ChangesOpenClose,
		AddsTag:             e.SyncsBack,
	}
}

var integrationKey = regexp.MustCompile(`^[0-9A-Za-z]{32}$`)

func check(c *publisher.Checker) {
	if strings.Contains(c.URL, "/integration/") && slices.ContainsFunc(strings.Split(c.URL, "/"), integrationKey.MatchString) {
		c.Invalid("Url", "an address that ends with /v2/enqueue", "has the key in its path, which belongs in RoutingKey")
	}
	if strings.Contains(c.URL, "/change/enqueue") {
		c.Warn("Url", "is the address for change events, which page nobody: use the one that ends with /v2/enqueue")
	}
	if c.SyncsBack {
		c.Require(apiKey, "is missing: SyncBack needs a read-only key of PagerDuty's REST API. Name the key here; or, for a "+
			`destination that is in use, run scomconnector secret set "Destinations[`+c.Name+`].ApiKey", then add SyncBack in a new config edit`)
	}
}

func checkRoutingKey(c *publisher.Checker) {
	if key := c.Text(publisher.RoutingKey); key != "" && !integrationKey.MatchString(key) {
		c.Fault(publisher.RoutingKey.Name, "",
			"is not 32 letters and digits: it must be the Integration Key of an integration of the type Events API v2, not a REST API key")
	}
}

func preview(e alert.Event) publisher.Message {
	e.Pages = true
	return publisher.Message{JSON: Kind{RoutingKey: redact.Hidden}.Compose([]alert.Event{e})[0].Body}
}

// apiURL returns the address of the REST API in the same region as the Events API at origin.
func apiURL(origin string) string {
	if strings.HasSuffix(origin, ".pagerduty.com") {
		return strings.Replace(origin, "//events.", "//api.", 1)
	}
	return origin
}

func openREST(e publisher.Entry) (publisher.Kind, syncback.Source) {
	return REST{Key: e.Text(apiKey)}, Source{Tag: SyncBackTag(e.Text(publisher.RoutingKey))}
}
