package settings

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/lists"
)

// This file brings a syntax tree into the form that the tables of keys describe. ParseJSON does that
// for every caller, so the code that masks, compares or edits settings knows only one spelling, and
// cannot overlook a "password".

// spelling is the name of a key as its table has it, with the form of its value.
type spelling struct {
	name    string
	isList  bool
	members []spelling // the keys of an object, or of each object in a list
}

// allSpellings returns the top-level keys of both files, which have no name in common.
var allSpellings = sync.OnceValue(func() []spelling {
	return spellingsOf(slices.Concat(new(Node).table(), new(Cluster).table()))
})

func spellingsOf(table []key) []spelling {
	return lists.Map(table, func(k key) spelling {
		members := spellingsOf(k.sub)
		for _, word := range k.memberWords {
			members = append(members, spelling{name: word})
		}
		return spelling{name: k.name, isList: k.takesList(), members: members}
	})
}

func findSpelling(known []spelling, written string) (spelling, bool) {
	return lists.Find(known, func(k spelling) bool { return strings.EqualFold(k.name, written) })
}

// SpellKey gives each known key in a typed path, such as "scomservers[0].password", its own letter case.
func SpellKey(path string) string {
	known := allSpellings()
	parts := strings.Split(path, ".")
	for i, part := range parts {
		written, _, _ := strings.Cut(part, "[")
		k, isKnown := findSpelling(known, written)
		if !isKnown {
			break
		}
		parts[i] = k.name + part[len(written):]
		known = k.members
	}
	return strings.Join(parts, ".")
}

// respell gives each known key in v its own letter case, and turns a single value into a list of one
// where a list belongs. PowerShell writes a pipeline's only result that way. Freely chosen names, as in
// Mapping and Headers, stay as they are. So do the offsets, and with them the line numbers.
func respell(v *hujson.Value, known []spelling) {
	for _, element := range arrayElements(v) {
		respell(element, known)
	}
	object, isObject := v.Value.(*hujson.Object)
	if !isObject {
		return
	}

	for i := range object.Members {
		member := &object.Members[i]
		written := member.Name.Value.(hujson.Literal).String()
		k, isKnown := findSpelling(known, written)
		if !isKnown {
			continue
		}
		if written != k.name {
			member.Name.Value = hujson.String(k.name)
		}
		if value := &member.Value; k.isList && isSingleValue(value) {
			element := hujson.Value{StartOffset: value.StartOffset, Value: value.Value, EndOffset: value.EndOffset}
			value.Value = &hujson.Array{Elements: []hujson.Value{element}}
		}
		respell(&member.Value, k.members)
	}
}

// mistypedList matches a text that was meant as a list, and would become one name that matches nothing.
var mistypedList = regexp.MustCompile(`^\s*['[]|"`)

// isSingleValue reports whether v can stand for a list of one.
func isSingleValue(v *hujson.Value) bool {
	if kindOf(v) == '"' {
		return !mistypedList.MatchString(v.Value.(hujson.Literal).String()) && !isCutOffByPowerShell(v)
	}
	return kindOf(v) != '[' && kindOf(v) != 'n'
}

// cutOffValue matches the texts that ConvertTo-Json writes for objects and lists below its -Depth.
var cutOffValue = regexp.MustCompile(`^(@\{.*\}|System\.(Object\[\]|Collections\..+))$`)

func isCutOffByPowerShell(v *hujson.Value) bool {
	return kindOf(v) == '"' && cutOffValue.MatchString(v.Value.(hujson.Literal).String())
}
