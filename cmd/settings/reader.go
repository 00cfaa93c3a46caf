package settings

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// maxFaults bounds the report: a file with more faults is probably the wrong file.
const maxFaults = 200

// maxDisplayedKey is the length to which keys are clipped in messages. It is about twice the
// longest known key.
const maxDisplayedKey = 100

// key specifies one key of a settings file: its name, its accepted values, and how to read it. A
// file's table is a list of keys.
type key struct {
	name        string
	accepted    string // describes the valid values, for messages
	unit        string // the unit of a duration that is written as a number
	required    bool
	isSecret    bool
	isSecretMap bool     // the value is an object of secrets, with freely chosen member names
	sub         []key    // the keys of an object, or of each element of a list
	memberWords []string // the names of an object's members, if they are fixed but are not keys
	list        bool     // true if the value is a list of objects
	// read parses and stores the value, or reports a fault. It is not called for null, which means
	// "not set".
	read func(r *reader, at string, v *hujson.Value)
	// schema returns the value's JSON Schema. The schema's default is the value that is stored at
	// the time of the call.
	schema func() *jsonSchema
	// specialValue is a number outside the range that is also accepted; see orValue.
	specialValue *float64
}

func (k key) takesList() bool { return k.schema().Items != nil }

// asRequired marks a key that has no default.
func (k key) asRequired() key { k.required = true; return k }

// orValue makes the key also accept one number outside its range, such as -1 for "no limit".
func (k key) orValue(n float64, description string) key {
	*k.specialValue = n
	k.accepted = description + ", or " + k.accepted
	innerRead := k.read
	innerSchema := k.schema
	k.schema = func() *jsonSchema { return innerSchema().orValue(n) }
	accepted := k.accepted
	k.read = func(r *reader, at string, v *hujson.Value) {
		before := len(r.faults)
		innerRead(r, at, v)
		for i := before; i < len(r.faults); i++ {
			r.faults[i].Accepted = accepted
		}
	}
	return k
}

// reader parses one settings file according to its table of keys. It collects the faults and
// warnings, and records where each key is.
type reader struct {
	file     string // the file's name, for messages
	text     []byte
	dir      string // the base of relative paths
	root     *hujson.Value
	table    []key          // the file's top-level keys
	offsets  map[string]int // byte offset of each key that is set and not null, by key path
	faults   []Fault
	warnings []Fault
	secrets  []SecretRef
	paths    []Dependency // the value of each path key
}

func newReader(file string, text []byte, dir string) *reader {
	return &reader{file: file, text: AsUTF8(text), dir: dir, offsets: map[string]int{}}
}

// read fills the fields that the table points to. foreign holds the keys of the other settings
// file, for people who confuse the two. read reports whether the text was a JSON object, so that
// the rules between keys can be applied.
func (r *reader) read(table []key, foreign map[string]string) bool {
	v, fault := ParseJSON(r.file, r.text)
	if fault != nil {
		r.faults = append(r.faults, *fault)
		return false
	}
	r.root = &v
	r.table = table
	obj, ok := v.Value.(*hujson.Object)
	if !ok {
		r.addFaultAt(v.StartOffset, "", "", "the file must be one object: { ... }")
		return false
	}
	r.readObject("", v.StartOffset, obj, table, foreign)
	return true
}

// readObject reads one object's members according to its table.
func (r *reader) readObject(path string, start int, obj *hujson.Object, table []key, foreign map[string]string) {
	seen := map[string]int{}
	for i := range obj.Members {
		name := obj.Members[i].Name
		v := &obj.Members[i].Value
		keyName := name.Value.(hujson.Literal).String()
		keyPath := joinPath(path, keyName)
		if first, twice := seen[keyName]; twice {
			r.addFaultAt(name.StartOffset, keyPath, "", "appears twice, first on line %d: remove one", r.line(first))
			continue
		}
		seen[keyName] = name.StartOffset

		k, known := findKey(table, keyName)
		// Files and stored settings of earlier releases may have QuickLogonRetry.
		if keyPath == schemaKey || keyPath == "QuickLogonRetry" {
			continue
		}
		if !known {
			r.reportUnknownKey(name.StartOffset, keyPath, keyName, table, foreign)
			continue
		}
		if v.Value.Kind() == 'n' {
			delete(seen, keyName)
			continue
		}

		r.offsets[keyPath] = v.StartOffset
		if lit, ok := v.Value.(hujson.Literal); ok && k.required && lit.Kind() == '"' && trimmed(lit.String()) == "" {
			r.addFault(keyPath, k.accepted, "is empty")
			continue
		}
		if isCutOffByPowerShell(v) && !slices.Contains(k.schema().Type, "string") {
			r.addFault(keyPath, "", "PowerShell has turned this value into text: save the file with ConvertTo-Json -Depth 10")
			continue
		}
		k.read(r, keyPath, v)
	}

	for i := range table {
		if _, ok := seen[table[i].name]; !ok && table[i].required {
			r.addFaultAt(start, joinPath(path, table[i].name), table[i].accepted, "is missing")
		}
	}
}

