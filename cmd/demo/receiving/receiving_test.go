package receiving

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

const (
	routingKey = "simulated00000000000000000000000"
	address    = "http://127.0.0.1:9000"
)

type object = map[string]any

// scene is the page with its simulators, and a node that only counts close requests.
type scene struct {
	*Page
	Options
	t          *testing.T
	requests   atomic.Int32
	nodeStatus atomic.Int32
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t}
	s.nodeStatus.Store(http.StatusOK)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.requests.Add(1)
		w.WriteHeader(int(s.nodeStatus.Load()))
	}))
	t.Cleanup(node.Close)
	s.Options = Options{
		SCOM: scomtest.New(scomtest.Options{}), LAM: publishertest.New(publishertest.Options{}),
		Pager: publishertest.NewPagerDuty(routingKey), Chat: publishertest.NewSlack(), Node: node.URL,
		Mail: publishertest.NewMailServer(publishertest.MailSetup{}),
	}
	s.Page = New(s.Options)
	return s
}

func (s *scene) post(to http.Handler, path string, body object) {
	s.t.Helper()
	text, _ := json.Marshal(body)
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(string(text)))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	to.ServeHTTP(w, r)
	if w.Code/100 != 2 {
		s.t.Fatalf("%s answers %d: %s", path, w.Code, w.Body)
	}
}

func (s *scene) toMoogsoft(id string, severity int, text, link string) {
	s.t.Helper()
	s.post(s.LAM, "/", object{"events": []object{{
		"signature": id, "external_id": id, "severity": severity, "type": text, "source": text, "description": text,
		"custom_info": object{"scom": object{"object": "of " + text, "link": link}},
	}}})
}

// raise has an alert in SCOM, Moogsoft and PagerDuty.
func (s *scene) raise(text, link string) (id string) {
	s.t.Helper()
	id = s.SCOM.Raise(scomtest.Alert{Name: text, Description: text, Severity: scomtest.Error})
	s.toMoogsoft(id, 4, text, link)
	s.post(s.Pager, publishertest.PagerDutyPath, object{
		"routing_key": routingKey, "event_action": "trigger", "dedup_key": "MG::" + id,
		"payload": object{"summary": text, "source": "h", "severity": "error", "custom_details": object{"scomAlertId": id, "description": text}},
	})
	return id
}

