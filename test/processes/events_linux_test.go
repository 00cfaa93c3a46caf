package test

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

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
)

// logged adds so many of SCOM's events, which followed each other within a minute that began so long ago, and returns their ids.
func logged(service *sdktest.Service, n int, ago time.Duration) []string {
	ids := make([]string, n)
	start := time.Now().Add(-ago)
	for i := range ids {
		ids[i] = strings.ToLower(service.AddEvent(sdktest.Event{
			Number: 1000 + i%7, Publisher: "Application Error", Channel: "Application", LoggingComputer: fmt.Sprintf("srv%02d.contoso.com", i%50), Level: 1 + i%2,
			Description: "Faulting application name: w3wp.exe, version: 10.0.20348.1, time stamp: 0x4a5bc3b3", TimeAdded: start.Add(time.Duration(i) * time.Minute / time.Duration(n)),
		}))
	}
	return ids
}

// eventsAtLAM counts how often each of SCOM's events has arrived.
func (p *plant) eventsAtLAM() map[string]int {
	got := map[string]int{}
	for _, e := range p.lam.Received() {
		if id, is := strings.CutPrefix(e.ExternalID, "event::"); is {
			got[id]++
		}
	}
	return got
}

// awaitEvents waits for all of them, and returns how many have come more than once.
func (p *plant) awaitEvents(ids []string, limit time.Duration) (again int) {
	p.t.Helper()
	var looked time.Time // to look at all of them takes the nodes' processors
	await(p.t, fmt.Sprintf("%d events are at the LAM", len(ids)), limit, func() bool {
		if p.lam.IDs() < len(ids) || time.Since(looked) < time.Second {
			return false
		}
		looked = time.Now()
		return len(p.eventsAtLAM()) >= len(ids)
	})
	got := p.eventsAtLAM()
	for _, id := range ids {
		if got[id] == 0 {
			p.t.Fatalf("event %s is missing", id)
		}
	}
	for _, n := range got {
		again += n - 1
	}
	return again
}

// Events and alerts arrive together; what is closed in Moogsoft is answered, and nothing is left in the state.
func TestEventsReachMoogsoftNextToAlerts(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{more: `"MinPollCycleTime": 0.5, "OverlapSeconds": 1, "SettleSeconds": 0, "IsActiveEventPolling": true, "EventFilter": "level == 'Error'",`})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
	all := logged(service, 2000, 10*time.Minute)
	var errors []string
	for i, id := range all {
		if i%2 == 0 {
			errors = append(errors, id)
		}
	}
	p.group.RaiseAll(make([]scomtest.Alert, 100))
	node := p.procs[0]
	node.start()
	p.awaitAll(time.Minute)
	if again := p.awaitEvents(errors, time.Minute); again > 0 || len(p.eventsAtLAM()) != len(errors) {
		t.Errorf("%d events arrived, %d of them again, want %d once", len(p.eventsAtLAM()), again, len(errors))
	}
	e, _ := p.lam.Latest("event::" + errors[0])
	if want := `::event::Application::Application Error::1000::srv00.contoso.com"`; !strings.Contains(string(e.Body), want) || e.Severity != 4 {
		t.Errorf("severity %d, %s lacks %s", e.Severity, e.Body, want)
	}
	if code, body := node.post("/event_post/?wait=30s", `{"id": "event::`+errors[0]+`"}`); code != http.StatusOK || !strings.Contains(body, `"already_closed"`) {
		t.Errorf("the close request for an event: %d %s", code, body)
	}
	errors = append(errors, logged(service, 1, 0)...) // with it the position passes the others
	p.awaitEvents(errors, time.Minute)
	shown := ""
	defer func() {
		if t.Failed() {
			t.Log(shown)
		}
	}()
	await(t, "the status counts them, and the state forgets them", 30*time.Second, func() bool {
		s, err := node.status()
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
func TestAnEventFilterIsTried(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{more: `"MinPollCycleTime": 0.5, "IsActiveEventPolling": true,`})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
	ids := slices.Concat(logged(service, 40, 5*time.Minute), logged(service, 20, 5*time.Hour))
	logged(service, 10, 30*time.Hour) // too old to be tried
	node := p.procs[0]
	node.start()
	p.arrives()
	p.awaitEvents(ids, time.Minute)
	for _, c := range []struct {
		filter string
		code   int
		want   []string
	}{
		{`level == 'Error'`, 0, []string{"Tried on 60 events of the last 24 hours.", "sent              60", "30  -30", `by level == "Error"  30, such as Application Error 100`}},
		{`level == 'Error' and channel == 'Other'`, 3, []string{"Warning: NOTHING WOULD BE SENT. The EventFilter lets none of 60 events through."}},
		{``, 0, []string{"does the same as the settings in use to all 60 events."}},
	} {
		file := p.path("tried.json")
		p.put(file, strings.Replace(string(p.read(filepath.Join(node.dir, "SCOMConnectorConfig.json"))), "{", fmt.Sprintf(`{"EventFilter": %q,`, c.filter), 1))
		code, out := scomconnector(t, nil, "simulate", file, "--url", node.url)
		for _, want := range c.want {
			if code != c.code || !strings.Contains(out, want) {
				t.Errorf("%s: exit %d, %s\nlacks %s", c.filter, code, out, want)
			}
		}
	}
}

// The leader dies while it sends events. None is lost, and at most one batch comes twice.
func TestAFailoverAmongEventsLosesNone(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{nodes: 3, node: `"Timing": "relaxed",`, more: `"MinPollCycleTime": 0.5, "IsActiveEventPolling": true, "MaxBatchEvents": 200,`})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0, 1)
	n := 20_000
	if real() {
		n = 100_000
	}
	ids := logged(service, n, time.Minute)
	for _, pr := range p.procs {
		pr.start()
	}
	await(t, "events are on their way", time.Minute, func() bool { return p.lam.IDs() > 2000 })
	p.newLeader(nil).kill()
	if there := len(p.eventsAtLAM()); there == len(ids) {
		t.Log("all had arrived before the leader died")
	} else {
		t.Logf("%d had arrived when the leader died", there)
	}
	p.arrives()
	again := p.awaitEvents(ids, 4*time.Minute)
	if again > 200 {
		t.Errorf("%d events came again, want at most one batch", again)
	}
	t.Logf("%d events, %d of them again", n, again)
}

