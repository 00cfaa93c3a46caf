package normalise

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/checker"
	"github.com/expr-lang/expr/compiler"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/optimizer"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Limits of one expression, which keep a mistake in the settings from making alerts expensive to
// process. Nested loops are rejected too. See also complexity.go and budget.go.
const (
	MaxExpressionBytes = 4096
	maxExpressionNodes = 1000
)

// expression is a compiled expression from the settings, with the results of its analysis.
type expression struct {
	program   *vm.Program
	tooCostly []error  // see costMistakes
	neverTrue []error  // comparisons that can never be true, or never mean what was typed
	warnings  []string // probable mistakes
	guesses   []string // warnings that depend on the site's alerts; see Warning.Guess
	uses      []string // the names that it uses; fields of the event appear as event.NAME
	// shortHostWarnings concern host names without a domain. They apply only to a Mapping, because
	// a Filter matches such names in any domain.
	shortHostWarnings []string
	// usesWholeEvent means that the expression may read fields of the event that uses does not list.
	usesWholeEvent bool
	hostTest       func(host string) bool // see leadingHostTest; nil for a Mapping
}

func (l *language) compileFilter(text string) (*expression, error) {
	parsed, tree, err := l.inspect(text, l.fieldNames())
	if err != nil {
		return nil, err
	}
	if len(parsed.neverTrue) == 0 && !isSatisfiable(tree) {
		parsed.neverTrue = append(parsed.neverTrue,
			errors.New(`is false for every open alert, so nothing would be sent: does it say "and" where "or" is meant?`))
	}
	rewrites := []rewrite{
		l.withComposedAccents(l.matchInAnyDomain, ignoreSpaces, ignoreCase),
		func(root *ast.Node) { parsed.hostTest = leadingHostTest(*root) },
	}
	return l.compile(parsed, text, rewrites, expr.Env(l.filterEnv), expr.AsBool())
}

func (l *language) compileMappingValue(text string) (*expression, error) {
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("empty expression: leave the field out to keep its default")
	}
	knownNames := append(l.fieldNames(), "event")
	parsed, _, err := l.inspect(text, knownNames)
	if err != nil && looksLikeText(text, knownNames) && workflowFields[text] == alert.NeedNothing && !isTitleOrLink(text) {
		return nil, fmt.Errorf(`unknown field %q; a fixed text needs single quotes: "'%[1]s'"`, text)
	}
	if err != nil {
		return nil, err
	}
	parsed.guesses = append(parsed.guesses, parsed.shortHostWarnings...)
	return l.compile(parsed, text, nil, expr.Env(l.mappingEnv))
}

// rewrite modifies a type-checked syntax tree in place.
type rewrite func(root *ast.Node)

// compile sets the program of an expression that inspect has returned.
func (l *language) compile(
	parsed *expression, text string, rewrites []rewrite, options ...expr.Option,
) (_ *expression, err error) {
	options = append(options, expr.DisableBuiltin("now"), truncateFunction, expr.MaxNodes(maxExpressionNodes))
	options = append(options, expr.Patch(visitor(renameVariable)),
		expr.Patch(&comparisonRewriter{fieldKinds: l.fieldKinds}))
	parsed.program, err = buildProgram(text, rewrites, options)
	switch {
	case err != nil && len(parsed.neverTrue) > 0: // neverTrue explains more than expr's type mismatch
		return nil, parsed.neverTrue[0]
	case err != nil:
		return nil, oneLineError(err)
	}
	return parsed, nil
}

// buildProgram is expr.Compile with additional passes. The passes run after the type check, so that
// type errors refer to the text that the user wrote.
func buildProgram(text string, rewrites []rewrite, options []expr.Option) (*vm.Program, error) {
	config := conf.CreateNew()
	for _, option := range options {
		option(config)
	}
	for name := range config.Disabled {
		delete(config.Builtins, name)
	}

	tree, err := checker.ParseCheck(text, config)
	if err != nil {
		return nil, err
	}

	for _, change := range rewrites {
		change(&tree.Node)
	}
	if err := optimizer.Optimize(&tree.Node, config); err != nil {
		if f, is := errors.AsType[*file.Error](err); is {
			return nil, f.Bind(tree.Source)
		}
		return nil, err
	}
	// Check the size again: the optimizer has joined the constant parts of patterns, and
	// ignoreSpaces has doubled searches.
	if exceedsNodeLimit(&tree.Node, 3*maxProgramSize, false) {
		return nil, errTooComplex
	}

	trimSlices(&tree.Node)
	return compiler.Compile(tree, config)
}

