package settings

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/publisher"
)

// EntryBuilder adds a destination's entry to a settings text, key by key, and preserves the text's
// comments and layout.
type EntryBuilder struct {
	AddressKey string // "Url", or "MoogUrl" for a LAM
	NameKey    string // "Name", or "Destination" for a LAM

	root              hujson.Value
	entry             *hujson.Value // the new entry, within root
	path              string        // the entry's key path, such as Destinations[2]
	keys              []key         // the keys that the entry may have
	typ               *publisher.Type
	plainReplacements []string // pairs of a secret's reference and its plain: form, both as JSON

	newline, indent string // the text's line end, and one level of its indentation
}

// AddDestination appends a new entry to the settings text, and returns a builder for it. The text
// may be masked.
func AddDestination(text []byte, typeName, name string) (*EntryBuilder, error) {
	root, fault := ParseJSON(InUseName, text)
	if fault != nil {
		return nil, Faults{*fault}
	}
	c, _ := ParseCluster("", text, Options{}) // masks do not hide the names
	if slices.ContainsFunc(c.AllDestinations(), func(d Destination) bool { return strings.EqualFold(d.Name, name) }) {
		return nil, fmt.Errorf("there is already a destination %q", name)
	}

	builder := &EntryBuilder{root: root, typ: typeNamed(typeName), newline: "\n", indent: indentOf(&root)}
	if bytes.Contains(text, []byte("\r\n")) {
		builder.newline = "\r\n"
	}

	if typeName == TypeLAM {
		builder.AddressKey = "MoogUrl"
		builder.keys = moogTable(new(MoogServer))
		builder.appendTo("MoogServers")
		builder.NameKey = "Destination"
		builder.Set(builder.NameKey, name)
		return builder, nil
	}

	e := new(DestinationEntry)
	builder.AddressKey = "Url"
	builder.keys = append(e.commonKeys(), e.typeKeys(builder.typ)...)
	builder.appendTo("Destinations")
	builder.NameKey = "Name"
	builder.Set(builder.NameKey, name)
	builder.Set("Type", typeName)
	return builder, nil
}

// appendTo adds an empty entry to the named list, on a line of its own.
func (n *EntryBuilder) appendTo(name string) {
	v := EnsureMember(&n.root, name)
	list, isList := v.Value.(*hujson.Array)
	if !isList {
		list = &hujson.Array{}
		v.Value = list
	}

	n.path = fmt.Sprintf("%s[%d]", name, len(list.Elements))
	n.entry = AppendElement(list, &hujson.Object{})
	comments, _ := cutTrailingSpace(n.entry.BeforeExtra)
	n.entry.BeforeExtra = slices.Concat(comments, n.lineBreak(entryDepth))
	if !slices.Contains(list.AfterExtra, '\n') {
		list.AfterExtra = n.lineBreak(entryDepth - 1)
	}
}

// entryDepth is the number of brackets around an entry: those of the settings, and of its list.
const entryDepth = 2

// indentOf returns the indentation of the first key of the settings that has one, or else a tab.
func indentOf(root *hujson.Value) string {
	object, isObject := root.Value.(*hujson.Object)
	if !isObject {
		return "\t"
	}
	for _, member := range object.Members {
		_, space := cutTrailingSpace(member.Name.BeforeExtra)
		if i := bytes.LastIndexByte(space, '\n'); i >= 0 && i < len(space)-1 {
			return string(space[i+1:])
		}
	}
	return "\t"
}

// lineBreak ends a line, and indents the next line by depth levels.
func (n *EntryBuilder) lineBreak(depth int) []byte {
	return []byte(n.newline + strings.Repeat(n.indent, depth))
}

// layOut puts each key of an object on a line of its own, so that a Filter does not hide behind a
// sealed secret of some 300 characters. It would drop comments, but a new entry has none.
func (n *EntryBuilder) layOut(v *hujson.Value, depth int) {
	object, isObject := v.Value.(*hujson.Object)
	if !isObject || len(object.Members) == 0 {
		return
	}
	for i := range object.Members {
		member := &object.Members[i]
		member.Name = hujson.Value{BeforeExtra: n.lineBreak(depth + 1), Value: member.Name.Value}
		member.Value = hujson.Value{BeforeExtra: []byte(" "), Value: member.Value.Value}
		n.layOut(&member.Value, depth+1)
	}
	object.AfterExtra = n.lineBreak(depth)
}

