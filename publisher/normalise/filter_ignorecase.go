package normalise

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// caselessFields are the fields that a Filter compares without regard to case. They hold the name
// of a host or its domain, or the internal name of a rule or management pack.
var caselessFields = []string{"host", "principalName", "netbiosComputer", "netbiosDomain", "computer",
	"ruleName", "managementPack"}

// ignoreCase rewrites a type-checked filter so that comparisons with one of caselessFields, or with
// a value derived from one, ignore case. Mappings are not rewritten, because a changed signature
// would leave its alert open at the destination.
func ignoreCase(root *ast.Node) {
	derived := derivedFrom(root, caselessFields)
	for node := range derived {
		derived.lowerOperands(node)
	}
	walk(root, func(node *ast.Node) {
		if x, is := (*node).(*ast.BinaryNode); is && (derived[x.Left] || derived[x.Right]) {
			ast.Patch(node, caselessComparison(x))
		}
	})
}

// derivedFrom finds the nodes whose value is derived from one of the fields.
func derivedFrom(root *ast.Node, fields []string) derivation {
	derived := derivation{}
	sources := bindings(root)
	walk(root, func(node *ast.Node) {
		if source, isBound := sources[*node]; isBound {
			derived[*node] = derived[source]
		} else {
			derived[*node] = derived.isDerived(*node, fields)
		}
	})
	return derived
}

// bindings maps each use of a variable to the variable's value, and each # (a loop's current
// element) to the loop's list.
func bindings(root *ast.Node) map[ast.Node]ast.Node {
	sources := map[ast.Node]ast.Node{}
	walk(root, func(node *ast.Node) {
		switch x := (*node).(type) {
		case *ast.VariableDeclaratorNode:
			walk(&x.Expr, func(use *ast.Node) {
				if id, is := (*use).(*ast.IdentifierNode); is && id.Value == x.Name {
					sources[id] = x.Value
				}
			})
		case *ast.BuiltinNode:
			if body := loopBody(x); body != nil {
				walk(body, func(use *ast.Node) {
					if p, is := (*use).(*ast.PointerNode); is && p.Name == "" {
						sources[p] = x.Arguments[0]
					}
				})
			}
		}
	})
	return sources
}

// derivation records for each node whether its value is derived from one of a set of fields.
type derivation map[ast.Node]bool

func (d derivation) has(n ast.Node) bool { return d[n] }

// isDerived reports whether the node's value is derived from one of the fields. d must already
// contain the node's children.
func (d derivation) isDerived(node ast.Node, fields []string) bool {
	if isScalar(node) {
		return false
	}
	switch x := node.(type) {
	case *ast.IdentifierNode:
		return slices.Contains(fields, x.Value)
	case *ast.CallNode:
		_, isInserted := x.Callee.(*ast.ConstantNode) // a call that an earlier rewrite has inserted
		return isInserted && d[x.Arguments[0]]
	case *ast.SliceNode:
		return d[x.Node]
	case *ast.MemberNode:
		return d[x.Node]
	case *ast.ChainNode:
		return d[x.Node]
	case *ast.VariableDeclaratorNode:
		return d[x.Expr]
	case *ast.ConditionalNode:
		return d[x.Exp1] || d[x.Exp2]
	case *ast.BinaryNode:
		return d[x.Left] || d[x.Right]
	case *ast.ArrayNode:
		return slices.ContainsFunc(x.Nodes, d.has)
	case *ast.BuiltinNode:
		switch x.Name {
		case "map", "reduce":
			return d[*loopBody(x)]
		case "concat":
			return slices.ContainsFunc(x.Arguments, d.has)
		}
		return len(x.Arguments) > 0 && d[x.Arguments[0]]
	}
	return false
}

// lowerOperands converts to lower case the operands of a function that searches or cuts a derived
// value, and of a look-up whose key is a derived value.
func (d derivation) lowerOperands(node ast.Node) {
	var operands []*ast.Node
	switch x := node.(type) {
	case *ast.MemberNode:
		if d[x.Property] {
			operands = []*ast.Node{&x.Node, &x.Property}
		}
	case *ast.BuiltinNode:
		searches := slices.Contains([]string{"hasPrefix", "hasSuffix", "indexOf", "lastIndexOf", "get"}, x.Name)
		cuts := slices.Contains([]string{"trim", "trimPrefix", "trimSuffix", "split", "splitAfter", "replace"}, x.Name)
		searchesDerived := searches && slices.ContainsFunc(x.Arguments, d.has)
		cutsDerived := cuts && d[x]
		if searchesDerived || cutsDerived {
			operands = pointersTo(x.Arguments)
		}
	}
	for _, n := range operands {
		*n = inLowerCase(*n)
	}
}

