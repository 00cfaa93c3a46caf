package publisher

import (
	stdhtml "html"
	"regexp"
	"strings"
	"unicode"

	"scomconnector/poller/kit/redact"
)

const (
	// maxQuote is what is kept of an answer for a person.
	maxQuote = 1 << 10
	// maxPageQuote is less: a web page says what matters at its beginning.
	maxPageQuote = 300
)

var (
	// unseen are the parts of a page that a browser does not show, and its title, which usually
	// repeats the text.
	unseen = regexp.MustCompile(`(?is)<!--.*?-->|<(head|script|style)\b.*?</(head|script|style)\s*>`)
	inline = regexp.MustCompile(`(?is)</?(a|b|code|em|font|i|span|strong|tt|u|wbr)\b[^>]*>`)
	tag    = regexp.MustCompile(`(?s)<[^>]*>?`)
	// server is how web servers sign the pages that they make themselves.
	server = regexp.MustCompile(`(?i)\b(nginx|openresty|apache)(/[\w.]+)?(\s*\([^)]*\))?(\s+server at \S+ port \d+)?`)
)

// pageText is what a person would read on a web page; empty where that is nothing but the status.
func pageText(page, status string) string {
	text := inline.ReplaceAllString(unseen.ReplaceAllString(page, " "), "") // these do not end a word
	text = strings.Join(strings.Fields(stdhtml.UnescapeString(tag.ReplaceAllString(text, " "))), " ")
	if strings.TrimSpace(server.ReplaceAllString(strings.ReplaceAll(text, status, ""), "")) == "" {
		return ""
	}
	return text
}

// quote makes an answer fit for a person's eyes: short, one line, and without our own secrets,
// which a LAM may well repeat in "invalid token: ...".
func quote(body []byte, page bool, status int, secrets redact.Set) string {
	// Secrets go first: one may look like a tag, or be in UTF-16, and the cut could leave half of one.
	s, most := strings.ToValidUTF8(secrets.Hide(string(body)), "?"), maxQuote
	if page {
		s, most = secrets.Hide(pageText(s, statusText(status))), maxPageQuote
	}
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && !unicode.IsSpace(r) {
			return -1
		}
		return r
	}, s)
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most-3], "") + "..."
	}
	return s
}
