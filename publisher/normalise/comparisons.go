package normalise

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/expr-lang/expr/ast"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
)

// A filter that compares a field with a value that it can never have silently selects nothing. So
// for fields whose values are known, this file rewrites the user's spelling to the canonical one,
// and reports values that cannot occur.

// enumValue lists the spellings of one value of a field. The first is the spelling that expressions
// see. The others are synonyms, such as the word in SCOM's console.
type enumValue []string

// enumValues lists the values of each field that is an enumeration, from lowest to highest. SCOM's
// numbers are accepted only for priority, where the event uses the same numbers. The event's
// severity is on Moogsoft's scale, in which 2 is a warning. The severity Unknown is ranked as in
// the default SeverityMap.
var enumValues = map[string][]enumValue{
	"severity": {{"Information", "Informational"}, {"Warning"}, {"Unknown"}, {"Error", "Critical"}},
	"priority": {{"Low", "0"}, {"Normal", "Medium", "1"}, {"High", "2"}},
	// A field of SCOM events.
	"level": {
		{"Unknown"},
		{"Audit success", "SuccessAudit"},
		{"Information"},
		{"Audit failure", "FailureAudit"},
		{"Warning"},
		{"Error"},
	},
}

// comparisonRewriter is an ast.Visitor that rewrites comparisons between fields and constants to
// their canonical form, and collects the mistakes that it finds in them.
type comparisonRewriter struct {
	fieldKinds        map[string]string // the reflect.Kind of each field, as text
	neverTrue         []error           // comparisons that can never be true
	warnings          []string          // probable mistakes
	guesses           []string          // warnings that depend on the site's alerts
	shortHostWarnings []string          // comparisons with a host name that has no domain
}

// Visit implements ast.Visitor.
func (c *comparisonRewriter) Visit(node *ast.Node) {
	comparison, ok := (*node).(*ast.BinaryNode)
	if !ok {
		return
	}
	if flipped, is := swappedOperators[comparison.Operator]; is && fieldIn(comparison.Left) == "" &&
		fieldIn(comparison.Right) != "" {
		comparison.Left, comparison.Right = comparison.Right, comparison.Left
		comparison.Operator = flipped
	}

	field := fieldIn(comparison.Left)
	kind, known := c.fieldKinds[field]
	if !known {
		return
	}
	if _, is := comparison.Right.(*ast.NilNode); is {
		c.rewriteNil(field, kind, &comparison.Right)
		return
	}

	c.checkUnlikelyTexts(field, comparison)
	if slices.Contains(hostFields, field) {
		c.forEachValue(&comparison.Right, c.checkHostDashes)
	}
	switch {
	case enumValues[field] != nil:
		c.rewriteEnum(node, comparison, field)
	case field == "resolutionState":
		c.forEachValue(&comparison.Right, func(n *ast.Node) { c.rewriteState(comparison.Operator, n) })
	case field == "id":
		c.forEachValue(&comparison.Right, func(n *ast.Node) { c.rewriteID(comparison.Operator, n) })
	case field == "managementPack", field == "ruleName":
		c.forEachValue(&comparison.Right, func(n *ast.Node) { c.checkInternalName(field, comparison.Operator, *n) })
	case kind == "bool":
		c.forEachValue(&comparison.Right, c.boolRewriter(field))
	}
}

