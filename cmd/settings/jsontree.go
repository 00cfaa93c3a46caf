package settings

import (
	"bytes"
	"slices"

	"github.com/tailscale/hujson"
)

// objectMembers returns an object's values by name, or an empty map if v is not an object. If a
// name appears twice, which is a fault, the last value counts.
func objectMembers(v *hujson.Value) map[string]*hujson.Value {
	m := map[string]*hujson.Value{}
	if v == nil {
		return m
	}
	if obj, ok := v.Value.(*hujson.Object); ok {
		for i := range obj.Members {
			m[obj.Members[i].Name.Value.(hujson.Literal).String()] = &obj.Members[i].Value
		}
	}
	return m
}

func arrayElements(v *hujson.Value) []*hujson.Value {
	if v == nil {
		return nil
	}
	arr, ok := v.Value.(*hujson.Array)
	if !ok {
		return nil
	}
	all := make([]*hujson.Value, len(arr.Elements))
	for i := range arr.Elements {
		all[i] = &arr.Elements[i]
	}
	return all
}

// compactJSON returns the value as JSON without spaces and comments. It returns "" for null, which
// means "not set".
func compactJSON(v *hujson.Value) string {
	if v == nil || v.Value.Kind() == 'n' {
		return ""
	}
	c := v.Clone()
	c.Minimize()
	return string(bytes.TrimSpace(c.Pack()))
}

func kindOf(v *hujson.Value) hujson.Kind {
	if v == nil {
		return 'n'
	}
	return v.Value.Kind()
}

// ensureMember returns the named member of the object v. A missing member is added at the end,
// indented like the last member.
func ensureMember(v *hujson.Value, name string) *hujson.Value {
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
		// Comments at the end of the object are about the last member, and stay behind that member.
		comments, closing := cutTrailingSpace(obj.AfterExtra)
		_, indent := cutTrailingSpace(last.Name.BeforeExtra)
		if len(comments) > 0 && !bytes.Contains(indent, []byte("\n")) {
			indent = closing // ends a line comment
		}
		added.Name.BeforeExtra = slices.Concat(comments, indent)
		obj.AfterExtra = closing
		if last.Value.AfterExtra != nil {
			added.Value.AfterExtra = hujson.Extra{} // a trailing comma
		}
	}
	obj.Members = append(obj.Members, added)
	return &obj.Members[len(obj.Members)-1].Value
}

// cutTrailingSpace splits off the white space at the end of e.
func cutTrailingSpace(e hujson.Extra) (before, space []byte) {
	before = bytes.TrimRight(e, " \t\r\n")
	return before, e[len(before):]
}
