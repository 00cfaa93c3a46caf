package normalise_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/normalise"
)

// crash is an event of Windows' application log.
func crash() *alert.Alert {
	return &alert.Alert{
		ID: normalise.GUID, LastModified: time.Date(2026, 1, 2, 3, 4, 5, 123_000_000, time.UTC), ResolutionState: alert.StateClosed, Severity: alert.Error,
		Description: "Faulting application name: w3wp.exe", PrincipalName: "web07.contoso.com",
		ObjectID: "1f3c8a52-7d0e-4b5c-9c55-0a1b2c3d4e5f", ObjectDisplayName: "web07.contoso.com", ObjectPath: "web07.contoso.com",
		LogEntry: &alert.LogEntry{
			Number: 1000, Channel: "Application", Publisher: "Application Error", User: `CONTOSO\web`, Data: "<DataItem/>",
			RuleID: "7c1d3b0e-3a40-4c8e-9a0e-111122223333", Level: alert.LevelError, Generated: time.Date(2026, 1, 2, 3, 3, 59, 0, time.UTC),
		},
	}
}

func forEvents(change func(*normalise.Config)) normalise.Config {
	cfg := normalise.Settings()
	cfg.ForSCOMEvents = true
	if change != nil {
		change(&cfg)
	}
	return cfg
}

