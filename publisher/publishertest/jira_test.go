package publishertest_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
)

// postJSON posts a body to a simulator. An empty authorization leaves the header out.
func postJSON(vendor http.Handler, target, authorization, body string) *httptest.ResponseRecorder {
	request := httptest.NewRequest(http.MethodPost, target, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	answer := httptest.NewRecorder()
	vendor.ServeHTTP(answer, request)
	return answer
}

func wantAnswer(t *testing.T, answer *httptest.ResponseRecorder, status int, part string) {
	t.Helper()
	if answer.Code != status || !strings.Contains(answer.Body.String(), part) {
		t.Errorf("got %d %.300s, want %d with %q", answer.Code, answer.Body, status, part)
	}
}

func postToJira(jira *publishertest.Jira, suffix, body string) *httptest.ResponseRecorder {
	return postJSON(jira, publishertest.JiraPath+suffix, "GenieKey "+publishertest.JiraKey, body)
}

func createInJira(jira *publishertest.Jira, alias, priority string) *httptest.ResponseRecorder {
	return postToJira(jira, "", fmt.Sprintf(`{"message":"Disk full","alias":%q,"priority":%q}`, alias, priority))
}

func closeInJira(jira *publishertest.Jira, alias string) *httptest.ResponseRecorder {
	return postToJira(jira, "/"+url.PathEscape(alias)+"/close?identifierType=alias", `{"message":"ignored"}`)
}

// wantJiraAlerts compares the alias, priority and count of each alert.
func wantJiraAlerts(t *testing.T, alerts []publishertest.JiraAlert, want ...string) {
	t.Helper()
	var got []string
	for _, alert := range alerts {
		got = append(got, fmt.Sprintf("%s %s x%d", alert.Alias, alert.Priority, alert.Count))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got alerts %q, want %q", got, want)
	}
}

func TestJiraOnlyCountsARepeatedCreate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const alias = "my group::a/b+c"
		jira := publishertest.NewJira()
		wantAnswer(t, createInJira(jira, alias, "P3"), http.StatusAccepted, "requestId")
		createInJira(jira, alias, "P1")
		wantJiraAlerts(t, jira.Alerts())
		synctest.Sleep(publishertest.JiraDelay)
		wantJiraAlerts(t, jira.OpenAlerts(), alias+" P3 x2")

		wantAnswer(t, closeInJira(jira, alias), http.StatusAccepted, "requestId")
		createInJira(jira, alias, "P1")
		synctest.Sleep(publishertest.JiraDelay)
		wantJiraAlerts(t, jira.Alerts(), alias+" P3 x2", alias+" P1 x1")
		wantJiraAlerts(t, jira.OpenAlerts(), alias+" P1 x1")
	})
}

func TestJiraLetsPeopleAcknowledgeAndClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jira := publishertest.NewJira()
		postToJira(jira, "", `{"message":"<b>Disk</b> full","alias":"a"}`)
		synctest.Sleep(publishertest.JiraDelay)
		jira.Acknowledge("a", "Ada")
		wantJiraAlerts(t, jira.OpenAlerts(), "a P3 x1")

		jira.CloseAlert("a", "Bob")
		wantJiraAlerts(t, jira.OpenAlerts())
		if alert := jira.Alerts()[0]; alert.AcknowledgedBy != "Ada" || alert.ClosedBy != "Bob" || !alert.Markup {
			t.Errorf("got %+v", alert)
		}
	})
}

func TestJiraFailsAfterItHasAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jira := publishertest.NewJira()
		createInJira(jira, "without-type", "P1")
		wantAnswer(t, postToJira(jira, "/without-type/close", "{}"), http.StatusAccepted, "")
		wantAnswer(t, closeInJira(jira, "unknown"), http.StatusAccepted, "")
		jira.Configure(publishertest.JiraSetup{CreateLag: time.Second})
		createInJira(jira, "overtaken", "P1")
		closeInJira(jira, "overtaken")
		synctest.Sleep(time.Minute)
		jira.Configure(publishertest.JiraSetup{Disabled: true})
		wantAnswer(t, createInJira(jira, "lost", "P1"), http.StatusAccepted, "")
		synctest.Sleep(time.Minute)

		wantJiraAlerts(t, jira.OpenAlerts(), "without-type P1 x1", "overtaken P1 x1")
		want := []publishertest.JiraFailure{
			{Alias: "without-type", Close: true, Reason: publishertest.JiraNoOpenAlert},
			{Alias: "unknown", Close: true, Reason: publishertest.JiraNoOpenAlert},
			{Alias: "overtaken", Close: true, Reason: publishertest.JiraNoOpenAlert},
			{Alias: "lost", Reason: publishertest.JiraDisabled},
		}
		if got := jira.Failures(); !slices.Equal(got, want) || jira.Pending() != 0 {
			t.Errorf("got failures %v and %d pending, want %v", got, jira.Pending(), want)
		}
	})
}

func TestJiraRefusesFaultyRequests(t *testing.T) {
	jira := publishertest.NewJira()
	quoted := func(chars int) string { return `"` + strings.Repeat("é", chars) + `"` }
	wantAnswer(t, postToJira(jira, "", `{"message":`+quoted(130)+`}`), http.StatusAccepted, "")
	for body, field := range map[string]string{
		`{"message":` + quoted(131) + `}`:                                "message",
		`{"Message":"x"}`:                                                "message",
		`[{"message":"x"}]`:                                              "body",
		`{"message":"x","priority":""}`:                                  "priority",
		`{"message":"x","alias":` + quoted(513) + `}`:                    "alias",
		`{"message":"x","description":` + quoted(15_001) + `}`:           "description",
		`{"message":"x","details":{"a":{"b":"c"}}}`:                      "body",
		`{"message":"x","details":{"a":` + quoted(8000) + `}}`:           "details",
		`{"message":"x","tags":[` + quoted(51) + `]}`:                    "tags",
		`{"message":"x","tags":["a"` + strings.Repeat(`,"a"`, 20) + `]}`: "tags",
	} {
		wantAnswer(t, postToJira(jira, "", body), http.StatusUnprocessableEntity, `"errors":{"`+field+`"`)
	}

	wantAnswer(t, postToJira(jira, "/a/close", `{"source":`+quoted(101)+`}`), http.StatusUnprocessableEntity, "source")
	wantAnswer(t, postToJira(jira, "/a/b/close?identifierType=alias", "{}"), http.StatusNotFound, "")
	for authorization, status := range map[string]int{
		"":                                http.StatusUnauthorized,
		"Bearer " + publishertest.JiraKey: http.StatusUnauthorized,
		"GenieKey 00000000-0000-4000-8000-000000000000": http.StatusUnauthorized,
		"GenieKey KEY": http.StatusUnprocessableEntity,
	} {
		wantAnswer(t, postJSON(jira, publishertest.JiraPath, authorization, `{"message":"x"}`), status, "message")
	}
	if got := jira.Counts().Events; got != 1 {
		t.Errorf("got %d accepted requests, want 1", got)
	}
}

func TestJiraHasAQuotaAndTheSharedFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jira := publishertest.NewJira()
		for range 120 {
			createInJira(jira, "a", "P1")
		}
		wantAnswer(t, closeInJira(jira, "a"), http.StatusTooManyRequests, "message")
		synctest.Sleep(time.Minute)
		jira.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		wantAnswer(t, closeInJira(jira, "a"), http.StatusServiceUnavailable, "")
		synctest.Sleep(time.Minute)
		wantJiraAlerts(t, jira.OpenAlerts(), "a P1 x120")

		target := &url.URL{Path: publishertest.JiraPath + "/a/close", RawQuery: "identifierType=alias"}
		if err := jira.Take(target, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(publishertest.JiraDelay)
		wantJiraAlerts(t, jira.OpenAlerts())
	})
}
