package publisher_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

func TestCloseURLRefusesWhatItCannotSendUnchanged(t *testing.T) {
	for text, want := range map[string]string{
		"https://{host}/close":           "field in its host",
		"https://a.test{port}":           "field in its host",
		"a.test/{key}":                   "not a web address",
		"ftp://a.test/{key}":             "not a web address",
		"https://a.test#x/{key}":         "not a web address",
		"https://u:secret@a.test/{key}":  "user name or password",
		"https://a.test/{key":            "does not enclose",
		"https://a.test/{}/close":        "does not enclose",
		"https://a.test/{{key}}":         "does not enclose",
		"https://a.test/my alerts/{key}": "percent-encoded",
		"https://a.test/ä/{key}":         "percent-encoded",
		"https://a.test/%{key}":          "percent-encoded",
		"https://a.test/{key}#top":       "percent-encoded",
	} {
		_, err := publisher.ParseCloseURL(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestCloseURLTakesItsValuesFromTheBody(t *testing.T) {
	closeURL := must(publisher.ParseCloseURL("https://a.test/t%20s/{ticket.key}/close?by={by}&v=1"))
	for body, want := range map[string]string{
		`{"ticket":{"key":"MG::a/b c"},"by":"x&y=+"}`:    "https://a.test/t%20s/MG%3A%3Aa%2Fb%20c/close?by=x%26y%3D%2B&v=1",
		`{"ticket":{"key":9007199254740993},"by":false}`: "https://a.test/t%20s/9007199254740993/close?by=false&v=1",
		`{"ticket":{"key":"..."},"by":"a"}`:              "https://a.test/t%20s/.../close?by=a&v=1",
		`{"ticket":{"key":""},"by":"a"}`:                 "",
		`{"ticket":{"key":"."},"by":"a"}`:                "",
		`{"ticket":{"key":".."},"by":"a"}`:               "",
		`{"ticket":{"key":null},"by":"a"}`:               "",
		`{"ticket":{"key":["a"]},"by":"a"}`:              "",
		`{"ticket":{"Key":"a"},"by":"a"}`:                "",
		`{"ticket":"a","by":"a"}`:                        "",
		`{"ticket":{"key":"a"}}`:                         "",
	} {
		got := ""
		if address, err := closeURL.Expand([]byte(body)); err == nil {
			got = address.String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

// asReceived returns the request to this address as a server reads it from the wire.
func asReceived(t *testing.T, address *url.URL) *http.Request {
	t.Helper()
	var wire bytes.Buffer
	sent := &http.Request{Method: http.MethodPost, URL: address}
	if err := sent.Write(&wire); err != nil {
		t.Fatal(err)
	}
	return must(http.ReadRequest(bufio.NewReader(&wire)))
}

func TestNoValueChangesTheHostOrTheSegmentsOfACloseURL(t *testing.T) {
	pieces := []string{
		"/", "//", `\`, ".", "..", "../", "%", "%2F", "%2e", "?", "#", "&", "=", ";", ":", "@", "+", " ", "\r\n", "\x00",
		"{key}", "http://other.test", "other.test", "[", "ä", "😀", "／", "\u2028", "a",
	}
	templates := []struct {
		text   string
		prefix string // of the value, within its segment
		index  int    // of the segment with the value
	}{
		{text: "https://a.test:8443/{key}?q={key}", index: 1},
		{text: "https://a.test:8443/v2/alerts/{key}/close?q={key}", index: 3},
		{text: "https://a.test:8443/a%2Fb/.{key}/?q={key}", prefix: ".", index: 2},
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var text strings.Builder
		for range 1 + random.IntN(5) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		value := text.String()
		body := must(json.Marshal(map[string]string{"key": value}))

		for _, template := range templates {
			address, err := must(publisher.ParseCloseURL(template.text)).Expand(body)
			if isDots := value == "." || value == ".."; isDots != (err != nil) {
				t.Fatalf("%q in %s: got the error %v", value, template.text, err)
			}
			if err != nil {
				continue
			}
			request := asReceived(t, address)
			path, _, _ := strings.Cut(request.RequestURI, "?")
			segments := strings.Split(path, "/")
			wantSegments := strings.Count(template.text, "/") - 1
			if request.Host != "a.test:8443" || len(segments) != wantSegments {
				t.Fatalf("%q in %s: got %s%s", value, template.text, request.Host, request.RequestURI)
			}
			query := request.URL.Query()
			if must(url.PathUnescape(segments[template.index])) != template.prefix+value || len(query) != 1 || query.Get("q") != value {
				t.Fatalf("%q in %s: the server does not read the value from %s", value, template.text, request.RequestURI)
			}
		}
	}
}

// recordingHook returns the address of a webhook, and a function that lists its requests.
func recordingHook(t *testing.T) (address string, requests func() []string) {
	t.Helper()
	var mu sync.Mutex // guards received
	var received []string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a cut body fails the comparison
		mu.Lock()
		defer mu.Unlock()
		received = append(received, r.RequestURI+" "+string(body))
	}))
	t.Cleanup(server.Close)
	return server.URL, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(received)
	}
}

// eachKindOfEvent has three events that are no closes, followed by four that are.
func eachKindOfEvent() []alert.Event {
	closed := alert.Version{ID: alert.ID{2}, State: alert.StateClosed}
	return []alert.Event{
		{Version: alert.Version{ID: alert.ID{1}}, Body: []byte(`{"key":"open"}`)},
		{Kind: "scom-outage", Body: []byte(`{"key":"alarm"}`)},
		{Version: closed, IsLogEntry: true, Body: []byte(`{"key":"logged"}`)},
		{Version: closed, Body: []byte(`{"key":"close"}`)},
		{Kind: "full", Precaution: true, Body: []byte(`{"key":"clear"}`)},
		{Kind: alert.KindProbe, Body: []byte(`{"key":"probe"}`)},
		{Kind: publisher.KindTest, Body: []byte(`{"key":"test"}`)},
	}
}

func TestEveryKindOfCloseGoesToTheCloseURL(t *testing.T) {
	address, requests := recordingHook(t)
	kind := publisher.Webhook{
		Body:     publisher.BodyObject,
		Fields:   map[string]string{"token": "t"},
		CloseURL: must(publisher.ParseCloseURL(address + "/{key}/close")),
	}
	d := destination(t, publisher.Config{Name: "hook", Kind: kind, Endpoints: []publisher.EndpointConfig{{URL: address + "/new"}}})
	keyless := alert.Event{Version: alert.Version{ID: alert.ID{3}, State: alert.StateClosed}, Body: []byte(`{}`)}

	delivery := d.Publish(t.Context(), append(eachKindOfEvent(), keyless), noOptions)

	check(t, delivery, 7, 1, 0)
	if refusal := delivery.Rejections[0]; refusal.ID != keyless.ID || !refusal.Unsendable {
		t.Errorf("got %+v, want the close without a key as unsendable", refusal)
	}
	var want []string
	for _, key := range []string{"open", "alarm", "logged"} {
		want = append(want, `/new {"token":"t","key":"`+key+`"}`)
	}
	for _, key := range []string{"close", "clear", "probe", "test"} {
		want = append(want, "/"+key+`/close {"token":"t","key":"`+key+`"}`)
	}
	slices.Sort(want) // requests overlap
	if got := slices.Sorted(slices.Values(requests())); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAReceiverThatCanOnlyCreateGetsNoKindOfClose(t *testing.T) {
	for body, want := range map[publisher.BodyFormat][]string{
		publisher.BodyObject:  {`/ {"key":"alarm"}`, `/ {"key":"logged"}`, `/ {"key":"open"}`},
		publisher.BodyList:    {`/ [{"key":"open"},{"key":"alarm"},{"key":"logged"}]`},
		publisher.BodyWrapped: {`/ {"events":[{"key":"open"},{"key":"alarm"},{"key":"logged"}]}`},
	} {
		address, requests := recordingHook(t)
		kind := publisher.Webhook{Body: body, NoCloses: true}
		d := destination(t, publisher.Config{Name: "hook", Kind: kind, Endpoints: []publisher.EndpointConfig{{URL: address}}})

		delivery := d.Publish(t.Context(), eachKindOfEvent(), noOptions)

		if got := slices.Sorted(slices.Values(requests())); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
		if got := delivery.Results[3:]; !slices.Equal(got, slices.Repeat([]alert.EventResult{alert.EventUnneeded}, 4)) {
			t.Errorf("%s: got the verdicts %v for the closes, want Unneeded", body, got)
		}
	}
}