func findKey(table []key, name string) (*key, bool) {
	for i := range table {
		if table[i].name == name {
			return &table[i], true
		}
	}
	return nil, false
}

func (r *reader) reportUnknownKey(offset int, path, keyName string, table []key, foreign map[string]string) {
	if len(r.faults) == maxFaults {
		return // the report is full, and finding the nearest key is slow
	}
	if other, ok := foreign[keyName]; ok {
		r.addFaultAt(offset, path, "", "belongs in %s, not in this file", other)
		return
	}
	if place, ok := findSection(r.table, keyName, "the outermost brackets"); ok {
		r.addFaultAt(offset, path, "", "belongs in %s, not here", place)
		return
	}

	names := lists.Map(table, func(k key) string { return k.name })
	accepted := ""
	if len(names) <= maxListedKeys {
		accepted = strings.Join(names, ", ")
	}
	if near := nearestName(keyName, names); near != "" {
		r.addFaultAt(offset, path, accepted, "unknown key; the nearest known key is %s", near)
		return
	}
	r.addFaultAt(offset, path, accepted, "unknown key, and no known key is similar")
}

// findSection returns the name of the section in which the key is known. section names the given
// table.
func findSection(table []key, keyName, section string) (string, bool) {
	if _, found := findKey(table, keyName); found {
		return section, true
	}
	for i := range table {
		if inner, found := findSection(table[i].sub, keyName, table[i].name); found {
			return inner, true
		}
	}
	return "", false
}

// maxListedKeys is the largest number of keys that a message lists.
const maxListedKeys = 8

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// isSet reports whether the file sets the key to something other than null.
func (r *reader) isSet(path string) bool { _, ok := r.offsets[path]; return ok }

// addFault records a fault of a key. Its line is the key's, or the parent's if the key is not set.
func (r *reader) addFault(path, accepted, format string, args ...any) {
	r.addFaultAt(r.offset(path), path, accepted, format, args...)
}

func (r *reader) addFaultAt(offset int, path, accepted, format string, args ...any) {
	if len(r.faults) == maxFaults {
		return
	}
	path = human.Clip(path, maxDisplayedKey)
	r.faults = append(r.faults, Fault{
		File:     r.file,
		Line:     r.line(offset),
		Key:      path,
		Message:  fmt.Sprintf(format, args...),
		Accepted: accepted,
	})
}

func (r *reader) warn(path, format string, args ...any) {
	r.addWarning(Fault{Key: path, Message: fmt.Sprintf(format, args...)})
}

func (r *reader) addWarning(f Fault) {
	hasFault := f.Key != "" && r.hasFault(f.Key) // one message about a value is enough
	if len(r.warnings) == maxFaults || hasFault {
		return
	}
	f.File = r.file
	f.Line = r.line(r.offset(f.Key))
	r.warnings = append(r.warnings, f)
}

// warnInvalid reports a value that can never work. When a node starts, this is only a warning,
// because the node may have run with the value for years. For the check command and for new
// settings it is normally a fault; see UnchangedInvalidValues.
func (r *reader) warnInvalid(path, accepted, format string, args ...any) {
	r.addWarning(Fault{Key: path, Message: fmt.Sprintf(format, args...), Accepted: accepted, invalid: true})
}

// offset returns the byte offset of the key, or else of its nearest parent that is set.
func (r *reader) offset(path string) int {
	for path != "" {
		if o, ok := r.offsets[path]; ok {
			return o
		}
		path = path[:max(0, strings.LastIndexAny(path, ".["))]
	}
	return r.root.StartOffset
}

func (r *reader) line(offset int) int { return lineOf(r.text, offset) }

func lineOf(text []byte, offset int) int {
	return 1 + bytes.Count(text[:min(offset, len(text))], []byte("\n"))
}

func (r *reader) sortedFaults() Faults {
	SortByLine(r.faults)
	return r.faults
}

func (r *reader) sortedWarnings() Warnings {
	SortByLine(r.warnings)
	return r.warnings
}

// hasFault reports whether the key already has a fault.
func (r *reader) hasFault(path string) bool {
	return slices.ContainsFunc(r.faults, func(f Fault) bool { return f.Key == path })
}
