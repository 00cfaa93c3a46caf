package settings

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tailscale/hujson"
)

// NewEntry is a destination that is being added to a text of the settings, whose comments and layout stay.
type NewEntry struct {
	AddressKey string // Url, or MoogUrl

	root  hujson.Value
	entry *hujson.Value // in root
	path  string        // of entry
	keys  []key
	typ   destinationType
}

// AddDestination begins an entry at the end of its list. The text may be masked.
func AddDestination(text []byte, typeName, name string) (*NewEntry, error) {
	root, fault := Parse(InUse, text)
	if fault != nil {
		return nil, Faults{*fault}
	}
	c, _ := ParseCluster("", text, Options{}) // masks do not hide the names
	if slices.ContainsFunc(c.AllDestinations(), func(d Destination) bool { return strings.EqualFold(d.Name, name) }) {
		return nil, fmt.Errorf("there is already a destination %q", name)
	}
	n := &NewEntry{root: root, typ: typeNamed(typeName)}
	if typeName == TypeLAM {
		n.AddressKey, n.keys = "MoogUrl", moogTable(new(MoogServer))
		n.appendTo("MoogServers")
		n.Set("Destination", name)
		return n, nil
	}
	e := new(DestinationEntry)
	n.AddressKey, n.keys = "Url", append(e.commonKeys(), n.typ.keys(e)...)
	n.appendTo("Destinations")
	n.Set("Name", name)
	n.Set("Type", typeName)
	return n, nil
}

// appendTo adds an empty entry on a line of its own.
func (n *NewEntry) appendTo(name string) {
	v := memberOf(&n.root, name)
	list, is := v.Value.(*hujson.Array)
	if !is {
		list = &hujson.Array{}
		v.Value = list
	}
	newline := "\n"
	if strings.Contains(string(n.Text()), "\r\n") {
		newline = "\r\n"
	}
	comments, closing := cutSpace(list.AfterExtra) // they are about the last entry, and stay behind it
	if !slices.Contains(closing, '\n') {
		closing = []byte(newline + "\t")
	}
	n.path = fmt.Sprintf("%s[%d]", name, len(list.Elements))
	list.Elements = append(list.Elements, hujson.Value{BeforeExtra: slices.Concat(comments, []byte(newline+"\t\t")), Value: &hujson.Object{}})
	list.AfterExtra, n.entry = closing, &list.Elements[len(list.Elements)-1]
}

// Text is the settings with the entry.
func (n *NewEntry) Text() []byte { return n.root.Pack() }

// IsSecret reports whether a key, such as ApiKey or Headers.X-Key, holds a secret.
func (n *NewEntry) IsSecret(path string) bool {
	name, _, inner := strings.Cut(path, ".")
	k, known := find(n.keys, name)
	return known && k.secret && k.named == inner
}

// Set gives a key its value, which is JSON unless the key takes a text. Mistakes show when Text is parsed.
func (n *NewEntry) Set(path, value string) {
	v := n.entry
	for _, name := range strings.SplitN(path, ".", 2) {
		v = memberOf(v, name)
	}
	v.Value = hujson.String(value)
	if k, known := find(n.keys, path); known && !slices.Equal(k.schema().Type, []string{"string"}) && json.Valid([]byte(value)) {
		parsed, _ := hujson.Parse([]byte(value)) // it is valid
		v.Value = parsed.Value
	}
	if all := n.entry.Value.(*hujson.Object).Members; len(all) > 1 {
		all[len(all)-1].Name.BeforeExtra = []byte(" ")
	}
}

// SetSecret is Set for the reference to a secret. A secret address also gives Url its host, so that nobody has to paste it visibly.
func (n *NewEntry) SetSecret(path, secret, reference string) {
	if u, err := url.Parse(trimmed(secret)); err == nil && path == "UrlSecret" && u.Host != "" && !n.has("Url") {
		n.Set("Url", u.Scheme+"://"+u.Host)
	}
	n.Set(path, reference)
}

func (n *NewEntry) has(name string) bool { return members(n.entry)[name] != nil }

// Missing is the next key that the entry needs, with its accepted values; empty if there is none. The type's own checks decide that.
func (n *NewEntry) Missing() (name, accepted string) {
	switch {
	case n.typ.usualSecret == "UrlSecret" && !n.has("Url") && !n.has("UrlSecret"):
		return "UrlSecret", ""
	case n.typ.url == "" && !n.has(n.AddressKey):
		return n.AddressKey, "an address that begins with http:// or https://"
	}
	_, faults := ParseCluster("", WithoutMasks(n.Text()), Options{})
	for _, f := range faults {
		name := strings.TrimPrefix(f.Key, n.path+".")
		if f.Key == n.path { // it has no way to log on
			name = n.typ.usualSecret
		}
		if _, known := find(n.keys, name); known && strings.HasPrefix(f.Key, n.path) && !n.has(name) {
			return name, f.Accepted
		}
	}
	return "", ""
}

// TypedSecrets are the keys of a text that hold the secret itself, with plain: or without.
func TypedSecrets(text []byte) (keys []string) {
	for _, p := range secretPlaces(text) {
		// Masking leaves an address as it is, for a proxy's sake; that of a chat is its key.
		if maskedReference(p.Reference) != p.Reference || p.path[0] == "UrlSecret" && strings.HasPrefix(p.Reference, "http") {
			keys = append(keys, p.Key)
		}
	}
	return keys
}
