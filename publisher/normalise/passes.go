package normalise

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// passes reports whether a filter could let an open alert through. It tries all combinations of the
// fields that have few values; a condition on other fields may be true or false. Many people write
// && when they mean ||, and then no alert gets through.
func passes(filter ast.Node) bool {
	for _, severity := range words["severity"] {
		for _, priority := range words["priority"] {
			for flags := range 4 {
				s := sample{
					"severity": severity[0], "priority": priority[0], "closed": false,
					"inMaintenance": flags&1 != 0, "isMonitorAlert": flags&2 != 0,
				}
				if s.judge(filter)&yes != 0 {
					return true
				}
			}
		}
	}
	return false
}

// sample is what is known of an alert.
type sample map[string]any

// answers are the possible results of a condition.
type answers uint8

const (
	no answers = 1 << iota
	yes
	either = no | yes
)

func answer(b bool) answers {
	if b {
		return yes
	}
	return no
}

// judge returns what the condition can be for the sample. comparer has rewritten its comparisons:
// the field is first.
func (s sample) judge(condition ast.Node) answers {
	switch x := condition.(type) {
	case *ast.BoolNode:
		return answer(x.Value)
	case *ast.IdentifierNode:
		if b, known := s[x.Value].(bool); known {
			return answer(b)
		}
	case *ast.UnaryNode:
		if x.Operator == "not" || x.Operator == "!" {
			return s.judge(x.Node).denied()
		}
	case *ast.BinaryNode:
		return s.both(x)
	}
	return either
}

func (a answers) denied() answers { return a&no<<1 | a&yes>>1 }

func (s sample) both(x *ast.BinaryNode) answers {
	switch x.Operator {
	case "and", "&&":
		a, b := s.judge(x.Left), s.judge(x.Right)
		return a&b&yes | (a|b)&no
	case "or", "||":
		a, b := s.judge(x.Left), s.judge(x.Right)
		return (a|b)&yes | a&b&no
	case "==", "in":
		return s.compared(x)
	case "!=":
		return s.compared(x).denied()
	}
	return either
}

// compared is for a field and one constant or a list of them.
func (s sample) compared(x *ast.BinaryNode) answers {
	field, is := x.Left.(*ast.IdentifierNode)
	if !is || s[field.Value] == nil {
		return either
	}
	all := []ast.Node{x.Right}
	if list, is := x.Right.(*ast.ArrayNode); is {
		all = list.Nodes
	}
	unknown := false
	found := slices.ContainsFunc(all, func(n ast.Node) bool {
		switch c := n.(type) {
		case *ast.StringNode:
			return s[field.Value] == any(c.Value)
		case *ast.BoolNode:
			return s[field.Value] == any(c.Value)
		}
		unknown = true
		return false
	})
	if !found && unknown {
		return either
	}
	return answer(found)
}
