package settings

import (
	"bytes"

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
