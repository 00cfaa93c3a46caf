package normalise

import (
	"reflect"

	"github.com/expr-lang/expr/ast"
)

// walk visits the nodes of a syntax tree, children first. A node with several parents, such as a in
// "a ?: b", is visited once for each parent.
func walk(root *ast.Node, visit visitor) { ast.Walk(root, visit) }

// visitor adapts a function to ast.Visitor.
type visitor func(*ast.Node)

// Visit implements ast.Visitor.
func (v visitor) Visit(node *ast.Node) {
	// ast.Walk leaves out a map() that the optimizer has merged into a filter().
	if x, is := (*node).(*ast.BuiltinNode); is {
		ast.Walk(&x.Map, v)
	}
	v(node)
}

// callNode returns a node that calls fn, with the type and location of the node that it replaces.
// Unlike an expr.Function, fn cannot be named in settings, and is called without allocations if its
// type is one of vm.FuncTypes.
func callNode(replaced ast.Node, fn any, arguments ...ast.Node) ast.Node {
	c := &ast.CallNode{Callee: &ast.ConstantNode{Value: fn}, Arguments: arguments}
	c.Callee.SetType(reflect.TypeOf(fn))
	c.SetNature(*replaced.Nature())
	c.SetLocation(replaced.Location())
	return c
}

// loopBody returns the predicate that a function such as any() evaluates for each element, or nil
// if the function has none.
func loopBody(x *ast.BuiltinNode) *ast.Node {
	for _, argument := range x.Arguments {
		if p, is := argument.(*ast.PredicateNode); is {
			return &p.Node
		}
	}
	return nil
}

// isScalar reports whether the node's type is a number or a boolean.
func isScalar(n ast.Node) bool { return n.Type().Kind() <= reflect.Float64 }

func isLiteral(n ast.Node) bool {
	switch n.(type) {
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.NilNode:
		return true
	}
	return false
}

func pointersTo(nodes []ast.Node) []*ast.Node {
	pointers := make([]*ast.Node, len(nodes))
	for i := range nodes {
		pointers[i] = &nodes[i]
	}
	return pointers
}
