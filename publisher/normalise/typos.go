package normalise

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/hbollon/go-edlib"
)

// NearestName returns the name with the smallest edit distance from word, and that distance. It
// ignores letter case, a swap of adjacent characters is one edit, and the first name wins a tie.
func NearestName(word string, names []string) (nearest string, typos int) {
	// No known name is longer than this, so the exact distance of a longer text does not matter.
	const maxWordBytes = 64
	word = strings.ToLower(word)
	word = word[:min(len(word), maxWordBytes)]

	typos = 1 << 30
	for _, n := range names {
		if d := edlib.OSADamerauLevenshteinDistance(word, strings.ToLower(n)); d < typos {
			nearest = n
			typos = d
		}
	}
	return nearest, typos
}

// unknownNameError returns the error for an unknown name, and suggests the nearest known name.
func unknownNameError(kind, name string, known []string) error {
	nearest, _ := NearestName(name, known)
	return fmt.Errorf("unknown %s %q (nearest: %q)", kind, name, nearest)
}

// plainText matches text without quotes, brackets or backslashes. looksLikeText checks the length
// separately, because a limit in the pattern would cost 4 MB and 10 ms at each start of the
// program.
var plainText = regexp.MustCompile(`^[\pL\pN _.,:/@-]+$`)

// looksLikeText reports whether an invalid expression is probably a fixed text without its quotes.
// That requires that none of its words resembles the name of a field.
func looksLikeText(text string, fields []string) bool {
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return len([]rune(text)) <= 100 && plainText.MatchString(text) && !slices.ContainsFunc(words, func(word string) bool {
		_, typos := NearestName(word, fields)
		return typos <= len(word)/3
	})
}