// inspect parses an expression, and finds the mistakes that expr misses or explains less clearly.
// The returned expression has no program yet. In the returned tree, the comparisons are rewritten.
func (l *language) inspect(text string, knownNames []string) (*expression, ast.Node, error) {
	if len(text) > MaxExpressionBytes {
		return nil, nil, fmt.Errorf("expression has %d bytes (accepted: up to %d)", len(text), MaxExpressionBytes)
	}
	tree, err := parser.Parse(text)
	if err != nil {
		return nil, nil, oneLineError(err)
	}
	if err := checkComplexity(&tree.Node); err != nil {
		return nil, nil, err
	}

	walk(&tree.Node, renameVariable)
	usage := &inspector{}
	ast.Walk(&tree.Node, usage)
	for _, name := range usage.names {
		isDefined := slices.Contains(knownNames, name) || slices.Contains(usage.variables, name)
		if name == "$env" || !isDefined {
			return nil, nil, unknownFieldError(name, knownNames)
		}
	}
	if usage.err != nil {
		return nil, nil, usage.err
	}

	uses := usage.uses()
	tooCostly := costMistakes(&tree.Node)
	warnings := backslashWarnings(text, &tree.Node, uses)
	comparisons := &comparisonRewriter{fieldKinds: l.fieldKinds}
	ast.Walk(&tree.Node, comparisons)
	return &expression{
		tooCostly:         tooCostly,
		neverTrue:         append(comparisons.neverTrue, patternMistakes(&tree.Node)...),
		warnings:          append(warnings, comparisons.warnings...),
		guesses:           comparisons.guesses,
		shortHostWarnings: comparisons.shortHostWarnings,
		uses:              uses,
		usesWholeEvent:    usage.usesWholeEvent(),
	}, tree.Node, nil
}

// inspector is an ast.Visitor that collects the names in an expression, and detects forbidden
// constructs.
type inspector struct {
	names, variables []string // all identifiers; the names that "let" declares
	eventMembers     []string // fields of the event, as event.NAME
	indirectMembers  []string // event.title or event.link, if .title or .link is read from another value
	err              error    // the last forbidden construct found
}

// Visit implements ast.Visitor. Children are visited before their parent.
func (v *inspector) Visit(node *ast.Node) {
	switch x := (*node).(type) {
	case *ast.IdentifierNode:
		v.names = append(v.names, x.Value)
	case *ast.CallNode:
		if i := slices.Index(v.names, truncateName); i >= 0 && callsTruncate(x) { // a function is not a field
			v.names = slices.Delete(v.names, i, i+1)
		}
	case *ast.MemberNode:
		v.recordMember(x)
	case *ast.VariableDeclaratorNode:
		v.variables = append(v.variables, x.Name)
	case *ast.BuiltinNode:
		if x.Name == "now" {
			v.err = errors.New("now() is refused, since the same alert must always give the same event. A Filter cannot wait: " +
				"a destination's HoldSeconds does. For the time of the change use lastModified")
		}
	case *ast.PredicateNode:
		walk(&x.Node, func(inner *ast.Node) {
			if _, isLoop := (*inner).(*ast.PredicateNode); isLoop {
				v.err = errors.New("a loop within a loop is refused: one alert must not cost unbounded time")
			}
		})
	}
}

// UsedNames lists the names in an expression, with the fields of the event as event.NAME. It is
// empty if the text does not parse.
func UsedNames(text string) []string {
	tree, err := parser.Parse(text)
	if err != nil {
		return nil
	}
	walk(&tree.Node, renameVariable)
	var usage inspector
	ast.Walk(&tree.Node, &usage)
	return usage.uses()
}

// usesWholeEvent reports whether the expression uses event other than as event.NAME, as in
// "let e = event; e.title".
func (v *inspector) usesWholeEvent() bool {
	mentions := lists.Count(v.names, func(name string) bool { return name == "event" })
	return mentions > len(v.eventMembers)
}

// recordMember records the fields of event that a member access reads, or may read through a variable.
func (v *inspector) recordMember(member *ast.MemberNode) {
	name, isConstant := member.Property.(*ast.StringNode)
	if !isConstant {
		return
	}

	field := "event." + name.Value
	if owner, ok := member.Node.(*ast.IdentifierNode); ok && owner.Value == "event" {
		v.eventMembers = append(v.eventMembers, field)
	} else if isTitleOrLink(name.Value) {
		v.indirectMembers = append(v.indirectMembers, field)
	}
}

// uses returns the names in the expression, and the fields of event as event.NAME.
func (v *inspector) uses() []string {
	if v.usesWholeEvent() {
		return slices.Concat(v.names, v.eventMembers, v.indirectMembers)
	}
	return slices.Concat(v.names, v.eventMembers)
}
