package normalise

import (
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"scomconnector/poller/alert"
)

// Priorities are a pager's five priorities, the loudest first. Each has the value that the pager
// gets, followed by other spellings that Mapping may give.
type Priorities [5][]string

// The indices of Priorities that are used without Mapping.
const (
	priorityLoudest = iota
	priorityLoud
	priorityNormal
)

// Parse returns the pager's value for a result of Mapping. A blank result is valid, and has no value.
func (p *Priorities) Parse(text string) (value string, isValid bool) {
	text = strings.TrimSpace(text)
	for _, spellings := range p {
		if slices.ContainsFunc(spellings, func(s string) bool { return strings.EqualFold(s, text) }) {
			return spellings[0], true
		}
	}
	return "", text == ""
}

// String lists the spellings, for a message.
func (p *Priorities) String() string { return strings.Join(slices.Concat(p[:]...), ", ") }

// Priority returns the pager's priority for an open alert. If Mapping gives an unknown value, its
// author has probably wanted a quieter one. A severe alert then gets the second loudest, which still
// notifies people.
func (e *Event) Priority() string {
	priorities := e.Config().Shape.Priorities
	mapped, isValid := priorities.Parse(e.MappedOr("priority", ""))
	switch {
	case mapped != "":
		return mapped
	case e.Severity < 3:
		return priorities[priorityNormal][0]
	case !isValid:
		return priorities[priorityLoud][0]
	}
	return priorities[priorityLoudest][0]
}

func (e *Event) checkPriority() error {
	priorities := e.Config().Shape.Priorities
	mapped := e.MappedOr("priority", "")
	if _, isValid := priorities.Parse(mapped); !isValid {
		return fmt.Errorf("gave %s (accepted: %s)", describeValue(mapped), priorities)
	}
	return nil
}

// ConstantResults returns the constants among which an expression chooses its result, as text.
func ConstantResults(text string) []string {
	tree, err := parser.Parse(text)
	if err != nil {
		return nil
	}
	return constantResults(tree.Node)
}

func constantResults(nodes ...ast.Node) (results []string) {
	for _, node := range nodes {
		switch x := node.(type) {
		case *ast.StringNode:
			results = append(results, x.Value)
		case *ast.IntegerNode, *ast.BoolNode:
			results = append(results, x.String())
		case *ast.IdentifierNode:
			if x.Value == "priority" {
				results = append(results, alert.Low.String(), alert.Normal.String(), alert.High.String())
			}
		case *ast.ConditionalNode:
			results = append(results, constantResults(x.Exp1, x.Exp2)...)
		case *ast.BinaryNode:
			if x.Operator == "??" {
				results = append(results, constantResults(x.Left, x.Right)...)
			}
		case *ast.MemberNode: // a look-up in a table, as in {'High': 1, 'Low': 4}[priority]
			if table, isTable := x.Node.(*ast.MapNode); isTable {
				results = append(results, constantResults(table.Pairs...)...)
			}
		case *ast.PairNode:
			results = append(results, constantResults(x.Value)...)
		}
	}
	return results
}
