package settings

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"unicode"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/types"
)

// jsonSchema is a JSON Schema of draft 7, which editors widely support. It accepts every file that
// the program accepts and that respell leaves unchanged, and more: it does not check rules between keys,
// expressions, or the range of a number in quotes.
type jsonSchema struct {
	Schema      string   `json:"$schema,omitempty"`
	Title       string   `json:"title,omitempty"`
	Description string   `json:"description,omitempty"`
	Type        []string `json:"type,omitempty"`
	Default     any      `json:"default,omitempty"`
	Enum        []any    `json:"enum,omitempty"`

	Pattern   string   `json:"pattern,omitempty"`
	MinLength int      `json:"minLength,omitempty"`
	MaxLength int      `json:"maxLength,omitempty"`
	Minimum   *float64 `json:"minimum,omitempty"`
	Maximum   *float64 `json:"maximum,omitempty"`

	Items    *jsonSchema `json:"items,omitempty"`
	MinItems int         `json:"minItems,omitempty"`
	MaxItems int         `json:"maxItems,omitempty"`

	Required             []string               `json:"required,omitempty"`
	Properties           map[string]*jsonSchema `json:"properties,omitempty"`
	PatternProperties    map[string]*jsonSchema `json:"patternProperties,omitempty"`
	AdditionalProperties any                    `json:"additionalProperties,omitempty"` // false, or a *jsonSchema
	MaxProperties        int                    `json:"maxProperties,omitempty"`

	AnyOf []*jsonSchema `json:"anyOf,omitempty"`
	AllOf []*jsonSchema `json:"allOf,omitempty"`
	If    *jsonSchema   `json:"if,omitempty"`
	Then  *jsonSchema   `json:"then,omitempty"`

	// Visual Studio Code's own keywords.
	AllowComments       bool `json:"allowComments,omitempty"`
	AllowTrailingCommas bool `json:"allowTrailingCommas,omitempty"`
}

// NodeSchema returns the JSON Schema of node.json.
func NodeSchema() []byte {
	defaults := NodeDefaults()
	return objectSchema(defaults.table()).encodeDocument("node.json")
}

// ClusterSchema returns the JSON Schema of SCOMConnectorConfig.json.
func ClusterSchema() []byte {
	defaults := ClusterDefaults()
	s := objectSchema(defaults.table())
	entry := s.Properties["Destinations"].Items
	for _, inherited := range []string{"SendOwnChanges", "SendRepeatCounts", "MaxRequestsPerMinute", "SummariseAfter", remindKey} {
		entry.Properties[inherited].Default = nil // the default comes from the type or the shared key
	}
	for _, t := range types.All {
		entry.AllOf = append(entry.AllOf, typeSchema(t))
	}
	return s.encodeDocument(ClusterFileName)
}

// schemaKey is the key by which a file names its schema to editors. The program ignores it.
const schemaKey = "$schema"

func (s *jsonSchema) encodeDocument(file string) []byte {
	s.Properties[schemaKey] = &jsonSchema{Type: []string{"string"}, Description: "the path of this schema, for editors"}
	s.Schema = "http://json-schema.org/draft-07/schema#"
	s.Title = file + " of scomconnector"
	s.AllowComments = true
	s.AllowTrailingCommas = true
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(s); err != nil {
		panic(err) // it holds only texts and finite numbers
	}
	return text.Bytes()
}

// typeSchema returns a rule that rejects the keys of other types in an entry of type t.
func typeSchema(t *publisher.Type) *jsonSchema {
	var e DestinationEntry
	ownKeys := append(e.commonKeys(), e.typeKeys(t)...)
	var foreignKeys []string
	for _, k := range destinationTable(&e) {
		if _, isOwn := findKey(ownKeys, k.name); !isOwn {
			foreignKeys = append(foreignKeys, k.name)
		}
	}

	isType := &jsonSchema{Properties: map[string]*jsonSchema{"Type": {Pattern: inAnyCase(t.Name)}}}
	if t.Name != TypeLAM { // TypeLAM is the default, so Type may be omitted
		isType.Required = []string{"Type"}
		isType.Properties["Type"].Type = []string{"string"}
	}
	absent := &jsonSchema{Type: []string{"null"}, Description: "does not belong to the Type " + t.Name}
	return &jsonSchema{
		If:   isType,
		Then: &jsonSchema{PatternProperties: map[string]*jsonSchema{"^(" + strings.Join(foreignKeys, "|") + ")$": absent}},
	}
}

