package normalise

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// NearestName returns the name with the smallest edit distance from word, and that distance. It
// ignores letter case, and the first name wins a tie.
func NearestName(word string, names []string) (nearest string, typos int) {
	typos = 1 << 30
	for _, n := range names {
		if d := editDistance(strings.ToLower(word), strings.ToLower(n)); d < typos {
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

// editDistance counts the insertions, deletions, replacements and swaps of adjacent bytes that turn
// a into b.
func editDistance(a, b string) int {
	// No known name is longer than this, so the exact distance of a longer text does not matter.
	if len(a) > 64 {
		a = a[:64]
	}

	prev2 := make([]int, len(b)+1)
	prev := make([]int, len(b)+1)
	cur := make([]int, len(b)+1)
	for j := range prev {
		prev[j] = j
	}

	for i := 1; i <= len(a); i++ {
		cur[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			cur[j] = min(prev[j]+1, cur[j-1]+1, prev[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				cur[j] = min(cur[j], prev2[j-2]+1)
			}
		}
		prev2, prev, cur = prev, cur, prev2
	}
	return prev[len(b)]
}
