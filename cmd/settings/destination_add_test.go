package settings

import (
	"cmp"
	"net"
	"net/http"
	"strings"
	"testing"

	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
)

const beforeAdding = `{ // first
	"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
	"MoogServers": [{"MoogUrl": "https://lam/events"} // second
	], MORE
}`

func TestEachTypeAsksForWhatItNeedsAndKeepsTheComments(t *testing.T) {
	asks := map[string]string{
		TypeLAM: "MoogUrl", TypeWebhook: "Url", "apex-aiops": "Url ApiKey", "pagerduty": "RoutingKey", "servicenow": "Url ApiKey",
		"slack": "UrlSecret", "teams": "UrlSecret", "alertmanager": "Url", "azure-logs": "Url RuleId Stream ClientSecret TenantId ClientId",
		"jira": "ApiKey", "ntfy": "Url Topic", "google-chat": "UrlSecret", "mattermost": "UrlSecret", "email": "Url From To",
	}
	answers := map[string]string{
		"Url": "https://new", "MoogUrl": "https://new/events", "RuleId": "dcr-" + strings.Repeat("0", 32), "Stream": "Custom-A", "TenantId": "t", "ClientId": "12",
		"emailUrl": "smtp://new", "From": "scom@contoso.com", "To": "dba@contoso.com, web@contoso.com",
	}
	for _, more := range []string{"// third", "\"Destinations\": [ // third\r\n],", `"Destinations": [{"Name": "default"}, /* third */]`} {
		for _, typ := range TypeNames() {
			n, err := AddDestination([]byte(strings.Replace(beforeAdding, "MORE", more, 1)), typ, "1")
			must(t, err)
			var asked []string
			for key, _ := n.NextMissingKey(); key != ""; key, _ = n.NextMissingKey() {
				if asked = append(asked, key); n.IsSecret(key) {
					n.SetSecret(key, "https://user@new/unseen?unseen", "file:key")
				} else {
					n.Set(key, cmp.Or(answers[typ+key], answers[key], "text"))
				}
			}
			c, faults := ParseCluster("", n.Text(), Options{})
			text := string(n.Text())
			kept := strings.Contains(text, "first") && strings.Contains(text, "second") && strings.Contains(text, "third")
			want, isListed := asks[typ]
			asksOtherwise := isListed && strings.Join(asked, " ") != want
			if asksOtherwise || len(faults) > 0 || len(c.AllDestinations()) != 2 || !kept || strings.Contains(text, "unseen") {
				t.Errorf("%s asks for %q, want %q: %v\n%s", typ, asked, want, faults, text)
			}
		}
	}
}

func TestATestFindsAWrongSecretAndClaimsNoMoreThanItKnows(t *testing.T) {
	const key = "simulatedRoutingKey0123456789abc"
	hasKey := func(r *http.Request) bool { return r.Header.Get("x-sn-apikey") == key }
	for _, c := range []struct {
		typ, key, secret, path string
		server                 *publishertest.Receiver
		proves                 bool
	}{
		{TypeLAM, "Password", key, "/events", publishertest.New(publishertest.Options{User: "u", Password: key}), true},
		{"pagerduty", "RoutingKey", key, "", publishertest.NewPagerDuty(key).Receiver, false},
		{"servicenow", "ApiKey", key, "", publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: hasKey}).Receiver, true},
		{"slack", "UrlSecret", publishertest.SlackPath, "", publishertest.NewSlack().Receiver, true},
		{"apex-aiops", "ApiKey", key, publishertest.ApexPath, publishertest.NewApex(publishertest.Apex{Key: key}), false},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		c.server.Serve(ln)
		t.Cleanup(c.server.Close)
		for secret, right := range map[string]bool{c.secret: true, c.secret[:len(c.secret)-1] + "X": false} {
			n, _ := AddDestination([]byte(strings.Replace(beforeAdding, "MORE", "", 1)), c.typ, "new")
			n.Set(n.AddressKey, "http://"+ln.Addr().String()+c.path)
			if n.Set(c.key, "plain:"+secret); c.key == "Password" {
				n.Set("Username", "u")
			}
			all, _ := ParseCluster("", n.Text(), Options{})
			cfg, _ := all.PublisherConfig(all.AllDestinations()[1])
			got, err := publisher.Test(t.Context(), cfg)
			if err != nil || got.SecretRejected == right || (got.Outage == nil) != right || got.Verified != (right && c.proves) {
				t.Errorf("%s, right secret %t: got %+v, %v", c.typ, right, got, err)
			}
		}
		if n := c.server.Counts().Events; n > 0 && c.typ != "pagerduty" { // which gets a resolve
			t.Errorf("%s got %d events", c.typ, n)
		}
	}
}

func TestAListTakesPlainValues(t *testing.T) {
	for _, c := range []struct{ typ, key, typed, want string }{
		{"servicenow", "SyncBack", "close", `["close"]`},
		{"servicenow", "SyncBack", "close, ticket", `["close","ticket"]`},
		{"servicenow", "SyncBack", "[close,ticket]", `["close","ticket"]`},
		{"servicenow", "SyncBack", "[]", `[]`},
		{TypeWebhook, "Groups", "[EU] SQL Servers", `["[EU] SQL Servers"]`},
		{TypeWebhook, "Groups", "2022", `["2022"]`},
		{TypeWebhook, "Groups", `["a, b"]`, `["a, b"]`},
		{TypeWebhook, "Groups", "null", `null`},
		{TypeWebhook, "Computers", "'a','b'", `"'a','b'"`},
		{TypeWebhook, "Computers", "['a']", `"['a']"`},
		{TypeWebhook, "Computers", `["a"`, `"[\"a\""`},
		{TypeWebhook, "Accept", "200", `[200]`},
		{TypeWebhook, "Accept", "200,409", `[200,409]`},
		{TypeWebhook, "Username", "1,2", `"1,2"`},
	} {
		n, _ := AddDestination([]byte("{}"), c.typ, "new")
		n.Set(c.key, c.typed)
		if got := string(n.Text()); !strings.Contains(got, c.want+"\n") {
			t.Errorf("%s=%s: got %s, want %s", c.key, c.typed, got, c.want)
		}
	}
}

func TestOnlySpacesThatAreSentCauseAWarning(t *testing.T) {
	secret, _ := ParseSecret("plain: key ", "")
	for key, want := range map[string]int{"RoutingKey": 0, "ApiKey": 0, "UrlSecret": 0, "Password": 1} {
		c := Checker{report: new(Report), lineOfKey: func(string) int { return 0 }}
		if c.checkSecret(SecretRef{Key: "Destinations[0]." + key, Secret: secret}); len(c.report.Warnings) != want {
			t.Errorf("%s: got %v, want %d warnings", key, c.report.Warnings, want)
		}
	}
}