// memberSchema returns the schema of the key's value in an object, where null means "not set".
func (k key) memberSchema() *jsonSchema {
	s := k.schema()
	s.Description = k.accepted
	if !k.required {
		s.Type = append(s.Type, "null")
	} else if s.Type[0] == "string" {
		s.MinLength = 1
	}
	return s
}

func objectSchema(table []key) *jsonSchema {
	s := &jsonSchema{Type: []string{"object"}, Properties: map[string]*jsonSchema{}, AdditionalProperties: false}
	for _, k := range table {
		s.Properties[k.name] = k.memberSchema()
		if k.required {
			s.Required = append(s.Required, k.name)
		}
	}
	return s
}

// mapSchema describes an object of at most limit members, with any names, whose values follow row.
func mapSchema(row key, limit int) *jsonSchema {
	member := row.memberSchema()
	member.Default = nil
	return &jsonSchema{Type: []string{"object"}, AdditionalProperties: member, MaxProperties: limit}
}

func listSchema(element *jsonSchema, lo, hi int) *jsonSchema {
	element.Default = nil
	return &jsonSchema{Type: []string{"array"}, Items: element, MinItems: lo, MaxItems: hi}
}

// textSchema describes a text. A non-empty value becomes its default.
func textSchema(value string) *jsonSchema {
	s := &jsonSchema{Type: []string{"string"}}
	if value != "" {
		s.Default = value
	}
	return s
}

// wordSchema describes a choice among words. Editors suggest the words as written, but accept any
// letter case.
func wordSchema(value string, words []string) *jsonSchema {
	s := textSchema(value)
	offered := &jsonSchema{}
	offered.Enum = lists.Map(words, func(w string) any { return w })
	s.AnyOf = []*jsonSchema{offered, {Pattern: inAnyCase(words...)}}
	return s
}

// numberSchema describes a number from lo to hi, which may also be written as a text that matches
// inQuotes. kind is "integer" or "number".
func numberSchema(kind, inQuotes string, value, lo, hi float64) *jsonSchema {
	return &jsonSchema{
		Type:    []string{kind, "string"},
		Default: value,
		Minimum: &lo,
		Maximum: &hi,
		Pattern: padded(inQuotes),
	}
}

// orValue makes the schema also accept one number outside its range.
func (s *jsonSchema) orValue(n float64) *jsonSchema {
	s.AnyOf = []*jsonSchema{{Minimum: s.Minimum, Maximum: s.Maximum}, {Enum: []any{n}}}
	s.Minimum = nil
	s.Maximum = nil
	return s
}

// matching restricts the key's text to a pattern, in the JSON Schema only.
func (k key) matching(form string) key {
	inner := k.schema
	k.schema = func() *jsonSchema {
		s := inner()
		s.Pattern = padded(form)
		return s
	}
	return k
}

// These patterns use only the regular expression syntax that Go and JavaScript share.
const (
	numberForm    = `[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?`
	durationForm  = numberForm + `|\+?((\d+\.?\d*|\.\d+) *[A-Za-zµ]+ *)+`
	linkForm      = `|[hH][tT][tT][pP][sS]?://[^?#@/][^?#]*[?#]?`
	referenceForm = `|(env|file|sealed|plain):.+`
)

// padded returns a pattern that matches a whole text of the given form, with optional spaces around
// it.
func padded(form string) string { return `^\s*(` + form + `)\s*$` }

// inAnyCase returns a pattern that matches any of the words in any letter case. JSON Schema has no
// flag for that.
func inAnyCase(words ...string) string {
	var forms []string
	for _, w := range words {
		var form strings.Builder
		for _, c := range regexp.QuoteMeta(w) {
			if unicode.IsLetter(c) {
				form.WriteString("[" + string(unicode.ToLower(c)) + string(unicode.ToUpper(c)) + "]")
			} else {
				form.WriteRune(c)
			}
		}
		forms = append(forms, form.String())
	}
	return padded(strings.Join(forms, "|"))
}
