package normalise

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	// idLabel is in all label sets of one alert. The publisher finds the outdated ones by it.
	idLabel = "scom_alert_id"
	// endsAt is written first, so that hasEnded need not parse each event.
	endsAt = `"endsAt":`
	// Alertmanager has no limits, but it and the leader keep every open alert in memory.
	maxLabelValue = 1024 // characters
	maxAnnotation = 4000
)

// Alertmanager is an alert of API v2. Mapping may also set labels.NAME and annotations.NAME.
var Alertmanager = &Shape{Append: encodeAlertmanager, OwnField: ownField, KeyField: "labels." + idLabel, FixedKey: true, HasEnded: hasEnded, ForPeople: true}

// alertmanagerSeverities are the words that routes and dashboards commonly match. SCOM's console calls an Error critical, too.
var alertmanagerSeverities = [...]string{"info", "info", "warning", "critical", "critical", "critical"}

// labelField is an entry of Mapping that sets a label or an annotation. Alertmanager before 0.27 refuses other names.
var labelField = regexp.MustCompile(`^(labels|annotations)\.[A-Za-z_][A-Za-z0-9_]{0,63}$`)

// ownField leaves the fields of Moogsoft's event to Mapping as well, since the shared Mapping has those.
func ownField(name string) (bool, error) {
	switch {
	case !strings.HasPrefix(name, "labels.") && !strings.HasPrefix(name, "annotations."):
		return false, nil
	case !labelField.MatchString(name):
		return false, fmt.Errorf("%q is not a valid name for Alertmanager (accepted: up to 64 letters, digits and _, not beginning with a digit)", name)
	case name == "labels."+idLabel:
		return false, fmt.Errorf("%s is written by the connector itself and needed to resolve alerts: choose another name", idLabel)
	}
	return true, nil
}

func hasEnded(event []byte) bool { return bytes.HasPrefix(event, []byte("{"+endsAt)) }

// encodeAlertmanager appends an alert of API v2. Only one that has ended has endsAt: the publisher sets that time at each post.
func encodeAlertmanager(dst []byte, e *Event) []byte {
	at := time.Unix(e.AgentTime, 0)
	id, instance, began, severity := e.Text[Signature], cmp.Or(e.Config().Cluster, e.Config().ManagementGroup), at, 5 // any node may clear an own alarm
	ended := e.Severity == 0 || e.Ends()
	notes := []Field{{"summary", e.Name() + " on " + e.Host()}, {"description", e.Details()}}
	if e.Alert != nil {
		id, instance, began, severity = e.ID.String(), e.Host(), e.Alert.TimeAdded, e.Severity
		notes = append(notes, annotationsOf(e)...)
		if ended {
			severity = e.OpenSeverity()
		}
	}
	labels := []Field{
		{"alertname", e.Name()}, {"instance", instance}, {"severity", alertmanagerSeverities[severity]}, {"management_group", e.Config().ManagementGroup}, {idLabel, id},
	}
	for _, f := range e.MappedFields(maxAnnotation) {
		if name, is := strings.CutPrefix(f.Name, "labels."); is {
			labels = append(labels, Field{name, f.Text})
		} else {
			notes = append(notes, Field{strings.ReplaceAll(strings.TrimPrefix(f.Name, "annotations."), "-", "_"), f.Text})
		}
	}
	dst = append(dst, '{')
	if ended {
		dst = append(AppendTime(append(dst, endsAt...), at), ',')
	}
	dst = AppendFields(append(dst, `"labels":`...), clipped(labels, maxLabelValue))
	dst = AppendFields(append(dst, `,"annotations":`...), clipped(notes, maxAnnotation))
	if !began.IsZero() {
		dst = AppendTime(append(dst, `,"startsAt":`...), began)
	}
	if link := e.Link(); link != "" {
		dst = AppendString(append(dst, `,"generatorURL":`...), link)
	}
	return append(dst, '}')
}

// annotationsOf has what may change in an alert's life, since another label would make another alert.
func annotationsOf(e *Event) []Field {
	return []Field{
		{"category", e.Text[Class]}, {"path", e.Text[Path]}, {"owner", e.Text[Owner]}, {"ticket_id", e.Text[TicketID]},
		{"resolution_state", strconv.Itoa(int(e.Alert.ResolutionState))}, {"repeat_count", strconv.FormatInt(e.Alert.RepeatCount, 10)},
		{"last_modified", e.LastModified()},
	}
}

func clipped(all []Field, limit int) []Field {
	for i := range all {
		all[i].Text = ClipChars(all[i].Text, limit)
	}
	return all
}
