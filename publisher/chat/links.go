package chat

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"unicode"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

const (
	// maxMappedLinks keeps an alert within the six buttons that Teams shows in one row.
	maxMappedLinks = 5
	// maxLinkBytes limits the total size of one alert's addresses, so that five alerts fit into a
	// message.
	maxLinkBytes = 1000
	// maxLabelChars limits the label of a link.
	maxLabelChars = 40
)

// Link is an address that a message shows as its label.
type Link struct {
	Address string
	Label   string
}

// linkLines returns a line "ADDRESS LABEL" for each field of Mapping whose whole value is an
// address, within maxMappedLinks and maxLinkBytes. The event keeps these lines apart from its text,
// in which a value with a line break could pose as another field and choose a label.
func linkLines(e *normalise.Event) string {
	var lines []string
	bytesLeft := maxLinkBytes
	// A value that is clipped to this limit exceeds maxLinkBytes, so a truncated address never
	// becomes a link.
	for _, field := range e.MappedFields(2 * maxLinkBytes) {
		address, ok := encodeAddress(field.Text)
		if !ok || len(address) > bytesLeft || len(lines) == maxMappedLinks {
			continue
		}
		bytesLeft -= len(address)
		lines = append(lines, address+" "+labelOf(field.Name))
	}
	return strings.Join(lines, "\n")
}

// parseLinks reads the result of linkLines.
func parseLinks(lines string) []Link {
	var links []Link
	for line := range strings.SplitSeq(lines, "\n") {
		if address, label, ok := strings.Cut(line, " "); ok {
			links = append(links, Link{Address: address, Label: label})
		}
	}
	return links
}

var (
	// webAddress matches one line. Its groups are the scheme, the authority and the rest.
	webAddress = regexp.MustCompile(`^([hH][tT][tT][pP][sS]?://)([\w.~:@%\[\]-]+)([/?#].*)?$`)
	// escapeOrUnsafe matches a percent escape, or a character that needs one.
	escapeOrUnsafe = regexp.MustCompile(`%[[:xdigit:]]{2}|[^\w.~:/?#@!$&'()*+,;=-]`)
)

// encodeAddress returns text as a valid URL, or false if text is not an http or https address. A
// Mapping often appends an alert's name to an address, with characters that would end a link in Slack.
func encodeAddress(text string) (string, bool) {
	parts := webAddress.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return "", false
	}

	address := strings.ToLower(parts[1]) + parts[2] + escapeOrUnsafe.ReplaceAllStringFunc(parts[3], percentEncode)
	parsed, err := url.Parse(address)
	return address, err == nil && parsed.Hostname() != ""
}

// percentEncode encodes one match of escapeOrUnsafe.
func percentEncode(match string) string {
	if len(match) > 1 && match[0] == '%' {
		return match
	}
	var encoded strings.Builder
	for _, b := range []byte(match) {
		fmt.Fprintf(&encoded, "%%%02X", b)
	}
	return encoded.String()
}

// labelOf returns the letters and digits of a field's name, since Slack has no escapes for its markup.
func labelOf(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	if len(words) == 0 {
		return "Link"
	}
	return human.Clip(strings.Join(words, " "), maxLabelChars)
}
