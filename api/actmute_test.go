package api

import (
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestAnAlertIsOfferedOnlyTheMutesThatCanSelectIt(t *testing.T) {
	for _, c := range []struct{ host, name, want string }{
		{"web01.contoso.com", "Disk full", "both host name"},
		{"10.0.0.7", "Disk full", "both host name"},
		{"Order Processing", "Disk full", "name"},
		{"web*", "Disk full", "name"},
		{`sql07\PROD`, "Disk full", "name"},
		{"unknown", "Disk full", "name"},
		{"", "Disk full", "name"},
		{"web01", strings.Repeat("語", 256), "both host name"},
		{"web01", strings.Repeat("語", 257), "host"},
		{"web01", "Bell \uFFFD", "host"},
		{"web01", " ", "host"},
		{"a b", "", ""},
	} {
		scopes, _ := muteScopes(fields{"host": c.host, "alert": c.name})
		var names []string
		for _, s := range scopes {
			names = append(names, s.name)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%q on %q: got %q, want %q", c.name, c.host, got, c.want)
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
		{"a wider choice", url.Values{"for": {"2 hours"}, "scope": {"name"}}, 403},
		{"another end of the name", url.Values{"for": {"2 hours"}, "alert": {long + "y"}}, 403},
		{"a duration that is not offered", url.Values{"for": {"31 days"}}, 400},
		{"a field that is not there", url.Values{"for": {"2 hours"}, "all": {"true"}}, 400},
	} {
		if got := press(t, acted().handler(""), "/act/mute?host=web01&alert="+long, c.sent); got.Code != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got.Code, c.want)
		}
	}
}

func TestReadersCannotKeepSCOMBusyWithPreviews(t *testing.T) {
	h := acted().handler("")
	for i := range previewsPerMinute + 1 {
		page := openAct(h, "/act/mute?host=web01").Body.String()
		if got, want := strings.Contains(page, "opened too often"), i == previewsPerMinute; got != want || !codeField.MatchString(page) {
			t.Errorf("page %d: got the limit %v, want %v, and a form", i+1, got, want)
		}
	}
}

func TestThePageThatEndsAMuteSaysWhatIsThenSent(t *testing.T) {
	of := func(id string, s v1.MuteSelection, heldBack *int) v1.Mute {
		return v1.Mute{ID: id, MuteSelection: s, Active: true, From: before(time.Hour), Until: before(-time.Hour), HeldBack: heldBack}
	}
	web01 := v1.MuteSelection{Host: "web01"}
	for _, c := range []struct {
		mutes []v1.Mute
		code  int
		want  string
	}{
		{[]v1.Mute{of("a", web01, new(3))}, 200, "3 open alerts are then sent. That may page somebody."},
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
