package normalise

import (
	"fmt"
	"strings"

	"github.com/expr-lang/expr/ast"

	"scomconnector/poller/kit/lists"
)

// displayFields hold the names that people copy from a screen, where surplus white space is
// invisible.
var displayFields = []string{"name", "displayName", "objectName", "monitorName", "alertSource", "siteName",
	"rule", "targetClass"}

// ignoreSpaces rewrites a type-checked filter so that comparisons with one of displayFields, or
// with a value derived from one, ignore surplus white space. With ==, != and in, both sides pass
// through OneLine. A function such as split or len gets SCOM's exact spelling.
func ignoreSpaces(root *ast.Node) {
	derived := derivedFrom(root, displayFields)
	walk(root, func(node *ast.Node) {
		x, is := (*node).(*ast.BinaryNode)
		if !is {
			return
		}
		if !derived[x.Left] && !derived[x.Right] {
			return
		}
		switch x.Operator {
		case "==", "!=", "in":
			x.Left = inOneLine(x.Left)
			x.Right = inOneLine(x.Right)
		case "contains", "startsWith", "endsWith", "matches":
			ast.Patch(node, inEitherSpelling(x))
		}
	})
}

// inOneLine returns a node that applies OneLine to the value of n. Literals are converted at once,
// so that the optimizer can still turn a list into a set.
func inOneLine(n ast.Node) ast.Node {
	switch x := n.(type) {
	case *ast.StringNode:
		return &ast.StringNode{Value: OneLine(x.Value)}
	case *ast.ArrayNode:
		list := &ast.ArrayNode{}
		list.Nodes = lists.Map(x.Nodes, inOneLine)
		return list
	}
	return callNode(n, func(v any) any { return mapTexts(v, OneLine) }, n)
}

// inEitherSpelling returns a search that tries the name both as SCOM spells it and as it is
// displayed, because a pattern may rely on the surplus white space. The operands are bound to
// variables, so that nested searches do not double at each level.
func inEitherSpelling(x *ast.BinaryNode) ast.Node {
	exact := *x
	displayed := *x
	var search ast.Node = &ast.BinaryNode{Operator: "or", Left: &exact, Right: &displayed}
	for i, operand := range []*ast.Node{&exact.Left, &exact.Right} {
		if !isFixedText(*operand) {
			name := fmt.Sprint("operand ", i, " at ", x.Location().From)
			search = &ast.VariableDeclaratorNode{Name: name, Value: *operand, Expr: search}
			*operand = &ast.IdentifierNode{Value: name}
		}
	}

	displayed.Left = inOneLine(exact.Left)
	displayed.Right = exact.Right
	// Keep the blanks around a search string such as ' SQL ', which are meant to match a whole
	// word.
	if part, is := x.Right.(*ast.StringNode); is && x.Operator != "matches" {
		displayed.Right = &ast.StringNode{Value: strings.Replace(part.Value, strings.TrimSpace(part.Value),
			OneLine(part.Value), 1)}
	}
	return search
}

// isFixedText reports whether n is a literal, or a concatenation of literals.
func isFixedText(n ast.Node) bool {
	if isLiteral(n) {
		return true
	}
	sum, is := n.(*ast.BinaryNode)
	return is && sum.Operator == "+" && isFixedText(sum.Left) && isFixedText(sum.Right)
}
