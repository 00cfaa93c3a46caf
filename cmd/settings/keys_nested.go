package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/publisher/normalise"
)

// This file has the constructors of keys whose values are lists or objects.

// listKey specifies a list of at most limit values. element returns the specification of one value.
func listKey[T any](name, accepted string, target *[]T, limit int, element func(*T) key) key {
	k := key{name: name, accepted: accepted}
	k.schema = func() *jsonSchema {
		s := listSchema(element(new(T)).schema(), 0, limit)
		s.Default = []T{}
		return s
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		arr, ok := v.Value.(*hujson.Array)
		if !ok || len(arr.Elements) > limit {
			r.addFault(at, k.accepted, "is not such a list")
			return
		}
		*target = nil
		for i := range arr.Elements {
			var value T
			elementPath := fmt.Sprintf("%s[%d]", at, i)
			r.offsets[elementPath] = arr.Elements[i].StartOffset
			element(&value).read(r, elementPath, &arr.Elements[i])
			*target = append(*target, value)
		}
	}
	return k
}

// linkListKey specifies a list of at most limit web addresses.
func linkListKey(name string, p *[]string, limit int) key {
	return listKey(name, fmt.Sprintf("a list of at most %d web addresses", limit), p, limit, func(s *string) key {
		return linkKey(name, s)
	})
}

// expressionMapKey specifies an object of at most 64 expressions.
func expressionMapKey(name string, target *map[string]string) key {
	const entries, limit = 64, normalise.MaxExpressionBytes
	k := key{
		name:     name,
		accepted: fmt.Sprintf(`an object of at most %d texts, such as {"class": "category"}`, entries),
	}
	k.schema = func() *jsonSchema { return mapSchema(multilineKey("", new(string), limit), entries) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		if m, ok := readMap(r, at, k.accepted, v, memberNames(v), entries, func(word string, s *string) key {
			return multilineKey(word, s, limit)
		}); ok {
			*target = withoutNulls(r, at, m)
		}
	}
	return k
}

// intMapKey specifies an object of integers from lo to hi, which override the defaults in target.
// If words is not empty, the object may have no other members.
func intMapKey(name string, target *map[string]int, lo, hi int, words ...string) key {
	k := key{name: name, accepted: fmt.Sprintf("an object of numbers from %d to %d", lo, hi), memberWords: words}
	if len(words) > 0 {
		k.accepted += " for " + strings.Join(words, ", ")
	}
	k.schema = func() *jsonSchema {
		s := mapSchema(intKey("", new(int), lo, hi), 64)
		if len(*target) > 0 {
			s.Default = *target
		}
		if len(words) > 0 {
			s.Properties = map[string]*jsonSchema{}
			for _, w := range words {
				s.Properties[w] = s.AdditionalProperties.(*jsonSchema)
			}
			s.AdditionalProperties = false
		}
		return s
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		names := memberNames(v)
		if len(words) > 0 {
			names = words
		}
		if m, ok := readMap(r, at, k.accepted, v, names, 64, func(word string, n *int) key {
			return intKey(word, n, lo, hi)
		}); ok {
			*target = withOverrides(*target, withoutNulls(r, at, m))
		}
	}
	return k
}

// readMap reads an object of at most limit members with the given names. row returns the
// specification of one member. A member that is null or missing gets the zero value.
func readMap[T any](
	r *reader, path, accepted string, v *hujson.Value, names []string, limit int, row func(string, *T) key,
) (map[string]T, bool) {
	obj, ok := v.Value.(*hujson.Object)
	if !ok || len(obj.Members) > limit {
		r.addFault(path, accepted, "is not such an object")
		return nil, false
	}

	table := make([]key, len(names))
	values := make([]T, len(names))
	for i, name := range names {
		table[i] = row(name, &values[i])
	}
	r.readObject(path, v.StartOffset, obj, table, nil)

	m := map[string]T{}
	for i, name := range names {
		m[name] = values[i]
	}
	return m, true
}

// withoutNulls removes the members that the file does not set.
func withoutNulls[T any](r *reader, at string, m map[string]T) map[string]T {
	maps.DeleteFunc(m, func(name string, _ T) bool { return !r.isSet(joinPath(at, name)) })
	return m
}