func TestAnEventNamesWhatRepeatsAndNotItself(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  normalise.Config
		want string
	}{
		"Moogsoft": {forEvents(nil), `{"signature":"CONTOSO-MG::event::Application::Application Error::1000::web07.contoso.com","external_id":"event::d3144ac9-4316-45ce-94b9-f50936219e24",` +
			`"source":"web07.contoso.com","source_id":"1f3c8a52-7d0e-4b5c-9c55-0a1b2c3d4e5f","manager":"SCOM","agent":"SCOM","agent_location":"CONTOSO-MG","class":"Application",` +
			`"type":"Application Error 1000","severity":4,"description":"Application Error 1000: Faulting application name: w3wp.exe","agent_time":1767323039,` +
			`"custom_info":{"MoogConnector":{"ConnectorAddress":"http://scomc1.contoso.com:8085","Node":"primary"},"scomEvent":{"timeAdded":"2026-01-02T03:04:05.123Z",` +
			`"timeGenerated":"2026-01-02T03:03:59.000Z","number":1000,"source":"Application Error","channel":"Application","level":"Error","user":"CONTOSO\\web",` +
			`"path":"web07.contoso.com","hostRule":"principalname","managementGroup":"CONTOSO-MG",` +
			`"ruleId":"7c1d3b0e-3a40-4c8e-9a0e-111122223333","data":"<DataItem/>","object":"web07.contoso.com"}}}`},
		"a row": {forEvents(func(c *normalise.Config) { c.Shape = azure.Shape }), `{"TimeAdded":"2026-01-02T03:04:05.123Z",` +
			`"TimeLogged":"2026-01-02T03:03:59.000Z","EventId":"d3144ac9-4316-45ce-94b9-f50936219e24",` +
			`"Number":1000,"Source":"Application Error","Channel":"Application","Level":"Error","Description":"Faulting application name: w3wp.exe","Computer":"web07.contoso.com",` +
			`"User":"CONTOSO\\web","Path":"web07.contoso.com","ManagementGroup":"CONTOSO-MG","Node":"primary","Details":{"ObjectId":"1f3c8a52-7d0e-4b5c-9c55-0a1b2c3d4e5f",` +
			`"Object":"web07.contoso.com","RuleId":"7c1d3b0e-3a40-4c8e-9a0e-111122223333","Data":"<DataItem/>"}}`},
		"APEX": {forEvents(func(c *normalise.Config) { c.Shape = apex.Shape }), `{"source":"web07.contoso.com","check":"Application Error 1000","severity":"major",` +
			`"description":"Application Error 1000: Faulting application name: w3wp.exe","deduplication_key":"CONTOSO-MG::event::Application::Application Error::1000::web07.contoso.com",` +
			`"time":1767323039,"manager":"SCOM","manager_id":"CONTOSO-MG","class":"Application","tags":{"connector":"http://scomc1.contoso.com:8085","node":"primary",` +
			`"scomEventId":"event::d3144ac9-4316-45ce-94b9-f50936219e24","timeAdded":"2026-01-02T03:04:05.123Z","number":"1000","level":"Error",` +
			`"user":"CONTOSO\\web","path":"web07.contoso.com","scomObject":"web07.contoso.com"}}`},
		"listed": {forEvents(func(c *normalise.Config) {
			c.Shape, c.Mapping = normalise.ListedShape, map[string]string{
				"key": "event.signature", "id": "event.external_id", "what": "source + ' ' + string(number)", "at": "timeGenerated",
			}
		}), `{"at":"2026-01-02T03:03:59.000Z","id":"event::d3144ac9-4316-45ce-94b9-f50936219e24","key":"CONTOSO-MG::event::Application::Application Error::1000::web07.contoso.com","what":"Application Error 1000"}`},
	} {
		got, err := normalise.MustCompile(t, c.cfg).Append(nil, crash())
		if err != nil || string(got) != c.want {
			t.Errorf("%s: %v, got\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestTheLevelOfAnEventIsItsSeverity(t *testing.T) {
	for level, want := range map[alert.Level]int{
		alert.LevelError: 4, alert.LevelWarning: 2, alert.LevelInformation: 1, alert.LevelAuditFailure: 2, alert.LevelAuditSuccess: 1, alert.LevelUnknown: 1,
	} {
		a := crash()
		a.LogEntry.Level, a.Severity = level, level.Severity()
		event := normalise.MustAppend(t, forEvents(nil), a)
		if got := decodeAs[struct{ Severity int }](t, event).Severity; got != want {
			t.Errorf("%s: got %d, want %d", level, got, want)
		}
	}
}

func TestFilterAndMappingSeeTheFieldsOfEvents(t *testing.T) {
	for filter, want := range map[string]bool{
		`level == "error" and channel == "Application"`: true,
		`level >= "Warning"`:                            true,
		`number in [1000, 1001]`:                        true,
		`source contains "SQL"`:                         false,
		`host == "web07.contoso.com" and user != nil`:   true,
	} {
		if got := normalise.MustCompile(t, forEvents(func(c *normalise.Config) { c.Filter = filter })).Wants(crash()); got != want {
			t.Errorf("%s: got %v", filter, got)
		}
	}
	for filter, want := range map[string]string{
		`severity == "Error"`: `unknown field "severity"`, `level == Error`: `as a value of level it goes in quotation marks`, `resolutionState == 0`: "unknown field",
	} {
		if _, err := normalise.Compile(forEvents(func(c *normalise.Config) { c.Filter = filter })); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want one with %s", filter, err, want)
		}
	}
	n := normalise.MustCompile(t, forEvents(func(c *normalise.Config) {
		c.Mapping = map[string]string{"severity": "number == 1000 ? 5 : nil", "custom_info.team": "'web'", "signature": "event.signature + user", "description": "description"}
	}))
	got, err := n.Append(nil, crash())
	for _, want := range []string{`"severity":5`, `"team":"web"`, `::web07.contoso.comCONTOSO\\web"`, `"description":"Faulting`} {
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%v, %s lacks %s", err, got, want)
		}
	}
	why := normalise.MustCompile(t, forEvents(func(c *normalise.Config) { c.Filter = `level == "Warning" and number > 5` })).WhyFiltered(crash())
	if len(why) != 1 || why[0].Values[0] != (normalise.FieldValue{"level", "Error"}) {
		t.Errorf("why it is held back: %v", why)
	}
}

func TestAnEventThatIsTooLargeIsShortened(t *testing.T) {
	a := crash()
	a.LogEntry.Data, a.Description, a.LogEntry.Publisher, a.LogEntry.User = strings.Repeat("<x/>", 50_000),
		strings.Repeat("y", 100_000), strings.Repeat("p", 5000), strings.Repeat("u", 5000)
	for _, shape := range []*normalise.Shape{normalise.MoogsoftShape, apex.Shape, azure.Shape} {
		body, err := normalise.MustCompile(t, forEvents(func(c *normalise.Config) { c.Shape = shape })).Append(nil, a)
		if err != nil || len(body) > normalise.MaxEventBytes || !json.Valid(body) {
			t.Errorf("shape with %s: %d bytes, %v", shape.KeyField, len(body), err)
		}
	}
	// The pipeline makes one of an alert that has nothing but an id, to learn what names look like.
	if body, err := normalise.MustCompile(t, forEvents(nil)).Append(nil, &alert.Alert{ID: normalise.GUID}); err != nil || !json.Valid(body) {
		t.Errorf("of nothing: %s, %v", body, err)
	}
}
