package record

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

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

// matcher matches entries with the terms of a query. It caches the result for each text, since
// texts repeat often.
type matcher struct {
	terms     []term
	termMasks map[string]uint64
}

func newMatcher(words []string) *matcher {
	return &matcher{terms: termsOf(words), termMasks: map[string]uint64{}}
}

// matches reports whether each term occurs in the entry's host, name, object or ID.
func (m *matcher) matches(e *Entry) bool {
	if len(m.terms) == 0 {
		return true
	}
	return m.hasAllTerms(m.termMask(e.Host)|m.termMask(e.Name)|m.termMask(e.Object), e.ID[:])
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

// maxCachedMasks limits a matcher's memory.
const maxCachedMasks = 100_000

// termMask returns a bit for each term that text contains.
func (m *matcher) termMask(text string) uint64 {
	if mask, known := m.termMasks[text]; known {
		return mask
	}
	if len(m.termMasks) > maxCachedMasks {
		clear(m.termMasks)
	}
	mask := uint64(0)
	lower := strings.ToLower(text)
	for i, t := range m.terms {
		if strings.Contains(lower, string(t.text)) {
			mask |= 1 << i
		}
	}
	m.termMasks[text] = mask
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
	masks := blockMasks{matcher: m, decoder: d}
	return d.decodeEntries(h, b, func(i int, row textRow) bool {
		id := ids[i*len(alert.ID{}):][:len(alert.ID{})]
		return isWanted(recorded[i]) && m.hasAllTerms(masks.ofTitle(&row), id)
	})
}

// blockMasks caches the termMask of each text of one block by its position, which is faster than by
// the text itself.
type blockMasks struct {
	matcher *matcher
	decoder *blockDecoder
	masks   []uint64
	isKnown []bool
}

// ofTitle returns a bit for each term that occurs in an entry's host, name or object.
func (c *blockMasks) ofTitle(row *textRow) (mask uint64) {
	if len(c.matcher.terms) == 0 {
		return 0
	}
	texts := c.decoder.texts
	if c.masks == nil {
		c.masks = make([]uint64, len(texts))
		c.isKnown = make([]bool, len(texts))
	}

	for _, column := range titleColumns {
		index := row[column]
		if !c.isKnown[index] {
			c.masks[index] = c.matcher.termMask(string(texts[index]))
			c.isKnown[index] = true
		}
		mask |= c.masks[index]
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
