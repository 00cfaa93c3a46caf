package settings

import (
	"fmt"
	"strings"

	"github.com/tailscale/hujson"
)

// DisplayValue is one key of SCOMConnectorConfig.json with its value, formatted for people.
type DisplayValue struct {
	Entry string // the server or destination that has the key, such as ScomServers[0]; empty at the top level
	Key   string // a path such as Mapping.class
	Text  string
}

// DisplayValues lists the keys that a text sets, in the text's order. Secrets are hidden.
func DisplayValues(text []byte) []DisplayValue {
	text = Masked(text)
	root, fault := ParseJSON(ClusterFileName, text)
	if fault != nil {
		return nil
	}
	HideInAddresses(&root)
	c, _ := ParseCluster(ClusterFileName, text, Options{}) // a hidden secret is a fault, and all other keys are still read
	return givenValues("", "", &root, c.table())
}

// givenValues lists the members of an object recursively. It includes keys that the table lacks,
// which a later release may have written.
func givenValues(entry, path string, object *hujson.Value, table []key) []DisplayValue {
	obj, isObject := object.Value.(*hujson.Object)
	if !isObject {
		return nil
	}
	var all []DisplayValue
	for i := range obj.Members {
		name := obj.Members[i].Name.Value.(hujson.Literal).String()
		v := &obj.Members[i].Value
		k, known := findKey(table, name)
		if !known {
			k = &key{}
		}
		switch kind := v.Value.Kind(); {
		case kind == 'n': // not given
		case kind == '{':
			all = append(all, givenValues(entry, joinPath(path, name), v, k.sub)...)
		case k.list && entry == "":
			for n, element := range arrayElements(v) {
				all = append(all, givenValues(fmt.Sprintf("%s[%d]", name, n), "", element, k.sub)...)
			}
		case kind == '"':
			all = append(all, DisplayValue{Entry: entry, Key: joinPath(path, name), Text: v.Value.(hujson.Literal).String()})
		default:
			all = append(all, DisplayValue{Entry: entry, Key: joinPath(path, name), Text: k.withUnit(compactJSON(v))})
		}
	}
	return all
}

func (k key) withUnit(number string) string {
	if number == "1" {
		return strings.TrimSpace("1 " + strings.TrimSuffix(k.unit, "s"))
	}
	return strings.TrimSpace(number + " " + k.unit)
}
