package servicenow

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

var apiKey = publisher.Key{
	Name:  publisher.APIKey.Name,
	Form:  publisher.FormToken,
	Label: "REST API key",
	Hint:  "For a user and password instead, repeat the command with --set Username=NAME; for OAuth, with --set ClientId=ID.",
}

// lifeCycle clears an alert in Event Management when it is Resolved in SCOM.
var lifeCycle = decide.LifeCycle{Audience: decide.Tickets, MinEndState: alert.StateResolved}

// Type declares the Event Management of one ServiceNow instance.
var Type = publisher.Type{
	Name:    "servicenow",
	Product: "ServiceNow",
	Traits: publisher.Traits{
		LifeCycle: lifeCycle,
		Shape:     Shape,
		Remind:    24 * time.Hour,
	},
	URLLabel: "instance URL",
	Keys: append([]publisher.Key{apiKey, publisher.Username, publisher.Password, publisher.ClientCertFile},
		publisher.OAuthKeys...),
	UsualSecret:  apiKey.Name,
	Reminds:      true,
	Open:         func(e publisher.Entry) publisher.Kind { return withLogon(e, Kind{Key: e.Text(apiKey)}) },
	Check:        check,
	SharesAlerts: true,
	SyncBack:     &publisher.SyncBack{APIURL: func(origin string) string { return origin }, Open: openTable},
}

func openTable(e publisher.Entry) (publisher.Kind, syncback.Source) {
	return withLogon(e, TableAPI{Kind: Kind{Key: e.Text(apiKey)}}), Source{User: e.Text(publisher.Username)}
}

func withLogon(e publisher.Entry, api publisher.Kind) publisher.Kind {
	return e.WithOAuth(publisher.OAuth2{Kind: api, TokenURL: "/oauth_token.do", CredentialsInForm: true})
}

func check(c *publisher.Checker) {
	if IsTableAPI(c.URL) {
		c.Invalid("Url", "such as https://INSTANCE.service-now.com", "is the Table API, which takes no list of events: remove the path")
	}
	c.CheckOAuth(false)

	hasKey := c.Has(apiKey) || c.HasFault(apiKey.Name)
	hasOther := c.Has(publisher.Username) || c.UsesOAuth()
	hasBoth := hasKey && hasOther
	hasNone := !hasKey && !hasOther && !c.Has(publisher.ClientCertFile)
	if hasBoth || hasNone {
		c.Fault("", "", "needs one way to log on: ApiKey, ClientId and ClientSecret, or Username and Password")
	}
}
