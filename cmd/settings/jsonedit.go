package settings

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/tailscale/hujson"
)

// The functions of this file edit JSON that a person has written, and keep its comments and its
// layout. hujson's Patch does not: it adds a value on the line of the previous one, and removes the
// comments above a removed value.

// EnsureMember returns the named member of the object v. A missing member is added at the end, as
// null.
func EnsureMember(v *hujson.Value, name string) *hujson.Value {
	if m := objectMembers(v)[name]; m != nil {
		return m
	}

	obj, ok := v.Value.(*hujson.Object)
	if !ok {
		obj = &hujson.Object{}
		v.Value = obj
	}

	added := hujson.ObjectMember{
		Name:  hujson.Value{Value: hujson.String(name)},
		Value: hujson.Value{BeforeExtra: []byte(" "), Value: hujson.Literal("null")},
	}
	if n := len(obj.Members); n > 0 {
		last := obj.Members[n-1]
		added.Name.BeforeExtra = makeRoom(&obj.AfterExtra, last.Name.BeforeExtra)
		added.Value.AfterExtra = trailingCommaLike(last.Value)
	}
	obj.Members = append(obj.Members, added)
	return &obj.Members[len(obj.Members)-1].Value
}

// AppendElement adds a value at the end of a list, and returns the new element.
func AppendElement(list *hujson.Array, value hujson.ValueTrimmed) *hujson.Value {
	added := hujson.Value{Value: value}
	var last hujson.Value
	if n := len(list.Elements); n > 0 {
		last = list.Elements[n-1]
	}
	added.BeforeExtra = makeRoom(&list.AfterExtra, last.BeforeExtra)
	added.AfterExtra = trailingCommaLike(last)
	list.Elements = append(list.Elements, added)
	return &list.Elements[len(list.Elements)-1]
}

// emptyLines matches several line breaks. Its group is the last one.
var emptyLines = regexp.MustCompile(`\s*\n[ \t]*(\r?\n)`)

// makeRoom returns the comments and white space to put before an appended item, which is indented
// like the last one. The comments are taken from end, the tail of the list or object, because they
// are about the last item.
func makeRoom(end *hujson.Extra, beforeLast hujson.Extra) hujson.Extra {
	comments, closing := cutTrailingSpace(*end)
	_, indent := cutTrailingSpace(beforeLast)
	indent = emptyLines.ReplaceAll(indent, []byte("$1"))
	if len(comments) > 0 && !bytes.Contains(indent, []byte("\n")) {
		indent = closing // ends a line comment
	}
	*end = closing
	return slices.Concat(comments, indent)
}

// cutTrailingSpace splits off the white space at the end of e.
func cutTrailingSpace(e hujson.Extra) (before, space []byte) {
	before = bytes.TrimRight(e, " \t\r\n")
	return before, e[len(before):]
}

// trailingCommaLike returns the AfterExtra of a new last item. hujson writes a comma after the last
// item if its AfterExtra is not nil.
func trailingCommaLike(last hujson.Value) hujson.Extra {
	if last.AfterExtra == nil {
		return nil
	}
	return hujson.Extra{}
}

// RemoveElement removes an element of a list. It keeps the comments around the element, and adds no
// trailing comma to plain JSON.
func RemoveElement(list *hujson.Array, index int) {
	removed := list.Elements[index]
	trailingComma := list.Elements[len(list.Elements)-1].AfterExtra != nil
	list.Elements = slices.Delete(list.Elements, index, index+1)

	if index < len(list.Elements) {
		next := &list.Elements[index]
		next.BeforeExtra = closeGap(removed.BeforeExtra, slices.Concat(removed.AfterExtra, next.BeforeExtra))
		return
	}

	list.AfterExtra = closeGap(removed.BeforeExtra, slices.Concat(removed.AfterExtra, list.AfterExtra))
	if len(bytes.Trim(list.AfterExtra, " \t")) == 0 {
		list.AfterExtra = nil
	}
	if index == 0 {
		return
	}

	last := &list.Elements[index-1]
	if trailingComma {
		last.AfterExtra = append(hujson.Extra{}, last.AfterExtra...)
		return
	}
	list.AfterExtra = slices.Concat(last.AfterExtra, list.AfterExtra)
	last.AfterExtra = nil
}

// restOfLine matches blanks and whole comments up to the end of the first line.
var restOfLine = regexp.MustCompile(`^[ \t]*(/\*([^*\n]|\*+[^*/\n])*\*+/[ \t]*)*(//[^\n]*)?\r?\n`)

// closeGap joins the comments and white space that were before and after a removed element.
// If the element had its lines to itself, they go completely.
func closeGap(before, after hujson.Extra) hujson.Extra {
	unindented := bytes.TrimRight(before, " \t")
	beganLine := bytes.HasSuffix(unindented, []byte("\n"))
	rest := restOfLine.Find(after)
	switch {
	case beganLine && rest != nil:
		return slices.Concat(unindented, after[len(rest):])
	case rest != nil:
		return slices.Concat(unindented, after)
	}
	return slices.Concat(before, bytes.TrimLeft(after, " \t"))
}
