package capture

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"scomconnector/poller/scom/rest"
)

// The patterns of JSON keys and values. A string or number is left unmasked only if both its key
// and its format are as expected. The format alone is not enough, because people write anything
// into SCOM's custom fields.
var (
	identifierPattern = regexp.MustCompile(`^[A-Za-z_$.][A-Za-z0-9_$.-]{0,63}$`)
	shortTextPattern  = regexp.MustCompile(`^[^\x00-\x1f]{0,64}$`)
	timeKeyPattern    = regexp.MustCompile(`^(time[a-z]*|expirytime|[a-z]*lastmodified(utc)?)$`)
	timeValuePattern  = regexp.MustCompile(`^(/Date\()?[0-9 :./TZ+-]{0,40}(\)/|[AP]M)?$`)
	guidPattern       = regexp.MustCompile(`[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){3}-?[0-9a-fA-F]{12}`)
	guidValuePattern  = regexp.MustCompile(`^[{( ]?` + guidPattern.String() + `[}) ]?$`)
	digitPattern      = regexp.MustCompile(`[0-9]`)
)

// keptKeys are the keys, in lower case, whose values are left unmasked, because SCOM defines these
// values and they reveal nothing about the site.
var keptKeys = []string{
	"severity", "priority", "resolutionstate", "repeatcount", "ismonitoralert",
	"monitoringobjectinmaintenancemode", "levelid", "role", "sdkversion", "field",
}

// keptKeysByPath lists further keys whose values are left unmasked, but only in the responses of
// one URL path. The empty key stands for a value outside any object.
var keptKeysByPath = map[string][]string{
	rest.PathAuthMode:  {""},
	rest.PathColumns:   {"id"},
	rest.PathStateList: {"name", "value"},
}

// maxDepth limits the nesting of JSON. It is far more than SCOM uses.
const maxDepth = 32

// masker masks the content of one response.
type masker struct {
	redact       func(string) string // see Call.Redact
	guids        *guidMasker
	path         string          // the request's URL path
	isSecretFree map[string]bool // by text, whether redact finds no secret; cached, as redact is slow and keys repeat
	dec          *jsontext.Decoder
	out          []byte // the masked JSON so far
}

