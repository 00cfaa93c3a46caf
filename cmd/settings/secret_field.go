package settings

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tailscale/hujson"
)

// SecretField is a key of SCOMConnectorConfig.json that holds a secret, or may hold one.
type SecretField struct {
	Key       string // such as ScomServers[0].Password
	Entry     string // the name of its server or destination; empty for a key outside the lists
	Reference string // the value as written; empty if the key is not set

	list  string // the list that holds the entry, such as ScomServers; empty for a top-level key
	index int    // the entry's index in that list
	// path is the key within the entry. For an object of secrets it is followed by the member's
	// name, which is empty if the field stands for any new member.
	path  []string
	owner secretOwner
	value *hujson.Value // nil if the key is not set
}

// secretFields lists the secret fields of a settings text, which may be masked. Entries with faults
// are included.
func secretFields(text []byte) []SecretField {
	root, fault := ParseJSON("", text)
	if fault != nil {
		return nil
	}
	return secretFieldsIn(&root)
}

func secretFieldsIn(root *hujson.Value) []SecretField {
	c, _ := ParseCluster("", WithDummySecrets(bytes.TrimSpace(root.Pack())), Options{})
	var all []SecretField
	add := func(p SecretField, table []key) {
		for _, k := range table {
			if !k.isSecret {
				continue
			}
			p.owner = c.ownerOf(p.withPath(nil, k.name).Key)
			given := objectMembers(p.entryIn(root))[k.name]
			if !k.isSecretMap {
				all = append(all, p.withPath(given, k.name))
				continue
			}
			for _, name := range memberNames(given) {
				all = append(all, p.withPath(objectMembers(given)[name], k.name, name))
			}
			all = append(all, p.withPath(nil, k.name, ""))
		}
	}

	for _, s := range slices.SortedFunc(slices.Values(c.ScomServers), func(a, b ScomServer) int {
		return a.index - b.index
	}) {
		add(SecretField{list: "ScomServers", index: s.index, Entry: s.Name}, scomTable(new(ScomServer)))
	}
	for i, m := range c.MoogServers {
		add(SecretField{list: "MoogServers", index: i, Entry: m.Name}, moogTable(new(MoogServer)))
	}
	add(SecretField{}, new(Cluster).table())
	for i, e := range c.Destinations {
		add(SecretField{list: "Destinations", index: i, Entry: e.Name}, new(DestinationEntry).typeKeys(typeNamed(e.Type)))
	}
	return all
}

// withPath returns the field at the given path in the same entry, with the value v.
func (p SecretField) withPath(v *hujson.Value, path ...string) SecretField {
	p.path = path
	p.value = v
	p.Reference = ""
	if kindOf(v) == '"' {
		p.Reference = v.Value.(hujson.Literal).String()
	}
	p.Key = p.keyWithEntry(strconv.Itoa(p.index))
	return p
}

// keyWithEntry returns the field's key path, with the given index or name between the brackets.
func (p SecretField) keyWithEntry(entry string) string {
	if p.list == "" {
		return p.path[0]
	}
	return fmt.Sprintf("%s[%s].%s", p.list, entry, strings.Join(p.path, "."))
}

func (p SecretField) entryIn(root *hujson.Value) *hujson.Value {
	if p.list == "" {
		return root
	}
	if all := arrayElements(objectMembers(root)[p.list]); p.index < len(all) {
		return all[p.index]
	}
	return nil // the list is given twice, which is a fault
}

// String describes the field for people.
func (p SecretField) String() string {
	switch {
	case p.Entry == "":
		return p.Key
	case p.owner.user == "":
		return fmt.Sprintf("%s (%s)", p.Key, p.Entry)
	}
	return fmt.Sprintf("%s (%s at %s)", p.Key, p.owner.account(), p.Entry)
}

// FindSecretFields finds a key as people type it: in any letter case, with the index or the name of
// its entry. That key's field comes first, followed by the other fields that share its secret.
func FindSecretFields(text []byte, typed string) ([]SecretField, error) {
	all := secretFields(text)
	found := matchTypedKey(all, trimmed(typed))
	if len(found) != 1 {
		var listed []string
		for _, p := range all {
			if p.Reference != "" {
				listed = append(listed, "\n  "+p.String())
			}
		}
		problem := "is not the key of a secret" // do not quote typed, which may be the password itself
		if len(found) > 1 {
			problem = "matches several entries: use the index"
		}
		if len(listed) == 0 {
			return nil, fmt.Errorf("the argument %s, and the settings in use have no secret yet", problem)
		}
		return nil, fmt.Errorf("the argument %s. The settings in use have these secrets:%s",
			problem, strings.Join(listed, ""))
	}

	for _, p := range all {
		if p.Key != found[0].Key && p.Reference != "" && p.sharesSecret(found[0]) {
			found = append(found, p)
		}
	}
	return found, nil
}

// matchTypedKey returns the fields that a typed key names. It tries the most exact interpretation
// first, because a destination may be named "1", and the members of BodySecrets may differ only in
// case.
func matchTypedKey(all []SecretField, typed string) []SecretField {
	for _, matches := range []func(SecretField) bool{
		func(p SecretField) bool { return p.Key == typed },
		func(p SecretField) bool { return strings.EqualFold(p.Key, typed) },
		func(p SecretField) bool { return strings.EqualFold(p.keyWithEntry(p.Entry), typed) },
	} {
		if found := slices.DeleteFunc(slices.Clone(all), func(p SecretField) bool {
			return p.isUnnamed() || !matches(p)
		}); len(found) > 0 {
			return found
		}
	}

	for _, p := range all {
		for _, prefix := range []string{p.Key, p.keyWithEntry(p.Entry)} {
			if n := len(prefix); p.isUnnamed() && len(typed) > n && strings.EqualFold(typed[:n], prefix) {
				return []SecretField{p.withPath(nil, p.path[0], typed[n:])}
			}
		}
	}
	return nil
}

// isUnnamed reports whether p stands for any new member of an object of secrets.
func (p SecretField) isUnnamed() bool { return p.path[len(p.path)-1] == "" }

// WithSecrets writes the Reference of each field into the text, preserving comments and layout. The
// fields must come from this text.
func WithSecrets(text []byte, fields []SecretField) []byte {
	root, fault := ParseJSON("", text)
	if fault != nil || len(fields) == 0 {
		return text
	}
	for _, p := range fields {
		v := p.entryIn(&root)
		for _, name := range p.path {
			v = EnsureMember(v, name)
		}
		v.Value = hujson.String(p.Reference)
	}
	return root.Pack()
}
