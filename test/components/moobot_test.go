package components

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dop251/goja"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/api"
	"scomconnector/api/senders"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

// counter is a connector's real API whose cluster is made up: it takes what it is given, or refuses with err.
type counter struct {
	mu   sync.Mutex // guards what follows
	took []api.CloseRequest
	err  error

	// What a connector among several knows; set before the first request.
	group     string
	sent      []string
	addresses []string
}

func (c *counter) Submit(_ context.Context, r api.CloseRequest) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return "", c.err
	}
	if !slices.Contains(c.sent, r.Alert) && (r.OnlyIfSent || c.group != "" && r.OnlyForGroup != "" && r.OnlyForGroup != c.group) {
		return "", &api.MisdirectedError{Reason: "made up", Addresses: c.addresses}
	}
	c.took = append(c.took, r)
	return fmt.Sprintf("%016x", len(c.took)), nil
}

func (c *counter) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
}

func (c *counter) Rules() (api.CloseRules, bool) {
	return api.CloseRules{Actions: map[string]int{"Closed": 255, "Resolved": 254}, LeaderTimeout: time.Second}, true
}

func (c *counter) AwaitResult(context.Context, string) (v1.CloseVerdict, bool) {
	return v1.CloseVerdict{}, false
}
func (c *counter) Outbox() v1.OutboxList                 { return v1.OutboxList{} }
func (c *counter) ParkedRequests() []v1.ParkedRequest    { return nil }
func (c *counter) Retry(context.Context, string) error   { return api.ErrNotFound }
func (c *counter) Discard(context.Context, string) error { return api.ErrNotFound }

