package normalise

import (
	"errors"
	"regexp/syntax"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
)

// Limits for compiling one expression. The length of the text does not bound that work, because
// expr repeats the operands of some constructs, and nesting them takes exponential time.
const (
	maxProgramSize = 50_000    // syntax nodes plus instructions of regular expressions
	maxTypeChecks  = 2_000_000 // enough for 17 nested calls of replace()
)

// maxPatternSize limits the instructions of one regular expression, each of which may read the whole
// text. A pattern without counted repeats always fits.
const maxPatternSize = MaxExpressionBytes

var errTooComplex = errors.New(
	"expression is too complex: nest less deeply (let gives a part a name), or shorten its patterns")

// checkComplexity rejects a tree that would take too much time or memory to compile. A rejected
// tree is left pruned, and must not be used.
func checkComplexity(root *ast.Node) error {
	if exceedsNodeLimit(root, maxProgramSize, false) || exceedsNodeLimit(root, maxTypeChecks, true) {
		return errTooComplex
	}
	return nil
}

// exceedsNodeLimit reports whether the tree has more than limit nodes, counting each node as often
// as expr compiles it. With countOverloads, it also counts each repeated type check of a function's
// arguments. It prunes a tree that exceeds the limit.
func exceedsNodeLimit(root *ast.Node, limit int, countOverloads bool) bool {
	var count visitor
	count = func(node *ast.Node) {
		limit--
		if limit < 0 {
			*node = &ast.NilNode{} // ast.Walk cannot be stopped, but it ends soon in a pruned tree
			return
		}

		switch x := (*node).(type) {
		case *ast.BinaryNode:
			if pattern, is := x.Right.(*ast.StringNode); is && x.Operator == "matches" {
				limit -= len(pattern.Value) + patternSize(pattern.Value)
			}
			if x.Operator == "in" && isRange(x.Right) {
				walk(&x.Left, count) // expr turns "x in a..b" into two comparisons
			}
		case *ast.BuiltinNode:
			for i := 1; countOverloads && i < len(builtin.Builtins[builtin.Index[x.Name]].Types); i++ {
				for j := range x.Arguments {
					walk(&x.Arguments[j], count)
				}
			}
		}
	}

	walk(root, count)
	return limit < 0
}

// longTexts are the fields that can have thousands of characters.
var longTexts = []string{"description", "knowledge", "data", "event"}

// costMistakes returns an error for each construct with which one alert could take minutes, or
// memory that expr does not count.
func costMistakes(root *ast.Node) (mistakes []error) {
	refuse := func(construct string) {
		mistakes = append(mistakes, errors.New(construct+" is refused: one alert must not cost unbounded time"))
	}
	variables := map[string]*ast.Node{}
	walk(root, func(node *ast.Node) {
		if x, is := (*node).(*ast.VariableDeclaratorNode); is {
			variables[x.Name] = &x.Value
		}
	})

	bareRanges := 0 // a range after "in" does not count, because no loop runs over it
	walk(root, func(node *ast.Node) {
		switch x := (*node).(type) {
		case *ast.BuiltinNode:
			if x.Name == "reduce" || x.Name == "repeat" {
				refuse(x.Name + "()")
			}
			if name := longTextInLoop(x, variables); name != "" {
				refuse("reading " + name + " for each element of a list that is not written out")
			}
		case *ast.StringNode: // any text may become part of a pattern
			if patternSize(x.Value) > maxPatternSize {
				refuse("a pattern with so many repeats")
			}
		case *ast.BinaryNode:
			if isRange(x) {
				bareRanges++
			}
			if x.Operator == "in" && isRange(x.Right) {
				bareRanges--
			}
		}
	})

	if bareRanges > 0 {
		refuse(`a range such as 1..9, other than after "in",`)
	}
	if isHugeWrittenOut(root, variables) {
		refuse("a chain of variables or loops that each repeat the one before")
	}
	return mistakes
}

// longTextInLoop returns a field or variable that may be long, and that x reads for each element of a
// list that may be long too. It returns "" if there is none.
func longTextInLoop(x *ast.BuiltinNode, variables map[string]*ast.Node) (name string) {
	body := loopBody(x)
	if body == nil || isWrittenList(x.Arguments[0], variables) {
		return ""
	}
	walk(body, func(node *ast.Node) {
		read, isName := (*node).(*ast.IdentifierNode)
		if !isName {
			return
		}
		if variables[read.Value] != nil || slices.Contains(longTexts, read.Value) {
			name = read.Value
		}
	})
	return name
}

// isWrittenList reports whether the node is a list in brackets, or a variable whose value is one.
func isWrittenList(node ast.Node, variables map[string]*ast.Node) bool {
	if name, is := node.(*ast.IdentifierNode); is && variables[name.Value] != nil {
		node = *variables[name.Value]
	}
	_, isList := node.(*ast.ArrayNode)
	return isList
}

func isRange(node ast.Node) bool {
	x, is := node.(*ast.BinaryNode)
	return is && x.Operator == ".."
}

// isHugeWrittenOut reports whether the tree would exceed maxProgramSize with each variable replaced
// by its value, and each # by its loop's list. A list that contains another list twice, and so on,
// takes little memory, but exponential time to compare.
func isHugeWrittenOut(root *ast.Node, variables map[string]*ast.Node) bool {
	values := map[ast.Node]*ast.Node{} // of each # and each use of a variable
	walk(root, func(node *ast.Node) {
		if name, is := (*node).(*ast.IdentifierNode); is {
			values[name] = variables[name.Value]
		}
		if loop, is := (*node).(*ast.BuiltinNode); is && loopBody(loop) != nil {
			walk(loopBody(loop), func(inner *ast.Node) {
				if _, isElement := (*inner).(*ast.PointerNode); isElement {
					values[*inner] = &loop.Arguments[0]
				}
			})
		}
	})

	nodes := 0
	var count visitor
	count = func(node *ast.Node) {
		nodes++
		if value := values[*node]; value != nil && nodes <= maxProgramSize {
			walk(value, count)
		}
	}
	walk(root, count)
	return nodes > maxProgramSize
}

// patternSize estimates the instructions of a regular expression without compiling it.
func patternSize(pattern string) int {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return 0 // expr reports the error
	}
	return countInstructions(re)
}

func countInstructions(re *syntax.Regexp) int {
	if re.Op == syntax.OpLiteral {
		return len(re.Rune)
	}
	n := 1
	for _, sub := range re.Sub {
		n += countInstructions(sub) * max(1, re.Min, re.Max)
	}
	return n
}
