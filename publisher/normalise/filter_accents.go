package normalise

import (
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"golang.org/x/text/unicode/norm"
)

// withComposedAccents surrounds a filter's rewrites with two that put its constants and the alert's
// texts into one normal form, because é can be one character, or e and a combining accent. The
// fields come last, since the other rewrites must recognise them.
//
// A filter with only ASCII constants names no accent, and reads the fields at no extra cost.
func (l *language) withComposedAccents(rewrites ...rewrite) rewrite {
	return func(root *ast.Node) {
		isASCII := true
		walk(root, func(node *ast.Node) {
			if constant, is := (*node).(*ast.StringNode); is {
				isASCII = isASCII && utf8.RuneCountInString(constant.Value) == len(constant.Value)
				constant.Value = norm.NFC.String(constant.Value)
			}
		})
		for _, change := range rewrites {
			change(root)
		}
		if isASCII {
			return
		}

		walk(root, func(node *ast.Node) {
			if field, is := (*node).(*ast.IdentifierNode); is && l.fieldKinds[field.Value] == "string" {
				*node = callNode(field, norm.NFC.String, field)
			}
		})
	}
}
