package components

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// eventsAtLAM counts how often each of SCOM's events has arrived.
func eventsAtLAM(p *rig.Testbed) map[string]int {
	got := map[string]int{}
	for _, e := range p.Receiver.Received() {
		if id, is := strings.CutPrefix(e.ExternalID, "event::"); is {
			got[id]++
		}
	}
	return got
}

// awaitEvents waits for all of them, and returns how many have come more than once.
func awaitEvents(p *rig.Testbed, ids []string, limit time.Duration) (again int) {
	p.T.Helper()
	var looked time.Time // to look at all of them takes the nodes' processors
	rig.Await(p.T, fmt.Sprintf("%d events are at the LAM", len(ids)), limit, func() bool {
		if p.Receiver.IDCount() < len(ids) || time.Since(looked) < time.Second {
			return false
		}
		looked = time.Now()
		return len(eventsAtLAM(p)) >= len(ids)
	})
	got := eventsAtLAM(p)
	for _, id := range ids {
		if got[id] == 0 {
			p.T.Fatalf("event %s is missing", id)
		}
	}
	for _, n := range got {
		again += n - 1
	}
	return again
}

// Events and alerts arrive together; what is closed in Moogsoft is answered, and nothing is left in the state.
func TestEventsReachMoogsoftNextToAlerts(t *testing.T) {
	rig.Parallel(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		ClusterSettings: `"MinPollCycleTime": 0.5, "OverlapSeconds": 1, "SettleSeconds": 0, "IsActiveEventPolling": true, "EventFilter": "level == 'Error'",`,
	})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
	all := rig.AddEvents(service, 2000, 10*time.Minute)
	var errors []string
	for i, id := range all {
		if i%2 == 0 {
			errors = append(errors, id)
		}
	}
	p.Group.RaiseAll(make([]scomtest.Alert, 100))
	node := p.Procs[0]
	node.Start()
	p.AwaitAllDelivered(time.Minute)
	if again := awaitEvents(p, errors, time.Minute); again > 0 || len(eventsAtLAM(p)) != len(errors) {
		t.Errorf("%d events arrived, %d of them again, want %d once", len(eventsAtLAM(p)), again, len(errors))
	}
	e, _ := p.Receiver.Latest("event::" + errors[0])
	if want := `::event::Application::Application Error::1000::srv00.contoso.com"`; !strings.Contains(string(e.Body), want) || e.Severity != 4 {
		t.Errorf("severity %d, %s lacks %s", e.Severity, e.Body, want)
	}
	if code, body := postTo(node, "/event_post/?wait=30s", `{"id": "event::`+errors[0]+`"}`); code != http.StatusOK ||
		!strings.Contains(body, `"already_closed"`) {
		t.Errorf("the close request for an event: %d %s", code, body)
	}
	errors = append(errors, rig.AddEvents(service, 1, 0)...) // with it the position passes the others
	awaitEvents(p, errors, time.Minute)
	shown := ""
	defer func() {
		if t.Failed() {
			t.Log(shown)
		}
	}()
	rig.Await(t, "the status counts them, and the state forgets them", 30*time.Second, func() bool {
		s, err := node.Status()
		if err != nil || len(s.Pipelines) != 2 {
			return false
		}
		events := s.Pipelines[1]
		shown = fmt.Sprintf("%s %+v %+v", s.Verdict.Text, s.Totals, events)
		return events.Name == "events/default" && int(events.Sent) == len(errors) && events.Remembered < 10 && s.Totals.Events == events.Sent &&
			events.Filter.Held == len(all)+1-len(errors) && s.Verdict.Level == "ok"
	})
}

