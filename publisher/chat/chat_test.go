package chat_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/publishertest"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
)

const console = "https://scom.contoso.com/OperationsManager"

var chats = map[string]*chat.Kind{"Slack": slack.Webhook, "Teams": teams.Workflow}

// events are those of n alerts like a, each about an object of its own.
func events(t *testing.T, n int, a alert.Alert) []alert.Event {
	t.Helper()
	normaliser, err := normalise.Compile(normalise.Config{Shape: chat.Shape, WebConsole: console, Mapping: map[string]string{"custom_info.note": "owner"}})
	if err != nil {
		t.Fatal(err)
	}
	all := make([]alert.Event, n)
	for i := range all {
		one := a
		one.ID = alert.ID{byte(i + 1)}
		one.ObjectDisplayName = fmt.Sprintf("db%03d%s", i, a.ObjectDisplayName)
		all[i].Version = one.Version()
		if all[i].Body, err = normaliser.Append(nil, &one); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// shown is what the channel shows of one message.
func shown(t *testing.T, kind *chat.Kind, events []alert.Event) publishertest.Message {
	t.Helper()
	body := kind.Compose(events)[0].Body
	m, ok := publishertest.ReadTeamsCard(body)
	if kind != teams.Workflow {
		var err error
		m, err = publishertest.ReadSlackPost(body)
		ok = err == nil
	}
	if !ok || m.Markup {
		t.Fatalf("refused, or shown with markup: %.2000s", body)
	}
	return m
}

func TestEachAlertIsShownOnceWithinTheLimits(t *testing.T) {
	for name, kind := range chats {
		for _, filler := range []string{"x", "&", "😀", "\x01", "<!here>*a* ", "<http://127.0.0.1/a|b>"} {
			long := strings.Repeat(filler, 3000)
			for _, n := range []int{1, 5, 6, 250} {
				t.Run(fmt.Sprintf("%s/%q/%d", name, filler, n), func(t *testing.T) {
					a := alert.Alert{Name: long, Description: long, Owner: long, ObjectDisplayName: long, PrincipalName: "sql07", Severity: alert.Error}
					var text string
					var links []string
					all := events(t, n, a)
					for rest := all; len(rest) > 0; {
						fit := kind.CountFitting(rest)
						m := shown(t, kind, rest[:fit])
						text += m.Text
						links = append(links, m.Links...)
						rest = rest[fit:]
					}
					for i, e := range all {
						title := fmt.Sprintf("… on sql07: db%03d%s", i, filler)
						if got := strings.Count(text, title); got != 1 || !slices.Contains(links, console+"/#/monitoring/drilldown/alert/"+e.ID.String()) {
							t.Fatalf("%q is shown %d times, want once and with its link", title, got)
						}
					}
				})
			}
		}
	}
}

func TestFiveAlertsKeepTheirBlocksHoweverLongTheirDescriptions(t *testing.T) {
	a := alert.Alert{Name: "Offline", Description: "Cause: " + strings.Repeat("漢", 2000), PrincipalName: "sql07", Severity: alert.Warning}
	for name, kind := range chats {
		for n, want := range map[int]int{5: 5, 6: 0} {
			text := shown(t, kind, events(t, n, a)).Text
			if got := strings.Count(text, "(warning)\nCause: 漢"); got != want || strings.Count(text, "🟡 New: ") != n || strings.Contains(text, console) {
				t.Errorf("%s: %d of %d alerts have a description, want %d, a sign for each, and no address: %.300s", name, got, n, want, text)
			}
		}
	}
}

func TestAWorkflowGetsOnlyThePlainText(t *testing.T) {
	for _, n := range []int{1, 6} {
		var post map[string]any
		body := slack.Workflow.Compose(events(t, n, alert.Alert{Name: "Offline", PrincipalName: "sql07", Severity: alert.Error}))[0].Body
		if err := json.Unmarshal(body, &post); err != nil {
			t.Fatal(err)
		}
		known := slices.Equal(slices.Sorted(maps.Keys(post)), []string{"mrkdwn", "text", "unfurl_links", "unfurl_media"})
		if !known || !strings.HasPrefix(fmt.Sprint(post["text"]), "New: Offline on sql07: db000 (critical) "+console) {
			t.Errorf("got %s", body)
		}
	}
}

func TestAnEventThatTheLastReleaseHasParkedIsShown(t *testing.T) {
	parked := `{"name":"Offline","source":"sql07","severity":"error","text":"It is offline.\nObject: HR","link":"` + console + `"}`
	for name, kind := range chats {
		const want = "🔴 New: Offline on sql07 (error)\nIt is offline.\nObject: HR\nOpen in SCOM"
		if got := shown(t, kind, []alert.Event{{Body: []byte(parked)}}).Text; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestAnAlarmLinksToTheStatusPage(t *testing.T) {
	alarm := alert.Event{Kind: "scom-outage", Body: []byte(`{"name":"scomconnector","source":"primary","severity":"critical","link":"http://primary/?a&b"}`)}
	for name, kind := range chats {
		m := shown(t, kind, []alert.Event{alarm})
		if !strings.HasSuffix(m.Text, "\nOpen the status page") || !slices.Equal(m.Links, []string{"http://primary/?a&b"}) {
			t.Errorf("%s: got %+v", name, m)
		}
	}
}

func TestTheCloseOfAVanishedAlertNamesItsObject(t *testing.T) {
	n, err := normalise.Compile(normalise.Config{Shape: chat.Shape})
	if err != nil {
		t.Fatal(err)
	}
	open := alert.Alert{Name: "Offline", ObjectPath: "sql07;SALES", ObjectDisplayName: "HR", Severity: alert.Error}
	body, _ := n.AppendVanished(nil, &alert.Alert{ResolutionState: alert.StateClosed}, n.Identity(&open))
	if got := shown(t, slack.Webhook, []alert.Event{{Body: body}}).Text; !strings.HasPrefix(got, "✅ Closed: Offline on sql07: HR (SALES)") {
		t.Errorf("got %q", got)
	}
}

func TestTheFieldsOfMappingOutlastLongDescriptions(t *testing.T) {
	a := alert.Alert{Name: "Offline", Description: strings.Repeat("漢 ", 2000), Owner: "RUNBOOK", PrincipalName: "sql07", Severity: alert.Error}
	for name, kind := range chats {
		text := shown(t, kind, events(t, 5, a)).Text
		if got := strings.Count(text, "…\nnote: RUNBOOK"); got != 5 {
			t.Errorf("%s: %d of 5 alerts have the field after their description", name, got)
		}
	}
}

func TestTheCloseOfAnAlertThatWasNeverShownTellsItsStory(t *testing.T) {
	event := mappedEvent(t, nil, alert.Alert{
		Name: "Offline", PrincipalName: "sql07", Severity: alert.Error, ResolutionState: alert.StateClosed, TimeAdded: time.Now(),
	})
	event.Precaution = true
	if got, want := chat.Preview(event).Chat, "Opened and closed: Offline on sql07 (was critical)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
