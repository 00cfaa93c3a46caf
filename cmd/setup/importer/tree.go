package importer

import (
	"fmt"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
)

// location is where a key is in the syntax tree.
type location struct {
	value         *hujson.Value
	commentAnchor *hujson.Value // the node before which a comment goes: the key's name, or the list element itself
}

// index records the locations of all keys below v, whose key path is path.
func (im *importer) index(path string, v *hujson.Value) {
	switch c := v.Value.(type) {
	case *hujson.Object:
		for i := range c.Members {
			m := &c.Members[i]
			childPath := strings.TrimPrefix(path+"."+m.Name.Value.(hujson.Literal).String(), ".")
			im.locations[childPath] = location{value: &m.Value, commentAnchor: &m.Name}
			im.index(childPath, &m.Value)
		}
	case *hujson.Array:
		for i := range c.Elements {
			childPath := fmt.Sprintf("%s[%d]", path, i)
			im.locations[childPath] = location{value: &c.Elements[i], commentAnchor: &c.Elements[i]}
			im.index(childPath, &c.Elements[i])
		}
	}
}

// textOf returns the value of a key as text. It returns "" if the key is missing, null, an object
// or a list.
func (im *importer) textOf(path string) string {
	p, ok := im.locations[path]
	if !ok {
		return ""
	}
	lit, ok := p.value.Value.(hujson.Literal)
	if !ok || lit.Kind() == 'n' {
		return ""
	}
	return lit.String()
}

// addComment inserts a comment line before the key at path, if the key exists.
func (im *importer) addComment(path, text string) {
	p, ok := im.locations[path]
	if !ok {
		return
	}
	before := string(p.commentAnchor.BeforeExtra)
	indent := before[strings.LastIndexByte(before, '\n')+1:]
	if strings.TrimSpace(indent) != "" || !strings.Contains(before, "\n") {
		indent = ""
		before += "\n"
	}
	p.commentAnchor.BeforeExtra = hujson.Extra(before + "// import: " + text + "\n" + indent)
}

// set sets the key at path to a string. It adds the key if only the last part of path is missing.
func (im *importer) set(path, value string) error {
	if p, ok := im.locations[path]; ok {
		switch p.value.Value.Kind() {
		case '{', '[':
			return fmt.Errorf("answer for %s: it is not a single value", path)
		}
		p.value.Value = hujson.String(value)
		return nil
	}

	parent, name, nested := splitKeyPath(path)
	parentValue := im.root
	if nested {
		p, ok := im.locations[parent]
		if !ok {
			return fmt.Errorf("answer for %s: %s has no %s", path, im.file, parent)
		}
		parentValue = p.value
	}
	if parentValue.Value.Kind() != '{' || strings.ContainsAny(name, "[]") {
		return fmt.Errorf("answer for %s: %s has no such place", path, im.file)
	}

	settings.EnsureMember(parentValue, name).Value = hujson.String(value)
	// Rebuild the index, because the new member may have moved those that it points to.
	clear(im.locations)
	im.index("", im.root)
	return nil
}

func splitKeyPath(path string) (parent, name string, nested bool) {
	parent, name, nested = strings.CutLast(path, ".")
	if !nested {
		return "", path, false
	}
	return parent, name, true
}
