package publisher_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/alertmanager"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/email"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/types"
	"scomconnector/publisher/webhook"
	"scomconnector/test/testmain"
)

var update = flag.Bool("update", false, "rewrite the golden files")

type everydayAlert struct {
	what  string
	alert alert.Alert
}

// everydayAlerts have the fields that SCOM fills for each kind of object: only what a Windows computer hosts has a principal name.
func everydayAlerts() []everydayAlert {
	all := []everydayAlert{
		{"a disk", alert.Alert{
			Name: "Logical Disk Free Space is low", Description: "The disk D: has 412 MB (2 %) of free space.", Category: "PerformanceHealth",
			Severity: alert.Warning, IsMonitorAlert: true, PrincipalName: "fs01.contoso.com", NetbiosComputer: "FS01",
			ObjectDisplayName: "D:", ObjectName: "D:", ObjectPath: "fs01.contoso.com",
		}},
		{"a database", alert.Alert{
			Name: "MSSQL on Windows: Database is offline", Description: "The database is not available.", Category: "AvailabilityHealth",
			Severity: alert.Error, IsMonitorAlert: true, ObjectDisplayName: "Orders", ObjectName: "Orders", ObjectPath: "sql07.contoso.com.SQL2019",
		}},
		{"a dead server", alert.Alert{
			Name: "Failed to Connect to Computer", Description: "prn2.contoso.com does not answer a ping.", Category: "StateCollection",
			Severity: alert.Error, IsMonitorAlert: true, ObjectDisplayName: "prn2.contoso.com", ObjectPath: alert.WatchersPath,
		}},
		{"a service", alert.Alert{
			Name: "Windows Service Stopped", Description: "The service has stopped & was not started again.", Category: "AvailabilityHealth",
			Severity: alert.Error, IsMonitorAlert: true, PrincipalName: "prn1.contoso.com", NetbiosComputer: "PRN1",
			ObjectDisplayName: "Print Spooler", ObjectName: "Spooler", ObjectPath: "prn1.contoso.com",
		}},
		{"a Linux file system", alert.Alert{
			Name: "Logical Disk % Free Space is low", Description: "Free space is < 5 %.", Category: "PerformanceHealth",
			Severity: alert.Error, IsMonitorAlert: true, ObjectDisplayName: "/var/log", ObjectName: "/var/log", ObjectPath: "lx01.contoso.com",
		}},
		{"a rule's alert", alert.Alert{
			Name: "Backup completed with warnings", Description: "The job NIGHTLY_FULL_2 skipped 3 files:\r\n*.pst", Category: "Custom",
			Severity: alert.Information, RepeatCount: 2, PrincipalName: "app03.contoso.com", NetbiosComputer: "APP03",
			ObjectDisplayName: "app03.contoso.com", ObjectName: "app03.contoso.com",
		}},
	}
	for i := range all {
		a := &all[i].alert
		a.ID = alert.ID{0: 0xa1, 15: byte(i + 1)}
		a.ObjectID = alert.ID{0: 0x0b, 15: byte(i + 1)}.String()
		a.Priority = alert.Normal
		a.TimeAdded = time.Date(2026, 3, 2, 8, i, 0, 0, time.UTC)
		a.LastModified = a.TimeAdded
	}
	return all
}

func closedLater(a alert.Alert) alert.Alert {
	a.ResolutionState = alert.StateClosed
	a.LastModified = a.LastModified.Add(time.Hour)
	return a
}

// messageType is a type of destination with its default settings.
type messageType struct {
	shape    *normalise.Shape
	composer publisher.Composer // nil: it posts the events themselves
}

// messageTypes has every type by its name, except the webhook, whose events are Moogsoft's, and email,
// whose events are a chat's.
var messageTypes = func() map[string]messageType {
	all := map[string]messageType{"slack-workflow": {shape: chat.Shape, composer: slack.Workflow}}
	for _, typ := range types.All {
		values := map[string]publisher.Value{publisher.RoutingKey.Name: {Text: "KEY"}}
		composer, _ := typ.Open(publisher.Entry{URL: typ.DefaultURL, Values: values, Receiver: "1a2b3c4d"}).(publisher.Composer)
		all[typ.Name] = messageType{shape: typ.Shape, composer: composer}
	}
	delete(all, webhook.Name)
	delete(all, email.Type.Name)
	return all
}()

