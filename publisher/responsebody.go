package publisher

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"maps"
	"mime"
	"regexp"
	"slices"
	"strings"
)

// bodyKind is the format of a response body, which may differ from its Content-Type.
type bodyKind uint8

const (
	bodyEmpty bodyKind = iota
	bodyJSON
	bodyHTML
	bodyOther
)

var byteOrderMark = []byte("\xef\xbb\xbf")

func detectBodyKind(contentType string, body []byte) bodyKind {
	body = bytes.TrimPrefix(body, byteOrderMark)
	isTruncated := len(body) > maxResponseBytes
	body = bytes.TrimSpace(body)
	if len(body) == 0 {
		return bodyEmpty
	}
	// Servlet containers label JSON as text/html by default, so the body decides.
	isTruncatedJSON := isTruncated && (body[0] == '{' || body[0] == '[')
	if json.Valid(body) || isTruncatedJSON {
		return bodyJSON
	}
	if isWebPage(contentType, body) {
		return bodyHTML
	}
	return bodyOther
}

var (
	htmlRoot = regexp.MustCompile(`(?i)<(!doctype\s+)?html[\s>]`)
	htmlTag  = regexp.MustCompile(
		`(?i)<(head|body|title|meta|script|iframe|form|input|div|span|center|table|pre|img|h[1-6]|br|p|a|b)[\s/>]`)
)

// isWebPage reports whether body has HTML markup. The header is not enough, because Slack labels
// "ok" as text/html. A receipt in XML is not a web page. body must not be empty.
func isWebPage(contentType string, body []byte) bool {
	mediaType, _, _ := mime.ParseMediaType(contentType)
	if mediaType != "text/html" && body[0] != '<' {
		return false
	}
	isXML := strings.HasSuffix(mediaType, "xml") || bytes.HasPrefix(body, []byte("<?xml"))
	if htmlRoot.Match(body) {
		return true
	}
	return !isXML && htmlTag.Match(body)
}

// blockPage matches the pages with which web firewalls block a request. Some firewalls send them
// with status 200.
var blockPage = regexp.MustCompile(
	`(?i)\b(support|incident|event|request|reference) ?(id|#|number)\b|firewall|was (rejected|blocked)|(been|is) blocked|security policy|access denied`)

func isBlockPage(page []byte) bool { return blockPage.Match(page) }

// jsonObject holds the members of a JSON object, with their names in lower case.
type jsonObject map[string]json.RawMessage

// topLevelObjects returns the JSON object in body, or the objects of the list in body. If the text
// is truncated or invalid, it returns the members up to that point.
func topLevelObjects(body []byte) (objects []jsonObject) {
	dec := jsontext.NewDecoder(bytes.NewBuffer(bytes.TrimPrefix(body, byteOrderMark)),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	objectDepth := 1
	if dec.PeekKind() == '[' {
		objectDepth = 2
	}
	for {
		token, err := dec.ReadToken()
		switch {
		case err != nil:
			return objects
		case dec.StackDepth() != objectDepth:
		case token.Kind() == '{':
			objects = append(objects, jsonObject{})
		case token.Kind() == '[': // a list within the list
			return objects
		default:
			name := strings.ToLower(token.String())
			value, err := dec.ReadValue()
			if err != nil {
				objects[len(objects)-1][name] = json.RawMessage(`"..."`) // a list of errors can be very long
				return objects
			}
			objects[len(objects)-1][name] = value.Clone()
		}
	}
}

// failurePattern finds a failure marker in JSON that cannot be parsed.
var failurePattern = regexp.MustCompile(`(?is)^\s*[{\[].*?"(success|ok)"\s*:\s*"?false`)

// findFailureMarker returns `"success": false` or `"ok": false` if a top-level object in body has
// that member. Otherwise it returns "".
func findFailureMarker(body []byte) string {
	body = bytes.TrimPrefix(body, byteOrderMark)
	for _, object := range topLevelObjects(body) {
		for _, name := range []string{"success", "ok"} {
			if strings.EqualFold(strings.Trim(string(object[name]), `"`), "false") {
				return `"` + name + `": false`
			}
		}
	}
	if !json.Valid(body) {
		if m := failurePattern.FindSubmatch(body); m != nil {
			return `"` + string(m[1]) + `": false`
		}
	}
	return ""
}

var (
	// These match the names of members that are empty on success, such as "errors" and "errcode",
	// and of the members that describe them.
	errorName        = regexp.MustCompile(`^(has|is)?_?err(ors?)?[_-]?(code|no|count)?$`)
	errorMessageName = regexp.MustCompile(`^err(or)?[_-]?(msg|messages?)$`)
	// noError matches the values with which such a member reports success.
	noError = regexp.MustCompile(`(?i)^(0*|200|false|null|none|no errors?|ok|success)$`)
	// failedResult matches the values with which "status" and "result" report a failure.
	failedResult = regexp.MustCompile(`(?i)^"?(error|fail|failed|failure|false)"?$`)
	// successfulResult matches the values with which these two, "success" and "ok" report a success.
	successfulResult = regexp.MustCompile(`(?i)^"?(success|ok|true)"?$`)
)

// findErrorMember returns the name of a top-level member in body that reports an error, or "". It
// ignores the fields of sentEvent if the response repeats them all, because an alert's own status
// may be "error".
func findErrorMember(body, sentEvent []byte) string {
	for _, object := range topLevelObjects(body) {
		if object.errorMember() == "" {
			continue
		}
		if name := object.withoutEchoOf(sentEvent).errorMember(); name != "" {
			return name
		}
	}
	return ""
}

// withoutEchoOf returns the object without the event's fields, if it has all of them.
func (o jsonObject) withoutEchoOf(event []byte) jsonObject {
	rest := maps.Clone(o)
	for _, fields := range topLevelObjects(event) {
		for name := range fields {
			if o[name] == nil {
				return o
			}
			delete(rest, name)
		}
	}
	return rest
}

func (o jsonObject) errorMember() string {
	names := slices.Sorted(maps.Keys(o))
	reportsSuccess := slices.ContainsFunc([]string{"status", "result", "success", "ok"},
		func(name string) bool { return successfulResult.Match(o[name]) })
	for _, name := range names {
		var isError bool
		switch {
		case name == "status", name == "result":
			isError = failedResult.Match(o[name])
		case errorName.MatchString(name):
			isError = hasContent(o[name])
		case errorMessageName.MatchString(name): // beside a success or an error code of 0, it is only a remark
			isError = hasContent(o[name]) && !reportsSuccess && !slices.ContainsFunc(names, errorName.MatchString)
		}
		if isError {
			return name
		}
	}
	return ""
}

// hasContent reports whether a JSON value, or any value within it, says more than "no error".
func hasContent(value json.RawMessage) bool {
	dec := jsontext.NewDecoder(bytes.NewBuffer(value), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return false
		}
		parent, position := dec.StackIndex(dec.StackDepth())
		isName := parent == '{' && position%2 == 1
		isDelimiter := slices.Contains([]jsontext.Kind{'{', '}', '[', ']'}, token.Kind())
		if !isName && !isDelimiter && !noError.MatchString(token.String()) {
			return true
		}
	}
}