// serve is the node's URL.
func (c *counter) serve(t *testing.T, token string) string {
	var cfg api.Config
	if token != "" {
		cfg.CallbackToken = func() string { return token }
	}
	srv := httptest.NewServer(api.New(cfg, api.Deps{
		Status: func() v1.Status { return v1.Status{} }, ReadinessProblems: func() []string { return nil }, IsLeader: func() bool { return false },
		Gatherer: prometheus.NewRegistry(), HostNames: func() []string { return nil }, Log: hclog.NewNullLogger(), Closes: c,
		Senders: senders.New("primary", func(alert.ID) bool { return true }, prometheus.NewRegistry()),
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

// sentBy is the custom_info of an alert that the node at this address has sent.
func sentBy(address string) string {
	return fmt.Sprintf(`{"MoogConnector": {"ConnectorAddress": %q}, "mine": 1}`, address)
}

func moobot(t *testing.T, set ...string) string {
	t.Helper()
	b, err := os.ReadFile("../../deploy/moogsoft/AlertMgr.js")
	if err != nil {
		t.Fatal(err)
	}
	text := string(b)
	for i := 0; i < len(set); i += 2 {
		line := regexp.MustCompile(`(?m)^var ` + set[i] + ` = .*$`)
		if !line.MatchString(text) {
			t.Fatalf("AlertMgr.js has nothing to set that is called %s", set[i])
		}
		text = line.ReplaceAllLiteralString(text, "var "+set[i]+" = "+set[i+1]+";")
	}
	return text
}

// It needs only the moolet of the original connector's manual.
func TestMoobotClosesAnAlertInSCOM(t *testing.T) {
	for _, c := range []struct {
		name, token string
		set         []string
		want        uint8
	}{
		{"as it is", "", nil, 255},
		{"with a token", "s3cret", []string{"TOKEN", `"s3cret"`}, 255},
		{"resolved", "", []string{"CLOSE_DETAIL", `"Resolved"`}, 254},
	} {
		node := &counter{}
		address := node.serve(t, c.token)
		if c.token != "" {
			c.set = append(c.set, "CONNECTORS", `["`+address+`"]`)
		}
		m := &moogfarmd{t: t, source: moobot(t, c.set...)}
		m.start("alert_manager.conf")
		a := m.close(m.raise(alertID, sentBy(address+"/")))
		if len(node.took) != 1 || node.took[0].Alert != alertID || node.took[0].State != c.want || len(node.took[0].Fields) > 0 {
			t.Fatalf("%s: the connector got %+v; log:\n%s", c.name, node.took, m.log.String())
		}
		m.expect(a, "successful")
		if a.info["mine"] == nil || a.writes != 1 || len(m.threads[0].handlers) != 1 || strings.Contains(m.log.String(), "warning") {
			t.Errorf("%s: custom_info is %v after %d writes, it handles %v; log:\n%s", c.name, a.info, a.writes, m.threads[0].handlers, m.log.String())
		}
	}
}

func TestMoobotClosesInAReleaseThatCannotChangeClosedAlerts(t *testing.T) {
	node := &counter{}
	m := &moogfarmd{t: t, source: moobot(t), release7: true}
	m.start("alert_manager.conf")
	m.close(m.raise(alertID, sentBy(node.serve(t, ""))))
	if len(node.took) != 1 || !strings.Contains(m.log.String(), "has not stored custom_info.closedAtSource = successful") {
		t.Errorf("the connector got %+v; log:\n%s", node.took, m.log.String())
	}
}

func TestMoobotLeavesOtherAlertsAlone(t *testing.T) {
	node := &counter{}
	m, info := load(t, moobot(t)), sentBy(node.serve(t, ""))
	for _, other := range []map[string]any{{"agent": "NAGIOS"}, {"agent": "scomconnector"}, {"external_id": nil}} {
		a := m.raise(alertID, info)
		maps.Copy(a.fields, other)
		if m.close(a); len(node.took) > 0 || a.writes > 0 {
			t.Errorf("%v: the connector got %+v", other, node.took)
		}
	}
}

func TestMoobotAsksAnotherNodeAndTriesAgainLater(t *testing.T) {
	first, second := &counter{err: api.ErrNoLeader}, &counter{err: api.ErrNoLeader}
	one, two := first.serve(t, ""), second.serve(t, "")
	second.addresses = []string{one, two}
	m := load(t, moobot(t, "CONNECTORS", fmt.Sprintf("[%q, %q]", one, two)))
	a := m.close(m.raise(alertID, sentBy(one)))
	m.runJob()
	m.expect(a, "waiting")
	second.fail(nil)
	m.runJob()
	m.runJob()
	m.expect(a, "successful")
	if len(first.took) != 0 || len(second.took) != 1 || a.writes != 2 {
		t.Errorf("the nodes got %d and %d, and the alert %d writes; log:\n%s", len(first.took), len(second.took), a.writes, m.log.String())
	}
	m.expect(m.close(m.raise(alertID, sentBy(one))), "successful")
}

func TestMoobotDoesNotRepeatWhatIsRefusedForGood(t *testing.T) {
	node := &counter{err: fmt.Errorf("%w: it is not ours", api.ErrUnknownAlert)}
	m := load(t, moobot(t))
	a := m.close(m.raise(alertID, sentBy(node.serve(t, ""))))
	node.fail(nil)
	m.runJob()
	m.expect(a, "failed")
	if len(node.took) != 0 || !strings.Contains(m.log.String(), "it is not ours") {
		t.Errorf("the node got %d; log:\n%s", len(node.took), m.log.String())
	}
}

func TestMoobotIsNotTakenInByAnotherServersPage(t *testing.T) {
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>log on</html>") }))
	defer page.Close()
	m := load(t, moobot(t))
	m.expect(m.close(m.raise(alertID, sentBy(page.URL))), "waiting")
	m.expect(m.close(m.raise(alertID, `{}`)), "failed")
}

func TestMoobotHandsOnATicketOnce(t *testing.T) {
	node := &counter{}
	m := load(t, moobot(t, "TICKET_KEY", `"ticketing.ticketNumber"`))
	a := m.update(m.raise(alertID, sentBy(node.serve(t, ""))))
	a.info["ticketing"] = map[string]any{"ticketNumber": "Störung-№1"}
	m.close(m.update(m.update(a)))
	want := []api.CloseRequest{{KeepState: true}, {State: 255}}
	if len(node.took) != 2 {
		t.Fatalf("the connector got %+v, want an update and a close; log:\n%s", node.took, m.log.String())
	}
	for i, got := range node.took {
		if got.KeepState != want[i].KeepState || got.State != want[i].State || got.Fields["TicketId"] != "Störung-№1" {
			t.Errorf("request %d is %+v, want %+v with the ticket", i, got, want[i])
		}
	}
}

// The manual's own function, with the braces that its print has lost, works against our API unchanged.
func TestTheManualsMoobotWorksUnchanged(t *testing.T) {
	node := &counter{}
	m := &moogfarmd{t: t, source: `
		MooBot.loadModule('Events').onEvent("closeAlert", MooBot.loadModule('Constants').eventType("AlertClose")).listen();
		var logger = MooBot.loadModule('Logger'), rest = MooBot.loadModule('REST.V2'), MOOBOT_NAME = "AlertMgr::";
		function updateCustomInfo(alert, status) { logger.info(status); }
		function closeAlert(alert) {
			var NAME = MOOBOT_NAME + "closeAlert::";
			if (alert.evaluateFilter("agent == 'SCOM'")) {
				var customInfo = alert.getCustomInfo();
				var scom_connector = customInfo.MoogConnector.ConnectorAddress;
				var url = scom_connector + "/event_post/";
				var uuid = alert.value("external_id");
				var payload = { id: uuid, externalId: alert.value("agent_location"), description: alert.value("description"), detail: 'Closed' };
				var rc = rest.sendPost(url, JSON.stringify(payload));
				if (rc && rc.success) { updateCustomInfo(alert, "successful"); } else {
					logger.warning(NAME + JSON.stringify(rc.response)); updateCustomInfo(alert, "failed"); }
			}
		}`}
	m.start("alert_manager.conf")
	url := node.serve(t, "")
	for _, address := range []string{url, url + "/"} {
		m.close(m.raise(alertID, sentBy(address)))
	}
	if m.log.String() != "info successful\ninfo successful\n" {
		t.Errorf("its log is:\n%s", m.log.String())
	}
	if len(node.took) != 2 || node.took[1].Alert != alertID || node.took[1].State != 255 {
		t.Errorf("the connector got %+v", node.took)
	}
}

// configuration reads a file of Moogsoft's: JSON with plain keys and comments, which is JavaScript.
func configuration(t *testing.T, file string) map[string]any {
	t.Helper()
	b, err := os.ReadFile("../../deploy/moogsoft/" + file)
	if err != nil {
		t.Fatal(err)
	}
	text := regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(string(b), "")
	v, err := goja.New().RunString("(" + text + ")")
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return v.Export().(map[string]any)
}

// The LAM maps every field that an event of ours has, from the field of the same name.
func TestLAMMapsEveryFieldOfOurEvents(t *testing.T) {
	config := configuration(t, "scom_rest_lam.conf")["config"].(map[string]any)
	mapping := config["mapping"].(map[string]any)
	conversions := config["conversions"].(map[string]any)
	mapped := map[string]string{}
	for _, r := range mapping["rules"].([]any) {
		rule := r.(map[string]any)
		mapped[rule["name"].(string)] = rule["rule"].(string)
		if c, ok := rule["conversion"].(string); ok && conversions[c] == nil {
			t.Errorf("%s is converted by %s, which is nowhere", rule["name"], c)
		}
	}
	b, err := os.ReadFile("../../publisher/normalise/testdata/closed.json")
	if err != nil {
		t.Fatal(err)
	}
	var event map[string]any
	must(t, json.Unmarshal(b, &event))
	for name := range event {
		if mapped[name] != "$"+name {
			t.Errorf("an event's %s is mapped from %q, want $%s", name, mapped[name], name)
		}
	}
	if len(mapped) != len(event) || mapping["catchAll"] != "overflow" {
		t.Errorf("%d fields are mapped, an event has %d", len(mapped), len(event))
	}
}

func TestMooletRunsTheMoobot(t *testing.T) {
	conf := configuration(t, "alert_manager.conf")
	if conf["moobot"] != "AlertMgr.js" || conf["classname"] != "CEmptyMoolet" || fmt.Sprint(conf["event_handlers"]) != "[AlertClose]" {
		t.Errorf("got %v", conf)
	}
}
