package normalise

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// Reading says how an expression about alerts is understood. uses are its fields, those of the event as event.NAME. literal is the
// expression with its comparisons rewritten (values.go), and empty if none is. Both are empty if the text does not parse.
func Reading(text string) (uses []string, literal string) {
	tree, err := parser.Parse(text)
	if err != nil {
		return nil, ""
	}
	var v inspector
	ast.Walk(&tree.Node, &v)
	written := tree.Node.String()
	ast.Walk(&tree.Node, &comparer{kinds: ofAlerts.kinds()})
	if read := tree.Node.String(); read != written {
		literal = read
	}
	return slices.Concat(v.names, v.event), literal
}
