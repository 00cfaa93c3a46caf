package sdk_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/scom/sdk/sdktest"
)

// rows are those of a table, by one of their columns.
func rows(t *testing.T, body, by string) map[string]map[string]any {
	t.Helper()
	var answer struct{ Rows []map[string]any }
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		t.Fatalf("%v: %.200s", err, body)
	}
	all := map[string]map[string]any{}
	for _, r := range answer.Rows {
		all[fmt.Sprint(r[by])] = r
	}
	return all
}

func TestEvents(t *testing.T) {
	w := newWorld(t, options{})
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	for i := range 5 {
		w.service.AddEvent(sdktest.Event{Number: 6000 + i, Publisher: "EventLog", Channel: "System", LoggingComputer: "höst", Level: 1,
			Description: []string{"", "unexpected \"shutdown\"\n"}[i%2], TimeAdded: start.Add(time.Duration(i) * time.Minute)})
	}
	s := w.newSession()
	ask := `{"criteria":"TimeAdded >= '` + start.Add(time.Minute).UTC().Format("2006-01-02T15:04:05Z") + `' AND (LevelId = '1')","displayColumns":["Id","number","publishername","description","levelid","parameters","timeadded","nonsense"]}`
	status, body := s.do("POST", "data/event", ask)
	got := rows(t, body, "number")
	if status != http.StatusOK || len(got) != 4 {
		t.Fatalf("%d, %d events: %s", status, len(got), body)
	}
	want := map[string]any{"number": 6001.0, "publishername": "EventLog", "description": "unexpected \"shutdown\"\n", "levelid": 1.0,
		"timeadded": start.Add(time.Minute).UTC().Format("2006-01-02T15:04:05.0000000Z"), "id": got["6001"]["id"], "parameters": []any{"höst", `ü "2"`}}
	if fmt.Sprint(got["6001"]) != fmt.Sprint(want) {
		t.Errorf("got %v\nwant %v", got["6001"], want)
	}
	// Where the publisher is unknown, its text is missing, and the other events come all the same.
	if got["6002"]["description"] != nil || !strings.Contains(w.log.String(), "The publisher EventLog is not known.") {
		t.Errorf("got %v, log\n%s", got["6002"], w.log)
	}
	if status, body := s.do("POST", "data/event", `{"criteria":"LastModified >= '0'"}`); status != http.StatusBadRequest {
		t.Errorf("a property that events do not have: %d %s", status, body)
	}
}

func TestAlertsOfAGroup(t *testing.T) {
	const one, two = "11111111-0000-0000-0000-000000000001", "22222222-0000-0000-0000-000000000002"
	const name = `O'Brien's "SQL" servers`
	w := newWorld(t, options{scom: scomtest.Options{Groups: map[string][]string{name: {one}, "empty": {}}}})
	w.raise(scomtest.Alert{Name: "in", ObjectID: one})
	w.raise(scomtest.Alert{Name: "out", ObjectID: two})
	s := w.newSession()
	for group, want := range map[string]int{name: 1, scomtest.GroupID(name): 1, "empty": 0, "": 2} {
		quoted, _ := json.Marshal(group)
		status, body := s.do("POST", "data/alert", `{"groupId":`+string(quoted)+`,"criteria":"ResolutionState <> '255'","displayColumns":["name"]}`)
		if got := rows(t, body, "name"); status != http.StatusOK || len(got) != want || want == 1 && got["in"] == nil {
			t.Errorf("group %q: %d, %v", group, status, got)
		}
	}
	if status, body := s.do("POST", "data/alert", `{"groupId":"nowhere","criteria":"ResolutionState <> '255'"}`); status != http.StatusBadRequest || !strings.Contains(body, "no group called nowhere") {
		t.Errorf("an unknown group: %d %s", status, body)
	}
}

// Whatever a caller sends is refused in words, and harms nobody else.
func TestRequestsThatMakeNoSense(t *testing.T) {
	w := newWorld(t, options{})
	w.raise(scomtest.Alert{Name: "x"})
	s := w.newSession()
	long := strings.Repeat("x", 2<<20)
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"GET", "data/nothing", "", 404},
		{"GET", "data/alertHistory/", "", 404},
		{"GET", "data/alert", "", 405},
		{"GET", "data/resetMonitorByAlertId", "", 405},
		{"POST", "data/alert", "", 400},
		{"POST", "data/alert", "{", 400},
		{"POST", "data/alert", `{"criteria":"` + long + `"}`, 413},
		{"POST", "data/alert", `{"criteria":"Name = 'x' OR '"}`, 400},
		{"POST", "data/alert", `{"criteria":"Name = '\u0000\n\"]\n[\"update\",\"x\"]'"}`, 200},
		{"POST", "data/alert", `{"criteria":"'; DROP TABLE Alert; --"}`, 400},
		{"POST", "data/alert", `{"criteria":" "}`, 400},
		{"POST", "data/alert", `{"classId":"x"}`, 400},
		{"POST", "data/alert", `{"displayColumns":["managementgroup","../../x",""]}`, 200},
		{"POST", "data/alertResolutionStates", `{"alertIds":["x') OR ('1'='1"],"resolutionState":255}`, 400},
		{"POST", "data/alertResolutionStates", `{"alertIds":[],"resolutionState":255}`, 400},
		{"POST", "data/alertResolutionStates", `{"alertIds":["11111111-0000-0000-0000-000000000001"],"resolutionState":256}`, 400},
		{"GET", "data/alertDetails/x", "", 400},
		{"GET", "data/alertDetails/11111111-0000-0000-0000-000000000001", "", 404},
		{"GET", "data/alertHistory/11111111-0000-0000-0000-000000000001", "", 404},
		{"POST", "data/resetMonitorByAlertId", `"x"`, 400},
		{"POST", "DATA/ALERT", `{"criteria":"ResolutionState = '0'"}`, 200},
	} {
		if status, body := s.do(c.method, c.path, c.body); status != c.status {
			t.Errorf("%s %s %.60s: %d %.200s, want %d", c.method, c.path, c.body, status, body, c.status)
		}
	}
	if a := w.group.Snapshot()[0]; a.ResolutionState != 0 {
		t.Errorf("the alert was changed: %+v", a)
	}
}

