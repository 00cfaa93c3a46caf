package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

// This file connects the keys that a type declares (publisher.Key) to the parser, and passes their
// values back to the type.

// keyValue holds the parsed value of a publisher.Key, in the field that suits its Form.
type keyValue struct {
	text     string
	flag     bool
	statuses []int
	list     []string
	secret   Secret
	secrets  map[string]Secret
}

func (v keyValue) isSet() bool {
	return v.text != "" || v.flag || len(v.statuses) > 0 || len(v.list) > 0 || !v.secret.IsZero() || len(v.secrets) > 0
}

// value returns the zero value for a key that the entry does not set.
func (e *DestinationEntry) value(k publisher.Key) keyValue {
	if v := e.values[k.Name]; v != nil {
		return *v
	}
	return keyValue{}
}

// address returns the value of one of addressKeys.
func (e *DestinationEntry) address(key string) string {
	if key == "Url" {
		return e.Url
	}
	return e.value(publisher.Key{Name: key}).text
}

// typeKeys returns the keys that an entry of type t has besides commonKeys, and sets their defaults.
func (e *DestinationEntry) typeKeys(t *publisher.Type) []key {
	if t.Name == TypeLAM {
		return nil
	}
	table := []key{
		nameKey("PreviousName", &e.PreviousName),
		destinationLinkKey("Url", &e.Url),
		pathKey("CaFile", &e.CaFile),
	}
	if !t.SendsMail {
		table = append(table, secretLinkKey("ProxyUrl", &e.ProxyUrl))
	}
	table = append(table, lists.Map(t.Keys, e.declaredKey)...)
	if t.Reminds {
		table = append(table, e.remindKey())
	}
	if t.SyncBack != nil {
		table = append(table, e.syncBackKeys()...)
	}
	return table
}

// declaredKey returns the specification of k, which stores its value in the entry.
func (e *DestinationEntry) declaredKey(k publisher.Key) key {
	if e.values == nil {
		e.values = map[string]*keyValue{}
	}
	if e.values[k.Name] == nil {
		e.values[k.Name] = &keyValue{text: k.Default}
	}

	v := e.values[k.Name]
	switch k.Form {
	case publisher.FormText:
		return textKey(k.Name, &v.text, k.MaxBytes)
	case publisher.FormName:
		return nameKey(k.Name, &v.text)
	case publisher.FormChoice:
		return choiceKey(k.Name, &v.text, k.Choices...)
	case publisher.FormParsed:
		return parsedKey(k.Name, k.Accepted, &v.text, k.Parse).matching(k.Pattern)
	case publisher.FormParsedList:
		return listKey(k.Name, k.Accepted, &v.list, k.MaxItems, func(item *string) key {
			return parsedKey(k.Name, k.Accepted, item, k.Parse).matching(k.Pattern)
		})
	case publisher.FormURL:
		return linkKey(k.Name, &v.text)
	case publisher.FormPath:
		return pathKey(k.Name, &v.text)
	case publisher.FormFlag:
		return boolKey(k.Name, &v.flag)
	case publisher.FormStatuses:
		return statusListKey(k.Name, &v.statuses)
	case publisher.FormSecrets:
		return secretMapKey(k.Name, &v.secrets, 32)
	case publisher.FormSecretName:
		return secretNameKey(k, &v.secret)
	default:
		return secretKey(k.Name, &v.secret)
	}
}

// secretNameKey is like secretKey, but takes a text without a colon as the secret itself.
func secretNameKey(declared publisher.Key, target *Secret) key {
	k := secretKey(declared.Name, target).matching(referenceForm + declared.Pattern)
	k.accepted = declared.Accepted + ", or " + k.accepted
	readReference := k.read
	k.read = func(r *reader, at string, v *hujson.Value) {
		if name := bareName(v); name != "" {
			if _, problem := declared.Parse(name); problem != "" {
				r.addFault(at, k.accepted, "%s", problem)
				return
			}
			v = &hujson.Value{StartOffset: v.StartOffset, Value: hujson.String("plain:" + name)}
		}
		readReference(r, at, v)
	}
	return k
}

// bareName returns the text of v unless it may be a reference to a secret.
func bareName(v *hujson.Value) string {
	if strings.Contains(textOf(v), ":") {
		return ""
	}
	return textOf(v)
}

