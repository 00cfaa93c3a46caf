package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestAnAlertIsOfferedOnlyTheMutesThatCanSelectIt(t *testing.T) {
	clipped := strings.Repeat("x", 199) + "…"
	for _, c := range []struct{ host, name, object, want string }{
		{"web01.contoso.com", "Disk full", "C:", "object both host name"},
		{"web01.contoso.com", "Disk full", "", "both host name"},
		{"सर्वर1.contoso.com", "Disk full", "", "both host name"},
		{"10.0.0.7", "Disk full", "", "both host name"},
		{"2001:db8::7", "Disk full", "", "both host name"},
		{"IF-12", "Interface Status", "IF-12 (00-1B-54-C2-10-80)", "object whole-object name"},
		{"Order Processing", "Slow", "", "object whole-object name"},
		{"web*", "Disk full", "", "object whole-object name"},
		{"Port:1", "Disk full", "", "object whole-object name"},
		{"Ports1..4", "Disk full", "", "object whole-object name"},
		{"unknown", "Disk full", "C:", "object whole-object name"},
		{"unknown", "Disk full", "", "name"},
		{"", "Disk full", "", "name"},
		{"web01", strings.Repeat("語", 256), "", "both host name"},
		{"web01", strings.Repeat("語", 257), "", "host"},
		{"web01", clipped, "C:", "whole-object host"},
		{"web01", "Disk full", clipped, "both host name"},
		{"web01", "Disk full", strings.Repeat("x", 256), "both host name"},
		{"web01", "Disk full", "Bell \uFFFD", "both host name"},
		{"web01", "Bell \uFFFD", "", "host"},
		{"web01", " ", "", "host"},
		{"unknown", "", "", ""},
	} {
		var names []string
		for _, s := range newMuteTarget(formValues{"host": c.host, "alert": c.name, "object": c.object}).scopes() {
			names = append(names, s.name)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%q on %q: %q: got %q, want %q", c.name, c.host, c.object, got, c.want)
		}
	}
}

func TestTheFormOfAMuteIsValidOnlyForWhatItShows(t *testing.T) {
	long := strings.Repeat("x", 100)
	for _, c := range []struct {
		name string
		sent url.Values
		want int
	}{
		{"unchanged", url.Values{"for": {"2 hours"}}, 200},
		{"a wider choice", url.Values{"for": {"2 hours"}, "scope": {"name"}}, 200},
		{"a choice that is not offered", url.Values{"for": {"2 hours"}, "scope": {"object"}}, 400},
		{"another end of the name", url.Values{"for": {"2 hours"}, "alert": {long + "y"}}, 403},
		{"another object", url.Values{"for": {"2 hours"}, "object": {"D:"}}, 403},
		{"an end that is not offered", url.Values{"for": {"2 hours"}, "end": {"none"}}, 400},
		{"a duration that is not offered", url.Values{"for": {"31 days"}}, 400},
		{"a field that is not there", url.Values{"for": {"2 hours"}, "all": {"true"}}, 400},
	} {
		if got := press(t, acted().handler(""), "/act/mute?host=web01&alert="+long, c.sent); got.Code != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got.Code, c.want)
		}
	}
}

func TestOnlyAnOperatorsOwnViewOfAPageReadsSCOM(t *testing.T) {
	operator := header("Authorization", "Bearer s3cret")
	crossSite := header("Sec-Fetch-Site", "cross-site")
	for _, c := range []struct {
		name, token, method string
		change              []func(*http.Request)
		wantReads           int32
	}{
		{"an operator", "s3cret", "GET", []func(*http.Request){operator}, 1},
		{"the node's machine without a token set", "", "GET", nil, 1},
		{"a reader", "s3cret", "GET", nil, 0},
		{"another machine without a token set", "", "GET", []func(*http.Request){from("192.0.2.9:5000")}, 0},
		{"another site's page", "", "GET", []func(*http.Request){crossSite}, 0},
		{"HEAD", "s3cret", "HEAD", []func(*http.Request){operator}, 0},
	} {
		n := acted()
		n.operators = c.token
		h := n.handler("")
		change := append([]func(*http.Request){from("127.0.0.1:50000")}, c.change...)
		for name := range pageActions {
			ask(h, c.method, "http://localhost:8085/act/"+name+"?host=web01", change...)
		}
		if got := n.previews.Load(); got != c.wantReads {
			t.Errorf("%s: got %d reads, want %d", c.name, got, c.wantReads)
		}
	}
}