// Text returns the settings text with the new entry.
func (n *EntryBuilder) Text() []byte { return n.root.Pack() }

// SpellAssignment applies SpellKey to the key of a typed KEY or KEY=VALUE of the entry.
func (n *EntryBuilder) SpellAssignment(typed string) string {
	path, _, _ := strings.Cut(typed, "=")
	return strings.TrimPrefix(SpellKey(n.path+"."+path), n.path+".") + typed[len(path):]
}

// AcceptsKey reports whether the type has a key, such as Url or Mapping.text.
func (n *EntryBuilder) AcceptsKey(path string) bool {
	name, _, _ := strings.Cut(path, ".")
	_, known := findKey(n.keys, name)
	return known
}

// IsList reports whether a key takes a list.
func (n *EntryBuilder) IsList(name string) bool {
	k, known := findKey(n.keys, name)
	return known && k.takesList()
}

// IsSecret reports whether a key, such as ApiKey or Headers.X-Key, holds a secret.
func (n *EntryBuilder) IsSecret(path string) bool {
	name, _, inner := strings.Cut(path, ".")
	k, known := findKey(n.keys, name)
	return known && k.isSecret && k.isSecretMap == inner
}

// Set sets a key to a value as a person typed it; see typedValue. Mistakes are reported only when
// Text is parsed.
func (n *EntryBuilder) Set(path, value string) {
	v := n.entry
	for _, name := range strings.SplitN(path, ".", 2) {
		v = EnsureMember(v, name)
	}
	v.Value = hujson.String(value)
	if k, known := findKey(n.keys, path); known {
		v.Value = typedValue(k.schema(), value)
	}
	n.layOut(n.entry, entryDepth)
}

// typedValue converts typed text to a JSON value for a key with schema s. Valid JSON is parsed,
// unless the key takes a text. A list may also be written as a,b or [a,b], because Windows shells
// drop quotation marks.
func typedValue(s *jsonSchema, text string) hujson.ValueTrimmed {
	isText := slices.Equal(s.Type, []string{"string"})
	isList := s.Items != nil
	if v, _ := hujson.Parse([]byte(text)); json.Valid([]byte(text)) && !isText {
		isNumberForList := isList && v.Value.Kind() == '0'
		if !isNumberForList {
			return v.Value
		}
	}

	// Mistyped JSON must not become a list of names that match nothing.
	hasQuotes := strings.Contains(text, `"`) || strings.HasPrefix(strings.TrimPrefix(text, "["), "'")
	if !isList || hasQuotes {
		return hujson.String(text)
	}

	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		text = text[1 : len(text)-1]
	}
	list := new(hujson.Array)
	for item := range strings.SplitSeq(text, ",") {
		list.Elements = append(list.Elements, hujson.Value{Value: typedValue(s.Items, strings.TrimSpace(item))})
	}
	return list
}

// SetSecret sets a key to the reference to a secret. For UrlSecret, it also sets Url to the
// secret's scheme and host, if Url is missing or is the secret itself.
func (n *EntryBuilder) SetSecret(path, secret, reference string) {
	replacesURL := !n.Has("Url") || nameIn(n.entry, "Url") == secret
	if u, err := url.Parse(trimmed(secret)); err == nil && path == "UrlSecret" && u.Host != "" && replacesURL {
		n.Set("Url", u.Scheme+"://"+u.Host)
	}
	n.Set(path, reference)
	n.plainReplacements = append(n.plainReplacements, string(hujson.String(reference)),
		string(hujson.String("plain:"+secret)))
}

// ClearSecrets returns the secrets that were given as ordinary values, by the key that should refer
// to them: a secret name, and an address that may have a key in its path. Such an address stays in
// Url if the entry has a CloseUrl, which UrlSecret would exclude.
func (n *EntryBuilder) ClearSecrets() map[string]string {
	members := objectMembers(n.entry)
	secrets := map[string]string{}
	for _, k := range n.typ.Keys {
		if name := bareName(members[k.Name]); k.Form == publisher.FormSecretName && name != "" {
			secrets[k.Name] = name
		}
	}

	address := textOf(members["Url"])
	allowsURLSecret := !n.Has("UrlSecret") && !strings.Contains(textOf(members["CloseUrl"]), "://")
	if hasKeyInPath(n.typ.Name, address) && linkProblem(address) == "" && allowsURLSecret {
		secrets["UrlSecret"] = address
	}
	return secrets
}