func memberNames(v *hujson.Value) []string { return slices.Sorted(maps.Keys(objectMembers(v))) }

// objectKey specifies a section with its own keys.
func objectKey(name string, children []key) key {
	k := key{name: name, accepted: "an object: { ... }", sub: children}
	k.schema = func() *jsonSchema { return objectSchema(children) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		obj, ok := v.Value.(*hujson.Object)
		if !ok {
			r.addFault(at, k.accepted, "must be an object, not %s", describeKind(v))
			return
		}
		r.readObject(at, v.StartOffset, obj, children, nil)
	}
	return k
}

// objectListKey specifies a list of lo to hi objects. table returns the keys of one element, and
// sets that element's defaults.
func objectListKey[T any](name string, target *[]T, lo, hi int, table func(*T) []key) key {
	k := key{
		name:     name,
		accepted: fmt.Sprintf("a list of %d to %d objects: [ {...} ]", lo, hi),
		sub:      table(new(T)),
		list:     true,
	}
	k.schema = func() *jsonSchema { return listSchema(objectSchema(k.sub), lo, hi) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		arr, ok := v.Value.(*hujson.Array)
		if !ok {
			r.addFault(at, k.accepted, "must be a list, not %s", describeKind(v))
			return
		}
		if n := len(arr.Elements); n < lo || n > hi {
			r.addFault(at, k.accepted, "has %d entries", n)
			return
		}

		*target = nil
		if len(arr.Elements) == 0 {
			return
		}
		*target = make([]T, len(arr.Elements))
		for i := range arr.Elements {
			e := &arr.Elements[i]
			elementPath := fmt.Sprintf("%s[%d]", at, i)
			r.offsets[elementPath] = e.StartOffset
			objectKey(name, table(&(*target)[i])).read(r, elementPath, e)
		}
	}
	return k
}

// textListKey specifies a list of at most maxEntries non-empty texts, each of at most maxBytes.
func textListKey(name string, target *[]string, maxEntries, maxBytes int) key {
	accepted := fmt.Sprintf(`a list of at most %d texts: ["...", "..."]`, maxEntries)
	return listKey(name, accepted, target, maxEntries, func(s *string) key {
		return key{
			schema: textKey(name, s, maxBytes).matching(`\S.*`).schema,
			read: func(r *reader, at string, v *hujson.Value) {
				textKey(name, s, maxBytes).read(r, at, v)
				if *s == "" && !r.hasFault(at) {
					r.addFault(at, accepted, "is empty")
				}
			},
		}
	})
}

// choiceListKey specifies a list whose elements are among the allowed words, in any letter case.
func choiceListKey(name string, target *[]string, allowed ...string) key {
	k := key{name: name, accepted: "a list of " + strings.Join(allowed, ", ")}
	k.schema = func() *jsonSchema {
		s := listSchema(wordSchema("", allowed), 0, len(allowed))
		s.Default = *target
		return s
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		var given []string
		before := len(r.faults)
		textListKey(name, &given, len(allowed), 64).read(r, at, v)
		if len(r.faults) > before {
			return
		}
		for i, w := range given {
			j := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, w) })
			if j < 0 {
				r.addFault(fmt.Sprintf("%s[%d]", at, i), k.accepted, "%q is not a valid value", ClipRedacted(w))
				return
			}
			given[i] = allowed[j]
		}
		*target = given
	}
	return k
}

// statusListKey specifies a list of HTTP statuses.
func statusListKey(name string, p *[]int) key {
	return listKey(name, "a list of HTTP statuses from 200 to 599", p, 100, func(n *int) key {
		return intKey(name, n, 200, 599)
	})
}

// secretMapKey specifies an object whose values are references to secrets.
func secretMapKey(name string, p *map[string]Secret, maxEntries int) key {
	k := key{
		name:        name,
		accepted:    `an object such as {"X-Key": "file:hook-key"}, each value ` + AcceptedSecretForms,
		isSecret:    true,
		isSecretMap: true,
	}
	k.schema = func() *jsonSchema { return mapSchema(secretKey("", new(Secret)), maxEntries) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		if m, ok := readMap(r, at, k.accepted, v, memberNames(v), maxEntries, secretKey); ok {
			*p = m
		}
	}
	return k
}