func TestARefusedFormDoesNotReadSCOMAndKeepsWhatWasTyped(t *testing.T) {
	for target, host := range map[string]string{"/act/mute?host=web01": `value="web01"`, "/act/new-mute": "web01</textarea>"} {
		n := acted()
		n.operators = "s3cret"
		typed := url.Values{"host": {"web01"}, "token": {"wrong"}, "for": {"1 day"}, "end": {"monitors"}, "author": {"<Ann>"}}
		got := press(t, n.handler(""), target, typed)
		if got.Code != 401 || n.previews.Load() != 0 {
			t.Errorf("%s: got %d and %d reads, want 401 and none", target, got.Code, n.previews.Load())
		}
		for _, want := range []string{host, `"1 day" selected`, `value="monitors" checked`, `value="&lt;Ann&gt;"`} {
			if !strings.Contains(got.Body.String(), want) {
				t.Errorf("%s: the new form lacks %s", target, want)
			}
		}
	}
}

func TestAPreviewKeepsWhatWasTypedExceptTheToken(t *testing.T) {
	n := acted()
	n.operators = "s3cret"
	h := n.handler("")
	typed := url.Values{"preview": {"true"}, "token": {"s3cret"}, "scope": {"host"}, "for": {"30 minutes"}, "author": {"Ann"}}
	got := press(t, h, "/act/mute?host=web01&alert=Full", typed)
	const want = "/act/mute?alert=Full&author=Ann&for=30+minutes&host=web01&scope=host"
	if address := got.Header().Get("Location"); got.Code != 303 || address != want {
		t.Fatalf("got %d to %s, want 303 to %s", got.Code, address, want)
	}
	if n.previews.Load() != 0 || strings.Contains(n.log.String(), "page: mute") {
		t.Errorf("got %d reads and the audit %s, want no effect", n.previews.Load(), n.log.String())
	}

	form := openAct(h, want).Body.String()
	for _, kept := range []string{`name="scope" value="host" checked`, `"30 minutes" selected`, `value="Ann"`} {
		if !strings.Contains(form, kept) {
			t.Errorf("the new form lacks %s", kept)
		}
	}
}

func TestBothFormsAuditTheAuthorBesideTheTokenAndShowAWarning(t *testing.T) {
	for _, target := range []string{"/act/mute?host=split", "/act/new-mute?host=split"} {
		n := acted()
		n.operators = "s3cret"
		typed := url.Values{"token": {"s3cret"}, "for": {"1 hour"}, "end": {"monitors"}, "author": {" Ann\n"}}
		got := text(press(t, n.handler(""), target, typed).Body.String())
		for _, want := range []string{"Then unhealthy monitors page", "has not received it"} {
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %q", target, got, want)
			}
		}
		for _, want := range []string{`who="operator token"`, "at its end: monitors; author: Ann (operator token)"} {
			if !strings.Contains(n.log.String(), want) {
				t.Errorf("%s: got the audit %s, want %q", target, n.log.String(), want)
			}
		}
	}
}

func TestBothFormsAndTheirResultsSayThatRepeatsAreHeldBack(t *testing.T) {
	const want = "the mute holds back its next failure"
	for _, target := range []string{"/act/mute?host=web01", "/act/new-mute?host=web01"} {
		h := acted().handler("")
		if form := text(openAct(h, target).Body.String()); !strings.Contains(form, want) {
			t.Errorf("%s: got the form %s, want %q", target, form, want)
		}
		result := press(t, h, target, url.Values{"for": {"1 hour"}})
		if got := text(result.Body.String()); result.Code != 200 || !strings.Contains(got, want) {
			t.Errorf("%s: got the result %d %s, want %q", target, result.Code, got, want)
		}
	}
}

// The leader rejects the object, but accepts the wider choices.
func TestARejectedPreviewLeavesTheOtherChoices(t *testing.T) {
	got := openAct(acted().handler(""), "/act/mute?host=web01&alert=Full&object=rejected").Body.String()
	if !strings.Contains(got, "the object is too long") || !strings.Contains(got, `name="scope" value="both"`) {
		t.Errorf("got %s, want the reason and the other choices", text(got))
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
