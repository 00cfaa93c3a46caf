package normalise

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"

	"scomconnector/poller/alert"
)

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
	{"error parsing regexp: invalid escape sequence", patternBackslashHint},
	{"error parsing regexp: invalid character class range: `\\", patternBackslashHint},
	{"unrecognized character: U+201", "type straight quotation marks"},
	{"invalid operation: not (mismatched", "put what it negates in brackets, not (...)"},
	{"invalid operation: ! (mismatched", "put what it negates in brackets, !(...)"},
}
