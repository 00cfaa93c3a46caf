package normalise

import "github.com/expr-lang/expr/ast"

// leadingHostTest returns the comparison of host with constants that a rewritten filter evaluates
// first, if the filter is false without it. Otherwise it returns nil.
//
// Most teams' Filters begin like that, and it excludes most alerts. Calling it directly takes a
// quarter of the time of the whole filter. It is the function that the filter itself would call.
func leadingHostTest(node ast.Node) func(host string) bool {
	if x, is := node.(*ast.BinaryNode); is && (x.Operator == "and" || x.Operator == "&&") {
		return leadingHostTest(x.Left)
	}
	call, isCall := node.(*ast.CallNode)
	if !isCall {
		return nil
	}
	inserted, isInserted := call.Callee.(*ast.ConstantNode)
	if !isInserted {
		return nil
	}
	if field, is := call.Arguments[0].(*ast.IdentifierNode); !is || field.Value != "host" {
		return nil
	}

	switch test := inserted.Value.(type) {
	case func(any) bool:
		return func(host string) bool { return test(host) }
	case func(a, b any) bool:
		if text, is := call.Arguments[1].(*ast.StringNode); is {
			operand := any(text.Value)
			return func(host string) bool { return test(host, operand) }
		}
	}
	return nil
}
