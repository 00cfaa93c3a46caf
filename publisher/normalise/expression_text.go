package normalise

import (
	"errors"
	"unicode/utf8"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
)

const truncateName = "truncate"

// truncateFunction defines truncate(text, n). It counts characters as ClipChars does, so that the
// result also fits a receiver that counts an emoji as two.
var truncateFunction = expr.Function(truncateName, func(arguments ...any) (any, error) {
	text, isText := arguments[0].(string)
	limit, isInteger := arguments[1].(int)
	if !isText || !isInteger { // the type check passes a value whose type is known only at run time
		return nil, errors.New("truncate needs a text and a whole number")
	}
	if limit <= 0 {
		return "", nil
	}
	return ClipChars(text, limit), nil
}, new(func(string, int) string))

func callsTruncate(call *ast.CallNode) bool {
	callee, isName := call.Callee.(*ast.IdentifierNode)
	return isName && callee.Value == truncateName
}

// trimSlices makes each slice of a text drop the characters that its bounds cut through. The bounds
// count bytes, because indexOf does.
func trimSlices(root *ast.Node) {
	isTrimmed := map[ast.Node]bool{}
	walk(root, func(node *ast.Node) {
		slice, isSlice := (*node).(*ast.SliceNode)
		if !isSlice || isTrimmed[slice] {
			return
		}
		// The call gets a copy, because the slice may have another parent, which needs a call too.
		own := new(*slice)
		isTrimmed[own] = true
		*node = callNode(slice, trimPartialCharacters, own)
	})
}

// trimPartialCharacters returns a list unchanged.
func trimPartialCharacters(slice any) any {
	text, isText := slice.(string)
	if !isText {
		return slice
	}
	for range utf8.UTFMax - 1 {
		if text != "" && !utf8.RuneStart(text[0]) {
			text = text[1:]
		}
		if last, size := utf8.DecodeLastRuneInString(text); last == utf8.RuneError && size == 1 {
			text = text[:len(text)-1]
		}
	}
	return text
}