func eventOf(t *testing.T, shape *normalise.Shape, mapping map[string]string, a alert.Alert) alert.Event {
	t.Helper()
	n := must(normalise.Compile(normalise.Config{
		Shape: shape, Mapping: mapping, ManagementGroup: "CONTOSO-MG", Node: "primary",
		ConnectorAddress: "https://scomc1.contoso.com:8085", WebConsole: "https://scom.contoso.com/OperationsManager",
	}))
	return alert.Event{Version: a.Version(), IsUpdate: a.Closed(), Body: must(n.Append(nil, &a))}
}

func TestGoldenMessagesOfEverydayAlerts(t *testing.T) {
	for name, m := range messageTypes {
		var got bytes.Buffer
		write := func(heading string, events ...alert.Event) {
			body := events[0].Body
			if m.composer != nil {
				body = m.composer.Compose(events)[0].Body
			}
			fmt.Fprintf(&got, "# %s\n", heading)
			if err := json.Indent(&got, body, "", " "); err != nil {
				t.Errorf("%s, %s: %v", name, heading, err)
			}
			got.WriteString("\n")
		}
		var storm []alert.Event
		for _, e := range everydayAlerts() {
			storm = append(storm, eventOf(t, m.shape, nil, e.alert))
			write(e.what+", open", storm[len(storm)-1])
			write(e.what+", closed", eventOf(t, m.shape, nil, closedLater(e.alert)))
		}
		if m.shape == chat.Shape {
			write("two at once", storm[:2]...)
			write("all at once", storm...)
		}
		path := filepath.Join("testdata", "everyday", name+".txt")
		if *update {
			if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(path); err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%s differs; run with -update, and read the difference", path)
		}
	}
}

func TestEachTypesParkedEventHasItsObject(t *testing.T) {
	for name, m := range messageTypes {
		event := eventOf(t, m.shape, nil, everydayAlerts()[0].alert)
		const want = "Logical Disk Free Space is low on fs01.contoso.com: D:"
		if got := alert.Title(m.shape.ReadTitle(bytes.NewReader(event.Body), nil)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestAMappedFieldReplacesTheDefaultOfItsName(t *testing.T) {
	for field, shape := range map[string]*normalise.Shape{"scomLink": apex.Shape, "scomObject": apex.Shape, "Link": azure.Shape, "object": alertmanager.Shape} {
		got := string(eventOf(t, shape, map[string]string{"custom_info." + field: "'ours'"}, everydayAlerts()[0].alert).Body)
		if strings.Count(got, `"`+field+`":`) != 1 || !strings.Contains(got, `"`+field+`":"ours"`) {
			t.Errorf("got %s, want only the mapped %s", got, field)
		}
	}
}

func TestALongNameLeavesRoomForHostAndObject(t *testing.T) {
	a := everydayAlerts()[0].alert
	a.Name = strings.Repeat("ü", 5000)
	for _, shape := range []*normalise.Shape{pagerduty.Shape, alertmanager.Shape} {
		if got := string(eventOf(t, shape, nil, a).Body); !strings.Contains(got, `ü… on fs01.contoso.com: D:"`) {
			t.Errorf("got %s", got)
		}
	}
}

func TestAWebhooksOwnMappingIsAllThatItGets(t *testing.T) {
	got := string(eventOf(t, normalise.ListedShape, map[string]string{"title": "name"}, everydayAlerts()[0].alert).Body)
	if want := `{"title":"Logical Disk Free Space is low"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Most shapes show only the beginning of some texts, so that cutting those saves nothing.
func TestNoLengthOfItsTextsParksAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, m := range messageTypes {
		for _, limit := range []int{10_000, normalise.MaxEventBytes} {
			n := must(normalise.Compile(normalise.Config{Shape: m.shape, MaxEventBytes: limit, WebConsole: "https://scom.contoso.com"}))
			for _, c := range []struct{ name, object, description, path int }{
				{name: 1, object: 70_000, description: 65_000},
				{name: 1, object: 1_000_000, description: 65_000},
				{name: 1, object: 180_000, description: 100_000, path: 50_000},
				{name: 180_000, object: 180_000, description: 100_000, path: 50_000},
			} {
				a := alert.Alert{
					Name: strings.Repeat("n", c.name), ObjectDisplayName: strings.Repeat("o", c.object), Description: strings.Repeat("x", c.description),
					ObjectPath: strings.Repeat("p", c.path), PrincipalName: "sql07.contoso.com", Severity: alert.Error,
				}
				event, err := n.Append(nil, &a)
				if err != nil || len(event) > limit || !bytes.Contains(event, []byte(a.PrincipalName)) {
					t.Errorf("%s, %+v: got %d bytes and %v, want at most %d with the host", name, c, len(event), err, limit)
				}
			}
		}
	}
}
