package publishertest_test

import (
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
)

func textBody(t *testing.T, text string) string {
	t.Helper()
	body, err := json.Marshal(map[string]string{"text": text})
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// wantOnlyMessage ignores the time and the thread.
func wantOnlyMessage(t *testing.T, got []publishertest.Message, want publishertest.Message) {
	t.Helper()
	if len(got) != 1 {
		t.Fatalf("got %d messages, want only %+v", len(got), want)
	}
	want.At = got[0].At
	want.Thread = got[0].Thread
	if !reflect.DeepEqual(got[0], want) {
		t.Errorf("got %+v, want %+v", got[0], want)
	}
}

func TestGoogleChatInterpretsText(t *testing.T) {
	for text, want := range map[string]publishertest.Message{
		"<users/all> look":           {Text: "@all look", Mentions: []string{"all"}, Markup: true},
		"`<users/all>`":              {Text: "@all", Mentions: []string{"all"}, Markup: true},
		"@all my_db_log":             {Text: "@all my_db_log"},
		"a *bold* word":              {Text: "a *bold* word", Markup: true},
		"```\n*a*\n- b\n```":         {Text: "*a*\n- b"},
		"<https://scom/a|Open>":      {Text: "Open", Links: []string{"https://scom/a"}},
		"See https://scom/?a=_b_&c=": {Text: "See https://scom/?a=_b_&c=", Links: []string{"https://scom/?a=_b_&c="}},
	} {
		space := publishertest.NewGoogleChat()
		wantAnswer(t, postJSON(space, publishertest.GoogleChatPath, "", textBody(t, text)), http.StatusOK, "name")
		wantOnlyMessage(t, space.Messages(), want)
	}
}

func TestGoogleChatThreadsOnlyWithTheReplyOption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"text":"x","thread":{"threadKey":"a"}}`
		space := publishertest.NewGoogleChat()
		for _, option := range []string{publishertest.GoogleChatReplies, "", "", publishertest.GoogleChatReplies} {
			wantAnswer(t, postJSON(space, publishertest.GoogleChatPath+option, "", body), http.StatusOK, "")
			wantAnswer(t, postJSON(space, publishertest.GoogleChatPath+option, "", body), http.StatusTooManyRequests, "RESOURCE_EXHAUSTED")
			synctest.Sleep(time.Second)
		}

		var threads []int
		for _, message := range space.Messages() {
			threads = append(threads, message.Thread)
		}
		if want := []int{1, 2, 3, 1}; !slices.Equal(threads, want) {
			t.Errorf("got threads %v, want %v", threads, want)
		}
	})
}

func TestGoogleChatRefusesFaultyRequests(t *testing.T) {
	const path = publishertest.GoogleChatPath
	for _, body := range []string{`{}`, `[{"text":"x"}]`, `{"text":"x","mrkdwn":false}`, textBody(t, strings.Repeat("x", 4097))} {
		wantAnswer(t, postJSON(publishertest.NewGoogleChat(), path, "", body), http.StatusBadRequest, "INVALID_ARGUMENT")
	}
	for target, status := range map[string]int{
		path + "x":                                  http.StatusForbidden,
		path + "&messageReplyOption=REPLY":          http.StatusBadRequest,
		strings.Replace(path, "key=", "key=x", 1):   http.StatusBadRequest,
		strings.Replace(path, "key=", "other=x", 1): http.StatusUnauthorized,
	} {
		wantAnswer(t, postJSON(publishertest.NewGoogleChat(), target, "", `{"text":"x"}`), status, "error")
	}
}
