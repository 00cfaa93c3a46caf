package normalise

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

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
)

// Limits of one expression, which keep a mistake in the settings from making alerts expensive to
// process. Nested loops are rejected too. See also complexity.go and budget.go.
const (
	MaxExpressionBytes = 4096
	maxExpressionNodes = 1000
	maxCreatedElements = 100_000 // per evaluation; enforced by expr's VM
)

// expression is a compiled expression from the settings, with the results of its analysis.
type expression struct {
	program   *vm.Program
	neverTrue []error  // comparisons that can never be true
	warnings  []string // probable mistakes
	guesses   []string // warnings that depend on the site's alerts; see Warning.Guess
	uses      []string // the names that it uses; fields of the event appear as event.NAME
	// shortHostWarnings concern host names without a domain. They apply only to a Mapping, because
	// a Filter matches such names in any domain.
	shortHostWarnings []string
	// usesWholeEvent means that the expression may read fields of the event that uses does not list.
	usesWholeEvent bool
}

// fields is the environment of a Filter on alerts. The expr names are documented in doc.go and in
// the sample files, and renaming one breaks users' settings. The names of this type and of the
// other environment types appear in expr's error messages.
type fields struct {
	ID              string    `expr:"id"`
	Name            string    `expr:"name"`
	Description     string    `expr:"description"`
	Category        string    `expr:"category"`
	Owner           string    `expr:"owner"`
	TicketID        string    `expr:"ticketId"`
	ResolvedBy      string    `expr:"resolvedBy"`
	LastModifiedBy  string    `expr:"lastModifiedBy"`
	ObjectID        string    `expr:"objectId"`
	ObjectName      string    `expr:"objectName"`
	DisplayName     string    `expr:"displayName"`
	Path            string    `expr:"path"`
	NetbiosComputer string    `expr:"netbiosComputer"`
	NetbiosDomain   string    `expr:"netbiosDomain"`
	PrincipalName   string    `expr:"principalName"`
	SiteName        string    `expr:"siteName"`
	MonitorName     string    `expr:"monitorName"`
	AlertSource     string    `expr:"alertSource"`
	CustomField1    string    `expr:"customField1"`
	CustomField2    string    `expr:"customField2"`
	CustomField3    string    `expr:"customField3"`
	CustomField4    string    `expr:"customField4"`
	CustomField5    string    `expr:"customField5"`
	CustomField6    string    `expr:"customField6"`
	CustomField7    string    `expr:"customField7"`
	CustomField8    string    `expr:"customField8"`
	CustomField9    string    `expr:"customField9"`
	CustomField10   string    `expr:"customField10"`
	Host            string    `expr:"host"`
	ManagementGroup string    `expr:"managementGroup"`
	Severity        string    `expr:"severity"`
	Priority        string    `expr:"priority"`
	ResolutionState int       `expr:"resolutionState"`
	RepeatCount     int       `expr:"repeatCount"`
	Closed          bool      `expr:"closed"`
	IsMonitorAlert  bool      `expr:"isMonitorAlert"`
	InMaintenance   bool      `expr:"inMaintenance"`
	LastModified    time.Time `expr:"lastModified"`
	TimeAdded       time.Time `expr:"timeAdded"`
	Rule            string    `expr:"rule"`
	RuleName        string    `expr:"ruleName"`
	ManagementPack  string    `expr:"managementPack"`
	TargetClass     string    `expr:"targetClass"`
	Knowledge       string    `expr:"knowledge"`

	budget *budget
}

// mappingFields is the environment of a Mapping on alerts.
type mappingFields struct {
	fields
	Event eventFields `expr:"event"`
}

