package normalise

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/redact"
)

const (
	// maxConjuncts limits the conditions of a filter that are evaluated one by one.
	// maxFailedConditions limits those that are reported.
	maxConjuncts        = 50
	maxFailedConditions = 3
	// maxExtraValueBytes is by how much a reported value may be longer than its condition. The
	// limit is relative, so that the value is not cut before the point where the two differ.
	maxExtraValueBytes = 512
)

// conjunct is one of the conditions that must all be true for a filter to select an alert.
type conjunct struct {
	text   string // without credentials in URLs, because any reader of the pages may see it
	filter *filter
}

// FailedCondition is a condition of a filter that was false for an alert, with the values of the
// fields that it uses.
type FailedCondition struct {
	Condition string
	Values    []FieldValue
	Global    bool // the condition belongs to GlobalFilter
}

// Label returns the condition for display in a list of causes. A condition of GlobalFilter is
// prefixed with that key.
func (f FailedCondition) Label() string {
	if f.Global {
		return GlobalFilterKey + ": " + f.Condition
	}
	return f.Condition
}

// FieldValue is a field of an alert as the Filter sees it.
type FieldValue struct{ Field, Value string }

// ConditionComputers is the Condition for an alert whose host the setting Computers does not list.
// The value is stored in records.
const ConditionComputers = "Computers"

// globalMarker follows the condition in FailedCondition.Text if Global is set. The record stores it
// in the form of a value.
var globalMarker = FieldValue{Field: "setting", Value: GlobalFilterKey}

// WhyFiltered returns the reasons why an alert is not selected: Computers, and the first few false
// conditions of Filter and GlobalFilter. Unless is a reason only if there is no other.
func (n *Normaliser) WhyFiltered(a *alert.Alert) []FailedCondition {
	if team := n.TeamOf(a); team != "" {
		return []FailedCondition{{Condition: UnlessKey, Values: []FieldValue{{Field: "destination", Value: team}}}}
	}
	var failed []FailedCondition
	if n.computers != nil && !matchesAnyComputer(n.computers, a) {
		failed = append(failed, FailedCondition{Condition: ConditionComputers})
	}
	for _, s := range n.selectors {
		// GlobalFilter has its own limit, because the user must see every setting that excludes the
		// alert.
		limit := maxFailedConditions
		if s.key == FilterKey {
			limit -= len(failed)
		}
		failed = append(failed, n.failedConditions(s, a, limit)...)
	}
	return failed
}

// failedConditions returns at most limit conditions of a selector that are false for the alert.
func (n *Normaliser) failedConditions(s *selector, a *alert.Alert, limit int) []FailedCondition {
	ev := n.evaluators.Get().(*evaluator)
	defer n.evaluators.Put(ev)
	names := s.hostNamesToExplain(a)
	ev.loadAlert(a, names.host, n.cfg.ManagementGroup)

	var failed []FailedCondition
	for _, cond := range s.conditions() {
		if a.Workflow == nil && cond.filter.usesWorkflow {
			continue
		}
		if result, err := ev.evaluateFilter(cond.filter, filterInput{hostNames: names}); err != nil ||
			result != mayBeFalse || len(failed) == limit {
			continue
		}
		// If the condition is true for the plain host, it failed for the host's name with its
		// instance of SQL Server, so report that name.
		if isTrueForServer, _ := ev.evalBool(cond.filter.expression); isTrueForServer {
			ev.alertEnv.Host = names.withInstance
		}
		failed = append(failed, FailedCondition{
			Condition: cond.text,
			Values:    ev.fieldValues(cond.filter.uses, len(cond.text)+maxExtraValueBytes),
			Global:    s.key == GlobalFilterKey,
		})
		ev.alertEnv.Host = names.host
	}
	return failed
}

// fieldValues returns the named fields of the loaded alert, each shortened to limit bytes. It omits
// description, data and knowledge, which may be confidential.
func (ev *evaluator) fieldValues(names []string, limit int) []FieldValue {
	var values []FieldValue
	fields := reflect.ValueOf(ev.filterEnv).Elem()
	for i, name := range ev.filterFieldNames {
		if name == "description" || name == "data" || name == "knowledge" || !slices.Contains(names, name) {
			continue
		}
		text := strings.ToValidUTF8(fmt.Sprint(fields.Field(i).Interface()), "\uFFFD")
		if len(text) > limit {
			text = human.Truncate(text, limit-len(ellipsis)) + ellipsis
		}
		values = append(values, FieldValue{Field: name, Value: text})
	}
	return values
}

// compileConjuncts splits a filter into its conjuncts, and compiles each. If none of them compiles,
// the whole filter is the only conjunct.
func (l *language) compileConjuncts(filter string) []conjunct {
	tree, err := parser.Parse(filter)
	if err != nil {
		return nil // cannot happen: the filter has been compiled before
	}

	var compiled []conjunct
	for _, node := range appendConjuncts(tree.Node, false, nil) {
		text := node.String()
		if x, err := l.newFilter(text); err == nil && len(compiled) < maxConjuncts {
			compiled = append(compiled, conjunct{text: redact.URLAccounts(text), filter: x})
		}
	}
	if len(compiled) == 0 {
		if x, err := l.newFilter(filter); err == nil {
			compiled = []conjunct{{text: redact.URLAccounts(strings.Join(strings.Fields(filter), " ")), filter: x}}
		}
	}
	return compiled
}

// appendConjuncts appends to dst the conditions that must all be true for node to be true or, if
// negated, to be false.
func appendConjuncts(node ast.Node, negated bool, dst []ast.Node) []ast.Node {
	switch x := node.(type) {
	case *ast.UnaryNode:
		if x.Operator == "not" || x.Operator == "!" {
			return appendConjuncts(x.Node, !negated, dst)
		}
	case *ast.BinaryNode:
		isAnd := x.Operator == "and" || x.Operator == "&&"
		isOr := x.Operator == "or" || x.Operator == "||"
		isConjunction := isAnd
		if negated {
			isConjunction = isOr // De Morgan's law
		}
		if isConjunction {
			return appendConjuncts(x.Right, negated, appendConjuncts(x.Left, negated, dst))
		}
	}
	if negated {
		node = &ast.UnaryNode{Operator: "not", Node: node}
	}
	return append(dst, node)
}

// Text encodes the condition and its values as one line, to be stored in a record.
// ParseFailedCondition decodes it.
func (f FailedCondition) Text() string {
	var b strings.Builder
	b.WriteString(strconv.Quote(f.Condition))
	values := f.Values
	if f.Global {
		values = append([]FieldValue{globalMarker}, values...)
	}
	for _, v := range values {
		b.WriteString(" " + v.Field + "=" + strconv.Quote(v.Value))
	}
	return b.String()
}

// ParseFailedCondition decodes the result of FailedCondition.Text.
func ParseFailedCondition(text string) (f FailedCondition) {
	nextQuoted := func() string {
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			text = ""
			return ""
		}
		text = text[len(quoted):]
		plain, _ := strconv.Unquote(quoted)
		return plain
	}

	f.Condition = nextQuoted()
	for text != "" {
		var v FieldValue
		v.Field, text, _ = strings.Cut(strings.TrimSpace(text), "=")
		v.Value = nextQuoted()
		if v == globalMarker {
			f.Global = true
			continue
		}
		f.Values = append(f.Values, v)
	}
	return f
}
