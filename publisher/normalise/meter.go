package normalise

import (
	"reflect"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// Estimated steps of operations whose work is not that of reading their operands.
const (
	nodeSteps    = 32     // one node in the body of a loop
	sortSteps    = 32     // for each byte that is sorted or grouped
	patternSteps = 4000   // for each byte of a pattern that is compiled at run time: \pL alone is a table of 5 KB
	dateSteps    = 50_000 // a time zone may be read from a file
)

// cost charges a budget for an operation on these operands, before the operation runs.
type cost func(b *budget, operands []any)

// meter rewrites an optimized tree so that each operation whose time or memory depends on its operands is charged to the budget.
// The operations themselves remain expr's, so their results do not change.
func meter(root *ast.Node) {
	m := metered{}
	walk(root, func(node *ast.Node) {
		if !m[*node] {
			m[*node] = true
			m.operation(*node)
		}
	})
}

// metered is the set of nodes that need no further charge.
type metered map[ast.Node]bool

func (m metered) operation(node ast.Node) {
	switch x := node.(type) {
	case *ast.BinaryNode:
		m.operator(x)
	case *ast.BuiltinNode:
		if body := loopBody(x); body != nil {
			m.loop(body, x.Name == "sortBy" || x.Name == "groupBy")
			m.loop(&x.Map, false)
		} else {
			m.charge(costOf(x.Name), pointersTo(x.Arguments)...)
		}
	case *ast.CallNode:
		growth := 8 // a method, such as Format
		if _, own := x.Callee.(*ast.ConstantNode); own {
			growth = 1
		}
		m.charge(copies(growth), pointersTo(x.Arguments)...)
	case *ast.MemberNode:
		m.key(&x.Property)
	case *ast.PairNode:
		m.key(&x.Key)
	case *ast.SliceNode:
		m.key(&x.From)
		m.key(&x.To)
	}
}

// key charges for an index or key, which is hashed, or quoted in an error.
func (m metered) key(n *ast.Node) {
	if *n != nil && !isLiteral(*n) {
		m.charge(reads, n)
	}
}

func (m metered) operator(x *ast.BinaryNode) {
	switch x.Operator {
	case "+":
		m.charge(copies(1), &x.Left, &x.Right)
	case "==", "!=", "<", "<=", ">", ">=", "startsWith", "endsWith":
		if !isLiteral(x.Left) && !isLiteral(x.Right) { // the shorter operand bounds the work
			m.charge(reads, &x.Left, &x.Right)
		}
	case "contains", "in":
		m.charge(searches, &x.Left, &x.Right)
	case "matches":
		if pattern, constant := x.Right.(*ast.StringNode); constant {
			size := patternSize(pattern.Value)
			m.charge(func(b *budget, text []any) { b.work(2*size, 1+b.read(text)) }, &x.Left)
		} else {
			m.charge(compilesAndMatches, &x.Left, &x.Right)
		}
	}
}

// loop charges for each evaluation of a loop's body. keyed: its results are compared with each other.
func (m metered) loop(body *ast.Node, keyed bool) {
	if *body == nil {
		return
	}
	nodes := 0
	walk(body, func(*ast.Node) { nodes++ })
	m.charge(func(b *budget, result []any) {
		b.work(nodes, nodeSteps)
		b.create(4, elementBytes)
		if keyed {
			b.work(elementBytes+b.read(result), sortSteps)
		}
	}, body)
}

// charge passes each operand through a function that remembers its value. The last of these functions pays.
func (m metered) charge(pay cost, operands ...*ast.Node) {
	count := len(operands)
	for i, n := range operands {
		*n = call(*n, func(env, v any) any {
			b := env.(budgeted).usage()
			b.operands = append(b.operands, v)
			if i == count-1 {
				first := len(b.operands) - count
				pay(b, b.operands[first:])
				clear(b.operands[first:])
				b.operands = b.operands[:first]
			}
			return v
		}, &ast.IdentifierNode{Value: "$env"}, *n)
		m[*n] = true
	}
}

// costOf is the cost of one of expr's functions. Operands of the wrong type are left for that function to report.
func costOf(function string) cost {
	switch function {
	case "len", "type", "first", "last", "get", "take":
		return func(b *budget, v []any) { b.work(1, len(textAt(v, 0))+b.read(v[1:])) }
	case "indexOf", "lastIndexOf", "hasPrefix", "hasSuffix", "trimPrefix", "trimSuffix":
		return reads
	case "lower", "upper":
		return copies(1)
	case "trim":
		return func(b *budget, v []any) { b.work(b.read(v), len(textAt(v, 1))) }
	case "repeat":
		return func(b *budget, v []any) { b.create(runtime.ToInt(v[1]), b.read(v)) }
	case "join":
		return func(b *budget, v []any) {
			b.create(1, b.read(v))
			b.create(elements(v[0]), len(textAt(v, 1)))
		}
	case "replace":
		return func(b *budget, v []any) {
			b.create(1, b.read(v))
			b.create(occurrences(v, 3), 1+len(textAt(v, 2)))
		}
	case "split", "splitAfter":
		return func(b *budget, v []any) {
			b.read(v)
			b.create(occurrences(v, 2), elementBytes)
		}
	case "uniq": // compares all pairs
		return func(b *budget, v []any) { b.work(elements(v[0])/2, b.read(v)) }
	case "sort", "median":
		return func(b *budget, v []any) { b.work(b.read(v), sortSteps) }
	case "date", "timezone":
		return func(b *budget, v []any) { b.work(1, dateSteps); b.create(8, b.read(v)) }
	case "fromJSON": // a few bytes make a map
		return copies(64)
	}
	return copies(6) // toJSON grows most: < becomes \u003c
}

func reads(b *budget, operands []any) { b.read(operands) }

// copies is the cost of a result that is about growth times as large as the operands.
func copies(growth int) cost {
	return func(b *budget, operands []any) { b.create(growth, b.read(operands)) }
}

func searches(b *budget, operands []any) {
	if reflect.ValueOf(operands[1]).Kind() == reflect.Map { // only the key is read
		operands = operands[:1]
	}
	b.read(operands)
}

func compilesAndMatches(b *budget, operands []any) {
	const instructionBytes = 256 // with the compiler's garbage
	pattern := textAt(operands, 1)
	b.work(1+len(pattern), patternSteps)
	size := patternSize(pattern)
	b.create(size, instructionBytes)
	b.work(2*size, b.read(operands[:1]))
}

// occurrences counts the second operand in the first, up to the optional operand at limitAt.
func occurrences(operands []any, limitAt int) int {
	n := strings.Count(textAt(operands, 0), textAt(operands, 1))
	if limitAt < len(operands) {
		if limit := runtime.ToInt(operands[limitAt]); limit >= 0 {
			return min(n, limit)
		}
	}
	return n
}

func textAt(operands []any, i int) string {
	if i >= len(operands) {
		return ""
	}
	s, _ := operands[i].(string)
	return s
}

func elements(list any) int {
	if v := reflect.ValueOf(list); v.Kind() == reflect.Slice {
		return v.Len()
	}
	return 0
}
