package normalise

import (
	"slices"
	"strings"
	"sync"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"scomconnector/poller/alert"
)

// filter is a compiled Filter, or a part of one.
type filter struct {
	*expression
	// byOperands returns a condition that evaluates the operands of the filter's logical operators
	// one by one. Few alerts need that, so it is compiled on first use.
	byOperands   func() conditionFunc
	usesWorkflow bool
}

func (l *language) newFilter(text string) (*filter, error) {
	x, err := l.compileFilter(text)
	if err != nil {
		return nil, err
	}
	byOperands := sync.OnceValue(func() conditionFunc {
		tree, _ := parser.Parse(text) // cannot fail: the text has just been compiled
		return l.compileOperands(tree.Node)
	})
	return &filter{expression: x, byOperands: byOperands, usesWorkflow: x.workflowNeed() != alert.NeedNothing}, nil
}

// evaluateFilter evaluates f for the loaded alert. The result is mayBeEither if it depends on
// workflow fields that have not been looked up.
func (ev *evaluator) evaluateFilter(f *filter, input filterInput) (truthSet, error) {
	lacksFields := input.workflowMissing && f.usesWorkflow
	if lacksFields || input.withInstance != "" {
		if got := f.byOperands()(ev, input); got != mayBeEither || lacksFields {
			return got, nil
		}
	}
	wanted, err := ev.evalBool(f.expression)
	return truthOf(wanted), err
}

// filterInput is the input of a condition in addition to the alert's fields.
type filterInput struct {
	hostNames
	workflowMissing bool // the fields of the alert's rule or monitor have not been looked up
}

// conditionFunc evaluates a filter or a part of it. The result may be undecided.
type conditionFunc func(*evaluator, filterInput) truthSet

// compileOperands splits a syntax tree at its logical operators, and compiles each operand
// separately. An operand that cannot be compiled or evaluated is undecided.
func (l *language) compileOperands(node ast.Node) conditionFunc {
	switch x := node.(type) {
	case *ast.UnaryNode:
		if x.Operator == "not" || x.Operator == "!" {
			return ifThenElse(l.compileOperands(x.Node), always(mayBeFalse), always(mayBeTrue))
		}
	case *ast.ConditionalNode:
		return ifThenElse(l.compileOperands(x.Cond), l.compileOperands(x.Exp1), l.compileOperands(x.Exp2))
	case *ast.BinaryNode:
		switch x.Operator {
		case "and", "&&":
			return ifThenElse(l.compileOperands(x.Left), l.compileOperands(x.Right), always(mayBeFalse))
		case "or", "||":
			return ifThenElse(l.compileOperands(x.Left), always(mayBeTrue), l.compileOperands(x.Right))
		}
	}

	operand, err := l.compileFilter(node.String())
	if err != nil || !printsExactly(node) {
		return always(mayBeEither)
	}

	evaluate := func(ev *evaluator, input filterInput) truthSet {
		if input.workflowMissing && operand.workflowNeed() != alert.NeedNothing {
			return mayBeEither
		}
		wanted, err := ev.evalBool(operand)
		if err != nil {
			return mayBeEither
		}
		return truthOf(wanted)
	}
	if !slices.Contains(operand.uses, "host") {
		return evaluate
	}
	return retryWithInstance(node, evaluate)
}

// retryWithInstance wraps a condition on host, so that Filters that name an instance of SQL Server
// keep working. A comparison matches if it matches with or without the instance.
//
// Each comparison still has one result, so a Filter and its negation never both select an alert.
// Retrying the whole Filter would break that.
func retryWithInstance(node ast.Node, evaluate conditionFunc) conditionFunc {
	matchResult, isComparison := resultOfMatch(node)
	text := strings.ToUpper(node.String())
	return func(ev *evaluator, input filterInput) truthSet {
		result := evaluate(ev, input)
		matches := isComparison && result == matchResult
		if input.withInstance == "" || matches {
			return result
		}
		if instance := input.withInstance[len(input.host)+1:]; !isComparison &&
			!strings.Contains(text, strings.ToUpper(instance)) {
			return result
		}

		ev.alertEnv.Host = input.withInstance
		result = evaluate(ev, input)
		ev.alertEnv.Host = input.host
		return result
	}
}

// resultOfMatch returns the value that a comparison has when its operands match.
func resultOfMatch(node ast.Node) (match truthSet, isComparison bool) {
	name := ""
	switch x := node.(type) {
	case *ast.BinaryNode:
		name = x.Operator
	case *ast.BuiltinNode:
		name = x.Name
	}
	switch name {
	case "==", "in", "contains", "startsWith", "endsWith", "matches", "hasPrefix", "hasSuffix", "any":
		return mayBeTrue, true
	case "!=", "none":
		return mayBeFalse, true
	}
	return 0, false
}

// printsExactly reports whether node.String() parses back to the same tree. expr's printer may drop
// brackets or digits.
func printsExactly(node ast.Node) bool {
	tree, err := parser.Parse(node.String())
	return err == nil && ast.Dump(tree.Node) == ast.Dump(node)
}

func always(result truthSet) conditionFunc {
	return func(*evaluator, filterInput) truthSet { return result }
}

// ifThenElse returns the condition "test ? then : otherwise". If test is undecided, the results of
// both branches are possible.
func ifThenElse(test, then, otherwise conditionFunc) conditionFunc {
	return func(ev *evaluator, input filterInput) (possible truthSet) {
		tested := test(ev, input)
		if tested&mayBeTrue != 0 {
			possible = then(ev, input)
		}
		if tested&mayBeFalse != 0 {
			possible |= otherwise(ev, input)
		}
		return possible
	}
}
