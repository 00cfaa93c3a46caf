// Package alertmanager fires and resolves alerts in Prometheus' Alertmanager. Start with
// alertmanager.go. firing.go then adds the times and resolves outdated label sets.
package alertmanager

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// CausePath means that the address is not an Alertmanager, or that Alertmanager is under another
// path.
const CausePath alert.Cause = "Alertmanager: path"

const alertsPath = "/api/v2/alerts"

// LifeCycle makes the pipeline resend open alerts periodically, because Alertmanager keeps them
// only in memory. A Resolved alert stops firing. A route may send any event to people, even a test.
var LifeCycle = decide.LifeCycle{MinEndState: alert.StateResolved, NeedsRefresh: true, NoTestEvents: true}

// Kind is the publisher.Kind for one Alertmanager instance, which is used through its API v2.
type Kind struct {
	Headers map[string]string // may hold secrets, and are never shown
	// Name is the destination's name, and Siblings are those of the other destinations that may post to
	// the same Alertmanager.
	Name     string
	Siblings []string
}

// RequestFormat implements publisher.Kind.
func (k Kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Head: "[", Tail: "]", AcceptsEmpty: true}
}

// Open implements publisher.Kind.
func (k Kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	s, err := publisher.Webhook{Headers: k.Headers}.Open(cfg)
	if err != nil {
		return nil, err
	}
	cfg.URL.Path = strings.TrimSuffix(strings.TrimRight(cfg.URL.Path, "/"), alertsPath) + alertsPath
	return &session{Session: s, kind: k}, nil
}

// session is a webhook's Session that also tracks Alertmanager's clock.
type session struct {
	publisher.Session
	kind      Kind
	clockLead time.Duration // how far Alertmanager's clock is ahead; errs on the low side
}

func (s *session) Classify(res publisher.Response) publisher.Classification {
	s.updateClockLead(res.Header)
	if res.Status/100 == 2 && !res.IsHTML && !res.IsPlainText && res.FailureMarker == "" {
		return publisher.Classification{Accepted: true}
	}
	return publisher.ClassifyWrongAddress(res, "Alertmanager", CausePath)
}

func (s *session) updateClockLead(h http.Header) {
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		s.clockLead = time.Until(date)
	}
}

const (
	// idLabel holds the SCOM alert's ID. All label sets of one alert have it, so firing.go can find
	// the outdated sets.
	idLabel = "scom_alert_id"
	// senderAnnotation names the destination that has posted an alert. Two teams can give one alert
	// different labels, and neither may take the other's set for an outdated one of its own. A label
	// would make every alert fire anew after a rename.
	senderAnnotation = "scom_destination"
	// endsAtKey is the first key of an ended alert, so that hasEnded need not parse the event.
	endsAtKey = `"endsAt":`
	// Limits in characters. Alertmanager has none, but both it and the leader keep every open alert
	// in memory.
	maxLabelValue = 1024
	maxAnnotation = 4000
)

// Shape formats an event as an alert of API v2. Mapping may also set labels.NAME and
// annotations.NAME.
var Shape = &normalise.Shape{
	Append:          appendAlert,
	IsShapeField:    isShapeField,
	IsIdentityField: affectsLabels,
	HasEnded:        hasEnded,
	HasSummary:      true,
	KeyField:        "labels." + idLabel,
	FixedKey:        true,
	NameField:       "labels.alertname",
	HostField:       "labels.instance",
	ObjectField:     "annotations.object",
	PathField:       "annotations.path",
}

// severities maps the connector's severities to the values that routes and dashboards commonly
// match. SCOM's console also displays an Error as critical.
var severities = [...]string{"info", "info", "warning", "critical", "critical", "critical"}

// labelField matches a Mapping key that sets a label or an annotation. Alertmanager before 0.27
// rejects other names.
var labelField = regexp.MustCompile(`^(labels|annotations)\.[A-Za-z_][A-Za-z0-9_]{0,63}$`)

// isShapeField reports whether a Mapping key sets a label or an annotation, and validates it. Other
// keys are not errors, because a shared Mapping sets the fields of Moogsoft's event.
func isShapeField(name string) (bool, error) {
	switch {
	case !strings.HasPrefix(name, "labels.") && !strings.HasPrefix(name, "annotations."):
		return false, nil
	case !labelField.MatchString(name):
		return false, fmt.Errorf(
			"%q is not a valid name for Alertmanager (accepted: up to 64 letters, digits and _, not beginning with a digit)", name)
	case name == "labels."+idLabel:
		return false, fmt.Errorf("%s is written by the connector itself and needed to resolve alerts: choose another name",
			idLabel)
	}
	return true, nil
}

