package graze

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// CallbackField is the field in which a moobot (a script in Moogsoft) finds the address for close
// requests.
const CallbackField = "custom_info.MoogConnector.ConnectorAddress"

// EventFields returns the fields that an alert takes from its events, except for custom_info. The
// first is the signature, by which Moogsoft merges events.
func EventFields() []string {
	return []string{"signature", "external_id", "agent", "severity", "source", "source_id", "class", "type", "description",
		"agent_location", "manager"}
}

// Alert is an alert as Moogsoft has stored it.
type Alert struct {
	ID     int64
	Fields Fields
}

// Active reports whether the alert is neither closed nor cleared.
func (a Alert) Active() bool { return !a.isClosed() && a.Fields["severity"] != "0" }

func (a Alert) isClosed() bool { return a.Fields["state"] == strconv.Itoa(stateClosed) }

// Fields are the values of an alert or an event as text, keyed by paths such as
// "custom_info.scom.owner". A null is the empty string.
type Fields map[string]string

// FieldsOf flattens a JSON object. For any other input, the result is empty.
func FieldsOf(object []byte) Fields {
	var root map[string]any
	decoder := json.NewDecoder(bytes.NewReader(object))
	decoder.UseNumber()
	fields := Fields{}
	if decoder.Decode(&root) == nil {
		fields.add("", root)
	}
	return fields
}

func (f Fields) add(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for name, inner := range v {
			f.add(strings.TrimPrefix(path+"."+name, "."), inner)
		}
	case string:
		f[path] = v
	case nil:
		f[path] = ""
	default:
		text, _ := json.Marshal(v) // v was just decoded from JSON
		f[path] = string(text)
	}
}
