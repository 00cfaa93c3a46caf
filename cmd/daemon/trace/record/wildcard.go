package record

import "strings"

// Matches reports whether the entry matches all Words of the query.
func (q *Query) Matches(e *Entry) bool {
	return newMatcher(q.Words).matches(e) && q.matchesWildcards(e)
}

// literals returns the lower-case parts of a word between its wildcards.
func literals(word string) []string {
	return strings.FieldsFunc(strings.ToLower(word), func(r rune) bool { return r == '*' })
}

// matchesWildcards reports whether the literals of each word that has a wildcard inside occur in
// order in the host, the name, the object or the ID. It complements matcher.matches and
// decodeMatching, which check only that each literal occurs somewhere.
func (q *Query) matchesWildcards(e *Entry) bool {
	for _, word := range q.Words {
		if !strings.Contains(strings.Trim(word, "*"), "*") {
			continue
		}
		if parts := literals(word); !containsInOrder(e.Host, parts) && !containsInOrder(e.Name, parts) &&
			!containsInOrder(e.Object, parts) && !containsInOrder(e.ID.String(), parts) {
			return false
		}
	}
	return true
}

func containsInOrder(text string, parts []string) bool {
	text = strings.ToLower(text)
	for _, part := range parts {
		var found bool
		_, text, found = strings.Cut(text, part)
		if !found {
			return false
		}
	}
	return true
}
