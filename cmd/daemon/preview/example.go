package preview

import (
	"bytes"
	"encoding/json/jsontext"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// Limits of an example message. They let the messages of all pipelines fit into a response between
// nodes, and keep a long description from crowding out the other fields.
const (
	maxMessageBytes = 6 << 10
	maxValueLength  = 300 // characters
	maxGoneFields   = 60
)

// Example picks the alert that best illustrates what a destination would get, and renders its
// message. It is not safe for concurrent use. A nil *Example has no message.
type Example struct {
	trial             *Trial
	current, proposed settings.Destination

	best          *v1.SimulatedMessage // without Text and GoneFields; nil until an alert is picked
	bestScore     int
	bestModified  time.Time
	currentBody   []byte // the best alert's event under the current settings; empty for a new destination
	proposedEvent alert.Event
}

// NewExample returns an Example that uses the encoders and rules of trial. Do not show that
// Trial's result, because it would count the Example's failed expressions too.
func NewExample(trial *Trial, current, proposed settings.Destination) *Example {
	return &Example{trial: trial, current: current, proposed: proposed}
}

// Add considers an alert as the example. Among equally good alerts, the latest wins. inGroups says
// whether the alert is in the destination's Groups; for a closed alert, false may mean unknown.
func (x *Example) Add(row *alert.Alert, inGroups bool) {
	if x == nil {
		return
	}

	trial := x.trial
	a, selected := trial.policy.AsEvaluated(row)
	if !inGroups && !row.Closed() {
		selected = false
	}

	score := 0
	// The most important first.
	for _, good := range []bool{selected, inGroups, trial.ChangesEvent(a), !row.Closed(),
		a.ResolutionState == alert.StateNew} {
		score *= 2
		if good {
			score++
		}
	}

	winsTie := score == x.bestScore && a.LastModified.After(x.bestModified)
	if x.best != nil && score <= x.bestScore && !winsTie {
		return
	}
	body, err := trial.proposed.Append(nil, a)
	if err != nil { // an alert that cannot be encoded is never sent, so it is no example
		return
	}

	x.bestScore = score
	x.bestModified = a.LastModified
	x.proposedEvent = alert.Event{Version: a.Version(), Body: body, IsLogEntry: a.LogEntry != nil}
	x.best = &v1.SimulatedMessage{
		Alert:       a.ID.String(),
		Name:        strings.Clone(human.Clip(nameOf(a), maxValueBytes)),
		Host:        strings.Clone(human.Clip(normalise.HostOf(a), maxValueBytes)),
		Object:      strings.Clone(human.Clip(normalise.ObjectOf(a), maxValueBytes)),
		FilteredOut: !selected,
	}
	if trial.current != nil {
		x.currentBody, _ = trial.current.Append(nil, a) // after an error, no field is reported as gone
	}
}

// Message returns the message for the best alert, or for an invented alert if there is none. For
// SCOM's events it returns nil instead of inventing one.
func (x *Example) Message() *v1.SimulatedMessage {
	if x == nil {
		return nil
	}
	isInvented := x.best == nil && x.proposed.Stream != settings.StreamEvents
	if isInvented {
		x.Add(inventedAlert(), true)
	}
	if x.best == nil {
		return nil
	}

	result := *x.best
	if isInvented {
		result = v1.SimulatedMessage{Name: result.Name, Host: result.Host, Object: result.Object}
	}

	message := x.proposed.MessageOf(x.proposedEvent)
	text := redact.URLPasswords(message.Chat)
	if message.JSON != nil {
		text = fieldLines(message.JSON)
	}
	result.Text = human.Truncate(text, maxMessageBytes)
	if len(text) > maxMessageBytes {
		result.Text += "…"
	}

	gone := x.goneFields(message)
	result.GoneFields = gone[:min(len(gone), maxGoneFields)]
	result.MoreGoneFields = len(gone) - len(result.GoneFields)
	return &result
}

func inventedAlert() *alert.Alert {
	const host = "server1.example.com"
	now := time.Now().UTC()
	return &alert.Alert{
		ID:                alert.ID{15: 1},
		Name:              "Logical disk free space is low",
		Description:       "The disk C: has 2 % free space.",
		Category:          "PerformanceHealth",
		Severity:          alert.Error,
		Priority:          alert.High,
		IsMonitorAlert:    true,
		TimeAdded:         now,
		LastModified:      now,
		ObjectName:        "C:",
		ObjectDisplayName: "C:",
		ObjectPath:        host,
		PrincipalName:     host,
		NetbiosComputer:   "SERVER1",
	}
}

// goneFields returns the fields that the message has only under the current settings. In a chat,
// they are lines of the text.
func (x *Example) goneFields(message publisher.Message) (gone []string) {
	if x.current.Type != x.proposed.Type { // the types have different fields
		return nil
	}
	if message.JSON == nil {
		for _, name := range slices.Sorted(maps.Keys(x.current.Mapping)) {
			if _, stays := x.proposed.Mapping[name]; !stays && strings.HasPrefix(name, "custom_info.") {
				gone = append(gone, name)
			}
		}
		return gone
	}
	kept := fieldsOf(x.proposedEvent.Body)
	for _, old := range fieldsOf(x.currentBody) {
		if !slices.ContainsFunc(kept, func(f normalise.Field) bool { return f.Name == old.Name }) {
			gone = append(gone, human.Clip(old.Name, maxValueBytes))
		}
	}
	return gone
}

// fieldLines formats an event with one line for each field. The values stay JSON, so that a number
// can be told from a string.
func fieldLines(event []byte) string {
	var lines []string
	for _, f := range fieldsOf(event) {
		lines = append(lines, f.Name+": "+human.Clip(redact.URLPasswords(f.Text), maxValueLength))
	}
	return strings.Join(lines, "\n")
}

// fieldsOf lists the fields of a JSON object in order, with nested names joined by dots as in
// Mapping. An array is one value.
func fieldsOf(object []byte) (fields []normalise.Field) {
	dec := jsontext.NewDecoder(bytes.NewReader(object), jsontext.AllowInvalidUTF8(true),
		jsontext.AllowDuplicateNames(true))
	if _, err := dec.ReadToken(); err != nil {
		return nil
	}
	for dec.PeekKind() == '"' {
		token, _ := dec.ReadToken() // an error recurs in ReadValue
		name := token.String()
		value, err := dec.ReadValue()
		if err != nil {
			break
		}
		if value.Kind() != '{' {
			fields = append(fields, normalise.Field{Name: name, Text: string(value)})
			continue
		}
		for _, inner := range fieldsOf(value) {
			fields = append(fields, normalise.Field{Name: name + "." + inner.Name, Text: inner.Text})
		}
	}
	return fields
}
