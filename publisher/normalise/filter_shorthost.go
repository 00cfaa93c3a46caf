package normalise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// matchInAnyDomain rewrites a type-checked filter so that a constant name without a dot equals host
// in any domain, as it does in the setting Computers. Mappings are not rewritten, because a changed
// signature would leave its alert open at the destination.
func (l *language) matchInAnyDomain(root *ast.Node) {
	fields := l.fieldNames()
	dependsOnAlert := derivedFrom(root, fields)
	walk(root, func(node *ast.Node) {
		x, is := (*node).(*ast.BinaryNode)
		if !is || fieldIn(x.Left) != "host" {
			return
		}
		joinOperator := map[string]string{"==": "or", "in": "or", "!=": "and"}[x.Operator]
		if joinOperator == "" || dependsOnAlert[x.Right] || !mayBeShortName(x.Right, fields) {
			return
		}

		short := *x
		short.Left = callNode(x.Left, withoutDomain, x.Left)
		full := *x
		ast.Patch(node, &ast.BinaryNode{Operator: joinOperator, Left: &full, Right: &short})
	})
}

// mayBeShortName reports whether the operand may contain a name without a dot, and uses none of the
// alert's fields.
func mayBeShortName(operand ast.Node, fields []string) bool {
	mayLackDot := false
	isConstant := true
	walk(&operand, func(node *ast.Node) {
		switch x := (*node).(type) {
		case *ast.StringNode:
			mayLackDot = mayLackDot || !strings.Contains(x.Value, ".")
		case *ast.ArrayNode:
		case *ast.IdentifierNode:
			mayLackDot = true
			isConstant = isConstant && !slices.Contains(fields, x.Value)
		default:
			mayLackDot = true
		}
	})
	return mayLackDot && isConstant
}

func withoutDomain(host string) string {
	short, _, _ := strings.Cut(host, ".")
	return cmp.Or(short, host)
}
