package record

import (
	"bytes"
	"encoding/hex"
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

// matcher matches decoded entries. It caches the result for each text, since texts repeat often.
type matcher struct{ termMasks map[string]uint64 }

// matches reports whether each term occurs in the entry's host, name, object or ID.
func (m *matcher) matches(e *Entry, terms []term) bool {
	if len(terms) == 0 {
		return true
	}
	mask := m.termMask(e.Host, terms) | m.termMask(e.Name, terms) | m.termMask(e.Object, terms)
	for i, t := range terms {
		if mask&(1<<i) != 0 {
			continue
		}
		if t.idDigits == "" || !strings.Contains(hex.EncodeToString(e.ID[:]), t.idDigits) {
			return false
		}
	}
	return true
}

// maxCachedMasks limits a matcher's memory.
const maxCachedMasks = 100_000

// termMask returns a bit for each term that text contains.
func (m *matcher) termMask(text string, terms []term) uint64 {
	if mask, known := m.termMasks[text]; known {
		return mask
	}
	if m.termMasks == nil || len(m.termMasks) > maxCachedMasks {
		m.termMasks = map[string]uint64{}
	}
	mask := uint64(0)
	lower := strings.ToLower(text)
	for i, t := range terms {
		if strings.Contains(lower, string(t.text)) {
			mask |= 1 << i
		}
	}
	m.termMasks[text] = mask
	return mask
}

// decodeMatching returns the entries of a block in which each term occurs in the host, the name,
// the object or the ID.
func (d *blockDecoder) decodeMatching(h *blockHeader, b []byte, terms []term) ([]Entry, error) {
	if err := d.readTexts(h, b); err != nil {
		return nil, err
	}
	if len(terms) == 0 {
		return d.decodeEntries(h, b, nil)
	}

	// Skip the block without decoding it if a term occurs nowhere.
	d.lowerCase = append(d.lowerCase[:0], d.textTable.Bytes()...)
	lowerASCII(d.lowerCase)
	for _, t := range terms {
		if !bytes.Contains(d.lowerCase, t.text) && !bytes.ContainsFunc(t.text, notASCII) &&
			!hasID(alertIDBytes(h, b), t.idDigits) {
			return nil, nil
		}
	}

	if err := d.splitTexts(); err != nil {
		return nil, err
	}
	d.computeTermMasks(terms)
	ids := alertIDBytes(h, b)
	return d.decodeEntries(h, b, func(i int, row textRow) bool {
		mask := d.termMasks[row[hostColumn]] | d.termMasks[row[nameColumn]] | d.termMasks[row[objectColumn]]
		for k, t := range terms {
			if mask&(1<<k) == 0 && !hasID(ids[i*len(alert.ID{}):(i+1)*len(alert.ID{})], t.idDigits) {
				return false
			}
		}
		return true
	})
}

// computeTermMasks determines which of a block's texts contain which terms.
func (d *blockDecoder) computeTermMasks(terms []term) {
	d.termMasks = append(d.termMasks[:0], make([]uint64, len(d.texts))...)
	for k, t := range terms {
		needsUnicodeFolding := bytes.ContainsFunc(t.text, notASCII)
		for i, word := range d.texts {
			if needsUnicodeFolding {
				word = []byte(strings.ToLower(string(word)))
			} else {
				d.lowerCase = append(d.lowerCase[:0], word...)
				lowerASCII(d.lowerCase)
				word = d.lowerCase
			}
			if bytes.Contains(word, t.text) {
				d.termMasks[i] |= 1 << k
			}
		}
	}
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
