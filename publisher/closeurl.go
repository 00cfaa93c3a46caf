package publisher

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
)

// CloseURL is the address to which a webhook's closes are posted. In its path and query, {FIELD}
// stands for a field of the event. It is immutable.
type CloseURL struct {
	server *url.URL // scheme and host only
	// literals surround the fields, so there is one more literal than there are fields.
	literals []string
	fields   []string
}

var (
	placeholder = regexp.MustCompile(`\{([^{}]+)\}`)
	// encodedLiteral matches text that net/url sends unchanged. If a path had any other character,
	// net/url would encode the whole path anew, and a value's %2F would become a slash.
	encodedLiteral = regexp.MustCompile(`^([A-Za-z0-9._~!$&'()*+,;=:@/?-]|%[0-9A-Fa-f]{2})*$`)
)

// ParseCloseURL parses the setting CloseUrl. An error continues a sentence that begins with the
// setting's name. It never quotes the text, which may contain a password.
func ParseCloseURL(text string) (*CloseURL, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	host := rest
	template := ""
	if end := strings.IndexAny(rest, "/?"); end >= 0 {
		host = rest[:end]
		template = rest[end:]
	}
	if strings.ContainsAny(host, "{}") {
		return nil, errors.New("has a field in its host: fields can only be in the path and the query")
	}
	server, err := parseTarget(scheme + "://" + host)
	if err != nil || strings.Contains(host, "#") {
		return nil, errors.New("is not a web address")
	}
	if server.User != nil {
		return nil, errors.New("contains a user name or password, which is not allowed here")
	}

	c := &CloseURL{
		server:   &url.URL{Scheme: server.Scheme, Host: server.Host},
		literals: placeholder.Split(template, -1),
	}
	for _, match := range placeholder.FindAllStringSubmatch(template, -1) {
		c.fields = append(c.fields, match[1])
	}
	for _, literal := range c.literals {
		if strings.ContainsAny(literal, "{}") {
			return nil, errors.New("has a { or } that does not enclose the name of a field")
		}
		if !encodedLiteral.MatchString(literal) {
			return nil, errors.New("has a character that must be percent-encoded, such as a space, # or %")
		}
	}
	return c, nil
}

// Fields returns the names of the fields in the address. Dots separate the names of nested objects.
func (c *CloseURL) Fields() []string { return slices.Clone(c.fields) }

// HasSameServer reports whether the other address has the same scheme, host and port.
func (c *CloseURL) HasSameServer(address string) bool {
	other, err := parseTarget(address)
	if err != nil {
		return false
	}
	return c.server.Scheme == other.Scheme && strings.EqualFold(netfault.HostPort(c.server), netfault.HostPort(other))
}

// Expand returns the address for the close with this body. No value can change the server or the
// number of segments in the path.
func (c *CloseURL) Expand(body []byte) (*url.URL, error) {
	var address strings.Builder
	address.WriteString(c.server.String())
	for i, field := range c.fields {
		value := fieldText(body, field)
		switch value {
		case "":
			return nil, fmt.Errorf("its field %s, which CloseUrl needs, is missing or empty", field)
		case ".", "..": // servers remove such a segment, even if it is percent-encoded
			return nil, fmt.Errorf("its field %s is %q, which cannot be part of CloseUrl", field, value)
		}
		address.WriteString(c.literals[i])
		address.WriteString(percentEncode(value))
	}
	address.WriteString(c.literals[len(c.fields)])
	return parseTarget(address.String())
}

// fieldText returns a string, number or boolean of a JSON object as text. For any other value, and
// for a missing field, it returns "".
func fieldText(body json.RawMessage, path string) string {
	value := body
	for name := range strings.SplitSeq(path, ".") {
		var object map[string]json.RawMessage
		if err := json.Unmarshal(value, &object); err != nil {
			return ""
		}
		value = object[name]
	}

	var decoded any
	if err := json.Unmarshal(value, &decoded); err != nil {
		return ""
	}
	switch decoded := decoded.(type) {
	case string:
		return decoded
	case float64, bool:
		return string(value) // as written, because a float64 would round a long number
	}
	return ""
}

// percentEncode encodes all but the unreserved characters, so the result is safe in a path and in a query.
func percentEncode(value string) string {
	return strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
}

// isCloseOrTest reports whether the event belongs at CloseUrl. A test event is the close of an
// alert that does not exist.
func isCloseOrTest(e *alert.Event) bool {
	return IsClose(e) || e.Kind == KindTest || e.Kind == alert.KindProbe
}

// goesToCloseURL reports whether the request with the picked events is posted to CloseUrl. A
// destination with a CloseUrl gets one event in each request.
func (f *RequestFormat) goesToCloseURL(batch []alert.Event, pick []int) bool {
	return f.CloseURL != nil && len(pick) == 1 && isCloseOrTest(&batch[pick[0]])
}

// trackURLFailure updates failedURLStatus after a request.
func (ep *endpoint) trackURLFailure(out result, toCloseURL bool) {
	switch {
	case toCloseURL && out.class != classAccepted && out.status == ep.failedURLStatus:
		ep.failedURLStatus = 0 // the whole receiver fails, so a close can show its recovery
	case toCloseURL, out.rateLimited():
	case out.class == classAccepted:
		ep.failedURLStatus = 0
	default:
		ep.failedURLStatus = out.status
	}
}

// provesEndpoint reports whether the acceptance of a request shows that the endpoint works. While
// requests to the main address (the setting Url) fail, a close that CloseUrl accepts must neither
// end the outage nor put the blame on the alerts that wait.
func (a *attempt) provesEndpoint(ep *endpoint, batch []alert.Event, pick []int) bool {
	return ep.failedURLStatus == 0 || !a.dest.format.goesToCloseURL(batch, pick)
}

// decideUnpostableCloses sets the result of each close that is not posted, because the receiver
// takes no closes or because the close lacks a field that CloseUrl needs.
func (a *attempt) decideUnpostableCloses() {
	format := &a.dest.format
	if !format.NoCloses && format.CloseURL == nil {
		return
	}
	for i := range a.batch {
		event := &a.batch[i]
		if !isCloseOrTest(event) {
			continue
		}
		if format.NoCloses {
			a.results[i] = alert.EventUnneeded
			continue
		}
		if _, err := format.CloseURL.Expand(event.Body); err != nil {
			a.reject(a.dest.endpoints[0], i, alert.Rejection{
				ResponseText: alert.NotSent + err.Error(),
				Summary:      err.Error(),
				Remedy:       "close it by hand at the destination, and correct Mapping or CloseUrl",
				Unproven:     true,
				Unsendable:   true,
			})
		}
	}
}
