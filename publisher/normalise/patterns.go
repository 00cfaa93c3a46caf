package normalise

import (
	"cmp"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode"

	"github.com/expr-lang/expr/ast"
)

var (
	// wildcardForm matches a pattern that has no syntax of a regular expression besides stars and dots.
	wildcardForm = regexp.MustCompile(`^[\pL\pN _.*-]+$`)
	// questionMarks matches a name with wildcards for single characters, such as web??. One question
	// mark alone may be meant, as in https?.
	questionMarks = regexp.MustCompile(`^[\pL\pN _.-]+\?\?[\pL\pN _.?-]*$`)
	// windowsNameInPattern matches a drive, or a name in capitals, that is followed by one backslash
	// and a word, as in D:\data or CONTOSO\tom. In small letters it matches only a service account,
	// because is\sdown means a blank.
	windowsNameInPattern = regexp.MustCompile(`(?:\b[A-Za-z]:|[A-Z][A-Z0-9]+)(\\[A-Za-z])[A-Za-z]+|\w+(\\s)vc`)
)

// patternMistakes finds the constant patterns of matches that do not mean what their author has typed.
// Each error also names a spelling for the rare author who does mean the regular expression.
func patternMistakes(root *ast.Node) (mistakes []error) {
	walk(root, func(node *ast.Node) {
		match, isBinary := (*node).(*ast.BinaryNode)
		if !isBinary || match.Operator != "matches" {
			return
		}
		pattern, isConstant := match.Right.(*ast.StringNode)
		if !isConstant {
			return
		}
		if found := windowsNameInPattern.FindStringSubmatch(pattern.Value); found != nil {
			mistakes = append(mistakes, fmt.Errorf(
				"in %s, matches does not read %s as a backslash and a letter: %s. If you mean %[2]s, put it in round brackets",
				found[0], cmp.Or(found[1], found[2]), patternBackslashHint))
		} else if err := wildcardMistake(pattern.Value); err != nil {
			mistakes = append(mistakes, err)
		}
	})
	return mistakes
}

// wildcardMistake returns an error if a star or question mark is meant as a wildcard. 'test*' finds "tes"
// anywhere, and so selects updates01.
func wildcardMistake(pattern string) error {
	advice := "write .* for any text"
	if wildcardForm.MatchString(pattern) && !strings.Contains(pattern, ".*") {
		advice = fmt.Sprintf("write '%s'", wildcardAsRegexp(pattern))
	}
	shown := ClipEscaped(pattern, maxExtraValueBytes)
	if strings.HasPrefix(pattern, "*") {
		return fmt.Errorf("in matches '%s', * is not a wildcard: %s", shown, advice)
	}

	if questionMarks.MatchString(pattern) {
		return fmt.Errorf("in matches '%s', ? is not a wildcard: write . for any character. For an optional one, write {0,1}", shown)
	}

	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil //nolint:nilerr // expr reports the error
	}
	if repeated, found := repeatedNameCharacter(tree); found {
		return fmt.Errorf("in matches '%s', * is not a wildcard, but repeats the %c: %s. To repeat it, write %[2]c{0,}",
			shown, repeated, advice)
	}
	return nil
}

// repeatedNameCharacter finds a star directly after a character that names commonly have.
func repeatedNameCharacter(re *syntax.Regexp) (_ rune, found bool) {
	if re.Op == syntax.OpStar && re.Sub[0].Op == syntax.OpLiteral && len(re.Sub[0].Rune) == 1 {
		r := re.Sub[0].Rune[0]
		if re.Sub[0].Flags&syntax.FoldCase != 0 { // the parser has chosen the capital
			r = unicode.ToLower(r)
		}
		return r, unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_'
	}
	for _, sub := range re.Sub {
		if r, found := repeatedNameCharacter(sub); found {
			return r, true
		}
	}
	return 0, false
}

// wildcardAsRegexp converts a pattern of wildcardForm. It avoids backslashes, which a settings file
// needs eight times.
func wildcardAsRegexp(pattern string) string {
	re := "^" + strings.NewReplacer(".", "[.]", "*", ".*").Replace(pattern) + "$"
	return strings.TrimSuffix(strings.TrimPrefix(re, "^.*"), ".*$")
}
