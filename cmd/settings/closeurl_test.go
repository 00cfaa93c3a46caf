package settings

import (
	"fmt"
	"strings"
	"testing"

	"scomconnector/poller/decide"
)

// parseWebhook parses settings with one webhook, which has these keys besides its name and Url.
func parseWebhook(t *testing.T, keys string) (*Cluster, Faults) {
	t.Helper()
	text := `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}],
		"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://a.test/new", ` + keys + `}]}`
	return ParseCluster("f", []byte(text), Options{Dir: t.TempDir()})
}

const mappedObject = `"Body": "object", "Mapping": {"ticket.key": "event.signature"}, `

func TestTheRulesOfCloseURLAndPages(t *testing.T) {
	for keys, want := range map[string]string{
		mappedObject + `"CloseUrl": "https://A.test:443/{ticket.key}/close?by=key"`:         "",
		mappedObject + `"CloseUrl": "https://a.test/close"`:                                 "",
		mappedObject + `"CloseUrl": "https://b.test/{ticket.key}"`:                          "scheme, host and port",
		mappedObject + `"CloseUrl": "http://a.test/{ticket.key}"`:                           "scheme, host and port",
		mappedObject + `"CloseUrl": "https://a.test:8443/{ticket.key}"`:                     "scheme, host and port",
		mappedObject + `"CloseUrl": "https://a.test/{ticket}"`:                              "not in this entry's Mapping",
		mappedObject + `"CloseUrl": "https://a.test/{k}", "BodySecrets": {"k": "plain:s"}`:  "not in this entry's Mapping",
		mappedObject + `"CloseUrl": "https://a.test/{ticket.key}", "UrlSecret": "plain:?s"`: "UrlSecret",
		mappedObject + `"CloseUrl": "/{ticket.key}"`:                                        "not a web address",
		`"Body": "object", "CloseUrl": "https://a.test/close"`:                              "needs a Mapping",
		`"Mapping": {"key": "id"}, "CloseUrl": "https://a.test/{key}"`:                      `"Body": "object"`,
		`"Body": "object", "Mapping": {"a": "rule"}, "CloseUrl": "https://a.test/{a}"`:      "Mapping.a",
		`"CloseUrl": "None", "UrlSecret": "plain:?s"`:                                       "",
		`"Pages": true, "RemindMinutes": 60`:                                                "",
		`"RemindMinutes": 0`:                                                                "",
		`"RemindMinutes": 60`:                                                               `needs "Pages": true`,
		`"Pages": true, "RemindMinutes": 60, "CloseUrl": "none"`:                            "CloseUrl is none",
	} {
		_, faults := parseWebhook(t, keys)
		wantFaults := min(len(want), 1)
		if len(faults) != wantFaults || !strings.Contains(fmt.Sprint(faults), want) {
			t.Errorf("%s: got %v, want %q", keys, faults, want)
		}
	}
}

func TestAFieldOfCloseURLThatACloseChangesIsUseless(t *testing.T) {
	c, faults := parseWebhook(t, `"Body": "object", "Mapping": {"a": "id + string(closed)"}, "CloseUrl": "https://a.test/{a}"`)
	if useless := c.InvalidValues(); len(faults) > 0 || len(useless) != 1 || useless[0].Key != "Destinations[0].Mapping.a" {
		t.Errorf("got the faults %v and the useless keys %v, want only Mapping.a as useless", faults, useless)
	}
}

func TestAKeyOfCloseURLWithoutTheIDGetsAWarning(t *testing.T) {
	c, _ := parseWebhook(t, `"Body": "object", "Mapping": {"a": "'SCOM'"}, "CloseUrl": "https://a.test/{a}"`)
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0].Message, "lacks id") {
		t.Errorf("got %v, want a warning about the key", c.Warnings)
	}
}

func TestPagesAndCloseURLNoneHaveSafeDefaults(t *testing.T) {
	for keys, want := range map[string]string{
		`"Pages": false`:                       "all open",
		`"Pages": true`:                        "open-close now",
		`"CloseUrl": "none"`:                   "open-close open",
		`"CloseUrl": "none", "Changes": "all"`: "all open",
	} {
		c, _ := parseWebhook(t, keys)
		sending := c.SendPolicy(c.AllDestinations()[0])
		if got := string(sending.Changes) + " " + sending.FirstStart; got != want {
			t.Errorf("%s: got Changes and FirstStart %q, want %q", keys, got, want)
		}
	}
}

func TestOnlyTheNewKeysChangeHowAWebhookIsTreated(t *testing.T) {
	type treatment struct{ pages, withdraws, tested, testedInOutage, beats bool }
	closeURL := mappedObject + `"CloseUrl": "https://a.test/{ticket.key}"`
	for keys, want := range map[string]treatment{
		`"Pages": false`:             {tested: true, beats: true},
		`"Pages": true`:              {pages: true, withdraws: true, beats: true},
		`"CloseUrl": "none"`:         {withdraws: true},
		closeURL:                     {},
		closeURL + `, "Pages": true`: {pages: true, withdraws: true, testedInOutage: true},
	} {
		c, faults := parseWebhook(t, keys)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		d := c.AllDestinations()[0]
		got := treatment{
			pages:          d.Pages(),
			withdraws:      d.LifeCycle().WithdrawsWaiting(),
			tested:         !d.LifeCycle().NoTestEvents,
			testedInOutage: d.LifeCycle().TestEventsInOutage(),
			beats:          d.GetsHeartbeats(),
		}
		if got != want {
			t.Errorf("%s: got %+v, want %+v", keys, got, want)
		}
	}
}

func TestAWebhooksKeysSayWhoReadsIt(t *testing.T) {
	const pages = `"Pages": true, `
	closeURL := mappedObject + `"CloseUrl": "https://a.test/{ticket.key}"`
	for keys, want := range map[string]decide.LifeCycle{
		`"Pages": false`:                       {Audience: decide.Programs},
		closeURL:                               {Audience: decide.Programs},
		`"Changes": "state"`:                   {Audience: decide.Chat, Ends: decide.EndsShown},
		closeURL + `, "Changes": "open-close"`: {Audience: decide.Tickets},
		`"CloseUrl": "none", "Changes": "all"`: {Audience: decide.Tickets, Ends: decide.EndsNotSent},
		`"Pages": true`:                        {Audience: decide.Pager, Ends: decide.EndsShown},
		pages + `"Changes": "all"`:             {Audience: decide.Pager},
		pages + closeURL:                       {Audience: decide.Pager},
		pages + `"CloseUrl": "none"`:           {Audience: decide.Pager, Ends: decide.EndsNotSent},
	} {
		c, faults := parseWebhook(t, keys)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		if got := c.AllDestinations()[0].LifeCycle(); got.Audience != want.Audience || got.Ends != want.Ends {
			t.Errorf("%s: got %+v, want %+v", keys, got, want)
		}
	}
}
