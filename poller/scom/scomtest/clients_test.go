package scomtest_test

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// The simulator accepts the requests that existing clients send to real consoles.
func TestRequestsOfOtherClientsAreAccepted(t *testing.T) {
	group, object := "2b0fa2cd-9e8c-4c9b-8c8e-f2c6f4d0a001", "d95c4085-20bb-6c5a-0151-7c86f9b14c2f"
	g := scomtest.New(withoutDuplicates(scomtest.Options{Groups: map[string][]string{group: {object}}}))
	in := g.Raise(scomtest.Alert{ObjectID: object, Severity: scomtest.Error, ClassID: object})
	g.Raise(scomtest.Alert{})
	c := g.Console(scomtest.ConsoleOptions{})
	p := serve(t, c)
	credentials := base64.StdEncoding.EncodeToString([]byte(goodLogOn))
	if status, body, _ := p.do("authenticate", []byte("'"+credentials+"'")); status != 200 {
		t.Fatalf("a log-on in single quotes: %d %s", status, body)
	}
	all := p.cookie
	p.cookie = slices.DeleteFunc(slices.Clone(all), func(c *http.Cookie) bool { return c.Name == "SCOM-CSRF-TOKEN" })
	if got := p.alerts("", "id").ids(); len(p.cookie) != 1 || len(got) != 2 {
		t.Errorf("with the token as a header alone: %d cookies, %d alerts", len(p.cookie), len(got))
	}
	if got := p.alerts("", "name").ids(); !slices.Contains(got, in) {
		t.Errorf("rows have their ids, asked for or not: got %q", got)
	}
	for what, q := range map[string]string{
		"a group among the objects": `{"objectIds":{"` + group + `":-1}}`,
		"ClassId":                   `{"criteria":"ClassId = '` + object + `'"}`,
	} {
		_, body, _ := p.do("data/alert", []byte(q))
		var tab table
		if err := json.Unmarshal([]byte(body), &tab); err != nil || !slices.Equal(tab.ids(), []string{in}) {
			t.Errorf("%s: got %s", what, body)
		}
	}
	form := url.Values{"criteria": {"Severity = 2"}, "displayColumns": {"id", "severity"}}
	req, _ := http.NewRequest(http.MethodPost, p.base+"data/alert", strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("SCOM-CSRF-TOKEN", p.token)
	req.AddCookie(p.cookie[0])
	resp, err := p.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var tab table
	if err := json.NewDecoder(resp.Body).Decode(&tab); err != nil || !slices.Equal(tab.ids(), []string{in}) || tab.Rows[0]["severity"] != "Error" {
		t.Errorf("a form: %d, %v, %v", resp.StatusCode, tab.Rows, err)
	}
}

func TestTheTokenLooksLikeARealOne(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{NeedsTokenCookie: true, AcceptsRawToken: true}))
	raw := p.cookie[1].Value
	if !regexp.MustCompile(`^[A-Za-z0-9_-]{40,}%3a[A-Za-z0-9_-]{40,}$`).MatchString(raw) {
		t.Errorf("the cookie holds %s", raw)
	}
	p.token = raw
	if status, _, _ := p.do("resources/alertSeverity", nil); status != 200 {
		t.Errorf("the token as it is in the cookie, where that is taken: %d", status)
	}
	p.cookie = p.cookie[:1]
	if status, _, _ := p.do("resources/alertSeverity", nil); status != 403 {
		t.Errorf("without the cookie, where that is demanded: %d", status)
	}
}

func TestResolutionStatesHaveTheNamesThatAdministratorsGive(t *testing.T) {
	states := scomtest.DefaultStateNames()
	states[236], states[249] = "Ticket created", "Anerkannt"
	g := scomtest.New(withoutDuplicates(scomtest.Options{StateNames: states}))
	for _, n := range []int{0, 236, 249, 42} {
		g.Raise(scomtest.Alert{ResolutionState: n, LastModified: time.Now().Add(time.Duration(n) * time.Second)})
	}
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	shown := func() (list []string) {
		for _, r := range p.alerts("", "resolutionstate").Rows {
			name, _ := r["resolutionstate"].(string)
			list = append(list, name)
		}
		slices.Sort(list)
		return list
	}
	if got := shown(); !slices.Equal(got, []string{"", "Anerkannt", "New", "Ticket created"}) {
		t.Errorf("got %q", got)
	}
	delete(states, 236)
	g.SetStateNames(states)
	if got := shown(); !slices.Equal(got, []string{"", "", "Anerkannt", "New"}) {
		t.Errorf("after a state was deleted: got %q", got)
	}
	if _, list, _ := p.do("resources/alertResolutionStates", nil); !strings.Contains(list, `{"name":"Anerkannt","selected":false,"value":"249"}`) || strings.Contains(list, "Ticket") {
		t.Errorf("the list is %s", list)
	}
	old := loggedOn(t, g.Console(scomtest.ConsoleOptions{NoStateList: true}))
	if status, _, _ := old.do("resources/alertResolutionStates", nil); status != 404 {
		t.Errorf("without the list: %d", status)
	}
}
