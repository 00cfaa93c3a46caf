package publisher_test

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/publishertest"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
)

const (
	rightKey = "simulatedRoutingKey0123456789abc"
	wrongKey = "wrongWrongWrongWrongWrongWrong00"
)

func serviceNow(noRole bool) *publishertest.Receiver {
	loggedOn := func(r *http.Request) bool { return r.Header.Get("x-sn-apikey") == rightKey }
	return publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: loggedOn, NoRole: noRole}).Receiver
}

// Test leaves no trace, and finds the same fault as a delivery. A delivery blames no alert, and takes no close for done.
func TestAVendorsWrongKeyOrAddressIsNamed(t *testing.T) {
	pager := func() *publishertest.Receiver { return publishertest.NewPagerDuty(rightKey).Receiver }
	archived, asleep, other := publishertest.NewSlack(), serviceNow(false), func() *publishertest.Receiver {
		l := publishertest.New(publishertest.Options{})
		l.SetFaults(publishertest.Faults{Status: http.StatusOK, Body: "welcome", ContentType: "text/plain"})
		return l
	}
	archived.Archived.Store(true)
	asleep.SetFaults(publishertest.Faults{HTMLLogin: true})
	slackPath := publishertest.SlackPath[:strings.LastIndex(publishertest.SlackPath, "/")+1]
	for name, c := range map[string]struct {
		server *publishertest.Receiver
		kind   publisher.Kind
		secret string // of the address
		want   alert.Cause
	}{
		"PagerDuty":               {pager(), pagerduty.Kind{RoutingKey: rightKey}, "", ""},
		"PagerDuty, key":          {pager(), pagerduty.Kind{RoutingKey: wrongKey}, "", pagerduty.CauseKey},
		"PagerDuty, short key":    {pager(), pagerduty.Kind{RoutingKey: "short"}, "", pagerduty.CauseKey},
		"PagerDuty, path":         {pager(), pagerduty.Kind{RoutingKey: rightKey}, "/v3/enqueue", pagerduty.CauseAddress},
		"PagerDuty, other server": {other(), pagerduty.Kind{RoutingKey: rightKey}, "", pagerduty.CauseAddress},
		"ServiceNow":              {serviceNow(false), servicenow.Kind{Key: rightKey}, "", ""},
		"ServiceNow, key":         {serviceNow(false), servicenow.Kind{Key: wrongKey}, "", servicenow.CauseLogOn},
		"ServiceNow, role":        {serviceNow(true), servicenow.Kind{Key: rightKey}, "", servicenow.CauseRole},
		"ServiceNow, path":        {serviceNow(false), servicenow.Kind{Key: rightKey}, "/api/now/em", servicenow.CauseAddress},
		"ServiceNow, asleep":      {asleep, servicenow.Kind{Key: rightKey}, "", servicenow.CauseAddress},
		"Slack":                   {publishertest.NewSlack().Receiver, slack.Webhook, publishertest.SlackPath, ""},
		"Slack, token":            {publishertest.NewSlack().Receiver, slack.Webhook, slackPath + wrongKey, slack.CauseAddress},
		"Slack, no such webhook":  {publishertest.NewSlack().Receiver, slack.Webhook, "/services/T1/B1/" + wrongKey, slack.CauseAddress},
		"Slack, archived":         {archived.Receiver, slack.Webhook, publishertest.SlackPath, slack.CauseChannel},
		"Slack, other server":     {other(), slack.Webhook, publishertest.SlackPath, slack.CauseAddress},
		"Teams":                   {publishertest.NewTeams().Receiver, teams.Workflow, publishertest.TeamsPath + publishertest.TeamsQuery, ""},
		"Teams, signature":        {publishertest.NewTeams().Receiver, teams.Workflow, publishertest.TeamsPath + "?sig=" + wrongKey, teams.CauseAccess},
		"Teams, workflow":         {publishertest.NewTeams().Receiver, teams.Workflow, "/workflows/gone?sig=" + wrongKey, teams.CauseAddress},
		"Teams, other server":     {other(), teams.Workflow, publishertest.TeamsPath, teams.CauseAddress},
	} {
		t.Run(name, func(t *testing.T) {
			ln := must(net.Listen("tcp", "127.0.0.1:0"))
			c.server.Serve(ln)
			defer c.server.Close()
			cfg := publisher.Config{Name: "vendor", Kind: c.kind, Endpoints: []publisher.EndpointConfig{{URL: "http://" + ln.Addr().String(), URLSecret: c.secret}}}
			err := faultOfTest(t, cfg)
			if c.want == "" {
				if _, isPager := c.kind.(pagerduty.Kind); err != nil || !isPager && c.server.Counts().Events > 0 {
					t.Errorf("got %v and %d events, want neither", err, c.server.Counts().Events)
				}
				return
			}
			if away, is := errors.AsType[*alert.Outage](err); !is || away.Cause != c.want || strings.Contains(away.Error()+away.ResponseText, wrongKey) {
				t.Errorf("got %v, want the cause %q without the key", err, c.want)
			}
			precaution := alert.Event{Version: alert.Version{ID: alert.ID{1}, State: alert.StateClosed}, Precaution: true, Body: []byte(`{"event_action":"resolve"}`)}
			got := destination(t, cfg).Publish(t.Context(), []alert.Event{precaution}, noOptions)
			if got.Results[0] != alert.EventPending || got.Err.Cause != c.want || got.Err.Ambiguous != (got.Err.Status == 403) {
				t.Errorf("got %v and %+v, want the close to wait for %q", got.Results, got.Err, c.want)
			}
		})
	}
}

