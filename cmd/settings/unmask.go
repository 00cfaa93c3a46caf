package settings

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/tailscale/hujson"
)

// WithoutMasks is the text with a made-up secret for each hidden one, for checks of everything
// else. Line numbers stay the same.
func WithoutMasks(text []byte) []byte {
	return bytes.ReplaceAll(text, []byte("plain:"+hidden), []byte("plain:hidden"))
}

// hasMasks reports whether a secret is hidden in the text. Comments do not count.
func hasMasks(text []byte) bool {
	root, fault := Parse("", text)
	if fault != nil {
		return false
	}
	for v := range root.All() {
		if isMasked(v) {
			return true
		}
	}
	return false
}

// errMaskedSecret refuses "(hidden)", which would be
// tried as a password until the account is locked.
var errMaskedSecret = errors.New(hidden + " is shown instead of a secret: write where the secret is kept, or plain: and the secret itself. " +
	"A hidden secret is kept only for the same address, account and destination; with the operator token, config show has the sealed: values")

// boundSecrets are the secrets in the entries of a list, each with its owner.
func boundSecrets(list string) map[string][]string {
	owners := map[string][]string{}
	if k, known := find(new(Cluster).table(), list); known {
		for _, sub := range k.sub {
			if sub.owner != nil {
				owners[sub.name] = sub.owner
			}
		}
	}
	return owners
}

// Unmasked restores the secrets that Masked or Shortened has hidden in from. If nothing
// else was changed, or only secrets were set, it starts with from itself; else it fills in each secret if it
// is clear which one is meant. ParseCluster refuses those that stay hidden, with
// their lines. A text that does not parse is returned unchanged.
func Unmasked(text, from []byte) []byte {
	text = AsUTF8(text)
	if bytes.Equal(bytes.TrimSpace(text), bytes.TrimSpace(Masked(from))) {
		return from
	}
	if IsShortened(text) && Digest(text) == Digest(Shortened(from)) {
		return from
	}
	text = bytes.ReplaceAll(text, []byte(shortenedMark), nil) // its line stays, for the line numbers in messages
	if exact, ok := onlySecretsSet(text, from); ok {
		return exact
	}
	v, fault := Parse("", text)
	old, oldFault := Parse("", from)
	if fault != nil || oldFault != nil {
		return text
	}
	filled := false
	root, olds := members(&v), members(&old)
	for name, m := range root {
		if isMasked(m) && hiddenText(olds[name]) != "" {
			m.Value = hujson.String(hiddenText(olds[name]))
			filled = true
		}
		for _, e := range elements(m) {
			for secret, owner := range boundSecrets(name) {
				for _, place := range placesOf(members(e), secret) {
					if text := foundFor(members(e), place, owner, elements(olds[name])); text != "" {
						inside(members(e), place).Value = hujson.String(text)
						filled = true
					}
				}
			}
		}
	}
	if !filled {
		return text
	}
	return v.Pack()
}

// onlySecretsSet is from with the sealed secrets that text has, if text differs in nothing else. Then every other mask is restored,
// also in comments and in entries that share an address.
func onlySecretsSet(text, from []byte) ([]byte, bool) {
	olds := secretPlaces(from)
	var set []SecretPlace
	for _, p := range secretPlaces(text) {
		sameEntry := func(old SecretPlace) bool { return old.list == p.list && old.index == p.index }
		if strings.HasPrefix(p.Reference, "sealed:") && slices.ContainsFunc(olds, sameEntry) {
			set = append(set, p)
		}
	}
	exact := WithSecrets(from, set)
	return exact, bytes.Equal(bytes.TrimSpace(text), bytes.TrimSpace(Masked(exact)))
}

// foundFor is the hidden secret of this element, empty if
// there is none, or more than one that could be meant.
func foundFor(e map[string]*hujson.Value, place, owner []string, olds []*hujson.Value) string {
	if !isMasked(inside(e, place)) {
		return ""
	}
	var found, named []string
	for _, o := range olds {
		old := members(o)
		text := hiddenText(inside(old, place))
		if text == "" || !sameValues(e, old, owner) {
			continue
		}
		if name := compact(old["Name"]); name != "" && (name == compact(e["Name"]) || name == compact(e["PreviousName"])) {
			named = append(named, text)
		}
		found = append(found, text)
	}
	if len(named) > 0 { // two chats or pagers have the same address
		found = named
	}
	if len(slices.Compact(found)) != 1 {
		return ""
	}
	return found[0]
}

// placesOf are the key of a secret, or those of each secret in it.
func placesOf(e map[string]*hujson.Value, secret string) [][]string {
	if kindOf(e[secret]) != '{' {
		return [][]string{{secret}}
	}
	var all [][]string
	for name := range members(e[secret]) {
		all = append(all, []string{secret, name})
	}
	return all
}

func inside(e map[string]*hujson.Value, place []string) *hujson.Value {
	v := e[place[0]]
	for _, name := range place[1:] {
		v = members(v)[name]
	}
	return v
}

func sameValues(a, b map[string]*hujson.Value, names []string) bool {
	for _, name := range names {
		if compact(a[name]) != compact(b[name]) {
			return false
		}
	}
	return true
}

// members are the values of an object by name, and empty for anything else. If a name is given
// twice, which is a fault, the last counts.
func members(v *hujson.Value) map[string]*hujson.Value {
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

func elements(v *hujson.Value) []*hujson.Value {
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

func isMasked(v *hujson.Value) bool { return hiddenText(v) == "plain:"+hidden }

// hiddenText is a plain: or sealed: reference as written, and empty for anything else.
func hiddenText(v *hujson.Value) string {
	if v == nil || v.Value.Kind() != '"' {
		return ""
	}
	s := v.Value.(hujson.Literal).String()
	if scheme, rest, _ := strings.Cut(strings.TrimLeftFunc(s, unseen), ":"); rest == "" || scheme != "plain" && scheme != "sealed" {
		return ""
	}
	return s
}

// compact is the value as JSON without spaces and
// comments. It is empty for null, which means "not given".
func compact(v *hujson.Value) string {
	if v == nil || v.Value.Kind() == 'n' {
		return ""
	}
	c := v.Clone()
	c.Minimize()
	return string(bytes.TrimSpace(c.Pack()))
}
