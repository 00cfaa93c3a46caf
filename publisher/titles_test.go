package publisher_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
)

func portAlert(port string) alert.Alert {
	return alert.Alert{Name: "Down", Severity: alert.Error, ObjectDisplayName: port, ObjectPath: "00-1B-54-C2-10-80"}
}

func TestATitleNamesItsObjectOnce(t *testing.T) {
	const want = "Down on IF-12 (00-1B-54-C2-10-80)"
	for _, source := range []string{"host", "lower(host)"} {
		mapping := map[string]string{"source": source}
		page := eventOf(t, pagerduty.Shape, mapping, portAlert("IF-12")).Body
		message := slack.Webhook.Compose([]alert.Event{eventOf(t, chat.Shape, mapping, portAlert("IF-12"))})[0].Body
		for _, got := range []string{string(page), string(message)} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want the title %q", source, got, want)
			}
		}
	}
}

func TestAListNamesALongObjectOnce(t *testing.T) {
	event := eventOf(t, chat.Shape, nil, portAlert("Uplink"+strings.Repeat("x", 70)))
	got := string(slack.Webhook.Compose(slices.Repeat([]alert.Event{event}, 10))[0].Body)
	if strings.Contains(got, ": Uplink") || !strings.Contains(got, "x (00-1B-54-C2-10-80)") {
		t.Errorf("got %s, want each port once, with its switch", got)
	}
}

func TestServiceNowsResourceHasTheContainerOfAPart(t *testing.T) {
	for want, a := range map[string]alert.Alert{
		"IF-12 (00-1B-54-C2-10-80)": portAlert("IF-12"),
		"eth0 (Rack 7)":             {ObjectDisplayName: "eth0", ObjectPath: "Rack 7"},
		"Orders":                    {ObjectDisplayName: "Orders", ObjectPath: "sql07;SALES", PrincipalName: "sql07"},
	} {
		if got := eventOf(t, servicenow.Shape, nil, a).Body; !bytes.Contains(got, []byte(`"resource":"`+want+`"`)) {
			t.Errorf("got %s, want the resource %q", got, want)
		}
	}
}

func TestAParkedRecordOfServiceNowNamesItsObjectOnce(t *testing.T) {
	const want = "Down on IF-12 (00-1B-54-C2-10-80)"
	record := eventOf(t, servicenow.Shape, nil, portAlert("IF-12")).Body
	if got := alert.Title(servicenow.Shape.ReadTitle(bytes.NewReader(record), nil)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
