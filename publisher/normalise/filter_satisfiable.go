package normalise

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// isSatisfiable reports whether a filter could select an open alert. It tries all combinations of
// the fields that have few values, and treats a condition on any other field as undecided. This
// catches the common mistake of writing && for ||, which selects nothing.
func isSatisfiable(filter ast.Node) bool {
	for _, severity := range enumValues["severity"] {
		for _, priority := range enumValues["priority"] {
			for flags := range 4 {
				sample := sampleAlert{
					"severity": severity[0], "priority": priority[0], "closed": false,
					"inMaintenance": flags&1 != 0, "isMonitorAlert": flags&2 != 0,
				}
				if sample.evaluate(filter)&mayBeTrue != 0 {
					return true
				}
			}
		}
	}
	return false
}

// sampleAlert holds the values of some of an alert's fields, by name. The other fields are unknown.
type sampleAlert map[string]any

// truthSet is the set of the results that a condition may have.
type truthSet uint8

const (
	mayBeFalse truthSet = 1 << iota
	mayBeTrue
	mayBeEither = mayBeFalse | mayBeTrue
)

func truthOf(b bool) truthSet {
	if b {
		return mayBeTrue
	}
	return mayBeFalse
}

// evaluate returns the possible results of the condition for the sample. It expects a tree that
// comparisonRewriter has processed, in which the field is the left operand of each comparison.
func (s sampleAlert) evaluate(node ast.Node) truthSet {
	switch x := node.(type) {
	case *ast.BoolNode:
		return truthOf(x.Value)
	case *ast.IdentifierNode:
		if b, known := s[x.Value].(bool); known {
			return truthOf(b)
		}
	case *ast.UnaryNode:
		if x.Operator == "not" || x.Operator == "!" {
			return s.evaluate(x.Node).negated()
		}
	case *ast.BinaryNode:
		return s.evaluateBinary(x)
	}
	return mayBeEither
}

func (t truthSet) negated() truthSet { return t&mayBeFalse<<1 | t&mayBeTrue>>1 }

func (s sampleAlert) evaluateBinary(x *ast.BinaryNode) truthSet {
	switch x.Operator {
	case "and", "&&":
		left := s.evaluate(x.Left)
		right := s.evaluate(x.Right)
		return left&right&mayBeTrue | (left|right)&mayBeFalse
	case "or", "||":
		left := s.evaluate(x.Left)
		right := s.evaluate(x.Right)
		return (left|right)&mayBeTrue | left&right&mayBeFalse
	case "==", "in":
		return s.evaluateEquality(x)
	case "!=":
		return s.evaluateEquality(x).negated()
	}
	return mayBeEither
}

// evaluateEquality compares a field with one constant, or with a list of constants.
func (s sampleAlert) evaluateEquality(x *ast.BinaryNode) truthSet {
	field, is := x.Left.(*ast.IdentifierNode)
	if !is || s[field.Value] == nil {
		return mayBeEither
	}

	candidates := []ast.Node{x.Right}
	if list, is := x.Right.(*ast.ArrayNode); is {
		candidates = list.Nodes
	}

	hasUnknown := false
	found := slices.ContainsFunc(candidates, func(n ast.Node) bool {
		switch c := n.(type) {
		case *ast.StringNode:
			return s[field.Value] == any(c.Value)
		case *ast.BoolNode:
			return s[field.Value] == any(c.Value)
		}
		hasUnknown = true
		return false
	})
	if !found && hasUnknown {
		return mayBeEither
	}
	return truthOf(found)
}