func TestSessions(t *testing.T) {
	w := newWorld(t, options{})
	stranger := &session{w: w}
	for path, want := range map[string]int{"resources/alertColumns": 440, "data/ManagementGroup": 440, "authenticationMode": 200} {
		if status, body := stranger.do("GET", path, ""); status != want {
			t.Errorf("%s without a session: %d %s", path, status, body)
		}
	}
	for text, want := range map[string]int{"Windows": 415, "nonsense": 400, `(Network):CONTOSO\svc`: 400} {
		if status, body := stranger.authenticate(text); status != want || strings.Contains(strings.ToLower(body), "password of") {
			t.Errorf("log-on with %s: %d %s, want %d", text, status, body, want)
		}
	}
	one, two := w.newSession(), w.newSession()
	w.eventually("two processes serve both", func() bool { return len(w.service.ConnectedPIDs()) == 2 })
	if n := w.service.RequestCount("connect"); n != 2 {
		t.Errorf("SCOM saw %d log-ons for two sessions of one account, want 2: a process each for polls and for closes", n)
	}
	if status, _ := one.do("GET", "signout", ""); status != 200 {
		t.Errorf("signout: %d", status)
	}
	if status, _ := one.do("GET", "data/ManagementGroup", ""); status != 440 {
		t.Errorf("after signout: %d", status)
	}
	if status, body := two.do("GET", "data/ManagementGroup", ""); status != 200 || !strings.Contains(body, `"name":"CONTOSO-MG"`) {
		t.Errorf("the other session: %d %s", status, body)
	}
	if err := w.gateway.Close(); err != nil {
		t.Error(err)
	}
	w.eventually("all processes have ended", func() bool { return len(w.service.ConnectedPIDs()) == 0 })
	if status, _ := two.do("GET", "data/ManagementGroup", ""); status != 440 {
		t.Errorf("after Close: %d", status)
	}
}

// A node on Windows can use the account that it runs under, and then no password is sent at all.
func TestTheOwnAccount(t *testing.T) {
	w := newWorld(t, options{sdk: func(c *sdk.Config) { c.AllowCurrentUser = true }})
	id := w.raise(scomtest.Alert{Name: "x"})
	s := &session{w: w}
	if status, body := s.authenticate("Windows"); status != 200 {
		t.Fatalf("%d %s", status, body)
	}
	if status, body := s.do("POST", "data/alertResolutionStates", `{"alertIds":["`+id.String()+`"],"resolutionState":"255"}`); status != 200 ||
		w.get(id).LastModifiedBy != sdktest.CurrentUser {
		t.Errorf("%d %s by %s", status, body, w.get(id).LastModifiedBy)
	}
}

// A log-on through the SDK takes longer than a web console may, and that of the process for closes follows it.
func TestASlowLogOnIsWaitedFor(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x"})
	w.service.SetFaults(sdktest.Faults{Request: "connect", Count: 1, Delay: scom.Defaults().FirstByteTimeout + time.Second})
	w.service.QueueFaults(sdktest.Faults{Request: "connect", Count: 1, Delay: time.Hour})
	w.wantOpenAlerts(1)
	_, err := w.client.SetState(t.Context(), []alert.ID{id}, 255, "")
	if f, ok := alert.FaultOf(err); !ok || f.InDoubt || f.RetryAfter != time.Second || !strings.Contains(err.Error(), "still logging on") {
		t.Errorf("a close before its process has logged on: %v", err)
	}
	w.service.SetFaults(sdktest.Faults{})
	w.eventually("the close works", func() bool {
		_, err := w.client.SetState(t.Context(), []alert.ID{id}, 255, "")
		return err == nil
	})
	if n := w.service.RequestCount("connect"); n != 2 {
		t.Errorf("SCOM saw %d log-ons, want 2", n)
	}
}

// A long log-on goes on when its caller has gone, and the next one finds it done.
func TestALogOnOutlivesItsCaller(t *testing.T) {
	w := newWorld(t, options{})
	w.service.SetFaults(sdktest.Faults{Request: "connect", Count: 1, Delay: time.Hour})
	var first sync.WaitGroup
	first.Go(func() { (&session{w: w}).authenticate(`(Network):CONTOSO\svc:` + password) })
	w.eventually("the log-on has begun", func() bool { return w.service.RequestCount("connect") == 1 })
	w.server.CloseClientConnections()
	first.Wait()
	w.gateway.SweepIn(110 * time.Second) // the account has had no session for long
	w.service.SetFaults(sdktest.Faults{})
	w.newSession()
	w.eventually("both processes are connected", func() bool { return len(w.service.ConnectedPIDs()) == 2 })
	if n := w.service.RequestCount("connect"); n != 2 {
		t.Errorf("SCOM saw %d log-ons, want 2", n)
	}
}

func TestFindReadsTheVersion(t *testing.T) {
	built := sdktest.Build(t)
	found, err := sdk.Find(sdk.Config{Folder: built.Folder, BridgeCommand: built.BridgeCommand})
	if err != nil || found.Version != "7.2.11719.0" {
		t.Errorf("got %+v, %v", found, err)
	}
}