// maskBody returns the masked body, which is valid JSON or empty, and a note on anything unusual.
// truncated says that text is only the beginning of the received body.
func (m *masker) maskBody(text []byte, truncated bool) (masked []byte, note string) {
	var notes []string
	text, hasBOM := bytes.CutPrefix(text, []byte("\uFEFF"))
	if hasBOM {
		notes = append(notes, "begins with a byte order mark")
	}

	m.dec = jsontext.NewDecoder(bytes.NewReader(text),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	err := m.appendValue("")
	switch end := m.dec.InputOffset(); {
	case truncated:
		notes = append(notes, fmt.Sprintf("only the first %d bytes are kept", end))
	case len(text) == 0:
	case rest.LooksLikeHTML(text):
		notes = append(notes, "HTML")
	case err != nil: // the decoder's error is left out, because it may quote the body
		notes = append(notes, fmt.Sprintf("not valid JSON after %d bytes", end))
	case len(bytes.TrimSpace(text[end:])) > 0:
		notes = append(notes, "more follows the JSON value")
	}
	return m.out, strings.Join(notes, "; ")
}

// appendValue masks the next value, and appends it to m.out. Even after an error, it has appended
// either valid JSON or nothing.
func (m *masker) appendValue(key string) error {
	if m.dec.StackDepth() > maxDepth {
		return errors.New("nested too deeply")
	}
	token, err := m.dec.ReadToken()
	if err != nil {
		return err
	}
	switch token.Kind() {
	case '{':
		return m.appendContainer('{', '}', m.appendMember)
	case '[':
		return m.appendContainer('[', ']', func() error { return m.appendElement(key) })
	case '"':
		m.appendQuoted(m.maskString(key, token.String()))
	case '0':
		m.out = append(m.out, m.maskNumber(key, token.String())...)
	default:
		m.out = append(m.out, token.String()...)
	}
	return nil
}

// appendContainer appends an object or an array, and closes it even after an error.
func (m *masker) appendContainer(begin, end byte, next func() error) (err error) {
	m.out = append(m.out, begin)
	for err == nil && m.dec.PeekKind() != jsontext.Kind(end) {
		before := len(m.out)
		if err = next(); len(m.out) > before {
			m.out = append(m.out, ',')
		}
	}
	m.out = append(bytes.TrimSuffix(m.out, []byte(",")), end)
	if err == nil {
		_, err = m.dec.ReadToken()
	}
	return err
}

// appendMember appends an object's next name and value, or nothing if no value can be read.
func (m *masker) appendMember() error {
	token, err := m.dec.ReadToken()
	if err != nil {
		return err
	}
	name := token.String()
	before := len(m.out)
	if guidValuePattern.MatchString(name) {
		m.appendQuoted(m.maskString("", name))
	} else {
		m.appendQuoted(m.keepIfMatches(identifierPattern, name))
	}
	m.out = append(m.out, ':')
	valueStart := len(m.out)
	if err = m.appendValue(strings.ToLower(name)); len(m.out) == valueStart {
		m.out = m.out[:before]
	}
	return err
}

// appendElement appends an array's next element. It drops a row that truncation has left
// incomplete, because a decoder that later reads the capture would blame SCOM for that row. The
// exception is an array that only wraps the whole response: its one element is kept even if
// incomplete.
func (m *masker) appendElement(key string) error {
	before := len(m.out)
	isTable := m.path == rest.PathAlerts || m.path == rest.PathObjectState
	outermost := isTable && m.dec.StackDepth() == 1
	err := m.appendValue(key)
	if err != nil && !outermost {
		m.out = m.out[:before]
	}
	return err
}

func (m *masker) isKeptKey(key string) bool {
	return slices.Contains(keptKeys, key) || slices.Contains(keptKeysByPath[m.path], key)
}

func (m *masker) maskString(key, text string) string {
	switch {
	case guidValuePattern.MatchString(text):
		return guidPattern.ReplaceAllStringFunc(text, m.guids.mask)
	case m.isKeptKey(key):
		return m.keepIfMatches(shortTextPattern, text)
	case timeKeyPattern.MatchString(key):
		return m.keepIfMatches(timeValuePattern, text)
	}
	return replaceWithXs(text)
}

func (m *masker) maskNumber(key, number string) string {
	if (m.isKeptKey(key) || timeKeyPattern.MatchString(key)) && m.keepIfMatches(shortTextPattern, number) == number {
		return number
	}
	return digitPattern.ReplaceAllString(number, "1")
}

// keepIfMatches returns text unchanged if it matches the pattern and holds no secret, and otherwise
// masks it.
func (m *masker) keepIfMatches(pattern *regexp.Regexp, text string) string {
	if !pattern.MatchString(text) {
		return replaceWithXs(text)
	}
	if _, known := m.isSecretFree[text]; !known {
		m.isSecretFree[text] = m.redact(text) == text
	}
	if !m.isSecretFree[text] {
		return "***" // hides even the length of a password
	}
	return text
}

func replaceWithXs(text string) string { return strings.Repeat("x", utf8.RuneCountInString(text)) }

func (m *masker) appendQuoted(text string) {
	// The only possible error is invalid UTF-8, which AppendQuote has replaced.
	m.out, _ = jsontext.AppendQuote(m.out, text)
}

// guidMasker replaces GUIDs with numbered ones, so that equal GUIDs stay equal. The zero value is
// ready to use.
type guidMasker struct{ numbers map[string]int }

// mask returns the replacement for id. It preserves the hyphens and the letter case, so that the
// capture still shows which formats a decoder must accept. The all-zero GUID means "none", and
// stays unchanged.
func (g *guidMasker) mask(id string) string {
	digits := strings.ToLower(strings.ReplaceAll(id, "-", ""))
	if strings.Trim(digits, "0") == "" {
		return id
	}
	if g.numbers == nil {
		g.numbers = map[string]int{}
	}
	if g.numbers[digits] == 0 {
		g.numbers[digits] = len(g.numbers) + 1
	}

	replacement := fmt.Sprintf("aaaaaaaa-0000-0000-0000-%012d", g.numbers[digits])
	if !strings.Contains(id, "-") {
		replacement = strings.ReplaceAll(replacement, "-", "")
	}
	if id != strings.ToLower(id) {
		return strings.ToUpper(replacement)
	}
	return replacement
}