// An EventFilter is tried as a Filter is, on what SCOM has. A destination that would fall silent is told by the exit code.
func TestAnEventFilterIsTried_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"MinPollCycleTime": 0.5, "IsActiveEventPolling": true,`})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
	ids := slices.Concat(rig.AddEvents(service, 40, 5*time.Minute), rig.AddEvents(service, 20, 5*time.Hour))
	rig.AddEvents(service, 10, 30*time.Hour) // too old to be tried
	node := p.Procs[0]
	p.Group.Raise(rig.NewAlert("before the first start"))
	if out := p.RunCommand("simulate", "--node", filepath.Join(node.Dir, "node.json")); !strings.Contains(out, "1 of the 1 alerts would be sent") ||
		!strings.Contains(out, "60 of the 60 events would be sent") {
		t.Errorf("without a running node, simulate says:\n%s", out)
	}
	node.Start()
	arrives(p)
	awaitEvents(p, ids, time.Minute)
	for _, c := range []struct {
		filter string
		code   int
		want   []string
	}{
		{`level == 'Error'`, 0, []string{"Simulated 60 events of the last 24 hours.", "sent              60", "30  -30",
			`by level == "Error"  30, such as Application Error 100`}},
		{`level == 'Error' and channel == 'Other'`, 3, []string{"Warning: NOTHING WOULD BE SENT. The EventFilter lets none of 60 events through."}},
		{``, 0, []string{"does the same as the settings in use to all 60 events."}},
	} {
		file := p.Path("tried.json")
		p.WriteFile(file, strings.Replace(string(p.ReadFile(filepath.Join(node.Dir, "SCOMConnectorConfig.json"))),
			"{", fmt.Sprintf(`{"EventFilter": %q,`, c.filter), 1))
		code, out := rig.RunProgram(t, nil, "simulate", file, "--url", node.URL)
		for _, want := range c.want {
			if code != c.code || !strings.Contains(out, want) {
				t.Errorf("%s: exit %d, %s\nlacks %s", c.filter, code, out, want)
			}
		}
	}
}

// The leader dies while it sends events. None is lost, and at most one batch comes twice.
func TestAFailoverAmongEventsLosesNone_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes: 3, NodeSettings: `"Timing": "relaxed",`, ClusterSettings: `"MinPollCycleTime": 0.5, "IsActiveEventPolling": true, "MaxBatchEvents": 200,`,
	})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0, 1)
	n := testmain.Size(20_000, 100_000)
	ids := rig.AddEvents(service, n, time.Minute)
	for _, pr := range p.Procs {
		pr.Start()
	}
	rig.Await(t, "events are on their way", time.Minute, func() bool { return p.Receiver.IDCount() > 2000 })
	p.AwaitNewLeader(nil).Kill()
	if there := len(eventsAtLAM(p)); there == len(ids) {
		t.Log("all had arrived before the leader died")
	} else {
		t.Logf("%d had arrived when the leader died", there)
	}
	arrives(p)
	again := awaitEvents(p, ids, 4*time.Minute)
	if again > 200 {
		t.Errorf("%d events came again, want at most one batch", again)
	}
	t.Logf("%d events, %d of them again", n, again)
}

// Azure has a table of its own for events, and a webhook gets the fields that it wants.
func TestEventsReachOtherDestinations_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{NotAfter: time.Now().AddDate(1, 0, 0)})
	if err != nil {
		t.Fatal(err)
	}
	azure, err := publishertest.ListenAzure("127.0.0.1:0", publishertest.AzureOptions{
		TLS: &tls.Config{Certificates: []tls.Certificate{cert.TLS}}, TenantID: "contoso.com", ClientID: "app", Secret: "simulated", Streams: []string{"Custom-ScomAlerts", "Custom-ScomEvents"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(azure.Close)
	hook, err := publishertest.Listen("127.0.0.1:0", publishertest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(hook.Close)
	ca := filepath.Join(t.TempDir(), "azure.pem")
	must(t, os.WriteFile(ca, cert.CertPEM, 0o600))
	url := strings.TrimSuffix(azure.URL(), "/")
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: fmt.Sprintf(`"MinPollCycleTime": 0.5, "IsActiveEventPolling": true, "Destinations": [
		{"Name": "workspace", "Type": "azure-logs", "Url": %q, "Authority": %[1]q, "CaFile": %q, "RuleId": "dcr-%s", "Stream": "Custom-ScomAlerts", "EventStream": "Custom-ScomEvents",
			"TenantId": "contoso.com", "ClientId": "app", "ClientSecret": "plain:simulated", "Streams": ["alerts", "events"], "EventFilter": "number == 1000"},
		{"Name": "hook", "Type": "webhook", "Url": %q, "Body": "wrapped", "Streams": ["events"]}],`, url, ca, strings.Repeat("0", 32), hook.URL())})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
	ids := rig.AddEvents(service, 70, time.Minute)
	p.Group.Raise(rig.NewAlert("one"))
	p.Procs[0].Start()
	awaitEvents(p, ids, time.Minute)
	rig.Await(t, "the webhook has the events", time.Minute, func() bool { return hook.IDCount() == len(ids) })
	rows := func(of string) (n int) {
		for _, e := range azure.Received() {
			if strings.Contains(string(e.Body), `"`+of+`":"`) {
				n++
			}
		}
		return n
	}
	rig.Await(t, "the workspace has one alert, and the events with that number", time.Minute, func() bool {
		return rows("AlertId") == 1 && rows("EventId") == len(ids)/7
	})
}

// A web console has no events: the page says so and what to do, and alerts are delivered as ever.
func TestAWebConsoleWithoutEventsIsNamed_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t,
		rig.TestbedOptions{ClusterSettings: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "IsActiveEventPolling": true,`})
	p.Procs[0].Start()
	arrives(p)
	shown := ""
	defer func() {
		if t.Failed() {
			t.Log(shown)
		}
	}()
	rig.Await(t, "the first line names it", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		shown = s.Verdict.Sentence()
		return err == nil && s.Verdict.Level == "degraded" && wordingtest.HasExplanation(shown, wording.DeliveringBut) &&
			wordingtest.HasExplanation(shown, alert.CauseEventsUnread) && strings.Contains(shown, "console sim") && wordingtest.HasAction(shown, alert.CauseNoEvents)
	})
	arrives(p)
}

func TestEachDestinationGetsTheEventsOfItsGroups_Slow(t *testing.T) {
	rig.ParallelLong(t)
	const member, other = "11111111-0000-0000-0000-000000000001", "22222222-0000-0000-0000-000000000002"
	built := sdktest.Build(t)
	hook, err := publishertest.Listen("127.0.0.1:0", publishertest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(hook.Close)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		SCOM: scomtest.Options{Groups: map[string][]string{"SQL servers": {member}}},
		ClusterSettings: fmt.Sprintf(`"MinPollCycleTime": 0.5, "IsActiveEventPolling": true, "Destinations": [
			{"Name": "hook", "Type": "webhook", "Url": %q, "Body": "wrapped", "Streams": ["events"], "Groups": ["SQL servers"]}],`, hook.URL()),
	})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
	ids := []string{
		service.AddEvent(sdktest.Event{Number: 1, LoggingComputer: "web01", ObjectID: other, TimeAdded: time.Now().Add(-time.Minute)}),
		service.AddEvent(sdktest.Event{Number: 2, LoggingComputer: "sql01", ObjectID: member}),
	}
	p.Procs[0].Start()
	awaitEvents(p, ids, time.Minute)
	has := func(id string) bool {
		return slices.ContainsFunc(hook.Received(), func(e publishertest.Event) bool { return strings.Contains(string(e.Body), id) })
	}
	rig.Await(t, "the webhook has the member's event", time.Minute, func() bool { return has(ids[1]) })
	if has(ids[0]) {
		t.Error("the webhook has the earlier event, from outside its group")
	}
}