// eventFields is the event before Mapping is applied, as expressions see it. The section "What an
// event is" in doc.go describes the fields.
type eventFields struct {
	Signature     string `expr:"signature"`
	ExternalID    string `expr:"external_id"`
	Source        string `expr:"source"`
	SourceID      string `expr:"source_id"`
	Manager       string `expr:"manager"`
	Agent         string `expr:"agent"`
	AgentLocation string `expr:"agent_location"`
	Class         string `expr:"class"`
	Type          string `expr:"type"`
	Severity      int    `expr:"severity"`
	Description   string `expr:"description"`
	AgentTime     int    `expr:"agent_time"`

	// Title and Link are empty unless the Mapping may read them. They are left out of JSON, so
	// that toJSON(event) gives the same text as in release 0.6.0.
	Title string `expr:"title" json:"-"`
	Link  string `expr:"link" json:"-"`
}

// language defines the fields that expressions can use for one kind of row: alerts or SCOM events.
type language struct {
	filterEnv, mappingEnv any          // empty environments, for type checking
	rowType               reflect.Type // the struct of the fields that both environments have
}

var (
	alertLanguage     = language{filterEnv: &fields{}, mappingEnv: &mappingFields{}, rowType: reflect.TypeFor[fields]()}
	scomEventLanguage = language{filterEnv: &entryFields{}, mappingEnv: &entryMappingFields{}, rowType: reflect.TypeFor[entryFields]()}
)

// FieldNames returns the sorted names of the fields that an expression about alerts may use. It
// includes the fields that only a Mapping sees, as event.NAME.
func FieldNames() []string {
	names := alertLanguage.fieldNames()
	for field := range reflect.TypeFor[eventFields]().Fields() {
		names = append(names, "event."+field.Tag.Get("expr"))
	}
	slices.Sort(names)
	return names
}

func (l *language) fieldNames() []string { return slices.Sorted(maps.Keys(l.fieldKinds())) }

// fieldKinds maps the name of each field to its reflect.Kind, as text.
func (l *language) fieldKinds() map[string]string {
	kinds := map[string]string{}
	for i := range l.rowType.NumField() {
		if f := l.rowType.Field(i); f.IsExported() {
			kinds[f.Tag.Get("expr")] = f.Type.Kind().String()
		}
	}
	return kinds
}

