// Package wordingtest recognises a cause in a page, a log or a command's output, by patterns
// derived from the table of package wording. A test that uses it need not change when a text is
// reworded. Tests in cluster, cmd/daemon, poller, publisher and test use it.
package wordingtest

import (
	"fmt"
	"regexp"
	"strings"
	"text/template/parse"
	"unicode"
	"unicode/utf8"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// HasExplanation reports whether text contains the explanation of a cause, or a phrase.
func HasExplanation[Name alert.Cause | wording.Phrase](text string, name Name) bool {
	return Has(text, alert.Cause(name).Wording().Explanation)
}

// HasAction reports whether text contains the action for a cause.
func HasAction(text string, cause alert.Cause) bool { return Has(text, cause.Wording().Action) }

// Has reports whether text contains the given field of a row, such as Headline or OverLog, with any
// facts filled in.
func Has(text string, field wording.Text) bool { return Pattern(field).MatchString(text) }

// Pattern returns an expression that matches a field of a row within one line. Variants of the text
// that consist only of facts would match anything, and are left out. Pattern panics if no variant
// is left; the test should then look for the text of the underlying cause.
func Pattern(field wording.Text) *regexp.Regexp {
	if field.Template == nil {
		panic("wordingtest: the row has no such field")
	}
	var patterns []string
	for _, variant := range variants(field.Template().Root) {
		if strings.ContainsFunc(variant, unicode.IsLetter) {
			variant = strings.Trim(variant, factMarker+". ") // the log drops a full stop
			// A page capitalises the first letter.
			_, n := utf8.DecodeRuneInString(variant)
			patterns = append(patterns, "(?i:"+regexp.QuoteMeta(variant[:n])+")"+
				strings.ReplaceAll(regexp.QuoteMeta(variant[n:]), factMarker, ".*?"))
		}
	}
	if len(patterns) == 0 {
		panic(fmt.Sprintf("wordingtest: this field of %q has no words of its own", field.Template().Name()))
	}
	return regexp.MustCompile(strings.Join(patterns, "|"))
}

// factMarker stands for an inserted value.
const factMarker = "\x00"

// variants returns the texts that a template can yield, one for each path through its branches.
func variants(node parse.Node) []string {
	switch n := node.(type) {
	case *parse.TextNode:
		return []string{string(n.Text)}
	case *parse.IfNode:
		return append(variants(n.List), variants(n.ElseList)...)
	case *parse.WithNode:
		return append(variants(n.List), variants(n.ElseList)...)
	case *parse.ActionNode:
		return actionResults(n.Pipe.Cmds[0].Args)
	case *parse.ListNode:
		if n == nil {
			return []string{""}
		}
		return sequenceVariants(n.Nodes)
	}
	panic(fmt.Sprintf("wordingtest: cannot derive a pattern from %s", node))
}

// actionResults returns the possible results of a field, an "or" or a "plural".
func actionResults(args []parse.Node) []string {
	var all []string
	if args[0].String() != "plural" {
		all = append(all, factMarker)
	}
	for _, arg := range args {
		if literal, is := arg.(*parse.StringNode); is {
			all = append(all, literal.Text)
		}
	}
	return all
}

// sequenceVariants returns every concatenation of one variant of each node.
func sequenceVariants(nodes []parse.Node) []string {
	if len(nodes) == 0 {
		return []string{""}
	}
	var all []string
	for _, head := range variants(nodes[0]) {
		for _, tail := range sequenceVariants(nodes[1:]) {
			all = append(all, head+tail)
		}
	}
	return all
}
