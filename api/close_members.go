package api

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// jsonMember is one key and value of the body's JSON object.
type jsonMember struct {
	kind jsontext.Kind
	text string // the value, if it is a string or a number
	name string // the key, in its original case
}

// parseMembers returns the members of the body's JSON object by their lower-case keys. It replaces
// invalid UTF-8, because a sender in Java may write Latin-1, and an umlaut in a description must
// not keep an alert open.
func parseMembers(body []byte) (map[string][]jsonMember, error) {
	body = bytes.TrimPrefix(body, []byte("\xef\xbb\xbf"))
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, malformed("its body is empty")
	}

	dec := jsontext.NewDecoder(bytes.NewReader(body), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	if dec.PeekKind() != '{' {
		return nil, malformed("its body is not a JSON object")
	}
	members, err := decodeMembers(dec)
	if err != nil {
		return nil, malformed("its body is not JSON: %s", human.Clip(err.Error(), 200))
	}
	if name := findConflictingKey(members); name != "" {
		return nil, malformed("%q is given twice", human.Clip(name, 40))
	}
	return members, nil
}

// firstValues returns the first value of each key. A null counts as missing.
func firstValues(members map[string][]jsonMember) map[string]jsonMember {
	first := map[string]jsonMember{}
	for name, values := range members {
		if values[0].kind != 'n' {
			first[name] = values[0]
		}
	}
	return first
}

// isKnownKey reports whether a lower-case key is expected in a close request: either this connector
// uses it, or scripts that were written for Moogsoft's own connector send it.
func isKnownKey(name string) bool {
	return isRequestKey(name) || name == "externalid" || name == "description" || name == "managementgroup"
}

// maxIgnoredKeys is how many unknown keys a response lists.
const maxIgnoredKeys = 10

// unknownKeys returns the first maxIgnoredKeys unknown keys, in their original case. A request with
// a mistyped key is still carried out, so the response lists these keys.
func unknownKeys(values map[string]jsonMember) []string {
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(values)), isKnownKey)
	unknown = unknown[:min(len(unknown), maxIgnoredKeys)]
	return lists.Map(unknown, func(name string) string { return human.Clip(withoutControls(values[name].name), 40) })
}

// isRequestKey reports whether a lower-case key is a parameter of a close request that must have a
// single value.
func isRequestKey(name string) bool {
	return name == "id" || name == "detail" || scomFieldName(name) != "" || name == "comment" || name == "onlyifsent"
}

// findConflictingKey returns a parameter that occurs several times with different values, or "".
func findConflictingKey(members map[string][]jsonMember) string {
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if isRequestKey(name) && slices.ContainsFunc(members[name], func(m jsonMember) bool {
			return m.kind != members[name][0].kind || m.text != members[name][0].text
		}) {
			return name
		}
	}
	return ""
}

func decodeMembers(dec *jsontext.Decoder) (map[string][]jsonMember, error) {
	if _, err := dec.ReadToken(); err != nil {
		return nil, err
	}

	members := map[string][]jsonMember{}
	for dec.PeekKind() != '}' {
		name, err := dec.ReadToken()
		if err != nil {
			return nil, err
		}
		originalKey := strings.TrimSpace(name.String())
		key := strings.ToLower(originalKey)
		m := jsonMember{kind: dec.PeekKind(), name: originalKey}
		if m.kind == '"' || m.kind == '0' {
			value, err := dec.ReadToken()
			if err != nil {
				return nil, err
			}
			m.text = value.String()
		} else if err := dec.SkipValue(); err != nil {
			return nil, err
		}
		members[key] = append(members[key], m)
	}

	if _, err := dec.ReadToken(); err != nil {
		return nil, err
	}
	if _, err := dec.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("there is more after the object")
	}
	return members, nil
}
