package preview

import (
	"fmt"
	"strings"
	"unicode"

	"scomconnector/poller/kit/redact"
)

// longTextBytes is the length from which texts are compared only by their beginning, so that any
// clause fits into a Filter.
const longTextBytes = 256

// alertPattern describes the alerts that a suggested clause excludes. A nil field matches any text.
// The texts are interned, so patterns can be compared with ==.
type alertPattern struct{ name, host, object *string }

// longTextPrefix cuts a text at the first character boundary at or after longTextBytes. All texts
// that start with the result are cut at the same place.
func longTextPrefix(text string) string {
	for i := range text {
		if i >= longTextBytes {
			return text[:i]
		}
	}
	return text
}

// clause returns a Filter expression that excludes the alerts which match the pattern.
func (p alertPattern) clause() string {
	switch {
	case p.host == nil:
		return notEqualsExpr("name", *p.name)
	case p.name == nil:
		return notEqualsExpr("host", *p.host)
	}
	return fmt.Sprintf("not (%s and %s and %s)", equalsExpr("name", *p.name), equalsExpr("host", *p.host),
		equalsExpr("displayName", *p.object))
}

func equalsExpr(field, text string) string {
	if len(text) >= longTextBytes {
		return field + " startsWith " + quoteLiteral(text)
	}
	return field + " == " + quoteLiteral(text)
}

func notEqualsExpr(field, text string) string {
	if len(text) >= longTextBytes {
		return "not (" + equalsExpr(field, text) + ")"
	}
	return field + " != " + quoteLiteral(text)
}

// quoteLiteral quotes a text for an expression. It writes unprintable characters as numeric
// escapes, because the check command mistakes \n and \t for a Windows name with an unescaped
// backslash.
func quoteLiteral(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\'' || r == '\\':
			b.WriteString(`\` + string(r))
		case unicode.IsPrint(r):
			b.WriteRune(r)
		case r <= unicode.MaxASCII:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u{%x}`, r)
		}
	}
	return "'" + b.String() + "'"
}

// FilterTemplate returns a filter with the word CLAUSE where a clause goes. The clause comes first,
// so that it also removes the alerts that are sent because the rest of the filter fails to
// evaluate.
func FilterTemplate(filter string) string {
	if filter == "" {
		return "CLAUSE"
	}
	if strings.Contains(filter, "//") { // a comment would swallow the bracket
		filter += "\n"
	}
	return "CLAUSE and (" + redact.URLPasswords(filter) + ")"
}