// swappedOperators maps each comparison operator to its equivalent for swapped operands.
var swappedOperators = map[string]string{"==": "==", "!=": "!=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// fieldIn returns the name of the identifier that n is, or that n passes to lower() or upper(). It
// returns "" for any other node.
func fieldIn(n ast.Node) string {
	f, isBuiltin := n.(*ast.BuiltinNode)
	changesCase := isBuiltin && (f.Name == "lower" || f.Name == "upper")
	if changesCase && len(f.Arguments) == 1 {
		n = f.Arguments[0]
	}
	if id, is := n.(*ast.IdentifierNode); is {
		return id.Value
	}
	return ""
}

// forEachValue calls do with each element of n if n is a list, and otherwise with n itself.
func (c *comparisonRewriter) forEachValue(n *ast.Node, do func(*ast.Node)) {
	list, is := (*n).(*ast.ArrayNode)
	if !is {
		do(n)
		return
	}
	for i := range list.Nodes {
		do(&list.Nodes[i])
	}
}

func (c *comparisonRewriter) reportNeverTrue(format string, args ...any) {
	c.neverTrue = append(c.neverTrue, fmt.Errorf(format, args...))
}

// rewriteNil handles a comparison with nil. SCOM omits empty texts, so for a text field nil means
// the empty string.
func (c *comparisonRewriter) rewriteNil(field, kind string, n *ast.Node) {
	if kind == "string" && enumValues[field] == nil {
		ast.Patch(n, &ast.StringNode{})
		return
	}
	c.reportNeverTrue("%s always has a value, so it is never nil", field)
}

// rewriteEnum rewrites a comparison of one of the fields in enumValues.
func (c *comparisonRewriter) rewriteEnum(node *ast.Node, comparison *ast.BinaryNode, field string) {
	values := enumValues[field]
	switch comparison.Operator {
	case "==", "!=", "in":
		allConstant := true
		c.forEachValue(&comparison.Right, func(n *ast.Node) {
			i, constant := c.findValue(*n, field)
			allConstant = allConstant && constant
			if i >= 0 {
				ast.Patch(n, &ast.StringNode{Value: values[i][0]})
			}
		})
		if allConstant { // the constants are canonical now, so drop any lower() or upper()
			comparison.Left = &ast.IdentifierNode{Value: field}
		}
	case "<", "<=", ">", ">=":
		if limit, _ := c.findValue(comparison.Right, field); limit >= 0 {
			c.rewriteAsList(node, comparison, field, func(i int) bool { return compareInts(comparison.Operator, i, limit) })
		}
	default:
		matches := textMatcher(comparison)
		if matches == nil {
			return
		}
		c.rewriteAsList(node, comparison, field, func(i int) bool { return slices.ContainsFunc(values[i], matches) })
	}
}

// rewriteAsList replaces the comparison with "field in [...]", listing the values whose index
// isSelected accepts.
func (c *comparisonRewriter) rewriteAsList(
	node *ast.Node, comparison *ast.BinaryNode, field string, isSelected func(i int) bool,
) {
	list := &ast.ArrayNode{}
	for i, v := range enumValues[field] {
		if isSelected(i) {
			list.Nodes = append(list.Nodes, &ast.StringNode{Value: v[0]})
		}
	}
	if len(list.Nodes) == 0 {
		c.reportNeverTrue("%s %s %s is never true (accepted: %s)",
			field, comparison.Operator, comparison.Right, formatValues(enumValues[field]))
		return
	}
	ast.Patch(node, &ast.BinaryNode{Operator: "in", Left: &ast.IdentifierNode{Value: field}, Right: list})
}

// findValue returns the index of a constant among the field's values, ignoring letter case. It
// returns -1 if n is not a constant, or is none of the values. In the second case it also records
// that the comparison is never true.
func (c *comparisonRewriter) findValue(n ast.Node, field string) (index int, isConstant bool) {
	written := ""
	switch x := n.(type) {
	case *ast.StringNode:
		written = strings.TrimSpace(x.Value)
	case *ast.IntegerNode:
		written = strconv.Itoa(x.Value)
	default:
		return -1, false
	}

	index = indexOfEnumValue(field, written)
	if index < 0 {
		c.reportNeverTrue("%s is never %s (accepted: %s)", field, n, formatValues(enumValues[field]))
	}
	return index, true
}

// indexOfEnumValue returns the index of a value in enumValues, ignoring letter case, or else -1.
func indexOfEnumValue(field, written string) int {
	return slices.IndexFunc(enumValues[field], func(v enumValue) bool {
		return slices.ContainsFunc(v, func(name string) bool { return strings.EqualFold(name, written) })
	})
}

// formatValues lists the values for an error message. It adds the first synonym of a value, unless
// that is a number or only a longer form.
func formatValues(values []enumValue) string {
	var out []string
	for _, v := range values {
		s := v[0]
		if len(v) > 1 && !strings.HasPrefix(v[1], v[0]) && v[1][0] > '9' {
			s += " (the same as " + v[1] + ")"
		}
		out = append(out, s)
	}
	return strings.Join(out, ", ")
}

func compareInts(operator string, a, b int) bool {
	switch operator {
	case "<":
		return a < b
	case "<=":
		return a <= b
	case ">":
		return a > b
	case ">=":
		return a >= b
	}
	return a == b
}

// textMatcher returns the test that a search operator applies to its left operand. It returns nil
// unless the right operand is a valid constant.
func textMatcher(comparison *ast.BinaryNode) func(string) bool {
	pattern, is := comparison.Right.(*ast.StringNode)
	if !is {
		return nil
	}
	convertCase := func(s string) string { return s }
	if f, is := comparison.Left.(*ast.BuiltinNode); is {
		convertCase = map[string]func(string) string{"lower": strings.ToLower, "upper": strings.ToUpper}[f.Name]
	}

	switch comparison.Operator {
	case "contains":
		return func(s string) bool { return strings.Contains(convertCase(s), pattern.Value) }
	case "startsWith":
		return func(s string) bool { return strings.HasPrefix(convertCase(s), pattern.Value) }
	case "endsWith":
		return func(s string) bool { return strings.HasSuffix(convertCase(s), pattern.Value) }
	case "matches":
		re, err := regexp.Compile(pattern.Value)
		if err != nil {
			return nil // expr reports the error
		}
		return func(s string) bool { return re.MatchString(convertCase(s)) }
	}
	return nil
}

// rewriteState replaces the name of a resolution state with its number, and records a comparison
// that no state can satisfy.
func (c *comparisonRewriter) rewriteState(operator string, n *ast.Node) {
	const accepted = "0 New to 255 Closed; the Operations console lists custom states with their numbers"
	switch x := (*n).(type) {
	case *ast.StringNode:
		name := strings.ToLower(strings.TrimSpace(x.Value))
		number, known := alert.StandardStates[name]
		if !known {
			var err error
			if number, err = strconv.Atoi(name); err != nil {
				c.reportNeverTrue("resolutionState is a number, and %s is not the name of a standard state (accepted: %s)",
					x, accepted)
				return
			}
		}
		ast.Patch(n, &ast.IntegerNode{Value: number})
		c.rewriteState(operator, n)
	case *ast.IntegerNode:
		lowest := int(alert.StateNew)
		highest := int(alert.StateClosed)
		isBetween := lowest < x.Value && x.Value < highest
		if compareInts(operator, lowest, x.Value) || compareInts(operator, highest, x.Value) || isBetween {
			return
		}
		if slices.Contains([]string{"==", "!=", "in"}, operator) {
			operator = ""
		}
		c.reportNeverTrue("resolutionState is never %s (accepted: %s)",
			strings.TrimSpace(fmt.Sprint(operator, " ", x)), accepted)
	}
}

// rewriteID converts an alert's id from any spelling that alert.ParseID accepts to the canonical
// one.
func (c *comparisonRewriter) rewriteID(operator string, n *ast.Node) {
	x, is := (*n).(*ast.StringNode)
	testsEquality := operator == "==" || operator == "!=" || operator == "in"
	if !is || !testsEquality {
		return
	}
	id, err := alert.ParseID(strings.TrimSpace(x.Value))
	if err != nil {
		c.reportNeverTrue("id is never %s (accepted: a GUID, such as d3144ac9-4316-45ce-94b9-f50936219e24)", x)
		return
	}
	ast.Patch(n, &ast.StringNode{Value: id.String()})
}

// twoWords distinguishes a display name from a pattern with a blank, such as [^ ]+.
var twoWords = regexp.MustCompile(`\w \w`)

// checkInternalName warns if a field that holds an internal name is compared with a display name.
// It only warns, because an entry in neverTrue would cause new settings to be rejected.
func (c *comparisonRewriter) checkInternalName(field, operator string, n ast.Node) {
	x, is := n.(*ast.StringNode)
	if !is || operator == "+" || operator == "??" {
		return
	}
	if operator == "matches" && !twoWords.MatchString(x.Value) {
		return
	}
	if strings.ContainsFunc(x.Value, unicode.IsSpace) {
		c.warnings = append(c.warnings,
			fmt.Sprintf("%s is an internal name, which has no blanks, so a display name such as %s will not match: "+
				"scomconnector trace ID shows an alert's internal names", field, x))
	}
}

// hostFields are the fields that hold a computer's name.
var hostFields = []string{"host", "principalName", "netbiosComputer"}

// checkHostDashes records a host with a word processor's dash as never true. It passes a text with
// a blank, which may be the name of an object that has no computer, such as "Shop – Europe".
func (c *comparisonRewriter) checkHostDashes(n *ast.Node) {
	x, isText := (*n).(*ast.StringNode)
	if !isText || strings.Contains(strings.TrimSpace(x.Value), " ") {
		return
	}
	if err := hostname.CheckDashes(x.Value); err != nil {
		c.reportNeverTrue("%s %w", x, err)
	}
}

// looksLikeWildcard matches a pattern in the style of PowerShell or of SCOM's criteria. It does not
// match "% Processor Time" or "90%".
var looksLikeWildcard = regexp.MustCompile(`^\*|\*$|^%.+%$|\pL%$`)

// checkUnlikelyTexts warns of texts that match nothing at most sites: wildcards, and host names
// without a domain.
func (c *comparisonRewriter) checkUnlikelyTexts(field string, comparison *ast.BinaryNode) {
	testsEquality := slices.Contains([]string{"==", "!=", "in"}, comparison.Operator)
	if !testsEquality && !slices.Contains([]string{"contains", "startsWith", "endsWith"}, comparison.Operator) {
		return
	}

	isHost := field == "host" || field == "principalName"
	var patterns, shortNames []string
	c.forEachValue(&comparison.Right, func(n *ast.Node) {
		switch x, isText := (*n).(*ast.StringNode); {
		case !isText:
		case looksLikeWildcard.MatchString(x.Value), isHost && strings.ContainsAny(x.Value, "*%"):
			patterns = append(patterns, x.String())
		case testsEquality && isHost && isLabel(x.Value):
			shortNames = append(shortNames, x.String())
		}
	})

	if len(patterns) > 0 {
		c.guesses = append(c.guesses,
			fmt.Sprintf("* and %% are not wildcards in %s: leave them out and use contains, startsWith or endsWith",
				strings.Join(patterns, ", ")))
	}
	if len(shortNames) > 0 {
		const text = "%s is normally a full name, which does not match %s: add the domain, or compare split(%[1]s, '.')[0] instead"
		c.shortHostWarnings = append(c.shortHostWarnings, fmt.Sprintf(text, field, strings.Join(shortNames, ", ")))
	}
}

// boolRewriter returns a function that converts a quoted true or false to a boolean, as the
// settings files do. The function records any other string or integer as never true.
func (c *comparisonRewriter) boolRewriter(field string) func(*ast.Node) {
	return func(n *ast.Node) {
		switch x := (*n).(type) {
		case *ast.StringNode:
			b, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(x.Value)))
			if err == nil && len(x.Value) > 1 {
				ast.Patch(n, &ast.BoolNode{Value: b})
				return
			}
		case *ast.IntegerNode:
		default:
			return
		}
		c.reportNeverTrue("%s is true or false, never %s: write %[1]s, or not %[1]s", field, *n)
	}
}
