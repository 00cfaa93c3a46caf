package publisher

import (
	"context"
	"errors"
	"fmt"
	stdhtml "html"
	"net"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
)

// asError returns the result as an error. Its text begins with the summary for the operator, if
// there is one.
func (r result) asError() error {
	switch {
	case r.err != nil && r.err.Error() != r.summary && r.summary != "":
		return fmt.Errorf("%s: %w", r.summaryWithRemedy(), r.err)
	case r.err != nil:
		return r.err
	case r.responseText != "":
		return errors.New(r.summaryWithRemedy() + ": " + r.responseText)
	}
	return errors.New(r.summaryWithRemedy())
}

// responseOrError returns the server's response or the network error. It leaves out an error that
// only repeats the summary.
func (r result) responseOrError() string {
	if r.err != nil && r.err.Error() != r.summary {
		return r.err.Error()
	}
	return r.responseText
}

// summaryWithRemedy returns the summary, followed by the remedy if one is known.
func (r result) summaryWithRemedy() string {
	if remedy := r.cause.RemedyAt(r.endpointName); remedy != "" {
		return r.summary + ": " + remedy
	}
	return r.summary
}

// explainNetworkError returns the result for a request that failed without a response, with a
// summary for the operator.
func explainNetworkError(err error, connectTimeout time.Duration) result {
	out := result{label: labelTransport, err: err}
	if e, ok := errors.AsType[*fileError](err); ok {
		out.label = labelTLS
		out.summary = e.Error()
		out.cause = alert.CauseEndpointCertFile
		out.err = nil
		return out
	}
	if errors.Is(err, errNotPinned) {
		out.label = labelTLS
		out.summary = "presents a different certificate"
		out.cause = alert.CauseEndpointCertChanged
		return out
	}
	if kind, text := netfault.Classify(err); text != "" {
		out.summary = text
		out.cause = kind.EndpointCause()
		if kind.IsTLS() {
			out.label = labelTLS
		}
		if proxyErr, ok := errors.AsType[*netfault.ProxyError](err); ok {
			out.status = proxyErr.Status
			out.err = nil
			if kind != netfault.ProxyBlocks {
				out.label = labelAuth
			}
		}
		return out
	}

	var netErr net.Error
	switch {
	case errors.Is(err, errNoConnection):
		out.label = labelTimeout
		out.summary = fmt.Sprintf("is unreachable: no connection within %v", connectTimeout)
		out.err = nil
		out.cause = alert.CauseEndpointUnreachable
	case errors.Is(err, errNoResponse):
		out.label = labelTimeout
		out.summary = "timed out: it accepted the connection but did not respond"
		out.err = nil
		out.cause = alert.CauseEndpointServerError
	case errors.Is(err, context.Canceled):
		out.label = labelCancelled
		out.summary = "cancelled by the connector"
	case netfault.IsConnectionBroken(err):
		out.summary = "closed the connection without a response"
	case errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &netErr) && netErr.Timeout():
		out.label = labelTimeout
		out.summary = "is unreachable: the connection timed out"
	default:
		out.summary = "is unreachable"
	}
	return out
}

const (
	// maxQuoteBytes is how much of a response is shown to the operator.
	maxQuoteBytes = 1 << 10
	// maxPageQuoteBytes replaces maxQuoteBytes for a web page, whose beginning is what matters.
	maxPageQuoteBytes = 300
)

var (
	// invisibleHTML matches the parts of a page that a browser does not display. That includes the
	// title, which usually repeats the text.
	invisibleHTML = regexp.MustCompile(`(?is)<!--.*?-->|<(head|script|style)\b.*?</(head|script|style)\s*>`)
	inlineTag     = regexp.MustCompile(`(?is)</?(a|b|code|em|font|i|span|strong|tt|u|wbr)\b[^>]*>`)
	anyTag        = regexp.MustCompile(`(?s)<[^>]*>?`)
	// embeddedData matches an image or a font within a page. Searching such data for secrets takes
	// seconds.
	embeddedData = regexp.MustCompile(`;base64,[A-Za-z0-9+/]{256,}`)
	// serverSignature matches the signature that web servers put on their own error pages.
	serverSignature = regexp.MustCompile(
		`(?i)\b(nginx|openresty|apache)(/[\w.]+)?(\s*\([^)]*\))?(\s+server at \S+ port \d+)?`)
)

// pageText returns the visible text of a web page. It returns "" if the page shows only the status
// and the server's signature.
func pageText(page, status string) string {
	text := inlineTag.ReplaceAllString(invisibleHTML.ReplaceAllString(page, " "), "") // inline tags do not separate words
	text = strings.Join(strings.Fields(stdhtml.UnescapeString(anyTag.ReplaceAllString(text, " "))), " ")
	if strings.TrimSpace(serverSignature.ReplaceAllString(strings.ReplaceAll(text, status, ""), "")) == "" {
		return ""
	}
	return text
}

// quoteResponse prepares a response body for display: short, on one line, and with secrets
// redacted. A server may well echo a secret, as in "invalid token: ...".
func quoteResponse(body []byte, isHTML bool, status int, secrets redact.Set) string {
	if isHTML {
		body = embeddedData.ReplaceAll(body, nil)
	}
	// Redact first. A secret may look like a tag or be in UTF-16, and clipping could leave half of
	// it.
	text := strings.ToValidUTF8(secrets.Hide(string(body)), "?")
	limit := maxQuoteBytes
	if isHTML {
		text = secrets.Hide(pageText(text, statusText(status)))
		limit = maxPageQuoteBytes
	}

	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && !unicode.IsSpace(r) {
			return -1
		}
		return r
	}, text)
	text = strings.Join(strings.Fields(text), " ")
	text = redact.URLPasswords(text) // the receiver may quote an event in which a Mapping has put a password
	if len(text) > limit {
		text = strings.ToValidUTF8(text[:limit-3], "") + "..."
	}
	return text
}