// unresolved returns the entry as its type reads it, without reading any secret.
func (e *DestinationEntry) unresolved(stream string) publisher.Entry {
	entry := publisher.Entry{
		Name:       e.Name,
		URL:        e.Url,
		Changes:    e.Changes,
		Remind:     e.RemindMinutes,
		Mapping:    e.Mapping,
		GetsAlerts: slices.Contains(e.Streams, StreamAlerts),
		GetsEvents: slices.Contains(e.Streams, StreamEvents),
		ForEvents:  stream == StreamEvents,
		SyncsBack:  len(e.SyncBack) > 0,
		Values:     map[string]publisher.Value{},
	}
	if entry.ForEvents {
		entry.Mapping = e.EventMapping
	}
	for _, k := range typeNamed(e.Type).Keys {
		v := e.value(k)
		if !v.isSet() && v.text == "" && v.statuses == nil { // as most keys are; each status asks for the traits
			continue
		}
		value := publisher.Value{Text: v.text, Statuses: v.statuses, List: v.list, IsSet: v.isSet()}
		if k.Form == publisher.FormSecrets {
			value.Members = map[string]string{}
			for name := range v.secrets {
				value.Members[name] = ""
			}
		}
		entry.Values[k.Name] = value
	}
	return entry
}

// resolved returns the entry with the texts of its secrets. An unreadable secret is empty, and the
// error is that of the first one. A secret that is only for SyncBack causes an error only with
// forSyncBack.
func (e *DestinationEntry) resolved(stream string, forSyncBack bool) (entry publisher.Entry, firstErr error) {
	entry = e.unresolved(stream)
	entry.Changes = e.changes()
	for _, k := range typeNamed(e.Type).Keys {
		resolve := func(secret Secret, label string) string {
			text, err := resolveAs(k, secret)
			isNeeded := forSyncBack || !k.ForSyncBack
			if err != nil && isNeeded && firstErr == nil {
				firstErr = fmt.Errorf("its %s: %w", label, err)
			}
			return text
		}

		parsed := e.value(k)
		value := entry.Values[k.Name]
		if !parsed.secret.IsZero() {
			value.Text = resolve(parsed.secret, k.Name)
		}
		for _, name := range slices.Sorted(maps.Keys(parsed.secrets)) {
			value.Members[name] = resolve(parsed.secrets[name], k.Name+"."+name)
		}
		entry.Values[k.Name] = value
	}
	return entry, firstErr
}

// resolveAs returns the text of a secret as the key uses it.
func resolveAs(k publisher.Key, secret Secret) (string, error) {
	text, err := secret.Resolve()
	if k.Form == publisher.FormToken || k.Form == publisher.FormSecretName {
		text = k.WithScheme(trimmed(text))
	}
	return text, err
}

// checkValues applies the rules of the entry's type.
func (e *DestinationEntry) checkValues(r *reader, path string) {
	t := typeNamed(e.Type)
	c := publisher.Checker{Entry: e.unresolved(StreamAlerts)}
	for _, f := range r.faults {
		if name, isOwn := strings.CutPrefix(f.Key, path+"."); isOwn {
			c.Unparsed = append(c.Unparsed, name)
		}
	}

	for _, k := range t.Keys {
		if k.Required {
			c.Require(k, "is missing: "+t.Name+" needs it")
		}
	}
	c.CheckShared()
	if t.Check != nil {
		t.Check(&c)
	}

	for _, p := range c.Problems {
		at := strings.TrimSuffix(path+"."+p.Key, ".")
		switch p.Level {
		case publisher.LevelFault:
			r.addFault(at, p.Accepted, "%s", problemText(p))
		case publisher.LevelMissing:
			k, _ := findKey(new(DestinationEntry).typeKeys(t), p.Key)
			r.addFault(at, cmp.Or(p.Accepted, k.accepted), "%s", problemText(p))
		case publisher.LevelInvalid:
			r.warnInvalid(at, p.Accepted, "%s", problemText(p))
		case publisher.LevelWarning:
			r.warn(at, "%s", problemText(p))
		}
	}
}

func problemText(p publisher.Problem) string {
	if len(p.Args) == 0 {
		return p.Format
	}
	return fmt.Sprintf(p.Format, lists.Map(p.Args, func(text string) any { return ClipRedacted(text) })...)
}
