// Package templatetest checks that a test renders every branch of a template. Tests in api/page,
// cmd, deploy/release and poller/kit/wording use it. Read coverage.go first.
//
// A template names fields and methods in text, so a wrong name only fails when its branch is
// executed. Coverage reports the branches that were not, and Generate makes values to reach them.
package templatetest

import (
	"fmt"
	htmltemplate "html/template"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"
	"text/template/parse"
)

// markFunc is the template function that an instrumented branch calls with its index.
const markFunc = "templatetestMark"

// Coverage records which branches of its templates were rendered. A branch is a named template, a
// body of an if, else, range or with, or an argument that "and" or "or" may skip, unless that
// argument is a string literal.
//
// Instrumenting changes a template's parse tree, but not its output. Clones share that tree, so a
// test must parse a template of its own. The zero value is ready to use. Coverage is not safe for
// concurrent use, and neither are its templates.
type Coverage struct {
	branches []branch
}

type branch struct {
	description string // begins with the file and the line
	rendered    bool
}

// InstrumentText adds the branches of t and of its associated templates.
func (c *Coverage) InstrumentText(t *template.Template) {
	t.Funcs(template.FuncMap{markFunc: c.mark})
	for _, associated := range t.Templates() {
		c.instrumentTree(associated.Tree)
	}
}

// InstrumentHTML adds the branches of t and of its associated templates. It must be called before
// the first execution, which rewrites the parse trees.
func (c *Coverage) InstrumentHTML(t *htmltemplate.Template) {
	t.Funcs(htmltemplate.FuncMap{markFunc: c.mark})
	for _, associated := range t.Templates() {
		c.instrumentTree(associated.Tree)
	}
}

// InstrumentExcerpt adds the branches of t, whose text begins at the given line of a larger file.
func (c *Coverage) InstrumentExcerpt(t *template.Template, file string, line int) {
	t.Funcs(template.FuncMap{markFunc: c.mark})
	instrumenter{coverage: c, tree: t.Tree, file: file, lineOffset: line - 1}.instrumentRoot()
}

// Unrendered describes each branch that has not been rendered, as "file:line: branch".
func (c *Coverage) Unrendered() []string {
	var descriptions []string
	for _, b := range c.branches {
		if !b.rendered {
			descriptions = append(descriptions, b.description)
		}
	}
	slices.Sort(descriptions)
	return descriptions
}

// Complete reports whether every branch has been rendered.
func (c *Coverage) Complete() bool {
	return !slices.ContainsFunc(c.branches, func(b branch) bool { return !b.rendered })
}

// Check fails the test for each branch that has not been rendered.
func (c *Coverage) Check(t testing.TB) {
	t.Helper()
	if len(c.branches) == 0 {
		t.Error("no template was instrumented")
	}
	for _, description := range c.Unrendered() {
		t.Errorf("%s was not rendered: add a fixture that reaches it", description)
	}
}

// mark always returns true, so that "and" goes on to its next argument.
func (c *Coverage) mark(index int) bool {
	c.branches[index].rendered = true
	return true
}

func (c *Coverage) instrumentTree(tree *parse.Tree) {
	// A file that only defines other templates is never executed under its own name.
	if tree == nil || parse.IsEmptyTree(tree.Root) {
		return
	}
	instrumenter{coverage: c, tree: tree, file: tree.ParseName}.instrumentRoot()
}

// instrumenter inserts the calls of markFunc into one parse tree.
type instrumenter struct {
	coverage   *Coverage
	tree       *parse.Tree
	file       string
	lineOffset int // lines of the file before the template's text
}

func (in instrumenter) instrumentRoot() {
	in.instrumentList(in.tree.Root, in.tree.Root, fmt.Sprintf("template %q", in.tree.Name))
}

// instrumentList makes list a branch, which is reported at the line of the node at.
func (in instrumenter) instrumentList(list *parse.ListNode, at parse.Node, name string) {
	index := in.addBranch(at, name)
	for _, node := range list.Nodes {
		switch node := node.(type) {
		case *parse.IfNode:
			in.instrumentControl(&node.BranchNode, "if")
		case *parse.RangeNode:
			in.instrumentControl(&node.BranchNode, "range")
		case *parse.WithNode:
			in.instrumentControl(&node.BranchNode, "with")
		case *parse.ActionNode:
			in.instrumentArguments(node.Pipe)
		case *parse.TemplateNode:
			in.instrumentArguments(node.Pipe)
		}
	}

	// A declaration prints nothing, and html/template allows it in any context.
	mark := parseAction(fmt.Sprintf("{{$%s := %[1]s %d}}", markFunc, index))
	list.Nodes = slices.Insert(list.Nodes, 0, parse.Node(mark))
}

func (in instrumenter) instrumentControl(control *parse.BranchNode, keyword string) {
	name := fmt.Sprintf("{{%s %s}}", keyword, control.Pipe)
	in.instrumentArguments(control.Pipe)
	in.instrumentList(control.List, control.Pipe, name)
	if control.ElseList != nil {
		in.instrumentList(control.ElseList, control.ElseList, "the else of "+name)
	}
}

// instrumentArguments makes a branch of each argument below node that "and" or "or" may skip.
func (in instrumenter) instrumentArguments(node parse.Node) {
	switch node := node.(type) {
	case *parse.ChainNode:
		in.instrumentArguments(node.Node)
	case *parse.PipeNode:
		if node == nil { // a template that is called without a value
			return
		}
		for _, command := range node.Cmds {
			in.instrumentCommand(command)
		}
	}
}

func (in instrumenter) instrumentCommand(command *parse.CommandNode) {
	text := command.String()
	function := command.Args[0].String()
	shortCircuits := function == "and" || function == "or"
	for i, argument := range command.Args {
		name := fmt.Sprintf("the argument %s of {{%s}}", argument, text)
		in.instrumentArguments(argument)
		// A string literal is not a branch: it names no field that could be wrong, and the
		// templates of package wording have such fallbacks that only the Help page renders.
		if !shortCircuits || i < 2 || argument.Type() == parse.NodeString {
			continue
		}

		// The value of (and true x) is x.
		wrapper := parseAction(fmt.Sprintf("{{and (%s %d)}}", markFunc, in.addBranch(argument, name))).Pipe
		wrapper.Cmds[0].Args = append(wrapper.Cmds[0].Args, argument)
		command.Args[i] = wrapper
	}
}

// addBranch returns the index of a new branch at the line of node.
func (in instrumenter) addBranch(node parse.Node, name string) int {
	location, _ := in.tree.ErrorContext(node) // name:line:column, and the name may contain colons
	parts := strings.Split(location, ":")
	line, _ := strconv.Atoi(parts[len(parts)-2])

	description := fmt.Sprintf("%s:%d: %s", in.file, in.lineOffset+line, name)
	in.coverage.branches = append(in.coverage.branches, branch{description: description})
	return len(in.coverage.branches) - 1
}

func parseAction(text string) *parse.ActionNode {
	funcs := template.FuncMap{markFunc: func(int) bool { return true }}
	return template.Must(template.New(markFunc).Funcs(funcs).Parse(text)).Root.Nodes[0].(*parse.ActionNode)
}
