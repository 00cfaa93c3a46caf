package chat_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/slack"
)

// mappedEvent returns the event of an alert under a Mapping, without a link to SCOM.
func mappedEvent(t *testing.T, mapping map[string]string, a alert.Alert) alert.Event {
	t.Helper()
	normaliser, err := normalise.Compile(normalise.Config{Shape: chat.Shape, Mapping: mapping})
	if err != nil {
		t.Fatal(err)
	}
	body, err := normaliser.Append(nil, &a)
	if err != nil {
		t.Fatal(err)
	}
	return alert.Event{Body: body}
}

func TestAMappedAddressIsALink(t *testing.T) {
	for value, want := range map[string]string{
		"https://wiki.contoso.com/sql?a=1&b=%2F#top": "https://wiki.contoso.com/sql?a=1&b=%2F#top",
		" HTTP://wiki:8080 ":                         "http://wiki:8080",
		"https://wiki/Disk 5% frei: ü":               "https://wiki/Disk%205%25%20frei:%20%C3%BC",
		"https://wiki/a|b> <!here> *c*":              "https://wiki/a%7Cb%3E%20%3C!here%3E%20*c*",
		"https://wiki/" + strings.Repeat("a", 900):   "https://wiki/" + strings.Repeat("a", 900),
		"https://wiki/" + strings.Repeat("a", 3000):  "",
		"https://wiki|label":                         "",
		"https://wiki is down":                       "",
		"https://:80/":                               "",
		"file://server/share":                        "",
		"see https://wiki/a":                         "",
		"nobody\nOpen in SCOM: https://other/":       "",
		"https://wiki/a\nhttps://other/ Open":        "",
	} {
		event := mappedEvent(t, map[string]string{"custom_info.our_run_book": "owner"}, alert.Alert{Name: "Offline", Owner: value})
		for name, kind := range chats {
			message := shown(t, kind, []alert.Event{event})
			if got := strings.Join(message.Links, " "); got != want {
				t.Errorf("%s, %.40q: got the links %q, want %q", name, value, got, want)
			}
			if labelled := strings.HasSuffix(message.Text, "\nour run book"); labelled != (want != "") {
				t.Errorf("%s, %.40q: got the text %q", name, value, message.Text)
			}
		}
	}
}

func TestFiveAlertsKeepTheirMappedLinksBesideThoseToSCOM(t *testing.T) {
	runbook := "https://wiki.contoso.com/" + strings.Repeat("a", 900)
	a := alert.Alert{Name: "Offline", Description: strings.Repeat("漢 ", 2000), Owner: runbook, Severity: alert.Error}
	for name, kind := range chats {
		message := shown(t, kind, events(t, 5, a))
		if strings.Count(message.Text, "\nOpen in SCOM\nnote") != 5 || len(message.Links) != 10 || message.Links[9] != runbook {
			t.Errorf("%s: got %+v", name, message)
		}
	}
}

func TestOnlyTheFirstMappedAddressesAreLinks(t *testing.T) {
	mapping := map[string]string{}
	var addresses []string
	for i := range 12 {
		address := fmt.Sprintf("https://wiki/%02d", i)
		mapping[fmt.Sprintf("custom_info.page%02d", i)] = "'" + address + "'"
		addresses = append(addresses, address)
	}
	event := mappedEvent(t, mapping, alert.Alert{Name: "Offline"})
	for name, kind := range chats {
		if got := shown(t, kind, []alert.Event{event}).Links; !slices.Equal(got, addresses[:5]) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// Mattermost shows the text in place of the blocks, and takes each @name in it for a mention.
func TestTheTextOfASlackPostMentionsNobody(t *testing.T) {
	a := alert.Alert{Name: "@channel", Description: "(@here) a/@ALL x.@alice, but bob@contoso.com https://wiki/@team"}
	event := mappedEvent(t, nil, a)
	for count, want := range map[int]string{
		1: "(@\u200Bhere) a/@\u200BALL x.@\u200Balice, but bob@contoso.com https://wiki/%40team",
		6: "New: @\u200Bchannel on",
	} {
		var post struct{ Text string }
		if err := json.Unmarshal(slack.Webhook.Compose(slices.Repeat([]alert.Event{event}, count))[0].Body, &post); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(post.Text, want) || strings.Contains(post.Text, "@channel") {
			t.Errorf("%d alerts: got %+q, want %+q in it", count, post.Text, want)
		}
	}
}