func (s *scene) ask(method, url, form string, header http.Header) (status int, page string) {
	r := httptest.NewRequest(method, url, strings.NewReader(form))
	if header != nil {
		r.Header = header
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	body, _ := io.ReadAll(w.Body)
	return w.Code, string(body)
}

func (s *scene) states(id string) string {
	var texts []string
	for _, st := range s.detailOf(id).States[:3] {
		texts = append(texts, st.Text)
	}
	return strings.Join(texts, ", ")
}

// The page changes only the system whose button was pressed. The rest is the connector's work.
func TestAButtonChangesOnlyItsOwnSystem(t *testing.T) {
	for path, want := range map[string]struct {
		states   string
		requests int32
	}{
		"/moogsoft/close":    {states: "Open, Closed by an operator, Triggered", requests: 1},
		"/pagerduty/resolve": {states: "Open, Open, Resolved", requests: 0},
	} {
		s := newScene(t)
		id, other := s.raise("Sales", ""), s.raise("HR", "")
		for range 2 { // as in a double click
			if status, _ := s.ask(http.MethodPost, address+path, "alert="+id, nil); status != http.StatusSeeOther {
				t.Errorf("%s answers %d", path, status)
			}
		}
		if got := s.states(id); got != want.states || s.requests.Load() != want.requests {
			t.Errorf("%s: got %s with %d close requests, want %+v", path, got, s.requests.Load(), want)
		}
		if got := s.states(other); got != "Open, Open, Triggered" {
			t.Errorf("%s: the other alert is %s", path, got)
		}
	}
}

func TestACloseThatTheNodeRefusesLeavesTheAlertOpen(t *testing.T) {
	s := newScene(t)
	id := s.raise("Sales", "")
	s.nodeStatus.Store(http.StatusServiceUnavailable)
	status, page := s.ask(http.MethodPost, address+"/moogsoft/close", "alert="+id, nil)
	if status != http.StatusBadGateway || !strings.Contains(page, "HTTP 503") || s.states(id) != "Open, Open, Triggered" {
		t.Errorf("got %d, and %s:\n%s", status, s.states(id), page)
	}
}

func TestOtherSitesAndBadFormsChangeNothing(t *testing.T) {
	s := newScene(t)
	id := s.raise("Sales", "")
	for name, c := range map[string]struct {
		address, form string
		header        http.Header
		want          int
	}{
		"another site":     {address: address, form: "alert=" + id, header: http.Header{"Sec-Fetch-Site": {"cross-site"}}, want: 403},
		"another port":     {address: address, form: "alert=" + id, header: http.Header{"Sec-Fetch-Site": {"same-site"}}, want: 403},
		"an older browser": {address: address, form: "alert=" + id, header: http.Header{"Origin": {"http://other.example"}}, want: 403},
		"a foreign name":   {address: "http://other.example:9000", form: "alert=" + id, want: 403},
		"no id":            {address: address, form: "alert=x", want: 400},
		"too long":         {address: address, form: "alert=" + id + "&x=" + strings.Repeat("x", maxFormBytes), want: 400},
	} {
		for _, path := range []string{"/moogsoft/close", "/pagerduty/resolve"} {
			if status, _ := s.ask(http.MethodPost, c.address+path, c.form, c.header); status != c.want {
				t.Errorf("%s: %s answers %d, want %d", name, path, status, c.want)
			}
		}
	}
	if got := s.states(id); got != "Open, Open, Triggered" || s.requests.Load() > 0 {
		t.Errorf("the alert is %s, after %d close requests", got, s.requests.Load())
	}
	for url, want := range map[string]int{"http://other.example/": 403, "http://localhost:1/": 200, "http://[::1]:9000/": 200} {
		if status, _ := s.ask(http.MethodGet, url, "", nil); status != want {
			t.Errorf("%s answers %d, want %d", url, status, want)
		}
	}
}

func TestAnAlertsTextStaysText(t *testing.T) {
	s := newScene(t)
	id := s.raise("<img src=x>", "javascript:alert(1)")
	s.post(s.Chat, publishertest.SlackPath, object{"text": "&lt;img src=x&gt;"})
	_, page := s.ask(http.MethodGet, address+"/?alert="+id, "", nil)
	// Twice for SCOM, four times in Moogsoft, twice in PagerDuty, once in Slack.
	if n := strings.Count(page, "&lt;img src=x&gt;"); n != 9 || strings.Contains(page, "<img") || strings.Contains(page, "javascript:") {
		t.Errorf("the text is there %d times, want 9, and no markup:\n%s", n, page)
	}
}

func TestSlackShowsBlocksInPlaceOfTheText(t *testing.T) {
	for post, want := range map[string][]messagePart{
		`{"text": "🟡 a <http://s/1?x&amp;y|Open>\nb http://s/2"}`: {
			{Sign: "warn", Spans: []span{{Text: "a "}, {Text: "Open", URL: "http://s/1?x&y"}, {}}},
			{Spans: []span{{Text: "b "}, {Text: "http://s/2", URL: "http://s/2"}, {}}},
		},
		`{"text": "unseen", "blocks": [{"type": "section", "text": {"text": "✅ a"}}, {"type": "context", "elements": [{"text": "<http://s/1|Open>"}]},
			{"type": "divider"}, {"type": "section", "text": {"text": "b &amp; c"}}]}`: {
			{Sign: "closed", Spans: []span{{Text: "a\n"}, {Text: "Open", URL: "http://s/1"}, {}}},
			{Spans: []span{{Text: "b & c"}}},
		},
	} {
		if got := parseParts([]byte(post)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %q\nwant %q", post, got, want)
		}
	}
}

func TestOnlyOpenAlertsAndTheLastOthersAreKept(t *testing.T) {
	s := newScene(t)
	for i := range 10 * maxKeptClosed {
		s.toMoogsoft(fmt.Sprint("alert ", i), 4, "text", "")
		if i >= maxListedOpen+2 {
			s.toMoogsoft(fmt.Sprint("alert ", i), 0, "text", "")
		}
		s.slack.onEvent(publishertest.Event{Body: []byte(`{"text": "text"}`)})
	}
	const want = maxListedOpen + 2 + maxKeptClosed
	if m := s.Moogsoft; len(m.alerts) != want || len(m.latestByID) != want || len(s.slack.messages) != maxKeptMessages {
		t.Errorf("it keeps %d alerts, %d ids and %d messages", len(m.alerts), len(m.latestByID), len(s.slack.messages))
	}
	if l := s.Moogsoft.list(); len(l.Entries) != maxListedOpen+maxListedClosed || l.Unlisted != "2" {
		t.Errorf("it lists %d alerts, and counts %q more", len(l.Entries), l.Unlisted)
	}
}
