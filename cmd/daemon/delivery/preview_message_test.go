package delivery_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/poller/scom/scomtest"
)

const hookKeys = `"Name": "hook", "Type": "webhook", "Body": "object", "Url": "http://hook:80/"`

// previewed is the message of the last destination, when the entry before is replaced by after. The alerts are raised in their order.
func previewed(t *testing.T, before, after string, alerts ...scomtest.Alert) (m *v1.SimulatedMessage) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := delivery.NewSite(t, `"Destinations": [`+before+`],`)
		defer s.BeginTerm()()
		for _, a := range alerts {
			s.Raise(a)
			s.Pass(2 * time.Second)
		}
		s.Pass(time.Minute)
		got, err := preview.Simulate(t.Context(), s, delivery.SiteSettings(`"Destinations": [`+after+`],`), v1.SimulateQuery{})
		if err != nil {
			t.Fatal(err)
		}
		if lam := got.Destinations[0].Message; lam != nil {
			t.Errorf("the unchanged LAM has the message %+v", lam)
		}
		m = got.Destinations[len(got.Destinations)-1].Message
	})
	return m
}

func TestANewDestinationShowsAMessageWithoutItsSecrets(t *testing.T) {
	for typ, keys := range map[string]string{
		"pagerduty":    `"RoutingKey": "plain:s3cret"`,
		"slack":        `"UrlSecret": "plain:/services/T/B/s3cret"`,
		"teams":        `"Url": "https://flow", "UrlSecret": "plain:/run?sig=s3cret"`,
		"webhook":      `"Url": "https://hook", "Body": "object", "BodySecrets": {"key": "plain:s3cret"}`,
		"servicenow":   `"Url": "https://now", "ApiKey": "plain:s3cret"`,
		"alertmanager": `"Url": "https://am", "Headers": {"X-Key": "plain:s3cret"}`,
	} {
		mapping := `"Mapping": {"custom_info.title": "name", "custom_info.portal": "'https://svc:s3cret@portal/'"}`
		m := previewed(t, "", `{"Name": "new", "Type": "`+typ+`", `+keys+`, `+mapping+`}`, scomtest.Alert{Name: "Backup failed"})
		if m == nil || m.Alert == "" || !strings.Contains(m.Text, "Backup failed") || strings.Contains(m.Text, "s3cret") || len(m.GoneFields) > 0 {
			t.Errorf("%s: got %+v", typ, m)
		}
	}
}

func TestTheMessageIsThatOfTheLatestAlertThatShowsTheChange(t *testing.T) {
	alerts := []scomtest.Alert{
		{Name: "grouped", ObjectID: "11111111-0000-0000-0000-000000000001"}, {Name: "old"}, {Name: "latest"}, {Name: "closed", ResolutionState: 255},
	}
	const mapping = `, "Mapping": {"text": "name"}`
	for _, c := range []struct {
		keys, want  string
		filteredOut bool
	}{
		{keys: mapping + `, "Filter": "name != 'nothing'"`, want: "latest"},
		{keys: mapping + `, "Filter": "name != 'latest'"`, want: "old"},
		{keys: mapping + `, "Filter": "name == 'closed'"`, want: "closed"},
		{keys: mapping + `, "Filter": "false"`, want: "latest", filteredOut: true},
		{keys: mapping + `, "Groups": ["Contoso.SQL"]`, want: "grouped"},
		{keys: `, "Mapping": {"text": "name == 'old' ? 'other' : description"}`, want: "old"},
	} {
		m := previewed(t, `{`+hookKeys+`, "Mapping": {"text": "description"}}`, `{`+hookKeys+c.keys+`}`, alerts...)
		if m == nil || m.Name != c.want || m.FilteredOut != c.filteredOut {
			t.Errorf("%s: got %+v, want %s", c.keys, m, c.want)
		}
	}
}

func TestTheMessageHasTheObjectForItsHeading(t *testing.T) {
	m := previewed(t, "", `{`+hookKeys+`}`, scomtest.Alert{Name: "Offline", PrincipalName: "sql07", ObjectDisplayName: "HR"})
	if m == nil || m.Title() != `"Offline" on sql07: HR` {
		t.Errorf("got %+v, want the object HR", m)
	}
}

func TestAWebhooksFirstMappingNamesTheFieldsThatGo(t *testing.T) {
	for _, alerts := range [][]scomtest.Alert{{{Name: "Backup failed"}}, nil} {
		m := previewed(t, `{`+hookKeys+`}`, `{`+hookKeys+`, "Mapping": {"source": "'here'", "custom_info.n": "1"}}`, alerts...)
		if m == nil || m.Text != "custom_info.n: 1\nsource: \"here\"" || (m.Alert == "") != (alerts == nil) {
			t.Fatalf("with %d alerts: got %+v", len(alerts), m)
		}
		if gone := m.GoneFields; !slices.Contains(gone, "signature") || !slices.Contains(gone, "description") || slices.Contains(gone, "source") {
			t.Errorf("with %d alerts: got the fields %q", len(alerts), gone)
		}
	}
}

func TestAChatNamesTheLinesThatGo(t *testing.T) {
	const chat = `{"Name": "chat", "Type": "slack", "Url": "http://hook:80/chat", "Mapping": `
	m := previewed(t, chat+`{"custom_info.a": "name", "custom_info.b": "name"}}`, chat+`{"custom_info.b": "name"}}`, scomtest.Alert{})
	if m == nil || !slices.Equal(m.GoneFields, []string{"custom_info.a"}) {
		t.Errorf("got %+v", m)
	}
}

func TestALongDescriptionLeavesRoomForTheOtherFields(t *testing.T) {
	long := scomtest.Alert{Description: strings.Repeat("é", 20_000)}
	m := previewed(t, "", `{`+hookKeys+`, "Mapping": {"a": "description", "z": "'last'"}}`, long)
	if m == nil || len(m.Text) > 1000 || !strings.HasSuffix(m.Text, `z: "last"`) {
		t.Errorf("got %+v", m)
	}
}