func (l *language) compileFilter(text string) (*expression, error) {
	parsed, tree, err := l.inspect(text, l.fieldNames())
	if err != nil {
		return nil, err
	}
	if len(parsed.neverTrue) == 0 && !isSatisfiable(tree) {
		parsed.neverTrue = append(parsed.neverTrue, errors.New(`is false for every open alert, so nothing would be sent: does it say "and" where "or" is meant?`))
	}
	return l.compile(parsed, text, []rewrite{l.matchInAnyDomain, ignoreSpaces, ignoreCase}, expr.Env(l.filterEnv), expr.AsBool())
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
func (l *language) compile(parsed *expression, text string, rewrites []rewrite, options ...expr.Option) (_ *expression, err error) {
	options = append(options, expr.DisableBuiltin("now"), expr.MaxNodes(maxExpressionNodes))
	options = append(options, expr.Patch(visitor(renameVariable)), expr.Patch(&comparisonRewriter{fieldKinds: l.fieldKinds()}))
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

	insertCharges(&tree.Node)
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
	warnings := backslashWarnings(text, &tree.Node, uses)
	comparisons := &comparisonRewriter{fieldKinds: l.fieldKinds()}
	ast.Walk(&tree.Node, comparisons)
	return &expression{
		neverTrue:         comparisons.neverTrue,
		warnings:          append(warnings, comparisons.warnings...),
		guesses:           comparisons.guesses,
		shortHostWarnings: comparisons.shortHostWarnings,
		uses:              uses,
		usesWholeEvent:    usage.usesWholeEvent(),
	}, tree.Node, nil
}

// unknownFieldError returns the error for an unknown name, with a hint at the likely mistake, such
// as missing quotation marks.
func unknownFieldError(name string, known []string) error {
	if workflowFields[name] != alert.NeedNothing {
		return fmt.Errorf("unknown field %q: only alerts have it, and events have ruleId", name)
	}
	if isTitleOrLink(name) && slices.Contains(known, "event") {
		return fmt.Errorf("unknown field %q: write event.%[1]s", name)
	}
	for _, field := range slices.Sorted(maps.Keys(enumValues)) {
		if !slices.Contains(known, field) {
			continue
		}
		if i, _ := (&comparisonRewriter{}).findValue(&ast.StringNode{Value: name}, field); i >= 0 {
			return fmt.Errorf("unknown field %q: as a value of %s it goes in quotation marks, '%s'", name, field, name)
		}
	}
	if strings.EqualFold(name, "null") || strings.EqualFold(name, "none") {
		return fmt.Errorf("unknown field %q: an empty text is ''", name)
	}
	return unknownNameError("field", name, known)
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

// oneLineError formats an error from expr as one line, with its position and any hint from
// syntaxHints.
func oneLineError(err error) error {
	exprErr, ok := errors.AsType[*file.Error](err)
	if !ok {
		return err
	}
	message := ClipEscaped(exprErr.Message, MaxExpressionBytes) // it may quote a value
	for _, known := range syntaxHints {
		if strings.HasPrefix(message, known.errorPrefix) {
			message += ": " + known.hint
			break
		}
	}
	if exprErr.Line > 1 {
		return fmt.Errorf("%s (line %d, column %d)", message, exprErr.Line, exprErr.Column+1)
	}
	return fmt.Errorf("%s (column %d)", message, exprErr.Column+1)
}

// syntaxHints gives hints for mistakes that users of other languages make, by the beginning of
// expr's error message.
var syntaxHints = []struct{ errorPrefix, hint string }{
	{`unexpected token Operator("=")`, "equal is =="},
	{`unexpected token Operator(">")`, "not equal is !="},
	{`unexpected token Identifier("AND")`, "write it in lower case"},
	{`unexpected token Identifier("OR")`, "write it in lower case"},
	{`unexpected token Identifier("NOT")`, "write it in lower case"},
	{`unexpected token Identifier("IN")`, "write it in lower case"},
	{`unexpected token Identifier("like")`, "there are contains, startsWith, endsWith and matches"},
	{"invalid char escape", backslashHint},
	{"unrecognized character: U+201", "type straight quotation marks"},
	{"invalid operation: not (mismatched", "put what it negates in brackets, not (...)"},
	{"invalid operation: ! (mismatched", "put what it negates in brackets, !(...)"},
}

// evaluator holds the VM and the environments for evaluating expressions. Evaluators are pooled,
// and are not safe for concurrent use.
type evaluator struct {
	vm       vm.VM
	budget   budget
	alertEnv mappingFields
	entryEnv entryMappingFields // used instead of alertEnv for SCOM events
	// filterEnv and mappingEnv point into alertEnv or entryEnv, and are passed to the VM.
	filterEnv, mappingEnv any
}

func (l *language) newEvaluator() *evaluator {
	ev := &evaluator{}
	ev.vm.MemoryBudget = maxCreatedElements
	ev.filterEnv = &ev.alertEnv.fields
	ev.mappingEnv = &ev.alertEnv
	if l == &scomEventLanguage {
		ev.filterEnv = &ev.entryEnv.entryFields
		ev.mappingEnv = &ev.entryEnv
	}
	return ev
}

// setEvent sets the value that a Mapping reads as "event".
func (ev *evaluator) setEvent(e eventFields) {
	ev.alertEnv.Event = e
	ev.entryEnv.Event = e
}

// loadAlert copies the fields of an alert or a SCOM event into the environment.
func (ev *evaluator) loadAlert(a *alert.Alert, host, group string) {
	if ev.mappingEnv == any(&ev.entryEnv) {
		ev.entryEnv.entryFields = entryFieldsOf(a, host, group)
		return
	}

	custom := &a.CustomFields
	workflow := cmp.Or(a.Workflow, &alert.Workflow{})
	ev.alertEnv.fields = fields{
		ID: a.ID.String(), Name: a.Name, Description: a.Description, Category: a.Category, Owner: a.Owner,
		TicketID: a.TicketID, ResolvedBy: a.ResolvedBy, LastModifiedBy: a.LastModifiedBy,
		ObjectID: a.ObjectID, ObjectName: a.ObjectName, DisplayName: a.ObjectDisplayName, Path: a.ObjectPath,
		NetbiosComputer: a.NetbiosComputer, NetbiosDomain: a.NetbiosDomain, PrincipalName: a.PrincipalName,
		SiteName: a.SiteName, MonitorName: a.MonitorName, AlertSource: a.Source,
		CustomField1: custom[0], CustomField2: custom[1], CustomField3: custom[2], CustomField4: custom[3], CustomField5: custom[4],
		CustomField6: custom[5], CustomField7: custom[6], CustomField8: custom[7], CustomField9: custom[8], CustomField10: custom[9],
		Host: host, ManagementGroup: group, Severity: a.Severity.String(), Priority: a.Priority.String(),
		ResolutionState: int(a.ResolutionState), RepeatCount: int(a.RepeatCount), Closed: a.Closed(),
		IsMonitorAlert: a.IsMonitorAlert, InMaintenance: a.InMaintenance,
		LastModified: a.LastModified.UTC(), TimeAdded: a.TimeAdded.UTC(),
		Rule: workflow.Rule, RuleName: workflow.RuleName, ManagementPack: workflow.ManagementPack, TargetClass: workflow.TargetClass, Knowledge: workflow.Knowledge,
	}
}

// run evaluates an expression with a new budget.
func (ev *evaluator) run(x *expression, env any) (any, error) {
	ev.budget = budget{operands: ev.budget.operands[:0]}
	ev.alertEnv.budget = &ev.budget
	ev.entryEnv.budget = &ev.budget
	out, err := ev.vm.Run(x.program, env)
	clear(ev.vm.Variables) // they may be large
	clear(ev.budget.operands)
	return out, err
}

// evalBool evaluates a filter expression.
func (ev *evaluator) evalBool(x *expression) (bool, error) {
	out, err := ev.run(x, ev.filterEnv)
	if err != nil {
		return false, oneLineError(err)
	}
	wanted, ok := out.(bool)
	if !ok {
		return false, fmt.Errorf("gave %s, not true or false", describeValue(out))
	}
	return wanted, nil
}

// evalMapping evaluates the expression of a Mapping entry.
func (ev *evaluator) evalMapping(x *expression) (any, error) {
	out, err := ev.run(x, ev.mappingEnv)
	if err != nil {
		return nil, oneLineError(err)
	}
	if !resultFits(out, ev.mappingEnv) {
		return nil, errMemory
	}
	if s, is := out.(string); is && ev.budget.createdBytes > maxResultBytes {
		return strings.Clone(s), nil // a slice of a large text would keep all of it in memory
	}
	return out, nil
}

// HasShortHost reports whether a Filter compares host with a name without a dot, which matches in any domain.
func HasShortHost(filter string) bool {
	x, _, err := alertLanguage.inspect(filter, alertLanguage.fieldNames())
	return err == nil && len(x.shortHostWarnings) > 0 && slices.Contains(x.uses, "host")
}

// AnalyseExpression reports how an expression about alerts is interpreted. uses lists its names,
// with the fields of the event as event.NAME. literal is the expression after its comparisons have
// been rewritten (comparisons.go), or "" if that changes nothing. Both are empty if the text does
// not parse.
func AnalyseExpression(text string) (uses []string, literal string) {
	tree, err := parser.Parse(text)
	if err != nil {
		return nil, ""
	}

	walk(&tree.Node, renameVariable)
	var usage inspector
	ast.Walk(&tree.Node, &usage)

	written := tree.Node.String()
	ast.Walk(&tree.Node, &comparisonRewriter{fieldKinds: alertLanguage.fieldKinds()})
	if rewritten := tree.Node.String(); rewritten != written {
		literal = rewritten
	}
	return usage.uses(), literal
}
