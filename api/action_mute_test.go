package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestOnlyTheOwnPageOfSomebodyWhoMayMuteReadsSCOM(t *testing.T) {
	n := acted()
	n.operators = "s3cret"
	h := n.handler("reader")
	operator := logOnWith(t, h, "s3cret")
	for name, c := range map[string]struct {
		change    []func(*http.Request)
		wantReads int32
	}{
		"an operator":         {[]func(*http.Request){operator}, 1},
		"a reader":            {[]func(*http.Request){logOnWith(t, h, "reader")}, 0},
		"another site's page": {[]func(*http.Request){operator, header("Sec-Fetch-Site", "cross-site")}, 0},
	} {
		ask(h, "GET", "/act/mute?host=web01", c.change...)
		if got := n.previews.Swap(0); got != c.wantReads {
			t.Errorf("%s: got %d reads, want %d", name, got, c.wantReads)
		}
	}
}

func TestAPreviewOrARefusalKeepsWhatWasTyped(t *testing.T) {
	for field, wantCode := range map[string]int{"preview": 200, "from": 422} {
		n := acted()
		typed := url.Values{field: {"true"}, "host": {"web01"}, "for": {"1 day"}, "end": {"monitors"}, "author": {"<Ann>"}}
		got := press(t, n.handler(""), "/act/mute", typed)
		if got.Code != wantCode || strings.Contains(n.log.String(), " set: ") {
			t.Errorf("%s: got %d and the audit %s, want %d and no mute", field, got.Code, n.log.String(), wantCode)
		}
		for _, want := range []string{"web01</textarea>", `"1 day" selected`, `value="monitors" checked`, `value="&lt;Ann&gt;"`} {
			if !strings.Contains(got.Body.String(), want) {
				t.Errorf("%s: the new form lacks %s", field, want)
			}
		}
	}
}

func TestTheFormAuditsTheAuthorAndShowsAWarning(t *testing.T) {
	n := acted()
	typed := url.Values{"host": {"split"}, "for": {"1 hour"}, "end": {"monitors"}, "author": {" Ann\n"}}
	got := text(press(t, n.handler(""), "/act/mute", typed).Body.String()) + n.log.String()
	for _, want := range []string{"Then unhealthy monitors page", "has not received it", "author: Ann (" + LocalOperator + ")"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestANewMuteNeedsItsAuthorsName(t *testing.T) {
	typed := url.Values{"for": {"1 hour"}, "host": {"web01"}, "author": {" \u00a0 "}}
	got := press(t, acted().handler(""), "/act/new-mute", typed)
	if page := text(got.Body.String()); got.Code != 422 || !strings.Contains(page, "name is blank") {
		t.Errorf("got %d %s", got.Code, page)
	}
}

func TestThePageThatEndsAMuteSaysWhatIsThenSent(t *testing.T) {
	of := func(id string, s v1.MuteSelection, heldBack *int) v1.Mute {
		return v1.Mute{ID: id, MuteSelection: s, Active: true, From: before(time.Hour), Until: before(-time.Hour), HeldBack: heldBack}
	}
	web01 := v1.MuteSelection{Host: "web01"}
	monitors := of("a", web01, new(0))
	monitors.AtEnd = v1.AtEndMonitors
	for _, c := range []struct {
		mutes []v1.Mute
		code  int
		want  string
	}{
		{[]v1.Mute{of("a", web01, new(3))}, 200, "3 open alerts are then sent. That may page somebody."},
		{[]v1.Mute{of("a", web01, new(3))}, 200, "Postponed reminders are counted."},
		{[]v1.Mute{of("a", web01, new(3))}, 200, "close it in SCOM first"},
		{[]v1.Mute{monitors}, 200, "A rule that failed during the mute pages at its next failure."},
		{[]v1.Mute{of("a", web01, new(1)), of("b", web01, new(0))}, 200, "1 open alert is then sent, except any that another mute covers."},
		{[]v1.Mute{of("a", web01, new(0))}, 200, "none is then sent"},
		{[]v1.Mute{of("a", web01, nil)}, 200, "has not told how many"},
		{[]v1.Mute{of("a", v1.MuteSelection{Alarms: true}, new(0))}, 200, "its alarm may be sent at once"},
		{[]v1.Mute{{ID: "a", MuteSelection: web01}}, 200, "It is cancelled"},
		{[]v1.Mute{{ID: "a", MuteSelection: web01, Schedule: "Sun 02:00-06:00 UTC"}}, 409, "MuteWindows"},
		{nil, 404, "may have ended already"},
	} {
		n := acted()
		n.status.Mutes = c.mutes
		got := openAct(n.handler(""), "/act/end-mute?id=a")
		if got.Code != c.code || !strings.Contains(got.Body.String(), c.want) {
			t.Errorf("%+v: got %d, want %d with %q", c.mutes, got.Code, c.code, c.want)
		}
	}
}
