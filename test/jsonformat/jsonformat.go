// Package jsonformat lets a test pin the JSON names of a type that is stored, or sent between nodes.
// Other releases read these names, so none may change or disappear.
package jsonformat

import (
	"encoding"
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const goldenFile = "testdata/jsonformat.txt"

// Check compares the JSON fields of the values' types with the calling package's golden file. The
// map's keys label the types there. It also fails for a field whose name is not in a tag, because
// renaming that field would change the format. The golden file is only ever edited by hand.
func Check(t *testing.T, values map[string]any) {
	t.Helper()
	var got []string
	for _, label := range slices.Sorted(maps.Keys(values)) {
		got = append(got, describe(t, label, reflect.TypeOf(values[label]))...)
	}
	text, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Fields(string(text))

	for _, field := range want {
		if !slices.Contains(got, field) {
			t.Errorf("%s is gone, but other releases use it", field)
		}
	}
	for _, field := range got {
		if !slices.Contains(want, field) {
			t.Errorf("%s is new: add it to %s, if other releases can do without it", field, goldenFile)
		}
	}
}

// describe returns PATH:KIND for each plain value within the type.
func describe(t *testing.T, path string, typ reflect.Type) []string {
	t.Helper()
	pointer := reflect.PointerTo(typ)
	if pointer.Implements(reflect.TypeFor[json.Marshaler]()) ||
		pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return []string{path + ":custom"}
	}
	switch typ.Kind() {
	case reflect.Pointer:
		return describe(t, path, typ.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		return describe(t, path+"[]", typ.Elem())
	case reflect.Struct:
		return describeStruct(t, path, typ)
	}
	return []string{path + ":" + typ.Kind().String()}
}

func describeStruct(t *testing.T, path string, typ reflect.Type) []string {
	t.Helper()
	var all []string
	for field := range typ.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case name == "" && field.Anonymous:
			all = append(all, describe(t, path, field.Type)...)
		case name == "-", !field.IsExported():
		case name == "":
			t.Errorf("%s.%s needs its name in a json tag", typ, field.Name)
		default:
			all = append(all, describe(t, path+"."+name, field.Type)...)
		}
	}
	return all
}
