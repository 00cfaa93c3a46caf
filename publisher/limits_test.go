package publisher_test

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/googlechat"
	"scomconnector/publisher/jira"
	"scomconnector/publisher/mattermost"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/ntfy"
	"scomconnector/publisher/publishertest"
)

// deliverTo posts events to a stand-in as an entry of the type with these values does.
func deliverTo(t *testing.T, server *publishertest.Receiver, typ *publisher.Type, texts map[string]string, events ...alert.Event) {
	t.Helper()
	server.Serve(must(net.Listen("tcp", "127.0.0.1:0")))
	t.Cleanup(server.Close)

	entry := publisher.Entry{URL: publisher.Origin(server.URL()), Values: map[string]publisher.Value{}}
	for name, text := range texts {
		entry.Values[name] = publisher.Value{Text: text, IsSet: true}
	}
	endpoint := publisher.EndpointConfig{URL: entry.URL, URLSecret: entry.Text(publisher.URLSecret)}
	d := destination(t, publisher.Config{Kind: typ.Open(entry), Endpoints: []publisher.EndpointConfig{endpoint}})
	if got := d.Publish(t.Context(), events, noOptions); got.Err != nil || len(got.Rejections) > 0 || got.Results[0] == alert.EventPending {
		t.Fatalf("%s has not accepted the events: %+v", typ.Name, got)
	}
}

