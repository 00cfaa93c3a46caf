package normalise

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// hostFields are the fields of alerts and events that always hold the name of a host or of its domain.
var hostFields = []string{"host", "principalName", "netbiosComputer", "netbiosDomain", "computer"}

// ignoreHostCase rewrites a type-checked filter so that comparisons with a host name, or with a value derived from one, ignore case.
// Mappings are not rewritten: a signature that changed would leave its alert open.
func ignoreHostCase(root *ast.Node) {
	h := hostValues{}
	sources := bindings(root)
	walk(root, func(node *ast.Node) {
		if _, shared := h[*node]; !shared {
			if source, bound := sources[*node]; bound {
				h[*node] = h[source]
			} else {
				h[*node] = h.derived(*node)
			}
			h.lowerOperands(*node)
		}
		if x, is := (*node).(*ast.BinaryNode); is && (h[x.Left] || h[x.Right]) {
			ast.Patch(node, caseless(x))
		}
	})
}

// bindings maps each use of a variable to its value, and each # to the list of its loop.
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

// hostValues says of each visited node whether its value is derived from a host name.
type hostValues map[ast.Node]bool

func (h hostValues) has(n ast.Node) bool { return h[n] }

func (h hostValues) derived(node ast.Node) bool {
	if isScalar(node) {
		return false
	}
	switch x := node.(type) {
	case *ast.IdentifierNode:
		return slices.Contains(hostFields, x.Value)
	case *ast.SliceNode:
		return h[x.Node]
	case *ast.MemberNode:
		return h[x.Node]
	case *ast.ChainNode:
		return h[x.Node]
	case *ast.VariableDeclaratorNode:
		return h[x.Expr]
	case *ast.ConditionalNode:
		return h[x.Exp1] || h[x.Exp2]
	case *ast.BinaryNode:
		return h[x.Left] || h[x.Right]
	case *ast.ArrayNode:
		return slices.ContainsFunc(x.Nodes, h.has)
	case *ast.BuiltinNode:
		switch x.Name {
		case "map", "reduce":
			return h[*loopBody(x)]
		case "concat":
			return slices.ContainsFunc(x.Arguments, h.has)
		}
		return len(x.Arguments) > 0 && h[x.Arguments[0]]
	}
	return false
}

// lowerOperands handles the functions that search in a host name, and look-ups by one.
func (h hostValues) lowerOperands(node ast.Node) {
	var operands []*ast.Node
	switch x := node.(type) {
	case *ast.MemberNode:
		if h[x.Property] {
			operands = []*ast.Node{&x.Node, &x.Property}
		}
	case *ast.BuiltinNode:
		searches := slices.Contains([]string{"hasPrefix", "hasSuffix", "indexOf", "lastIndexOf", "get"}, x.Name)
		cuts := slices.Contains([]string{"trim", "trimPrefix", "trimSuffix", "split", "splitAfter", "replace"}, x.Name)
		if searches && slices.ContainsFunc(x.Arguments, h.has) || cuts && h[x] {
			operands = pointersTo(x.Arguments)
		}
	}
	for _, n := range operands {
		*n = inLowerCase(*n)
	}
}

func inLowerCase(n ast.Node) ast.Node { return call(n, lowerValue, n) }

// caseless returns the comparison that ignores case, or x if x is no comparison.
func caseless(x *ast.BinaryNode) ast.Node {
	y := *x // x may have several parents
	switch x.Operator {
	case "==", "!=":
		equal := x.Operator == "=="
		return call(x, func(a, b any) bool { return equalHosts(a, b) == equal }, x.Left, x.Right)
	case "startsWith", "endsWith", "contains":
		return call(x, func(a, b any) bool { return a != nil && b != nil && compareLower(x.Operator, a.(string), b.(string)) }, x.Left, x.Right)
	case "in":
		if isListed := hostList(x.Right); isListed != nil {
			return call(x, isListed, x.Left)
		}
		fallthrough
	case "<", "<=", ">", ">=":
		y.Left, y.Right = inLowerCase(x.Left), inLowerCase(x.Right)
	case "matches":
		if pattern, constant := x.Right.(*ast.StringNode); constant {
			y.Right = &ast.StringNode{Value: "(?i)" + pattern.Value}
		} else {
			y.Right = call(x.Right, caselessPattern, x.Right)
		}
	default:
		return x
	}
	return &y
}

func caselessPattern(v any) any {
	if pattern, is := v.(string); is {
		return "(?i)" + pattern
	}
	return v
}

// hostList returns the membership test of a list of constant names; nil for any other node.
func hostList(node ast.Node) func(any) bool {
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
		var buf hostBuffer
		name, is := v.(string)
		return is && names[string(appendLower(buf[:0], name))]
	}
}

// hostBuffer holds any DNS name on the stack.
type hostBuffer [256]byte

func equalHosts(a, b any) bool {
	if s, is := a.(string); is {
		t, both := b.(string)
		return both && compareLower("==", s, t)
	}
	return runtime.Equal(lowerValue(a), lowerValue(b))
}

func compareLower(operator, s, t string) bool {
	var left, right hostBuffer
	a, b := appendLower(left[:0], s), appendLower(right[:0], t)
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
	for _, c := range s {
		if 'A' <= c && c <= 'Z' || c >= utf8.RuneSelf {
			c = unicode.ToLower(c)
		}
		dst = utf8.AppendRune(dst, c)
	}
	return dst
}

// lowerValue returns a text, the texts of a list, or the keys of a map in lower case.
func lowerValue(v any) any {
	switch x := v.(type) {
	case string:
		if lower := strings.ToLower(x); lower != x {
			return lower
		}
	case []string, []any:
		list := reflect.ValueOf(v)
		out := make([]any, list.Len())
		for i := range out {
			out[i] = lowerValue(list.Index(i).Interface())
		}
		return out
	}
	m := reflect.ValueOf(v)
	if m.Kind() != reflect.Map {
		return v
	}
	byName := map[string]reflect.Value{}
	for key, element := range m.Seq2() {
		if name, is := key.Interface().(string); is {
			byName[name] = element
		}
	}
	out := reflect.MakeMap(m.Type())
	for _, name := range slices.Sorted(maps.Keys(byName)) { // of keys that differ only in case, the same one must win on every node
		out.SetMapIndex(reflect.ValueOf(strings.ToLower(name)), byName[name])
	}
	return out.Interface()
}
