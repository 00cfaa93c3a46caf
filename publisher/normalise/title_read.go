package normalise

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// ReadTitle extracts the parts of an alert's title from a stored event.
//
// For ListedShape, the names of the fields mean nothing, so it reads the fields whose expression in
// mapping is exactly the name, the host or the object. A mapping that only combines name and host
// therefore yields neither. If no field has the name, a field that is made of event.title alone is
// returned in place of all three parts.
func (s *Shape) ReadTitle(event io.Reader, mapping map[string]string) (name, host, object string) {
	var fields map[string]any
	decodeLeniently(event, &fields)
	if s != ListedShape {
		host = fieldText(fields, s.HostField)
		a := alert.Alert{ObjectDisplayName: fieldText(fields, s.ObjectField), ObjectPath: fieldText(fields, s.PathField)}
		if HostOf(&a) != host { // the host came from a field that the event does not have
			a.Host = host
			a.HostRule = rulePrincipal
		}
		return fieldText(fields, s.NameField), host, titleObject(host, &a)
	}

	for field, expression := range mapping {
		switch strings.TrimSpace(expression) {
		case "name", "event.type":
			name = cmp.Or(name, fieldText(fields, field))
		case "host", "event.source":
			host = cmp.Or(host, fieldText(fields, field))
		case "displayName":
			object = cmp.Or(object, fieldText(fields, field))
		}
	}
	if name == "" {
		if title := mappedTitle(fields, mapping); title != "" {
			return title, "", ""
		}
	}
	return name, host, withoutHost(OneLine(object), host)
}

// mappedTitle returns the longest text among the fields whose expression uses only event.title.
func mappedTitle(fields map[string]any, mapping map[string]string) string {
	title := ""
	for _, field := range slices.Sorted(maps.Keys(mapping)) {
		onlyTitle := slices.Equal(UsedNames(mapping[field]), []string{"event", titleField})
		if text := fieldText(fields, field); onlyTitle && len(text) > len(title) {
			title = text
		}
	}
	return title
}

// ReadRowTitle extracts the parts of an alert's title from a stored SCOM row that was not converted
// to an event.
func ReadRowTitle(row io.Reader) (name, host, object string) {
	var columns struct{ Name, PrincipalName, NetbiosComputerName, MonitoringObjectDisplayName, MonitoringObjectName, MonitoringObjectPath string }
	decodeLeniently(row, &columns)
	a := alert.Alert{
		PrincipalName:     columns.PrincipalName,
		NetbiosComputer:   columns.NetbiosComputerName,
		ObjectDisplayName: columns.MonitoringObjectDisplayName,
		ObjectName:        columns.MonitoringObjectName,
		ObjectPath:        columns.MonitoringObjectPath,
	}
	host = HostOf(&a)
	if a.HostRule == ruleUnknown {
		return columns.Name, ObjectOf(&a), ""
	}
	return columns.Name, host, ObjectOf(&a)
}

// decodeLeniently decodes JSON and ignores errors, because a stored text may be truncated or
// broken. The values before the error are kept.
func decodeLeniently(text io.Reader, into any) {
	_ = json.UnmarshalRead(io.LimitReader(text, MaxEventBytes), into,
		json.MatchCaseInsensitiveNames(true), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
}

// fieldText returns the string at a dotted path in decoded JSON, or "" if there is none.
func fieldText(value any, path string) string {
	for name := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	text, _ := value.(string)
	return text
}