func postToJira(t *testing.T, mapping map[string]string, a alert.Alert) publishertest.JiraFields {
	t.Helper()
	server := publishertest.NewJira()
	deliverTo(t, server.Receiver, &jira.Type, map[string]string{"ApiKey": "GenieKey " + publishertest.JiraKey},
		eventOf(t, jira.Type.Shape, mapping, a))
	var fields publishertest.JiraFields
	if err := json.Unmarshal(server.Received()[0].Body, &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}

func postToNtfy(t *testing.T, mapping map[string]string, a alert.Alert) publishertest.Notification {
	t.Helper()
	server := publishertest.NewNtfy(publishertest.NtfySetup{})
	deliverTo(t, server.Receiver, &ntfy.Type, map[string]string{"Topic": "scom"}, eventOf(t, ntfy.Type.Shape, mapping, a))
	return server.Notifications()[0]
}

var awkwardTexts = []string{"x", "漢", "😀", "\x01", `"\`, "@channel <!here> <users/all> *a* ", "```\n# b `", "<http://127.0.0.1/a|b> "}

func alertFilledWith(text string) alert.Alert {
	long := strings.Repeat(text, 20_000)
	return alert.Alert{
		Name: "N" + long, Description: long, Owner: long, ObjectDisplayName: "Orders" + long,
		PrincipalName: "sql07." + strings.Repeat("contoso.", 25) + "com", Severity: alert.Error,
	}
}

func TestAPagersTitleNamesServerObjectAndSeverityWithinItsLimits(t *testing.T) {
	mapping := map[string]string{}
	for i := range 20 {
		mapping[fmt.Sprint("custom_info.note", i)] = "truncate(owner, 1500)"
	}
	for _, text := range awkwardTexts {
		a := alertFilledWith(text)
		for _, title := range []string{postToJira(t, mapping, a).Message, postToNtfy(t, mapping, a).Title} {
			hasPlace := strings.Contains(title, " on sql07.contoso.") && strings.Contains(title, ": Orders")
			if !strings.HasPrefix(title, "N") || !hasPlace || !strings.HasSuffix(title, " (critical)") {
				t.Errorf("%q: got %q", text, title)
			}
		}
	}
}

func TestTextsStayTextInAChatWithoutEscapes(t *testing.T) {
	for _, text := range awkwardTexts {
		// Each count fits into one message of Google Chat, which accepts one in a second.
		for _, count := range []int{1, 2} {
			events := slices.Repeat([]alert.Event{eventOf(t, mattermost.Type.Shape, nil, alertFilledWith(text))}, count)
			space := publishertest.NewGoogleChat()
			deliverTo(t, space.Receiver, &googlechat.Type, map[string]string{"UrlSecret": publishertest.GoogleChatPath}, events...)
			channel := publishertest.NewMattermost()
			deliverTo(t, channel.Receiver, &mattermost.Type, map[string]string{"UrlSecret": publishertest.MattermostPath}, events...)

			for _, m := range slices.Concat(space.Messages(), channel.Messages()) {
				pages := strings.Count(strings.Join(m.Links, " "), ":8085/alerts/")
				if m.Markup || strings.Count(m.Text, " on sql07.contoso.") != count || pages != count {
					t.Errorf("%d of %q: got %.500v", count, text, m)
				}
			}
		}
	}
}

func TestMappingOverridesSingleFieldsOfAPager(t *testing.T) {
	a := everydayAlerts()[1].alert
	inJira := postToJira(t, map[string]string{"priority": "'P2'", "tags": "['sql', host]", "custom_info.entity": "'ours'"}, a)
	keepsOthers := strings.HasPrefix(inJira.Message, a.Name) && strings.HasPrefix(inJira.Entity, "sql07")
	if inJira.Priority != "P2" || !slices.Equal(inJira.Tags, []string{"sql", "sql07.contoso.com"}) || inJira.Details["entity"] != "ours" || !keepsOthers {
		t.Errorf("got %+v", inJira)
	}

	mapping := map[string]string{"priority": "4", "tags": "['fire']", "custom_info.title": "'ours'"}
	open := postToNtfy(t, mapping, a)
	if open.Priority != 4 || !slices.Equal(open.Tags, []string{"fire"}) || open.Message != a.Description+"\ntitle: ours" || open.Topic != "scom" {
		t.Errorf("got %+v", open)
	}
	if closed := postToNtfy(t, mapping, closedLater(a)); closed.Priority != 2 || !strings.HasPrefix(closed.Title, "Closed: "+a.Name) {
		t.Errorf("got %+v, want a quiet close", closed)
	}
}

func TestNoValueOfMappingMakesAPagerRejectAnAlert(t *testing.T) {
	a := everydayAlerts()[1].alert
	for _, tags := range []string{"'sql, 7'", "['sql', 7, nil, '']"} {
		mapping := map[string]string{"tags": tags, "priority": "name"}
		inJira := postToJira(t, mapping, a)
		inNtfy := postToNtfy(t, mapping, a)
		want := []string{"sql", "7"}
		if !slices.Equal(inJira.Tags, want) || inJira.Priority != "P2" || !slices.Equal(inNtfy.Tags, want) || inNtfy.Priority != 4 {
			t.Errorf("%s: got %+v and %+v", tags, inJira, inNtfy)
		}
	}
}

func TestAMappedPriorityIsUnderstoodOrAnError(t *testing.T) {
	a := everydayAlerts()[1].alert
	if got := postToJira(t, map[string]string{"priority": "priority == 'High' ? 1 : 4"}, a).Priority; got != "P4" {
		t.Errorf("Jira got %s, want P4", got)
	}
	if got := postToNtfy(t, map[string]string{"priority": "priority == 'High' ? 'urgent' : 'Low'"}, a).Priority; got != 2 {
		t.Errorf("ntfy got %d, want 2", got)
	}
	for _, typ := range []*publisher.Type{&jira.Type, &ntfy.Type} {
		n := must(normalise.Compile(normalise.Config{Shape: typ.Shape, Mapping: map[string]string{"priority": "name"}}))
		must(n.Append(nil, &a))
		if n.LastError() == nil {
			t.Errorf("%s reports no error for the priority %q", typ.Name, a.Name)
		}
	}
}

func TestAnAcknowledgementPagesNobodyAtNtfy(t *testing.T) {
	a := everydayAlerts()[1].alert
	a.ResolutionState = alert.StateAcknowledged
	event := eventOf(t, ntfy.Type.Shape, nil, a)
	event.IsUpdate = true
	server := publishertest.NewNtfy(publishertest.NtfySetup{})
	deliverTo(t, server.Receiver, &ntfy.Type, map[string]string{"Topic": "scom"}, event)
	if got := server.Counts().Requests; got > 0 {
		t.Errorf("got %d requests", got)
	}
}

func TestJirasEntityNamesAnObjectWithoutAComputerOnce(t *testing.T) {
	a := alert.Alert{Name: "Interface Status", ObjectDisplayName: "IF-12", ObjectPath: "00-1B-54-C2-10-80", Severity: alert.Error}
	if got := postToJira(t, nil, a).Entity; got != "IF-12 (00-1B-54-C2-10-80)" {
		t.Errorf("got %q", got)
	}
}
