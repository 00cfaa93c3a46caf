package normalise

import (
	"errors"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"scomconnector/poller/alert"
)

// workflowFields are not in SCOM's row, and must be looked up. Until then they are empty in a Mapping, and undecided in a Filter.
var workflowFields = map[string]alert.Need{
	"rule": alert.NeedRule, "ruleName": alert.NeedRule, "managementPack": alert.NeedRule, "targetClass": alert.NeedRule, "knowledge": alert.NeedKnowledge,
}

func (x *expression) need() (most alert.Need) {
	for _, field := range x.uses {
		most = max(most, workflowFields[field])
	}
	return most
}

// Needs says what must be looked up for the expressions.
func (n *Normaliser) Needs() alert.Needs { return n.needs }

// partial is a Filter, or a part of it, for an alert whose workflow is unknown.
type partial func(*runner) answers

// withoutWorkflow takes a Filter apart at its logical operators, until each part either needs the workflow or can be evaluated.
func (l *language) withoutWorkflow(node ast.Node) partial {
	switch x := node.(type) {
	case *ast.UnaryNode:
		if x.Operator == "not" || x.Operator == "!" {
			return choice(l.withoutWorkflow(x.Node), always(no), always(yes))
		}
	case *ast.ConditionalNode:
		return choice(l.withoutWorkflow(x.Cond), l.withoutWorkflow(x.Exp1), l.withoutWorkflow(x.Exp2))
	case *ast.BinaryNode:
		switch x.Operator {
		case "and", "&&":
			return choice(l.withoutWorkflow(x.Left), l.withoutWorkflow(x.Right), always(no))
		case "or", "||":
			return choice(l.withoutWorkflow(x.Left), always(yes), l.withoutWorkflow(x.Right))
		}
	}
	x, err := l.compileFilter(node.String())
	if err != nil || x.need() != alert.NeedNothing || !printsExactly(node) {
		return always(either)
	}
	return func(r *runner) answers {
		wanted, err := r.wants(x)
		if err != nil {
			return either
		}
		return answer(wanted)
	}
}

// printsExactly guards against expr's printer, which may drop brackets or digits.
func printsExactly(node ast.Node) bool {
	tree, err := parser.Parse(node.String())
	return err == nil && ast.Dump(tree.Node) == ast.Dump(node)
}

func always(a answers) partial { return func(*runner) answers { return a } }

func choice(test, then, otherwise partial) partial {
	return func(r *runner) (possible answers) {
		tested := test(r)
		if tested&yes != 0 {
			possible = then(r)
		}
		if tested&no != 0 {
			possible |= otherwise(r)
		}
		return possible
	}
}

var errLookedUpKey = errors.New("identifies the alert at the destination, so it cannot use rule, ruleName, managementPack, targetClass or knowledge: " +
	"a close does not wait for their look-up, and would miss its alert")

func lookedUpKeys(shape *Shape, mapping []mapped) (faults []error) {
	hasID := slices.ContainsFunc(mapping, mapped.usesID)
	for _, m := range mapping {
		isKey := m.isKeyText() || shape.Identifies != nil && shape.Identifies(m.field)
		if shape == Listed { // a name such as team_id is a mere reference if another field has the alert's id
			isKey = keyName.MatchString(m.field) || idName.MatchString(m.field) && (m.usesID() || !hasID)
		}
		if isKey && m.expr.need() != alert.NeedNothing {
			faults = append(faults, &Fault{"Mapping." + m.field, errLookedUpKey})
		}
	}
	return faults
}

// renameVariable keeps "let rule = ..." valid, which releases without these fields have accepted: expr lets no variable hide a field.
func renameVariable(node *ast.Node) {
	let, is := (*node).(*ast.VariableDeclaratorNode)
	if !is || workflowFields[let.Name] == alert.NeedNothing {
		return
	}
	walk(&let.Expr, func(inner *ast.Node) {
		if use, is := (*inner).(*ast.IdentifierNode); is && use.Value == let.Name {
			use.Value += "$"
		}
	})
	let.Name += "$"
}
