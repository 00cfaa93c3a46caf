package record

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// term is a part of a query that contains no wildcard.
type term struct {
	text     []byte // in lower case
	idDigits string // the term's hex digits, if it could be part of an alert ID
}

// minIDDigits is the fewest hex digits that are matched against alert IDs.
const minIDDigits = 8

func termsOf(words []string) []term {
	terms := make([]term, 0, len(words))
	for _, w := range literals(strings.Join(words, "*")) {
		t := term{text: []byte(w)}
		digits := strings.NewReplacer("-", "", "{", "", "}", "").Replace(string(t.text))
		if len(digits) >= minIDDigits && len(digits) <= 32 && strings.Trim(digits, "0123456789abcdef") == "" {
			t.idDigits = digits
		}
		terms = append(terms, t)
	}
	return terms
}

// matcher matches entries with the terms of a query.
type matcher struct {
	terms     []term
	lowerText []byte     // a buffer for termMask
	masks     []textMask // by position in the current block's text table
}

func newMatcher(words []string) *matcher {
	return &matcher{terms: termsOf(words)}
}

// matches reports whether each term occurs in the entry's host, name, object or ID.
func (m *matcher) matches(e *Entry) bool {
	if len(m.terms) == 0 {
		return true
	}
	mask := m.termMask([]byte(e.Host)) | m.termMask([]byte(e.Name)) | m.termMask([]byte(e.Object))
	return m.hasAllTerms(mask, e.ID[:])
}

// hasAllTerms reports whether each term has its bit in mask, or occurs in the ID.
func (m *matcher) hasAllTerms(mask uint64, id []byte) bool {
	for i, t := range m.terms {
		if mask&(1<<i) == 0 && !hasID(id, t.idDigits) {
			return false
		}
	}
	return true
}

// termMask returns a bit for each term that text contains.
func (m *matcher) termMask(text []byte) (mask uint64) {
	m.lowerText = m.lowerText[:0]
	for _, r := range string(text) {
		m.lowerText = utf8.AppendRune(m.lowerText, unicode.ToLower(r))
	}
	for i, t := range m.terms {
		if bytes.Contains(m.lowerText, t.text) {
			mask |= 1 << i
		}
	}
	return mask
}

// mayMatchBlock reports whether each term may occur in a block's titles or IDs.
func (m *matcher) mayMatchBlock(d *blockDecoder, h *blockHeader, b []byte) (bool, error) {
	if len(m.terms) == 0 {
		return true, nil
	}
	titles, err := d.readTitles(h, b)
	if err != nil {
		return false, err
	}
	lowerASCII(titles)
	occursNowhere := func(t term) bool {
		mayBeInTitles := bytes.Contains(titles, t.text) || bytes.ContainsFunc(t.text, notASCII)
		return !mayBeInTitles && !hasID(alertIDBytes(h, b), t.idDigits)
	}
	return !slices.ContainsFunc(m.terms, occursNowhere), nil
}

// decodeMatching returns the entries of a block that match, and have one of the outcomes. Without
// outcomes, any will do.
func (m *matcher) decodeMatching(d *blockDecoder, h *blockHeader, b []byte, outcomes []alert.Outcome) ([]Entry, error) {
	if mayMatch, err := m.mayMatchBlock(d, h, b); !mayMatch {
		return nil, err
	}
	if err := d.readColumns(h, b); err != nil {
		return nil, err
	}
	recorded, err := d.numbers(h, outcomeColumn)
	isWanted := func(outcome int64) bool {
		return len(outcomes) == 0 || slices.Contains(outcomes, alert.Outcome(outcome))
	}
	if !slices.ContainsFunc(recorded, isWanted) {
		return nil, err
	}

	ids := alertIDBytes(h, b)
	m.masks = m.masks[:0]
	return d.decodeEntries(h, b, func(i int, row textRow) bool {
		id := ids[i*len(alert.ID{}):][:len(alert.ID{})]
		return isWanted(recorded[i]) && m.hasAllTerms(m.titleMask(d, &row), id)
	})
}

// textMask caches the termMask of a text, which many entries of a block share.
type textMask struct {
	mask    uint64
	isKnown bool
}

// titleMask returns a bit for each term that occurs in an entry's host, name or object.
func (m *matcher) titleMask(d *blockDecoder, row *textRow) (mask uint64) {
	if len(m.terms) == 0 {
		return 0
	}
	if len(m.masks) == 0 {
		m.masks = append(m.masks, make([]textMask, len(d.texts))...)
	}

	for _, column := range titleColumns {
		cached := &m.masks[row[column]]
		if !cached.isKnown {
			*cached = textMask{mask: m.termMask(d.texts[row[column]]), isKnown: true}
		}
		mask |= cached.mask
	}
	return mask
}

func notASCII(r rune) bool { return r > 127 }

// lowerASCII converts ASCII letters to lower case, in place.
func lowerASCII(b []byte) {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
}

// hasID reports whether the hex digits occur in one of the concatenated IDs.
func hasID(ids []byte, digits string) bool {
	if digits == "" {
		return false
	}
	if whole, err := hex.DecodeString(digits); err == nil && len(whole) == len(alert.ID{}) {
		return bytes.Contains(ids, whole)
	}
	var text [32]byte
	for ; len(ids) > 0; ids = ids[16:] {
		hex.Encode(text[:], ids[:16])
		if strings.Contains(string(text[:]), digits) {
			return true
		}
	}
	return false
}
