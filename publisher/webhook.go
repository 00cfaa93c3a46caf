package publisher

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"golang.org/x/net/http/httpguts"

	"scomconnector/poller/alert"
)

// BodyFormat is the JSON structure in which a webhook receives its events.
type BodyFormat string

// The values of BodyFormat. The zero value means BodyList.
const (
	BodyList    BodyFormat = "list"    // [event, event]
	BodyObject  BodyFormat = "object"  // a single event in each request
	BodyWrapped BodyFormat = "wrapped" // {"events": [event, event]}
)

// Webhook is the Kind of a generic receiver of JSON, with configurable headers.
type Webhook struct {
	Body     BodyFormat
	ListName string            // with BodyWrapped: the key of the list; default "events"
	Headers  map[string]string // may hold secrets, and are never shown
	// Fields are extra strings in the body, such as a key, and are never shown. BodyObject adds
	// them to the event, and BodyWrapped puts them next to the list.
	Fields map[string]string
	// SuccessStatuses are the HTTP statuses that mean success, regardless of the body. By default,
	// a 2xx means success unless its body is a web page or reports a failure.
	SuccessStatuses []int

	CloseURL *CloseURL // as in RequestFormat; requires BodyObject
	NoCloses bool      // as in RequestFormat
	Skips    Skips     // as in RequestFormat
}

// RequestFormat implements Kind.
func (w Webhook) RequestFormat() RequestFormat {
	f := w.envelope()
	f.Strict = true
	f.NoGet = true
	f.QuotesReceipts = true
	f.CloseURL = w.CloseURL
	f.NoCloses = w.NoCloses
	f.Skips = w.Skips
	return f
}

func (w Webhook) envelope() RequestFormat {
	switch w.Body {
	case BodyObject:
		if len(w.Fields) > 0 {
			return RequestFormat{Head: w.openObjectWithFields(), MaxEvents: 1, HeadOpensEvent: true}
		}
		return RequestFormat{MaxEvents: 1}
	case BodyWrapped:
		name := cmp.Or(w.ListName, "events")
		quoted, _ := json.Marshal(name) // encoding a string cannot fail
		return RequestFormat{Head: w.openObjectWithFields() + string(quoted) + ":[", Tail: "]}"}
	}
	return RequestFormat{Head: "[", Tail: "]"}
}

// openObjectWithFields returns an opening brace followed by Fields, each with a trailing comma.
func (w Webhook) openObjectWithFields() string {
	text := "{"
	for _, name := range slices.Sorted(maps.Keys(w.Fields)) {
		key, _ := json.Marshal(name)
		value, _ := json.Marshal(w.Fields[name])
		text += string(key) + ":" + string(value) + ","
	}
	return text
}

// isReservedHeader reports whether the HTTP client controls the header.
func isReservedHeader(name string) bool {
	reserved := []string{"Connection", "Content-Encoding", "Content-Length", "Host", "Transfer-Encoding"}
	return slices.Contains(reserved, http.CanonicalHeaderKey(name))
}

// Open implements Kind.
func (w Webhook) Open(cfg SessionConfig) (Session, error) {
	if !slices.Contains([]BodyFormat{"", BodyList, BodyObject, BodyWrapped}, w.Body) {
		return nil, fmt.Errorf("body %q is none of list, object and wrapped", w.Body)
	}
	if len(w.Fields) > 0 && w.Body != BodyObject && w.Body != BodyWrapped {
		return nil, errors.New("a body that is a list has no place for further fields")
	}
	if w.CloseURL != nil && (w.Body != BodyObject || !w.CloseURL.HasSameServer(cfg.URL.String())) {
		return nil, errors.New("the address for closes needs an object as the body, and the server of the other address")
	}
	for name, value := range w.Headers {
		if isReservedHeader(name) {
			return nil, fmt.Errorf("header %s follows from the request and cannot be set", name)
		}
		if !httpguts.ValidHeaderFieldName(name) {
			return nil, fmt.Errorf("%q cannot be the name of a header", name)
		}
		if !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("header %s: its value has a line break or another character that no header may have", name)
		}
	}
	for _, status := range w.SuccessStatuses {
		if status < 200 || status > 599 {
			return nil, errors.New("an accepted status is between 200 and 599")
		}
	}
	return NewSession(w.classify, w.Headers, slices.Collect(maps.Values(w.Fields))...), nil
}

func (w Webhook) classify(res Response) Classification {
	switch {
	case slices.Contains(w.SuccessStatuses, res.Status):
		return Classification{Accepted: true}
	case res.Status == http.StatusFound, res.Status == http.StatusSeeOther:
		return Classification{Summary: "redirects, which is not followed", Cause: alert.CauseWebhookRedirect}
	case len(w.SuccessStatuses) > 0, res.Status < 200, res.Status > 299:
		return Classification{}
	case res.IsHTML && isBlockPage(res.Body):
		return Classification{
			Summary: "returns a web page, probably a web firewall's, instead of a confirmation",
			Cause:   alert.CauseNoReceipt,
		}
	case res.IsHTML:
		return Classification{Summary: "returns a web page instead of a confirmation", Cause: alert.CauseNoReceipt}
	case res.FailureMarker != "":
		return Classification{Summary: "returns " + res.FailureMarker, Cause: alert.CauseNoReceipt}
	}
	if name := findErrorMember(res.Body, res.sentEvent); name != "" {
		return Classification{Summary: `reports an error in "` + name + `"`, Cause: alert.CauseNoReceipt}
	}
	return Classification{Accepted: true}
}
