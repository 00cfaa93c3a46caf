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

// shapes are the settings of the goldens for destinations that are no LAM.
func shapes() map[string]normalise.Config {
	cloud, row, listed := normalise.Settings(), normalise.Settings(), normalise.Settings()
	cloud.Shape, row.Shape, listed.Shape = apex.Shape, azure.Shape, normalise.ListedShape
	cloud.Mapping = map[string]string{"source": "lower(host)", "custom_info.repeats": "repeatCount"}
	row.Mapping = map[string]string{"custom_info.team": "'ops'", "class": "upper(category)"}
	listed.Mapping = map[string]string{
		"event_action":               "closed ? 'resolve' : 'trigger'",
		"dedup_key":                  "event.signature",
		"payload.summary":            "event.description",
		"payload.source":             "host",
		"payload.severity":           "['info', 'info', 'warning', 'error', 'error', 'critical'][event.severity]",
		"payload.custom_details.mg":  "managementGroup",
		"payload.custom_details.ids": "[id, objectId]",
		"payload-2":                  "repeatCount",
	}
	return map[string]normalise.Config{"apex": cloud, "row": row, "listed": listed}
}

func TestEventsOfOtherDestinations(t *testing.T) {
	closed := normalise.Typical()
	closed.ResolutionState = alert.StateClosed
	own := alert.SelfEvent{
		Kind:        "scom-outage",
		Class:       "connector",
		Severity:    5,
		Description: "no console answers",
		At:          time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
	}
	for name, cfg := range shapes() {
		n := normalise.MustCompile(t, cfg)
		normalise.Golden(t, name, normalise.MustAppend(t, cfg, normalise.Typical()))
		normalise.Golden(t, name+"-closed", normalise.MustAppend(t, cfg, closed))
		event, err := n.AppendSelfEvent(nil, own)
		if err != nil {
			t.Fatal(err)
		}
		normalise.Golden(t, name+"-own", event)
		for which, a := range normalise.Nasty() {
			if got, err := n.Append(nil, a); err != nil || !json.Valid(got) {
				t.Errorf("%s, %s: %v: %s", name, which, err, got)
			}
		}
		if n.ErrorCount() > 0 {
			t.Errorf("%s: %v", name, n.LastError())
		}
	}
}

func TestEventsOfOtherDestinationsAreShortened(t *testing.T) {
	for name, cfg := range shapes() {
		cfg.MaxEventBytes = 3000
		a := normalise.Typical()
		a.Description = strings.Repeat("long \" text ", 5000)
		if got := normalise.MustAppend(t, cfg, a); len(got) > 3000 || len(got) < 2000 || !json.Valid(got) || !strings.Contains(string(got), normalise.GUID.String()) {
			t.Errorf("%s: got %d bytes: %s", name, len(got), got)
		}
	}
}

func TestListedFieldsAreChecked(t *testing.T) {
	for field, want := range map[string]string{
		"a b": "is not a valid field name", "a..b": "is not a valid field name", "": "is not a valid field name",
		"payload": "cannot have a value, since payload.x is part of it",
	} {
		_, err := normalise.Compile(normalise.Config{Shape: normalise.ListedShape, Mapping: map[string]string{field: "id", "payload.x": "id"}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", field, err, want)
		}
	}
}

func TestComputers(t *testing.T) {
	at := func(principal, netbios, path string) *alert.Alert {
		return &alert.Alert{ID: normalise.GUID, PrincipalName: principal, NetbiosComputer: netbios, ObjectPath: path, Severity: alert.Error}
	}
	for _, c := range []struct {
		computers string
		a         *alert.Alert
		want      bool
	}{
		{"*.emea.contoso.com", at("sql01.EMEA.contoso.com", "SQL01", ""), true},
		{"*.emea.contoso.com", at("sql01.apac.contoso.com", "SQL01", ""), false},
		{"*.emea.contoso.com", at("", "", `sql01.emea.contoso.com\MSSQLSERVER`), true},
		{"*.contoso.de", at("", "", "sql01.contoso.de.SALES;Orders"), true},
		{"*.MSSQLSERVER", at("", "", "sql01.contoso.com.MSSQLSERVER"), true},
		{"*.contoso.com", at("", "", "SRV01.CONTOSO.COM.AU"), false},
		{"*.corp", at("SRV01.CORP.LOCAL", "", ""), false},
		{"SQL01", at("sql01.emea.contoso.com", "", ""), true},
		{"SQL0", at("sql01.emea.contoso.com", "SQL01", ""), false},
		{"web*|sql*", at("sql01.emea.contoso.com", "SQL01", ""), true},
		{"sql01.contoso.com", at("sql01xcontoso.com", "", ""), false},
	} {
		n := normalise.MustCompile(t, normalise.Config{Computers: strings.Split(c.computers, "|")})
		if got := n.Wants(c.a); got != c.want {
			t.Errorf("%s: %s: got %v", c.computers, c.a.PrincipalName, got)
		}
	}
}

func TestAWebhooksMappingSeesAnAlarmsHeadlineAndSeverity(t *testing.T) {
	mapping := map[string]string{"a": "name", "b": "severity", "c": "description"}
	n := normalise.MustCompile(t, normalise.Config{Shape: normalise.ListedShape, Mapping: mapping, ConnectorAddress: "http://a:8085"})
	got, err := n.AppendSelfEvent(nil, alert.SelfEvent{Kind: "chat", Severity: 2, Headline: "Chat down", Description: "Fix it."})
	if want := `{"a":"scomconnector","b":"Warning","c":"Chat down. Fix it. Status page: http://a:8085"}`; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
