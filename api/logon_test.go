package api

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
)

// fakePeople holds names by the hashes of their tokens.
type fakePeople struct{ byHash sync.Map }

func (p *fakePeople) List() (all []v1.Person) {
	for _, name := range p.byHash.Range {
		all = append(all, v1.Person{Name: name.(string)})
	}
	return all
}

func (p *fakePeople) NameOf(hash string) (string, bool) {
	name, found := p.byHash.Load(hash)
	text, _ := name.(string)
	return text, found
}

func (p *fakePeople) Add(_ context.Context, person v1.Person, hash string) error {
	p.byHash.Store(hash, person.Name)
	return nil
}

func (p *fakePeople) Remove(context.Context, string, string) (string, error) {
	p.byHash.Clear()
	return "", nil
}

func postForm(h http.Handler, target string, form url.Values, change ...func(*http.Request)) *httptest.ResponseRecorder {
	return ask(h, "POST", target, append(change, header("Content-Type", "application/x-www-form-urlencoded"),
		func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(form.Encode())) })...)
}

// logOnWith returns a function that adds the logon's cookie to a request.
func logOnWith(t *testing.T, h http.Handler, token string) func(*http.Request) {
	t.Helper()
	cookies := postForm(h, logonPath, url.Values{"token": {token}}).Result().Cookies()
	if len(cookies) != 1 || !cookies[0].HttpOnly || strings.Contains(cookies[0].Value, token) {
		t.Fatalf("logging on with %s sets %v", token, cookies)
	}
	return func(r *http.Request) { r.AddCookie(cookies[0]) }
}

// pressAs loads a form in a logged-on browser, and submits it.
func pressAs(t *testing.T, h http.Handler, target string, form url.Values, logon func(*http.Request)) *httptest.ResponseRecorder {
	t.Helper()
	code := regexp.MustCompile(`name="code" value="([^"]*)"`).FindStringSubmatch(ask(h, "GET", target, logon).Body.String())
	if code == nil {
		t.Fatalf("%s has no form", target)
	}
	form.Set("code", code[1])
	return postForm(h, target, form, logon)
}

// guarded returns a node with all tokens, and the person Ann, whose token is "anns".
func guarded() (*node, http.Handler) {
	n := acted()
	n.operators, n.muters, n.callers = "operators", "muters", "callers"
	n.people.byHash.Store(TokenHash("anns"), "Ann")
	return n, n.handler("readers")
}

const someAlertPage = "/alerts/5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"

func TestALogonHasTheRightsOfItsTokenButNeverAnOperators(t *testing.T) {
	for token, want := range map[string][3]bool{ // mute, acknowledge, fail over
		"readers": {}, "muters": {true}, "anns": {true, true}, "operators": {true, true},
	} {
		_, h := guarded()
		cookie := logOnWith(t, h, token)
		// A form without a one-time code is refused as expired only after its caller was authorised.
		isAuthorised := func(target, do string) bool {
			return strings.Contains(postForm(h, target, url.Values{"do": {do}}, cookie).Body.String(), "this form has expired")
		}
		transfer := postForm(h, "/act/transfer", nil, cookie)
		got := [3]bool{isAuthorised(someAlertPage, "mute"), isAuthorised(someAlertPage, "acknowledge"), transfer.Code != 401}
		if got != want || ask(h, "GET", "/alerts", cookie).Code != 200 {
			t.Errorf("%s: got the rights %v, want %v and reading", token, got, want)
		}
		if code := ask(h, "POST", "/api/v1"+someAlertPage+"/close", cookie).Code; code != 401 {
			t.Errorf("%s: the API, which has no one-time codes, takes the cookie: %d", token, code)
		}
	}
}

func TestAPersonsTokenCanOnlyReadMuteAcknowledgeAndClose(t *testing.T) {
	_, h := guarded()
	for request, want := range map[string]int{
		"GET /api/v1/alerts": 200, "POST /api/v1" + someAlertPage + "/acknowledge": 200, "POST /api/v1/mutes/computers": 200,
		"POST /api/v1/people/Bob": 403, "PUT /api/v1/config": 403, "POST /api/v1/takeover": 403, "POST /event_post/": 401,
	} {
		method, target, _ := strings.Cut(request, " ")
		if got := ask(h, method, target, header("Authorization", "Bearer anns")); got.Code != want {
			t.Errorf("%s: got %d %s, want %d", request, got.Code, got.Body, want)
		}
	}
}

func TestALogonEndsWithItsTokenOrAfter30Days(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, h := guarded()
		ann, reader := logOnWith(t, h, "anns"), logOnWith(t, h, "readers")
		check := func(when string, h http.Handler, cookie func(*http.Request), want int) {
			got := ask(h, "GET", "/alerts?text=sql", cookie, header("Accept", "text/html"))
			asksForToken := strings.Contains(got.Body.String(), `name="next" value="/alerts?text=sql"`)
			if got.Code != want || asksForToken != (want == 401) || strings.HasPrefix(got.Header().Get("WWW-Authenticate"), "Basic") {
				t.Errorf("%s: got %d %v %.300s, want %d", when, got.Code, got.Header(), got.Body, want)
			}
		}
		synctest.Sleep(logonLifetime - time.Minute)
		check("on another node", n.handler("readers"), reader, 200)
		check("with a new token", n.handler("new"), reader, 401)
		check("with a later end", h, func(r *http.Request) {
			reader(r)
			r.Header.Set("Cookie", strings.Replace(r.Header.Get("Cookie"), ".", ".1", 1))
		}, 401)
		check("as a person", h, ann, 200)
		n.people.byHash.Clear()
		check("as a removed person", h, ann, 401)
		synctest.Sleep(time.Minute)
		check("after 30 days", h, reader, 401)
	})
}

func TestALogonLeadsOnlyToThisNodeAndComesOnlyFromIt(t *testing.T) {
	_, h := guarded()
	for next, want := range map[string]string{
		"/alerts?text=a": "/alerts?text=a", "//example.com": "/", `/\example.com`: "/", "/\t/example.com": "/", "https://example.com": "/",
	} {
		if got := postForm(h, logonPath, url.Values{"token": {"anns"}, "next": {next}}).Header().Get("Location"); got != want {
			t.Errorf("%q leads to %q, want %q", next, got, want)
		}
	}
	foreign := header("Origin", "https://other.example")
	for _, got := range []*httptest.ResponseRecorder{
		postForm(h, logonPath, url.Values{"token": {"anns"}}, foreign),
		postForm(h, "/logoff", nil, foreign),
		postForm(h, logonPath, url.Values{"token": {"callers"}}),
	} {
		if got.Code < 400 || got.Header().Get("Set-Cookie") != "" {
			t.Errorf("got %d %v, want a refusal", got.Code, got.Header())
		}
	}
}

func TestGuessingIsSlowedDownButAnOutdatedScriptLocksNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, h := guarded()
		read := func(token string) int {
			return ask(h, "GET", "/api/v1/status", header("Authorization", "Bearer "+token)).Code
		}
		for range 100 {
			read("outdated")
		}
		before := read("readers")
		for i := range invalidBurst {
			read(strconv.Itoa(i))
		}
		got := []int{before, read("anns"), postForm(h, logonPath, url.Values{"token": {"anns"}}).Code, read("readers")}
		synctest.Sleep(invalidRefillInterval)
		if got, want := append(got, read("anns")), []int{200, 429, 429, 200, 200}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
