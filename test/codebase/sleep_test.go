package codebase

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// After time.Sleep in simulated time, a test runs at the same time as every goroutine whose timer
// ends at that instant. The test nearly always wins, so it fails only on a busy machine.
// synctest.Sleep lets the other goroutines finish first.
func TestNoTestRacesWithTheTimersThatEndWithItsSleep(t *testing.T) {
	files := token.NewFileSet()
	bodies := 0
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			function, ok := node.(*ast.FuncLit)
			if !ok || !slices.ContainsFunc(function.Type.Params.List, isTestParameter) {
				continue
			}
			bodies++
			for _, sleep := range ownSleeps(function) {
				t.Errorf("%s: use synctest.Sleep, or in real time wait for a condition", files.Position(sleep))
			}
		}
		return nil
	})
	if err != nil || bodies < 100 {
		t.Errorf("%d bodies of tests were read: %v", bodies, err)
	}
}

func isTestParameter(field *ast.Field) bool { return types.ExprString(field.Type) == "*testing.T" }

// ownSleeps returns the function's calls of time.Sleep. It skips nested functions, because they may
// run in other goroutines, and only one goroutine at a time may call synctest.Sleep.
func ownSleeps(function *ast.FuncLit) []token.Pos {
	var sleeps []token.Pos
	ast.Inspect(function.Body, func(node ast.Node) bool {
		if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "time.Sleep" {
			sleeps = append(sleeps, call.Pos())
		}
		_, isNested := node.(*ast.FuncLit)
		return !isNested
	})
	return sleeps
}