func TestAnEventWhoseFirstRequestWasAcceptedIsUnconfirmed(t *testing.T) {
	pager, ln := publishertest.NewPagerDuty(rightKey), must(net.Listen("tcp", "127.0.0.1:0"))
	pager.Serve(ln)
	defer pager.Close()
	d := destination(t, publisher.Config{
		Name: "pager", Kind: pagerduty.Kind{RoutingKey: rightKey}, Endpoints: []publisher.EndpointConfig{{URL: "http://" + ln.Addr().String()}},
	})
	got := d.Publish(t.Context(), []alert.Event{{
		Version: alert.Version{ID: alert.ID{1}, State: alert.StateAcknowledged},
		Body:    []byte(`{"event_action":"acknowledge","dedup_key":"k","payload":{"summary":"disk full","source":"db1","severity":"critical"}}`),
	}}, alert.PublishOptions{Draining: func() bool { return pager.Counts().Requests > 0 }})
	if pager.Counts().Events != 1 || got.Results[0] != alert.EventPending || len(got.Unconfirmed) != 1 {
		t.Errorf("PagerDuty has %d events, and the result is %+v; want the trigger alone, and a pending, unconfirmed event", pager.Counts().Events, got)
	}
}

func TestOneRefusedAlertKeepsNoOtherOutOfAChat(t *testing.T) {
	workflow, ln := publishertest.NewTeams(), must(net.Listen("tcp", "127.0.0.1:0"))
	workflow.Serve(ln)
	defer workflow.Close()
	workflow.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.FirewallBlocks("DROP TABLE", http.StatusForbidden)}})
	batch := make([]alert.Event, 20)
	for i := range batch {
		batch[i] = alert.Event{Version: alert.Version{ID: alert.ID{byte(i + 1)}}, Body: []byte(`{"name":"Disk full","source":"db1","severity":"error"}`)}
	}
	batch[7].Body = []byte(`{"name":"DROP TABLE","source":"db1","severity":"error"}`)
	cfg := publisher.Config{Name: "teams", Kind: teams.Workflow, Endpoints: []publisher.EndpointConfig{{URL: workflow.URL()}}}
	check(t, destination(t, cfg).Publish(t.Context(), batch, noOptions), 19, 1, 0)
	told := 0
	for _, m := range workflow.Messages() {
		told += strings.Count(m.Text, "New: Disk full on db1")
	}
	if told != 19 {
		t.Errorf("the channel was told of %d alerts, want each of the 19 once", told)
	}
}
