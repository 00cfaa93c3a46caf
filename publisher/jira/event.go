package jira

import (
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// shape formats the request that creates an alert, with the signature in place of the alias. A close
// or an acknowledgement has the same body, of which Jira reads only the source.
var shape = &normalise.Shape{
	Append:       appendAlert,
	IsShapeField: isShapeField,
	AllowsLists:  true,
	KeyField:     "alias",
	HasSummary:   true,
	NameField:    "details.name",
	HostField:    "details.host",
	ObjectField:  "details.object",
	Priorities:   &normalise.Priorities{{"P1", "1"}, {"P2", "2"}, {"P3", "3"}, {"P4", "4"}, {"P5", "5"}},
}

// isShapeField reports whether a key of Mapping names a field of Jira's alert. The description and
// the details have the keys description and custom_info.NAME, as for other types.
func isShapeField(name string) (bool, error) {
	return slices.Contains([]string{"message", "entity", "priority", "tags"}, name), nil
}

// Jira's limits, in characters.
const (
	maxMessage     = 130
	maxAlias       = 512
	maxEntity      = 512
	maxDescription = 15_000
	maxDetails     = 8000 // all names and values together
	maxDetail      = 1000
	maxTags        = 20
	maxTag         = 50
)

func appendAlert(dst []byte, e *normalise.Event) []byte {
	severity := e.SeveritySuffix()
	place := strings.TrimPrefix(alert.Title("", e.Host(), e.Object()), " on ")
	dst = normalise.AppendFields(dst, []normalise.Field{
		{"alias", e.Key(maxSignature)},
		{"message", plain(e.MappedOr("message", e.Title(maxMessage-len(severity))+severity), maxMessage)},
		{"entity", plain(e.MappedOr("entity", place), maxEntity)},
		{"priority", e.Priority()},
		{"description", plain(e.Details(), maxDescription)},
		{"source", "SCOM"},
	})
	dst = normalise.AppendFields(append(dst[:len(dst)-1], `,"details":`...), details(e))
	return append(e.AppendTags(dst, maxTags, maxTag), '}')
}

// details leaves out the fields of Mapping for which there is no room.
func details(e *normalise.Event) (fitting []normalise.Field) {
	all := append([]normalise.Field{
		{"name", e.Summary()},
		{"host", e.Host()},
		{"object", e.Object()},
		{"link", e.Link()},
		{"page", e.PageLink()},
	}, e.CustomInfo()...)

	room := maxDetails
	for _, field := range all {
		field.Text = plain(field.Text, maxDetail)
		if size := len(field.Name) + len(field.Text); size <= room { // a character takes at least a byte
			fitting = append(fitting, field)
			room -= size
		}
	}
	return fitting
}

// plain shortens a text, and keeps Jira from reading it as HTML.
func plain(text string, limit int) string {
	return strings.ReplaceAll(normalise.ClipChars(text, limit), "<", "‹")
}
