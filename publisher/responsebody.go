package publisher

import (
	"bytes"
	"encoding/json"
	"fmt"
	"mime"
	"regexp"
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

func detectBodyKind(contentType string, body []byte) bodyKind {
	body = bytes.TrimPrefix(body, []byte("\xef\xbb\xbf"))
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

// failurePattern finds a failure marker in a response that cannot be parsed, such as a truncated
// one.
var failurePattern = regexp.MustCompile(`(?i)"(success|ok)"\s*:\s*"?false`)

// findFailureMarker returns `"success": false` or `"ok": false` if the JSON object in body has that
// member, or any object in a list has. Otherwise it returns "".
func findFailureMarker(body []byte) string {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\xef\xbb\xbf")))
	startsLikeJSON := len(body) > 0 && (body[0] == '{' || body[0] == '[')
	if !startsLikeJSON {
		return ""
	}

	type reply struct {
		OK      json.RawMessage `json:"ok"`
		Success json.RawMessage `json:"success"`
	}
	var replies []reply
	var err error
	if body[0] == '[' {
		err = json.Unmarshal(body, &replies)
	} else {
		replies = make([]reply, 1)
		err = json.Unmarshal(body, &replies[0])
	}
	if err != nil { // truncated, or a list of something else
		if m := failurePattern.FindSubmatch(body); m != nil {
			return fmt.Sprintf("%q: false", m[1])
		}
		return ""
	}

	isFalse := func(v json.RawMessage) bool { return strings.EqualFold(strings.Trim(string(v), `"`), "false") }
	for _, r := range replies {
		switch {
		case isFalse(r.Success):
			return `"success": false`
		case isFalse(r.OK):
			return `"ok": false`
		}
	}
	return ""
}
