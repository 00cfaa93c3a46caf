package normalise

import (
	"strings"
	"unicode/utf8"
)

// wildcardPattern is a pattern in which * stands for any text, split at each *. It matches in any
// letter case. Regular expressions would cost too much memory and time for hundreds of mutes.
type wildcardPattern []string

func newWildcardPattern(text string) wildcardPattern { return strings.Split(text, "*") }

func (p wildcardPattern) isLiteral() bool { return len(p) == 1 }

func (p wildcardPattern) matches(name string) bool {
	if p.isLiteral() {
		return strings.EqualFold(p[0], name)
	}

	last := len(p) - 1
	rest, found := cutPrefixFold(name, p[0])
	if !found {
		return false
	}
	for _, part := range p[1:last] {
		rest, found = cutAfterFold(rest, part)
		if !found {
			return false
		}
	}
	return hasSuffixFold(rest, p[last])
}

// cutPrefixFold is strings.CutPrefix in any letter case. It compares rune by rune, because the two
// cases of a letter can differ in length.
func cutPrefixFold(text, prefix string) (rest string, found bool) {
	for prefix != "" {
		_, textSize := utf8.DecodeRuneInString(text)
		_, prefixSize := utf8.DecodeRuneInString(prefix)
		if !strings.EqualFold(text[:textSize], prefix[:prefixSize]) {
			return "", false
		}
		text = text[textSize:]
		prefix = prefix[prefixSize:]
	}
	return text, true
}

// cutAfterFold returns the text that follows the first occurrence of part, in any letter case.
func cutAfterFold(text, part string) (rest string, found bool) {
	for start := range text {
		if part != "" && differInAnyCase(text[start], part[0]) {
			continue
		}
		if rest, found := cutPrefixFold(text[start:], part); found {
			return rest, true
		}
	}
	return "", part == ""
}

// differInAnyCase is a quick test for two ASCII characters that cannot match. The two cases of a
// letter differ in one bit.
func differInAnyCase(a, b byte) bool {
	const caseBit = 'a' - 'A'
	return a < utf8.RuneSelf && b < utf8.RuneSelf && a|caseBit != b|caseBit
}

// hasSuffixFold is strings.HasSuffix in any letter case.
func hasSuffixFold(text, suffix string) bool {
	start := len(text)
	for range utf8.RuneCountInString(suffix) {
		_, size := utf8.DecodeLastRuneInString(text[:start])
		start -= size
	}
	return strings.EqualFold(text[start:], suffix)
}