// affectsLabels reports whether a Mapping key sets a label, or a field from which alertname,
// instance or severity is made.
func affectsLabels(field string) bool {
	return strings.HasPrefix(field, "labels.") || field == "type" || field == "source" || field == "severity"
}

func hasEnded(event []byte) bool { return bytes.HasPrefix(event, []byte("{"+endsAtKey)) }

// appendAlert appends an alert of API v2. Only an ended alert has endsAt here. firing.go sets the
// actual times for each post.
func appendAlert(dst []byte, e *normalise.Event) []byte {
	eventTime := time.Unix(e.AgentTime, 0)
	// Any node may clear one of the connector's alarms, so an alarm's instance is the cluster.
	instance := cmp.Or(e.Config().Cluster, e.Config().ManagementGroup)
	id := e.Text[normalise.TextSignature]
	startsAt := eventTime
	severity := e.Severity
	ended := e.Severity == 0 || e.EndsAlert()
	annotations := []normalise.Field{{"summary", e.Title(maxAnnotation)}, {"description", e.Details()}}
	if e.Alert != nil {
		id = e.ID.String()
		instance = e.Host()
		startsAt = e.Alert.TimeAdded
		annotations = append(annotations, annotationsOf(e)...)
		if ended {
			severity = e.OpenSeverity()
		}
	} else if ended { // a cleared alarm's start and severity are unknown; firing.go finds or guesses its label sets
		startsAt = time.Time{}
		severity = 5
	}
	if e.Alert != nil && !startsAt.IsZero() {
		annotations = append(annotations, normalise.Field{Name: "time_added", Text: startsAt.UTC().Format(time.RFC3339)})
	}

	labels := []normalise.Field{
		{"alertname", e.Name()},
		{"instance", instance},
		{"severity", severities[severity]},
		{"management_group", e.Config().ManagementGroup},
		{idLabel, id},
	}
	for _, f := range e.MappedFields(maxAnnotation) {
		if name, isLabel := strings.CutPrefix(f.Name, "labels."); isLabel {
			labels = append(labels, normalise.Field{Name: name, Text: f.Text})
		} else {
			annotations = append(annotations, normalise.Field{
				Name: strings.ReplaceAll(strings.TrimPrefix(f.Name, "annotations."), "-", "_"),
				Text: f.Text,
			})
		}
	}

	dst = append(dst, '{')
	if ended {
		dst = append(normalise.AppendTime(append(dst, endsAtKey...), eventTime), ',')
	}
	dst = normalise.AppendFields(append(dst, `"labels":`...), clipFields(labels, maxLabelValue))
	dst = normalise.AppendFields(append(dst, `,"annotations":`...), clipFields(annotations, maxAnnotation))
	if !startsAt.IsZero() {
		dst = normalise.AppendTime(append(dst, `,"startsAt":`...), startsAt)
	}
	if link := e.Link(); link != "" {
		dst = normalise.AppendString(append(dst, `,"generatorURL":`...), link)
	}
	return append(dst, '}')
}

// annotationsOf returns the values that may change during an alert's life. They cannot be labels,
// because a different label makes a different alert.
func annotationsOf(e *normalise.Event) []normalise.Field {
	return []normalise.Field{
		{"category", e.Text[normalise.TextClass]},
		{"path", e.Text[normalise.TextPath]},
		{"owner", e.Text[normalise.TextOwner]},
		{"ticket_id", e.Text[normalise.TextTicketID]},
		{"resolution_state", strconv.Itoa(int(e.Alert.ResolutionState))},
		{"repeat_count", strconv.FormatInt(e.Alert.RepeatCount, 10)},
		{"last_modified", e.LastModified()},
		{"object", e.Text[normalise.TextObject]},
		{"page_url", e.PageLink()},
	}
}

// clipFields clips the text of each field in place, and returns fields.
func clipFields(fields []normalise.Field, limit int) []normalise.Field {
	for i := range fields {
		fields[i].Text = normalise.ClipChars(fields[i].Text, limit)
	}
	return fields
}