func inLowerCase(n ast.Node) ast.Node { return callNode(n, lowerValue, n) }

// caselessComparison returns a version of x that ignores case, or x itself if it is not a
// comparison.
func caselessComparison(x *ast.BinaryNode) ast.Node {
	rewritten := *x // a copy, because x may have several parents
	switch x.Operator {
	case "==", "!=":
		wantsEqual := x.Operator == "=="
		return callNode(x, func(a, b any) bool { return equalLower(a, b) == wantsEqual }, x.Left, x.Right)
	case "startsWith", "endsWith", "contains":
		return callNode(x, func(a, b any) bool {
			return a != nil && b != nil && compareLower(x.Operator, a.(string), b.(string))
		}, x.Left, x.Right)
	case "in":
		if isListed := caselessList(x.Right); isListed != nil {
			return callNode(x, isListed, x.Left)
		}
		fallthrough
	case "<", "<=", ">", ">=":
		rewritten.Left = inLowerCase(x.Left)
		rewritten.Right = inLowerCase(x.Right)
	case "matches":
		if pattern, constant := x.Right.(*ast.StringNode); constant {
			rewritten.Right = &ast.StringNode{Value: "(?i)" + pattern.Value}
		} else {
			rewritten.Right = callNode(x.Right, caselessPattern, x.Right)
		}
	default:
		return x
	}
	return &rewritten
}

func caselessPattern(v any) any {
	if pattern, is := v.(string); is {
		return "(?i)" + pattern
	}
	return v
}

// caselessList returns a membership test that ignores case, if the node is a list of string
// literals. Otherwise it returns nil.
func caselessList(node ast.Node) func(any) bool {
	list, is := node.(*ast.ArrayNode)
	if !is {
		return nil
	}

	names := map[string]bool{}
	for _, n := range list.Nodes {
		name, constant := n.(*ast.StringNode)
		if !constant {
			return nil
		}
		names[strings.ToLower(name.Value)] = true
	}

	return func(v any) bool {
		var buf nameBuffer
		name, is := v.(string)
		return is && names[string(appendLower(buf[:0], name))]
	}
}

// nameBuffer is large enough for any DNS name, so that converting one to lower case does not
// allocate.
type nameBuffer [256]byte

func equalLower(a, b any) bool {
	if s, is := a.(string); is {
		t, isString := b.(string)
		return isString && compareLower("==", s, t)
	}
	return runtime.Equal(lowerValue(a), lowerValue(b))
}

func compareLower(operator, s, t string) bool {
	var left, right nameBuffer
	a := appendLower(left[:0], s)
	b := appendLower(right[:0], t)
	switch operator {
	case "startsWith":
		return bytes.HasPrefix(a, b)
	case "endsWith":
		return bytes.HasSuffix(a, b)
	case "contains":
		return bytes.Contains(a, b)
	}
	return bytes.Equal(a, b)
}

func appendLower(dst []byte, s string) []byte {
	start := len(dst)
	dst = append(dst, s...)
	for i, c := range dst[start:] {
		if c >= utf8.RuneSelf {
			return append(dst[:start], strings.ToLower(s)...)
		}
		if 'A' <= c && c <= 'Z' {
			dst[start+i] = c + 'a' - 'A'
		}
	}
	return dst
}

func lowerValue(v any) any { return mapTexts(v, strings.ToLower) }

// mapTexts applies change to a string, to the strings in a list, or to the keys of a map. It does
// not modify v.
func mapTexts(v any, change func(string) string) any {
	switch x := v.(type) {
	case string:
		if changed := change(x); changed != x {
			return changed
		}
	case []string, []any:
		list := reflect.ValueOf(v)
		out := make([]any, list.Len())
		for i := range out {
			out[i] = mapTexts(list.Index(i).Interface(), change)
		}
		return out
	}

	source := reflect.ValueOf(v)
	if source.Kind() != reflect.Map {
		return v
	}
	byName := map[string]reflect.Value{}
	for key, element := range source.Seq2() {
		if name, is := key.Interface().(string); is {
			byName[name] = element
		}
	}
	out := reflect.MakeMap(source.Type())
	// Sort the keys, so that the same one wins on every node if several become equal.
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out.SetMapIndex(reflect.ValueOf(change(name)), byName[name])
	}
	return out.Interface()
}
