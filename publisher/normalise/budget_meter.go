package normalise

import (
	"reflect"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// Estimated steps of the operations that do more than read their operands.
const (
	nodeSteps    = 32     // one node in the body of a loop
	sortSteps    = 32     // for each byte that is sorted or grouped
	patternSteps = 4000   // for each byte of a pattern compiled at run time; \pL alone is a table of 5 KB
	dateSteps    = 50_000 // a time zone may be read from a file
)

// costFunc charges a budget for an operation on these operands, before the operation runs.
type costFunc func(b *budget, operands []any)

// insertCharges rewrites an optimized tree so that each operation whose time or memory depends on
// its operands is charged to the budget. expr still runs the operations, so their results do not
// change.
func insertCharges(root *ast.Node) {
	m := costMeter{}
	walk(root, func(node *ast.Node) {
		if !m[*node] {
			m[*node] = true
			m.chargeNode(*node)
		}
	})
}

// costMeter inserts the charges into a tree. It is the set of nodes that need no further charge.
type costMeter map[ast.Node]bool

func (m costMeter) chargeNode(node ast.Node) {
	switch x := node.(type) {
	case *ast.BinaryNode:
		m.chargeOperator(x)
	case *ast.BuiltinNode:
		if body := loopBody(x); body != nil {
			m.chargeLoop(body, x.Name == "sortBy" || x.Name == "groupBy")
			m.chargeLoop(&x.Map, false)
		} else {
			m.charge(costOf(x.Name), pointersTo(x.Arguments)...)
		}
	case *ast.CallNode:
		growth := 8 // a method, such as Format
		if _, isInserted := x.Callee.(*ast.ConstantNode); isInserted || callsTruncate(x) {
			growth = 1
		}
		m.charge(copyCost(growth), pointersTo(x.Arguments)...)
	case *ast.MemberNode:
		m.chargeKey(&x.Property)
	case *ast.PairNode:
		m.chargeKey(&x.Key)
	case *ast.SliceNode:
		m.chargeKey(&x.From)
		m.chargeKey(&x.To)
	}
}

// chargeKey charges for an index or key, because it is hashed, or quoted in an error.
func (m costMeter) chargeKey(n *ast.Node) {
	if *n != nil && !isLiteral(*n) {
		m.charge(readCost, n)
	}
}

func (m costMeter) chargeOperator(x *ast.BinaryNode) {
	switch x.Operator {
	case "+":
		m.charge(copyCost(1), &x.Left, &x.Right)
	case "==", "!=", "<", "<=", ">", ">=", "startsWith", "endsWith":
		if !isLiteral(x.Left) && !isLiteral(x.Right) { // the shorter operand bounds the work
			m.charge(readCost, &x.Left, &x.Right)
		}
	case "..":
		m.charge(rangeCost, &x.Left, &x.Right)
	case "contains", "in":
		m.charge(searchCost, &x.Left, &x.Right)
	case "matches":
		if pattern, constant := x.Right.(*ast.StringNode); constant {
			size := patternSize(pattern.Value)
			m.charge(func(b *budget, text []any) { b.chargeSteps(2*size, 1+b.chargeRead(text)) }, &x.Left)
		} else {
			m.charge(dynamicPatternCost, &x.Left, &x.Right)
		}
	}
}

// chargeLoop charges for each evaluation of a loop's body. comparesResults means that the results
// are sorted or grouped.
func (m costMeter) chargeLoop(body *ast.Node, comparesResults bool) {
	if *body == nil {
		return
	}
	nodes := 0
	createdBytes := 4 * elementBytes
	walk(body, func(node *ast.Node) {
		nodes++
		createdBytes += literalBytes(*node)
	})
	m.charge(func(b *budget, result []any) {
		b.chargeSteps(nodes, nodeSteps)
		b.chargeMemory(1, createdBytes)
		if comparesResults {
			b.chargeSteps(elementBytes+b.chargeRead(result), sortSteps)
		}
	}, body)
}

// literalBytes estimates the memory of a list or map that the node spells out. It is 0 for other nodes.
func literalBytes(node ast.Node) int {
	switch x := node.(type) {
	case *ast.ArrayNode:
		return len(x.Nodes) * elementBytes
	case *ast.MapNode:
		return emptyMapBytes + 2*len(x.Pairs)*elementBytes
	}
	return 0
}

// charge wraps each operand in a call that pushes its value onto the budget's stack. The call for
// the last operand charges the cost, and pops the values.
func (m costMeter) charge(cost costFunc, operands ...*ast.Node) {
	count := len(operands)
	for i, n := range operands {
		*n = callNode(*n, func(env, v any) any {
			b := env.(budgeted).usage()
			b.operands = append(b.operands, v)
			if i == count-1 {
				first := len(b.operands) - count
				cost(b, b.operands[first:])
				clear(b.operands[first:])
				b.operands = b.operands[:first]
			}
			return v
		}, &ast.IdentifierNode{Value: "$env"}, *n)
		m[*n] = true
	}
}

// costOf returns the cost of one of expr's built-in functions. Operands of the wrong type are left
// for that function to report.
func costOf(function string) costFunc {
	switch function {
	case "len", "type", "first", "last", "get", "take":
		return func(b *budget, v []any) { b.chargeSteps(1, len(textAt(v, 0))+b.chargeRead(v[1:])) }
	case "indexOf", "lastIndexOf", "hasPrefix", "hasSuffix", "trimPrefix", "trimSuffix":
		return readCost
	case "lower", "upper":
		return copyCost(1)
	case "trim":
		return func(b *budget, v []any) { b.chargeSteps(b.chargeRead(v), len(textAt(v, 1))) }
	case "repeat":
		return func(b *budget, v []any) { b.chargeMemory(runtime.ToInt(v[1]), b.chargeRead(v)) }
	case "join":
		return func(b *budget, v []any) {
			b.chargeMemory(1, b.chargeRead(v))
			b.chargeMemory(listLen(v[0]), len(textAt(v, 1)))
		}
	case "replace":
		return func(b *budget, v []any) {
			b.chargeMemory(1, b.chargeRead(v))
			b.chargeMemory(occurrences(v, 3), 1+len(textAt(v, 2)))
		}
	case "split", "splitAfter":
		return func(b *budget, v []any) {
			b.chargeRead(v)
			b.chargeMemory(occurrences(v, 2), elementBytes)
		}
	case "uniq": // compares all pairs
		return func(b *budget, v []any) { b.chargeSteps(listLen(v[0])/2, b.chargeRead(v)) }
	case "sort", "median":
		return func(b *budget, v []any) { b.chargeSteps(b.chargeRead(v), sortSteps) }
	case "date", "timezone":
		return func(b *budget, v []any) {
			b.chargeSteps(1, dateSteps)
			b.chargeMemory(8, b.chargeRead(v))
		}
	case "fromJSON": // a few bytes make a map
		return copyCost(64)
	}
	return copyCost(6) // toJSON grows most: < becomes \u003c
}

func readCost(b *budget, operands []any) { b.chargeRead(operands) }

// copyCost returns the cost of a result that is about growth times as large as the operands.
func copyCost(growth int) costFunc {
	return func(b *budget, operands []any) { b.chargeMemory(growth, b.chargeRead(operands)) }
}

func rangeCost(b *budget, bounds []any) {
	b.chargeMemory(runtime.ToInt(bounds[1])-runtime.ToInt(bounds[0]), elementBytes)
}

func searchCost(b *budget, operands []any) {
	if reflect.ValueOf(operands[1]).Kind() == reflect.Map { // only the key is read
		operands = operands[:1]
	}
	b.chargeRead(operands)
}

// dynamicPatternCost is the cost of "matches" with a pattern that is compiled at run time.
func dynamicPatternCost(b *budget, operands []any) {
	const instructionBytes = 256 // includes the compiler's garbage
	pattern := textAt(operands, 1)
	b.chargeSteps(1+len(pattern), patternSteps)
	size := patternSize(pattern)
	b.chargeMemory(size, instructionBytes)
	b.chargeSteps(2*size, b.chargeRead(operands[:1]))
}

// occurrences counts how often the second operand occurs in the first. The optional operand at
// index limitAt limits the count.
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

func listLen(list any) int {
	if v := reflect.ValueOf(list); v.Kind() == reflect.Slice {
		return v.Len()
	}
	return 0
}