// Parse parses the settings with the new entry. The entry's secrets can be resolved without a
// node's key. dir is the base of relative paths.
func (n *EntryBuilder) Parse(dir string) (*Cluster, Faults) {
	text := strings.NewReplacer(n.plainReplacements...).Replace(string(WithDummySecrets(n.Text())))
	return ParseCluster("", []byte(text), Options{Dir: dir})
}

// IsPager reports whether the entry's destination follows the rules for pagers.
func (n *EntryBuilder) IsPager() bool {
	c, _ := n.Parse("")
	return n.typ.Name != TypeLAM && len(c.Destinations) > 0 && c.Destinations[len(c.Destinations)-1].isPager()
}

// Checkpoint returns a function that restores the entry to its current content.
func (n *EntryBuilder) Checkpoint() (undo func()) {
	before := n.entry.Clone()
	return func() { *n.entry = before }
}

// Check returns an error if the named key's value is invalid. Other keys may still be missing.
func (n *EntryBuilder) Check(name string) error {
	c, faults := n.Parse("")
	report := Report{Faults: append(faults, c.InvalidValues()...)}
	if name == "UrlSecret" && !n.Has("Url") {
		return errors.New(n.Label(name) + ": is not a whole address that begins with https://")
	}
	if last := len(c.Destinations) - 1; last >= 0 && n.typ.Name != TypeLAM {
		secretChecker := &Checker{report: &report, lineOfKey: func(string) int { return 0 }}
		secretChecker.checkDestinationSecrets(&c.Destinations[last], n.path)
	}

	for _, f := range report.Faults {
		isAboutDerivedURL := name == "UrlSecret" && f.Key == n.path+".Url" // SetSecret derives Url from UrlSecret
		isAboutItem := strings.HasPrefix(f.Key, n.path+"."+name+"[")
		if f.Key == n.path+"."+name || isAboutItem || isAboutDerivedURL {
			f.Key = n.Label(name)
			return errors.New(f.WithoutLocation())
		}
	}
	return nil
}

// Label returns the vendor's name for a key's value, or else the key's name.
func (n *EntryBuilder) Label(name string) string {
	if name == "Url" {
		return cmp.Or(n.typ.URLLabel, name)
	}
	return cmp.Or(declared(n.typ, name).Label, name)
}

// Hint returns the text to print before prompting for a key, or "".
func (n *EntryBuilder) Hint(name string) string { return declared(n.typ, name).Hint }

// ShowsTests reports whether people see a test message at the entry's type, without being paged.
func (n *EntryBuilder) ShowsTests() bool { return n.typ.LifeCycle.PeopleReadEnds() }

// Has reports whether the key is set.
func (n *EntryBuilder) Has(name string) bool { return objectMembers(n.entry)[name] != nil }

// NextMissingKey returns the next key that the entry needs and its accepted values, or "" if no key
// is missing. It relies on the type's own checks.
func (n *EntryBuilder) NextMissingKey() (name, accepted string) {
	switch {
	case n.typ.UsualSecret == "UrlSecret" && !n.Has("Url") && !n.Has("UrlSecret"):
		return "UrlSecret", ""
	case n.typ.DefaultURL == "" && !n.Has(n.AddressKey):
		return n.AddressKey, acceptedURLs(n.typ)
	}

	_, faults := n.Parse("")
	for _, f := range faults {
		name := strings.TrimPrefix(f.Key, n.path+".")
		if f.Key == n.path { // the entry has no logon method
			name = n.typ.UsualSecret
		}
		if _, known := findKey(n.keys, name); known && strings.HasPrefix(f.Key, n.path) && !n.Has(name) {
			return name, f.Accepted
		}
	}
	return "", ""
}

// PlaintextSecretKeys returns the keys of a text that hold the secret itself, with or without
// plain:.
func PlaintextSecretKeys(text []byte) (keys []string) {
	for _, p := range secretFields(text) {
		if maskedReference(p.path[0], p.Reference) != p.Reference {
			keys = append(keys, p.Key)
		}
	}
	return keys
}
