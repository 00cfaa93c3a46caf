package normalise

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

const (
	backslashHint        = `for a backslash write \\ in the expression, which is \\\\ in the JSON file`
	patternBackslashHint = "for a path or an account use contains, or write each backslash eight times in the JSON file"
)

var (
	// escapeInWord matches an escape sequence that is rarely intended, or that begins a word, as in
	// C:\temp.
	escapeInWord = regexp.MustCompile(`(\\[abfv]|\\[0-7]{3})|(\\[tnr])\p{Ll}`)
	// escapeAfterWord matches \t, \n or \r directly after a word, as in CONTOSO\t.smith. That makes
	// sense only in a multi-line text.
	escapeAfterWord = regexp.MustCompile(`[^\\]\w(\\[tnr])`)
	// singleBackslashes leaves only the backslashes that begin an escape sequence. It removes
	// doubled backslashes, and restores the sequences that the JSON decoder has turned into control
	// characters.
	singleBackslashes = strings.NewReplacer(`\\`, "/", "\t", `\t`, "\b", `\b`, "\f", `\f`, "\r", `\r`)
)

// backslashWarnings warns of search strings in which the backslash of a Windows name has become an
// escape sequence, as in 'CONTOSO\tom'. It skips strings that the expression only outputs, because
// line breaks are common there.
func backslashWarnings(source string, root *ast.Node, uses []string) []string {
	usesMultilineField := slices.ContainsFunc(uses, func(field string) bool {
		return strings.HasSuffix(field, "description") || field == "data"
	})
	runes := []rune(source)
	var warnings []string

	walk(root, func(node *ast.Node) {
		for _, operand := range searchOperands(*node) {
			if _, is := operand.(*ast.StringNode); !is {
				continue
			}
			written := string(runes[operand.Location().From:operand.Location().To])

			single := singleBackslashes.Replace(written)
			found := escapeInWord.FindStringSubmatch(single)
			if found == nil && !usesMultilineField {
				found = escapeAfterWord.FindStringSubmatch(single)
			}
			if found != nil && !strings.HasPrefix(written, "`") {
				warnings = append(warnings, fmt.Sprintf("in %s, %s is read as one special character: %s",
					ClipEscaped(written, maxExtraValueBytes), strings.Join(found[1:], ""), backslashHint))
			}
		}
	})
	return slices.Compact(warnings)
}

// searchOperands returns the operands that a node compares or searches for, and the elements of
// those that are lists.
func searchOperands(node ast.Node) []ast.Node {
	var operands []ast.Node
	switch x := node.(type) {
	case *ast.BinaryNode:
		if x.Operator != "+" && x.Operator != "??" {
			operands = []ast.Node{x.Left, x.Right}
		}
	case *ast.BuiltinNode:
		if x.Name != "join" {
			operands = slices.Clone(x.Arguments[:min(2, len(x.Arguments))])
		}
	case *ast.VariableDeclaratorNode:
		operands = []ast.Node{x.Value}
	}

	for _, n := range operands {
		if list, is := n.(*ast.ArrayNode); is {
			operands = append(operands, list.Nodes...)
		}
	}
	return operands
}
