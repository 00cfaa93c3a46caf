package api

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

// Trace answers with what it was asked.
func (*node) Trace(_ context.Context, q v1.TraceQuery) (v1.Trace, error) {
	switch q.Text {
	case "busy":
		return v1.Trace{}, ErrTooManySearches
	case "witness":
		return v1.Trace{}, fmt.Errorf("%w because it is a witness. Use scomc1 or scomc2", ErrNoRecord)
	}
	return v1.Trace{
		Query: q.Text, Summary: fmt.Sprintf("1 alert with %q, %s %d %s.", q.Text, q.Zone, q.Offset, q.What), Since: before(300 * time.Hour), Searched: "Searched: primary.", More: 1234,
		Alerts: []v1.TracedAlert{{
			Alert: "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01", Pipeline: "alerts/default", Fate: v1.TracedHeld, Word: "Filtered out",
			Name: q.Text, Host: "<b>host</b>", About: "Error, priority Low",
			Answer: "It was not sent to Moogsoft.", Why: "It did not match the Filter: `priority != \"Low\"` was false.", Do: "change the `Filter`", Settings: 14,
			Steps: []v1.TracedStep{{At: before(time.Hour), Clock: "03:04:05", Text: "filtered out <i>"}},
		}},
	}, nil
}

func TestTheOpenAlertsAreLiveAndASearchIsNot(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	for address, want := range map[string]string{
		"/alerts?open=true": `data-page="alerts"`, "/alerts?q=+&text=sql": "open sql", "/?as=update&page=alerts&filters=text%3Dsql": "open sql",
		"/alerts?what=held": `data-page="state"`, "/alerts?q=x&offset=330": "&#43;0530 330",
		"/alerts?text=a%26b": `href="?refresh=off&amp;text=a%26b"`, "/alerts?page=0": "page must be",
	} {
		if page := ask(h, "GET", address).Body.String(); !strings.Contains(page, want) {
			t.Errorf("%s lacks %s:\n%s", address, want, page)
		}
	}
}

func TestASearchIsTakenAsItWasTyped(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	for _, c := range []struct {
		query string
		code  int
		says  string
	}{
		{"q=sql07+02:10&zone=CET&offset=60&what=held", 200, `sql07 02:10`},
		{"q=" + strings.Repeat("%C3%BC", 200), 200, "ü"},
		{"q=" + strings.Repeat("x", 201), 400, "it has 201 characters; the limit is 200"},
		{"q=x&what=lost", 400, "what must be one of held, muted, summarised"},
		{"q=x&from=yesterday", 400, "from: expected"},
		{"q=x&offset=99999", 400, "offset must be the minutes"},
		{"q=busy", 429, "two searches are already running"},
		{"q=witness", 404, "Use scomc1 or scomc2"},
	} {
		for _, path := range []string{"/api/v1/trace?", "/alerts?"} {
			w := ask(h, "GET", path+c.query)
			if w.Code != c.code || !strings.Contains(w.Body.String(), c.says) {
				t.Errorf("%s%.60s: got %d, want %d with %q:\n%.600s", path, c.query, w.Code, c.code, c.says, w.Body)
			}
		}
	}
}

// A shell would carry out some of what can be typed.
func TestTheSearchPageOffersNoCommandThatMeansSomethingElse(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	for typed, shown := range map[string]bool{"sql07.example.com 02:10": true, "Überlast": true, "$(reboot)": false, "a; reboot": false, "disk 'C:'": false, "a -json": false, "a\nreboot": false} {
		page := ask(h, "GET", "/alerts?"+url.Values{"q": {typed}}.Encode()).Body.String()
		if strings.Contains(page, "scomconnector trace "+typed+"<") != shown || strings.Contains(page, "scomconnector trace") != shown {
			t.Errorf("%s: the command is not as wanted, shown %v:\n%s", typed, shown, page)
		}
	}
	if page := ask(h, "GET", "/alerts?to=1h").Body.String(); !strings.Contains(page, "It was not sent") {
		t.Errorf("with an end alone nothing is searched:\n%s", page)
	}
}

// Whatever an alert is called, or somebody types, stays text.
func TestTheSearchPageShowsTextAsText(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	page := ask(h, "GET", "/alerts?q=%22%3E%3Cscript%3Ealert(1)%3C/script%3E%E2%80%AE&zone=%3Cimg%3E").Body.String()
	for _, bad := range []string{"<script>", "<img", "<b>host", "<i>", "\u202e"} {
		if strings.Contains(page, bad) {
			t.Errorf("the page has %q as it was sent", bad)
		}
	}
	for _, want := range []string{"&lt;script&gt;", "<code>priority != &#34;Low&#34;</code> was false", `href="/settings?version=14"`, "1,234 more not shown"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s:\n%s", want, page)
		}
	}
	if empty := ask(h, "GET", "/alerts").Body.String(); strings.Contains(empty, "It was not sent") || !strings.Contains(empty, `name="q"`) {
		t.Errorf("without a question:\n%s", empty)
	}
}
