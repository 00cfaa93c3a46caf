package normalise

import (
	"cmp"
	"strings"
	"time"
	"unicode/utf16"

	"scomconnector/poller/alert"
)

// What the shapes have in common that people read: on a pager, in a chat, in a ticket.

// severityWords are Moogsoft's severities in PagerDuty's words, which also do for a chat.
var severityWords = [...]string{"info", "info", "warning", "error", "error", "critical"}

// maxHost is the length of a name in DNS, and a little more.
const maxHost = 255

// name is the alert's name in one line.
func (e *event) name(a *alert.Alert) string {
	if a == nil {
		return "scomconnector"
	}
	return cmp.Or(oneLine(e.text[typ]), "SCOM alert")
}

func (e *event) host() string { return cmp.Or(clipChars(oneLine(e.text[source]), maxHost), "unknown") }

// details is the description without the name.
func (e *event) details(a *alert.Alert) string {
	if a == nil {
		return e.text[description]
	}
	return e.ownDescription(a.Name)
}

// ends reports whether the event ends an alert or an own alarm, whatever SeverityMap says of closed alerts.
func (n *Normaliser) ends(e *event, a *alert.Alert) bool {
	if a == nil {
		return e.severity == 0
	}
	return a.Closed() && !n.cfg.Events
}

// field is a member of an object of texts.
type field struct{ name, text string }

// mappedFields are the entries custom_info.NAME of Mapping, each with at most limit characters.
func (e *event) mappedFields(limit int) []field {
	all := make([]field, len(e.custom))
	for i, c := range e.custom {
		all[i] = field{c.name, clipChars(c.text+unquoted(c.raw), limit)}
	}
	return all
}

// appendFields appends an object without the empty texts. Of two fields with one name the last counts, so that Mapping replaces ours.
func appendFields(dst []byte, fields []field) []byte {
	last := make(map[string]int, len(fields))
	for i, f := range fields {
		last[f.name] = i
	}
	dst = append(dst, '{')
	start := len(dst)
	for i, f := range fields {
		if f.text == "" || last[f.name] != i {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = appendString(append(appendString(dst, f.name), ':'), f.text)
	}
	return append(dst, '}')
}

// key is the signature, or its hash if it has more than limit bytes.
func (n *Normaliser) key(e *event, limit int) string {
	key := cmp.Or(e.text[signature], n.signature+e.id.String())
	if len(key) > limit {
		return digest(key)
	}
	return key
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

// clipChars cuts s between characters, to at most limit of them. An emoji counts as two, as it does in Java and JavaScript.
func clipChars(s string, limit int) string {
	used, end := 0, 0
	for i, r := range s {
		if used < limit {
			end = i
		}
		if used += utf16.RuneLen(r); used > limit {
			return s[:end] + ellipsis
		}
	}
	return s
}

const isoSeconds = "2006-01-02T15:04:05Z"

// timeAs is the event's time in UTC; empty if SCOM has sent none.
func (e *event) timeAs(layout string) string {
	if e.agentTime == 0 {
		return ""
	}
	return time.Unix(e.agentTime, 0).UTC().Format(layout)
}