// Azure has a table of its own for events, and a webhook gets the fields that it wants.
func TestEventsReachOtherDestinations(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	cert, err := publishertest.SelfSigned(publishertest.Leaf{NotAfter: time.Now().AddDate(1, 0, 0)})
	if err != nil {
		t.Fatal(err)
	}
	azure, err := publishertest.ListenAzure("127.0.0.1:0", publishertest.Azure{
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
	if err := os.WriteFile(ca, cert.CertPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	url := strings.TrimSuffix(azure.URL(), "/")
	p := newPlant(t, plantOptions{more: fmt.Sprintf(`"MinPollCycleTime": 0.5, "IsActiveEventPolling": true, "Destinations": [
		{"Name": "workspace", "Type": "azure-logs", "Url": %q, "Authority": %[1]q, "CaFile": %q, "RuleId": "dcr-%s", "Stream": "Custom-ScomAlerts", "EventStream": "Custom-ScomEvents",
			"TenantId": "contoso.com", "ClientId": "app", "ClientSecret": "plain:simulated", "Streams": ["alerts", "events"], "EventFilter": "number == 1000"},
		{"Name": "hook", "Type": "webhook", "Url": %q, "Body": "wrapped", "Streams": ["events"]}],`, url, ca, strings.Repeat("0", 32), hook.URL())})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
	ids := logged(service, 70, time.Minute)
	p.group.Raise(alertOf("one"))
	p.procs[0].start()
	p.awaitEvents(ids, time.Minute)
	await(t, "the webhook has the events", time.Minute, func() bool { return hook.IDs() == len(ids) })
	rows := func(of string) (n int) {
		for _, e := range azure.Received() {
			if strings.Contains(string(e.Body), `"`+of+`":"`) {
				n++
			}
		}
		return n
	}
	await(t, "the workspace has one alert, and the events with that number", time.Minute, func() bool { return rows("AlertId") == 1 && rows("EventId") == len(ids)/7 })
}

// A web console has no events: the page says so and what to do, and alerts are delivered as ever.
func TestAWebConsoleWithoutEventsIsNamed(t *testing.T) {
	realTime.enter(t)
	p := newPlant(t, plantOptions{more: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "IsActiveEventPolling": true,`})
	p.procs[0].start()
	p.arrives()
	shown := ""
	defer func() {
		if t.Failed() {
			t.Log(shown)
		}
	}()
	await(t, "the first line names it", time.Minute, func() bool {
		s, err := p.procs[0].status()
		shown = s.Verdict.Sentence()
		return err == nil && s.Verdict.Level == "degraded" && strings.Contains(shown, "Delivering, but SCOM's events are not read: SCOM console sim is a web console, which has no events. Do: add a server with Api sdk")
	})
	p.arrives()
}
