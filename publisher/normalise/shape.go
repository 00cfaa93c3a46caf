package normalise

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
)

// Shape says which fields an event has.
type Shape uint8

// The shapes of events.
const (
	// Moogsoft is the section "What an event is" of doc.go.
	Moogsoft Shape = iota
	// Listed has the fields that Mapping lists, and no others. A dot in a name makes an object:
	// "payload.summary".
	Listed
	// Apex is an event of APEX AIOps, Moogsoft's cloud.
	Apex
	// Row is a row of a table in Azure Monitor Logs.
	Row
	// PagerDuty is an event of its Events API v2.
	PagerDuty
	// ServiceNow is a record of its Event Management.
	ServiceNow
	// Chat is what Slack and Teams are told of an alert.
	Chat
	// Alertmanager is an alert of Prometheus' Alertmanager. Mapping may also set labels.NAME and annotations.NAME.
	Alertmanager
)

// encode appends e as JSON. a is nil for an event about the connector itself. A table of functions would move e to the heap.
func (n *Normaliser) encode(dst []byte, e *event, a *alert.Alert) []byte {
	switch n.cfg.Shape {
	case Listed:
		return appendListed(dst, e.custom)
	case Apex:
		return n.encodeApex(dst, e, a)
	case Row:
		return n.encodeRow(dst, e, a)
	case PagerDuty:
		return n.encodePagerDuty(dst, e, a)
	case ServiceNow:
		return n.encodeServiceNow(dst, e, a)
	case Chat:
		return n.encodeChat(dst, e, a)
	case Alertmanager:
		return n.encodeAlertmanager(dst, e, a)
	}
	return n.encodeMoogsoft(dst, e, a)
}

// keyField is the field in which the event has its signature.
func (s Shape) keyField() string {
	return cmp.Or(map[Shape]string{
		Apex: "deduplication_key", PagerDuty: "dedup_key", ServiceNow: "message_key",
	}[s], "signature")
}

// ForPeople reports whether each event may page somebody or show in a channel, so that the destination gets no test events.
func (s Shape) ForPeople() bool { return s != Moogsoft && s != Apex && s != Row }

// keepsClose reports whether the close of an alert shows more than its key, and is therefore remembered whole in case the alert vanishes.
func (s Shape) keepsClose() bool { return s == Listed || s == ServiceNow || s == Chat }

// writes reports whether the text with this index is part of such an event.
func (s Shape) writes(text int) bool {
	switch s {
	case Listed:
		return false
	case Apex:
		return text != sourceID && text != agent
	case Row:
		return text != agentLocation && text != agent && text != manager
	}
	return true
}

// listedName is a field of somebody else's event, perhaps within objects.
var listedName = regexp.MustCompile(`^[A-Za-z0-9_@$-]{1,64}(\.[A-Za-z0-9_@$-]{1,64}){0,7}$`)

func (l *language) compileListed(field, text string) (mapped, error) {
	m := mapped{field: field, text: -1, name: field, any: true}
	if !listedName.MatchString(field) {
		return m, fmt.Errorf("%q is not a valid field name (accepted: letters, digits, _ and -, and dots between the names of objects)", field)
	}
	x, err := l.compileValue(text)
	m.expr = x
	return m, err
}

// doubled finds fields that would be a value and an object at once. The names are sorted.
func doubled(all []mapped) (faults []error) {
	for _, m := range all {
		for _, other := range all {
			if strings.HasPrefix(other.field, m.field+".") {
				faults = append(faults, &Fault{"Mapping." + m.field, fmt.Errorf("cannot have a value, since %s is part of it", other.field)})
				break
			}
		}
	}
	return faults
}

// appendListed writes the fields as an object. Fields of one object follow each other, as their names
// are sorted.
func appendListed(dst []byte, fields []custom) []byte {
	var open []string // the objects around the field before
	dst = append(dst, '{')
	for i, f := range fields {
		path := strings.Split(f.name, ".")
		same := 0
		for same < len(open) && same < len(path)-1 && open[same] == path[same] {
			same++
		}
		for range open[same:] {
			dst = append(dst, '}')
		}
		if i > 0 {
			dst = append(dst, ',')
		}
		for _, name := range path[same : len(path)-1] {
			dst = append(appendString(dst, name), ":{"...)
		}
		open = path[:len(path)-1]
		dst = append(appendString(dst, path[len(path)-1]), ':')
		dst = f.appendValue(dst)
	}
	for range open {
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

func (c *custom) appendValue(dst []byte) []byte {
	if c.raw != "" {
		return append(dst, c.raw...)
	}
	return appendString(dst, c.text)
}

// applyOwn maps an event about the connector itself as if it were an alert: of the node's, closed
// when it clears.
func (n *Normaliser) applyOwn(e *event, o alert.Own) {
	a := alert.Alert{
		LastModified: o.At, TimeAdded: o.At, Severity: alert.Error, Priority: alert.High,
		Name: "scomconnector", Description: o.Description, Category: o.Class, ObjectDisplayName: n.cfg.Node,
	}
	if o.Severity == 0 {
		a.ResolutionState, a.Severity = alert.StateClosed, alert.Information
	}
	n.apply(e, &a)
}

// computer is one entry of Computers.
type computer struct {
	name  *regexp.Regexp
	short bool // without a dot: it also names the host of that name in any domain
}

func compileComputers(all []string) ([]computer, []error) {
	var out []computer
	for i, text := range all {
		text = strings.TrimSpace(text)
		if text == "" || strings.ContainsAny(text, `\/ ,;`) {
			return nil, []error{&Fault{fmt.Sprintf("Computers[%d]", i),
				errors.New("is not a host name: give one name, without a domain and backslash; * may replace any part")}}
		}
		x := "(?i)^" + strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") + "$"
		out = append(out, computer{regexp.MustCompile(x), !strings.Contains(text, ".")})
	}
	return out, nil
}

// isOneOf reports whether the alert is about one of the computers.
func isOneOf(all []computer, a *alert.Alert, host string) bool {
	short, _, _ := strings.Cut(host, ".")
	for _, c := range all {
		if c.name.MatchString(host) || c.name.MatchString(a.PrincipalName) && a.PrincipalName != "" {
			return true
		}
		if c.short && (c.name.MatchString(short) || a.NetbiosComputer != "" && c.name.MatchString(a.NetbiosComputer)) {
			return true
		}
	}
	return false
}
